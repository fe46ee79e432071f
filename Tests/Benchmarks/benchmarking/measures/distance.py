"""What a backup store's distance adds to a recovery, `backup cat` and `backup list`.

One member has a full backup and a long delta log of small segments, in a mock of a cloud's store
on loopback. Each job runs once with a near store, and once with one that responds late. Only the
delay is imitated, not a limit of bandwidth.
"""

import base64
import hashlib
import os
import shutil
import time
from argparse import ArgumentParser, Namespace
from collections.abc import Callable, Iterator

from .. import Failed, Json
from ..commands import run, scratch
from ..figures import Figures, by_case, show_cases
from ..local import Operator
from ..options import add_common, add_count, new_operator
from ..resources import CLUSTER
from ..rpc import field
from ..stores import CLOUDS, Store, mock_store

KEY = "key"


def segments(last: str, cluster_id: int, count: int, size: int) -> Iterator[tuple[str, bytes]]:
    """The names and contents of segments that follow `last`, which has created the key."""
    _, _, created_text, moment, previous, _ = last.split("-")
    created = int(created_text)
    for number in range(1, count + 1):
        revision, time_ms = created + number, int(moment) + number // 8 + 1
        pair = field(1, KEY.encode()) + field(2, created) + field(3, revision)
        pair += field(4, number + 1) + field(5, os.urandom(size // 2).hex().encode())
        content = field(1, cluster_id) + field(2, revision) + field(3, revision)
        content += field(4, field(2, pair))
        content += field(6, field(1, revision) + field(2, time_ms) + field(3, time_ms))
        content += field(7, 1)
        digest = hashlib.sha256(content).hexdigest()[:16]
        name = f"delta-{revision:019}-{revision:019}-{time_ms:0{len(moment)}}-{digest}-{previous}"
        previous = digest
        yield name, content


def extend_log(store: Store, cluster_id: int, count: int, size: int = 1000) -> int:
    """Returns the last revision. The operator itself stores at most one segment a second."""
    keys = store.control({"show": "keys"})
    timeline, _, last = max(key for key in keys if "/delta-" in key).rpartition("/")
    store.control({"remove": [key for key in keys if "/heartbeats/" in key]})
    with scratch() as directory:
        for name, content in segments(last, cluster_id, count, size):
            (directory / name).write_bytes(content)
        run("zstd", "-qr", "--rm", directory)
        files = {
            f"{timeline}/{path.name}": base64.b64encode(path.read_bytes()).decode()
            for path in directory.iterdir()
        }
    store.control({"put": files})
    return int(last.split("-")[2]) + count


class Bench:
    def __init__(self, operator: Operator, store: Store, count: int) -> None:
        self.operator, self.store = operator, store
        continuous = {"enabled": True, "flushInterval": "1s"}
        backup = {"store": store.spec, "schedule": "@yearly", "continuous": continuous}
        self.spec: Json = {"replicas": 1, "backup": backup}
        os.environ.update(store.environment)
        operator.bring_up({CLUSTER: self.spec})
        operator.wait("the first backup is taken", operator.has_current_backup)
        self.etcdctl("put", KEY, "first")
        operator.wait("a segment is stored", lambda: any("/delta-" in key for key in self.keys()))
        cluster_id = int(operator.status()["clusterID"], 16)
        operator.stop()
        self.count, self.revision = count, extend_log(store, cluster_id, count - 1)
        self.saved = set(self.keys())

    def etcdctl(self, *arguments: str) -> str:
        return run(*self.operator.command("exec", CLUSTER), "--", "etcdctl", *arguments)

    def keys(self) -> list[str]:
        return self.store.control({"show": "keys"})

    def reset(self) -> None:
        self.operator.stop()
        self.store.control({"remove": list(set(self.keys()) - self.saved)})

    def recover(self) -> None:
        shutil.rmtree(self.operator.state)
        restore = {"id": "recovery", "from": {"backup": "latest"}}
        self.operator.bring_up({CLUSTER: {**self.spec, "restore": restore}})
        if f'"version":{self.count},' not in self.etcdctl("get", KEY, "-w", "json"):
            raise Failed("the recovered cluster lacks writes")

    def compare(self, job: Callable[[], object], delay_ms: int) -> Figures:
        seconds = []
        for delay in 0, delay_ms:
            self.reset()
            self.store.control({"delay": delay})
            begin = time.monotonic()
            job()
            seconds.append(time.monotonic() - begin)
        at_once = int(self.store.control({"show": "load", "delay": 0})[0])
        return {
            "near, s": seconds[0],
            "distant, s": seconds[1],
            "added, s": seconds[1] - seconds[0],
            "requests at once": at_once,
        }


def one_run(options: Namespace) -> dict[str, Figures]:
    with mock_store(options.cloud) as store, new_operator(options) as operator:
        bench = Bench(operator, store, options.segments)
        jobs: dict[str, Callable[[], object]] = {
            "list": lambda: operator.run("backup", "list", CLUSTER),
            "cat": lambda: operator.run("backup", "cat", CLUSTER, str(bench.revision), KEY),
            "recovery": bench.recover,
        }
        return {
            name: bench.compare(job, options.delay)
            for name, job in jobs.items()
            if options.only in (None, name)
        }


def configure(parser: ArgumentParser) -> None:
    add_common(parser, runs=3)
    add_count(parser, "--segments", 8640, "segments after the full backup")
    add_count(parser, "--delay", 30, "milliseconds until the distant store responds")
    parser.add_argument("--cloud", choices=CLOUDS, default="s3", help="the store's kind (s3)")
    parser.add_argument("--only", choices=["list", "cat", "recovery"], help="one job")


def measure(options: Namespace) -> None:
    runs = [one_run(options) for _ in range(options.runs)]
    show_cases(f"{options.segments:,} segments, {options.cloud}", by_case(runs))
