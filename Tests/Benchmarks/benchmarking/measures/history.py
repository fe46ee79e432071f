"""The history of an external etcd: what following costs it, `backup serve` and `backup log`.

cost:  etcd's CPU time for each put of 1 KiB, alone, with an operator that follows it, and with
       only `etcdctl watch` on all keys. Each round has a new etcd, and the order rotates. Eight
       clients write --rate times a second, and then as fast as they can. A single member is the
       worst case, as only one is watched.
serve: from the start of `backup serve` to the first read, for a revision 10,000 changes after the
       backup of a database of --size MiB. Values have 2 KiB, half of each random.
log:   `backup log` of one key among --events changes of 256 B, written 100 to a transaction.

The default is all three. The delta log is flushed each second, to a directory. Its files are
cached.
"""

import contextlib
import json
import os
import shlex
import time
from argparse import ArgumentParser, Namespace
from collections.abc import Iterator

from .. import MIB, UPSTREAM, Failed
from ..cluster import PORTS_PER_MEMBER, Cluster, Setup, running
from ..commands import output_of, run, scratch, started
from ..figures import Figures, by_case, show, show_cases
from ..local import Operator
from ..network import free_ports
from ..options import (
    add_common,
    add_count,
    add_duration,
    add_etcd,
    etcd_binary,
    new_operator,
)
from ..resources import CLUSTER
from ..servers import upstream
from ..traffic import data_key, fill, pair, writes_for

MARKER = "/marker"
LOG_KEYS = 10_000
REPLAYED = 10_000
READERS = ("none", "operator", "watch")


@contextlib.contextmanager
def external_etcd(options: Namespace, members: int = 1) -> Iterator[Cluster]:
    server = upstream(etcd_binary(options, "etcd"))
    with scratch() as directory:
        quota = max(8 << 30, 2 * options.size * MIB)
        setup = Setup(directory, free_ports(PORTS_PER_MEMBER * members), quota=quota)
        with running(setup, server, members) as etcd:
            yield etcd


def mark(etcd: Cluster, value: str) -> int:
    """Writes the marker key, and returns its revision."""
    etcd.leader.call("KV/Put", pair(MARKER.encode(), value.encode()))
    return etcd.leader.status().revision


def wait_until_saved(operator: Operator, revision: int, limit: float = 900) -> None:
    def is_saved() -> bool:
        saved = operator.read("backup/log/state.json").get("body", {}).get("revision", 0)
        return int(saved) >= revision

    operator.wait(f"revision {revision} is in the delta log", is_saved, limit)


@contextlib.contextmanager
def following(options: Namespace, etcd: Cluster) -> Iterator[Operator]:
    """An operator that has taken its first backup, and is writing the delta log."""
    with new_operator(options) as operator:
        external = {"endpoints": [etcd.setup.url(port) for port in etcd.ports]}
        continuous = {"enabled": True, "flushInterval": "1s"}
        backup = {"store": operator.store(), "schedule": "", "continuous": continuous}
        operator.declare({CLUSTER: {"external": external, "backup": backup}})
        operator.start()
        operator.wait("the first backup", lambda: operator.status().get("backup", {}).get("count"))
        wait_until_saved(operator, mark(etcd, "followed"))
        yield operator


def cost_round(options: Namespace, reader: str) -> dict[str, tuple[float, float]]:
    """For each load, etcd's CPU microseconds per write, and the writes a second."""
    loads = {f"{options.rate} writes/s": options.rate, "Full speed": None}
    found = {}
    with external_etcd(options, options.members) as etcd, contextlib.ExitStack() as stack:
        operator = stack.enter_context(following(options, etcd)) if reader == "operator" else None
        if reader == "watch":
            endpoint = f"--endpoints={etcd.setup.url(etcd.ports[-1])}"
            watch = shlex.join([str(etcd_binary(options, "etcdctl")), endpoint, "watch"])
            stack.enter_context(started(["sh", "-c", f"exec {watch} --prefix '' >/dev/null"]))
        # A new etcd first has to grow its heap and its database.
        writes_for(1, etcd.leader.endpoint)
        for name, rate in loads.items():
            etcd.settle()
            before = etcd.cpu_seconds()
            writes = writes_for(options.seconds, etcd.leader.endpoint, rate)
            etcd.settle()
            cpu = etcd.cpu_seconds() - before
            found[name] = (1e6 * cpu / len(writes.latencies_ms), writes.rate)
            # A watch that lags would have left some of its cost for later.
            if operator:
                wait_until_saved(operator, etcd.leader.status().revision, limit=5)
    return found


def cost(options: Namespace, number: int) -> dict[str, Figures]:
    order = [READERS[(number + step) % len(READERS)] for step in range(len(READERS))]
    rounds = {reader: cost_round(options, reader) for reader in order}
    cases = {}
    for name, (cpu, rate) in rounds["none"].items():
        followed_cpu, followed_rate = rounds["operator"][name]
        cases[name] = {
            "CPU per write alone, µs": cpu,
            "followed, µs": followed_cpu,
            "cost, %": 100 * (followed_cpu / cpu - 1),
            "etcdctl watch, %": 100 * (rounds["watch"][name][0] / cpu - 1),
            "writes/s alone": rate,
            "writes/s followed": followed_rate,
        }
    return cases


def first_read(options: Namespace, operator: Operator, revision: int) -> Figures:
    command = operator.command("backup", "serve", CLUSTER, str(revision))
    etcdctl, begin = etcd_binary(options, "etcdctl"), time.monotonic()
    with started(["env", f"TMPDIR={operator.directory}", *command]) as process:
        lines: list[str] = []
        for line in process.stdout or ():
            if line.startswith("serving revision"):
                break
            lines.append(line)
        else:
            raise Failed(f"backup serve has exited:\n{''.join(lines)}")
        variables = [shlex.split(line)[1] for line in lines if line.startswith("export ")]
        value = run("env", *variables, etcdctl, "get", "--print-value-only", MARKER).strip()
        seconds = time.monotonic() - begin
        process.terminate()
        output_of("backup serve", process)
    if value != "wanted":
        raise Failed(f"backup serve has {value!r} in {MARKER} at revision {revision}")
    return {"to the first read, s": seconds}


def measure_serve(options: Namespace) -> None:
    def value() -> bytes:
        return os.urandom(1024) + bytes(1024)

    with external_etcd(options) as etcd:
        endpoint, keys = etcd.leader.endpoint, 0
        while (missing := options.size * MIB - etcd.leader.status().database_bytes) > 0:
            # A key takes up to 4 KiB of the database.
            added = range(keys, keys + max(128, missing // 4096))
            fill(endpoint, added, value)
            etcd.settle()
            keys = added.stop
        title = f"backup serve, {etcd.leader.status().database_bytes // MIB:,} MiB, {keys:,} keys"
        with following(options, etcd) as operator:
            fill(endpoint, range(REPLAYED), value, lambda n: data_key(n % keys), batch=10)
            revision = mark(etcd, "wanted")
            wait_until_saved(operator, mark(etcd, "later"))
            # The kernel would write the backup's pages during the first run.
            os.sync()
            show(title, [first_read(options, operator, revision) for _ in range(options.runs)])


def search(operator: Operator, changes: int) -> Figures:
    key, begin = data_key(0).decode(), time.monotonic()
    output = operator.run("backup", "log", CLUSTER, key, "-o", "json")
    seconds = time.monotonic() - begin
    revisions = [json.loads(line)["revision"] for line in output.splitlines()]
    expected = len(range(0, changes, LOG_KEYS))
    if len(revisions) != expected or revisions != sorted(set(revisions)):
        raise Failed(f"{key} changed {expected} times, but backup log lists {revisions}")
    return {"one key, s": seconds}


def measure_log(options: Namespace) -> None:
    def value() -> bytes:
        return os.urandom(128) + bytes(128)

    with external_etcd(options) as etcd, following(options, etcd) as operator:
        changes = range(options.events)
        fill(etcd.leader.endpoint, changes, value, lambda n: data_key(n % LOG_KEYS), batch=100)
        wait_until_saved(operator, etcd.leader.status().revision)
        segments = len(list(operator.backups.rglob("delta-*")))
        title = f"backup log, {options.events:,} changes in {segments:,} segments"
        show(title, [search(operator, options.events) for _ in range(options.runs)])


def configure(parser: ArgumentParser) -> None:
    add_common(parser, runs=5)
    add_etcd(parser, UPSTREAM)
    add_count(parser, "--members", 1, "members of the etcd whose cost is measured")
    add_count(parser, "--rate", 500, "writes a second of the steady load")
    add_duration(parser, "--seconds", 8, "duration of each load")
    add_count(parser, "--size", 1024, "MiB of the database to serve")
    add_count(parser, "--events", 1_000_000, "changes to search")
    parser.add_argument("--only", choices=["cost", "serve", "log"])


def measure(options: Namespace) -> None:
    if options.only in (None, "cost"):
        runs = [cost(options, number) for number in range(options.runs)]
        show_cases(f"Following, {options.members} member(s)", by_case(runs))
    if options.only in (None, "serve"):
        measure_serve(options)
    if options.only in (None, "log"):
        measure_log(options)
