"""Backup and disaster recovery, beside doing the same by hand with etcd's tools.

One embedded member gets values that are half random. `backup create` is compared with
`etcdctl snapshot save` and zstd, on that same member. The member and its operator are then removed.

A recovery starts a new operator, with an empty state directory, a copy of the store and a spec with
`restore`. By hand, it is unzstd, three parallel `etcdutl snapshot restore`, and three etcd that
each accept a write. Both must end with all keys on each member.

All clusters have mutual TLS for clients and peers. The operator creates its certificates during the
recovery. Those for etcd are created before the clock starts.

Memory is anonymous memory, sampled every 100 ms in all our processes: operator, members, jobs and
commands. The disk needs about ten times the size. The ports are free ones on the loopback.
"""

import contextlib
import os
import random
import shutil
import time
from argparse import ArgumentParser, Namespace
from collections.abc import Iterator
from dataclasses import replace
from functools import cache, partial
from pathlib import Path
from ssl import SSLContext

from .. import MIB, UPSTREAM, Failed, Json, progress
from ..cluster import PORTS_PER_MEMBER, Setup, launched
from ..commands import require, run, scratch
from ..etcd_tools import save_snapshot
from ..figures import Figures, show, show_ratio
from ..local import Operator
from ..network import free_ports
from ..options import add_common, add_count, add_etcd, etcd_binary, new_operator
from ..processes import anonymous_mib
from ..resources import CLUSTER, has_backups, healthy_voters, is_ready
from ..rpc import Endpoint, tls_context
from ..servers import upstream
from ..traffic import count_keys, fill, pair, takes_writes
from ..waiting import LIMIT, Condition, sampled, seconds_until, timed

# The operator probes a new member more often for its first ten seconds.
SETTLE_SECONDS = 15
POLL_SECONDS = 0.05


def key_count(options: Namespace) -> int:
    return int(options.size * MIB // options.value_bytes)


def value(options: Namespace) -> bytes:
    # The mean of this factor is 1.
    factor = 0.1 * 37.15 ** random.random() if options.mixed else 1
    half = int(options.value_bytes * factor) // 2
    return os.urandom(half) + bytes(half)


def quota(options: Namespace) -> int:
    """A value that just misses a page makes the database twice the size."""
    return int(8192 + 2 * options.size) * MIB


def cluster_spec(options: Namespace, operator: Operator, replicas: int) -> Json:
    return {
        "replicas": replicas,
        # The operator's default, where `manifest` would add `Disabled`.
        "tls": {},
        "network": {"basePort": free_ports(20)},
        "storage": {"quota": quota(options)},
        "backup": {
            "schedule": "@yearly",
            "continuous": {"enabled": False},
            "store": operator.store(),
        },
    }


def client_files(operator: Operator) -> tuple[Path, Path]:
    """The operator's own CA file, and its certificate with the key.

    Running `credentials` would take CPU time from the recovery that is being timed.
    """
    return operator.path("pki/operator/ca.crt"), operator.path("pki/operator/tls.pem")


def client_context(operator: Operator) -> SSLContext:
    authority, identity = client_files(operator)
    context = tls_context(authority)
    context.load_cert_chain(identity)
    return context


def check_keys(options: Namespace, endpoints: list[Endpoint]) -> None:
    counts = [count_keys(endpoint) for endpoint in endpoints]
    if counts != [key_count(options)] * 3:
        raise Failed(f"the recovered members have {counts} keys, not {key_count(options)} each")


@contextlib.contextmanager
def peak_memory(operator: Operator, what: str) -> Iterator[Figures]:
    """Yields figures that are filled in when the block ends."""
    figures: Figures = {}
    with sampled(lambda: [anonymous_mib(pid) for pid in operator.pids()], 0.1) as samples:
        yield figures
    figures[f"{what}: peak of all processes, MiB"] = max(map(sum, samples))
    figures[f"{what}: peak of one process, MiB"] = max(max(each, default=0) for each in samples)


def back_up(options: Namespace, store: Path, file: Path) -> list[Figures]:
    """Leaves our first backup in `store`, and etcdctl's in FILE.zst."""
    etcdctl = etcd_binary(options, "etcdctl")
    runs: list[Figures] = []
    with new_operator(options) as operator:
        operator.bring_up({CLUSTER: cluster_spec(options, operator, replicas=1)})
        # A new cluster gets a backup at once, which must not run beside the measured ones.
        operator.wait("the first backup is stored", lambda: has_backups(operator.status(), 1))
        source = replace(operator.leader(), tls=client_context(operator))
        authority, identity = client_files(operator)
        flags = [f"--cacert={authority}", f"--cert={identity}", f"--key={identity}"]
        fill(source, range(key_count(options)), lambda: value(options))
        time.sleep(SETTLE_SECONDS)
        for number in range(1, options.runs + 1):
            progress(f"backup {number} of {options.runs}")
            os.sync()
            by_hand = save_snapshot(etcdctl, source, file, flags)
            file.unlink()
            os.sync()
            with peak_memory(operator, "backup") as memory:
                seconds = timed(lambda: operator.run("backup", "create", CLUSTER))
            runs.append({"backup, s": seconds} | memory | by_hand)
            if not store.exists():
                shutil.copytree(operator.backups, store)
    return runs


def recover(options: Namespace, store: Path) -> Figures:
    with new_operator(options) as operator:
        shutil.copytree(store, operator.backups)
        spec = cluster_spec(options, operator, replicas=3)
        spec["restore"] = {"id": "recovery", "from": {"backup": "latest"}}
        operator.declare({CLUSTER: spec})
        port = spec["network"]["basePort"]
        context = cache(lambda: client_context(operator))
        conditions: dict[str, Condition] = {
            "recovery to first write": lambda: (
                all(path.exists() for path in client_files(operator))
                and takes_writes(Endpoint(port, tls=context()))
            ),
            "recovery to three members": lambda: (
                is_ready(status := operator.status()) and len(healthy_voters(status)) == 3
            ),
        }
        os.sync()
        with peak_memory(operator, "recovery") as memory:
            begin = time.monotonic()
            operator.start()
            figures = seconds_until(conditions, begin, LIMIT, POLL_SECONDS)
        voters = map(operator.endpoint, healthy_voters(operator.status()))
        check_keys(options, [replace(each, tls=context()) for each in voters])
    return figures | memory


def recover_by_hand(options: Namespace, file: Path) -> Figures:
    etcd = upstream(etcd_binary(options, "etcd"))
    restore = (etcd_binary(options, "etcdutl"), "snapshot", "restore", file)
    port = free_ports(3 * PORTS_PER_MEMBER)
    setup = Setup(file.parent, port, tls=True, is_mutual=True, quota=quota(options), timeout=LIMIT)
    endpoints = [setup.endpoint(port + PORTS_PER_MEMBER * index) for index in range(3)]
    os.sync()
    begin = time.monotonic()
    run("zstd", "--decompress", "--quiet", f"{file}.zst")
    with launched(setup, etcd, 3, restore) as cluster:

        def accepts_write(endpoint: Endpoint) -> bool:
            cluster.check_running()
            # etcd holds a connection until it serves. Waiting on it costs a single handshake.
            return endpoint.attempt("KV/Put", pair(b"/probe", b"x"), timeout=10) is not None

        conditions: dict[str, Condition] = {
            f"a write on port {each.port}": partial(accepts_write, each) for each in endpoints
        }
        seconds = max(seconds_until(conditions, begin, LIMIT, POLL_SECONDS).values())
        check_keys(options, endpoints)
    file.unlink()
    return {"by hand to three members, s": seconds}


def configure(parser: ArgumentParser) -> None:
    add_common(parser, runs=3)
    add_etcd(parser, UPSTREAM)
    add_count(parser, "--size", 512, "MiB of values")
    add_count(parser, "--value-bytes", 4096, "the size of each")
    what = "values have from 0.1 to 3.7 times that size, with the same mean"
    parser.add_argument("--mixed", action="store_true", help=what)


def measure(options: Namespace) -> None:
    require("zstd", "zstd")
    etcd_binary(options, "etcdutl")
    etcd = upstream(etcd_binary(options, "etcd"))
    with scratch() as directory:
        store, file = directory / "store", directory / "snapshot.db"
        runs = back_up(options, store, file)
        for number, figures in enumerate(runs, 1):
            progress(f"recovery {number} of {options.runs}")
            figures |= recover(options, store) | recover_by_hand(options, file)
    values = f"{key_count(options):,} values of {'mixed sizes' if options.mixed else 'one size'}"
    show(f"{options.size} MiB in {values}, beside {etcd.name}", runs)
    show_ratio(runs, "backup, s", "snapshot save and zstd, s")
    for name in ("recovery to first write, s", "recovery to three members, s"):
        show_ratio(runs, name, "by hand to three members, s")
