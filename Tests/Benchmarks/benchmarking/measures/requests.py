"""Counts the requests to backup stores, and the jobs' memory with a long delta log.

`steady` runs six pairs of a source and its standby at once: idle and with a write a second, on
mocks of S3, GCS and Azure. It scales their requests to 30 days, and adds a store check every 15
minutes and a backup every hour. It takes five minutes.

`long-log` stores three weeks of segments between two backups, and runs each job once. The
segments have real names and no content. It takes about a minute for each store.
"""

import argparse
import contextlib
import time
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

from .. import ROOT, Failed, Json, progress
from ..commands import ENVIRONMENT, daemon, executable, last_lines
from ..local import Operator, local_operator
from ..network import free_ports
from ..processes import anonymous_mib, status_field
from ..resources import CLUSTER, has_backups, is_ready
from ..rpc import Endpoint, field
from ..stores import CLOUDS, PRICES, Store, mock_store
from ..traffic import pair
from ..waiting import Condition, wait

MONTH = 30 * 86400
SETUPS = (*CLOUDS, "directory", "s3+gcs")
PORTS = 100
PUT = pair(b"/key", b"value")


def configure(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--binaries", type=Path, default=ROOT / ".build/release", metavar="DIR")
    parser.add_argument("--only", choices=("steady", "long-log"))
    parser.add_argument("--seconds", type=int, default=240, help="how long `steady` counts")
    parser.add_argument("--segments", type=int, default=190_000)
    parser.add_argument("--stores", nargs="+", choices=SETUPS, default=SETUPS, help="for long-log")


def measure(options: argparse.Namespace) -> None:
    binary = executable(options.binaries.resolve() / "etcd-operator", "run .ci/build")
    if not 0 < options.seconds <= 600:
        raise Failed("--seconds must be from 1 to 600, so that no store check is counted twice")
    if options.only != "long-log":
        steady(binary, options.seconds)
    if options.only != "steady":
        heading("store", "job", "lists", "peak anonymous MiB", "peak resident MiB", "s")
        for setup in options.stores:
            long_log(binary, setup, options.segments)


def row(*cells: object) -> None:
    print("| " + " | ".join(map(str, cells)) + " |")


def heading(*names: str) -> None:
    print()
    row(*names)
    print("|" + "---|" * len(names))


def start(operator: Operator, stores: list[Store], port: int, spec: Json) -> None:
    variables = {name: value for each in stores for name, value in each.environment.items()}
    operator.environment = ENVIRONMENT | variables
    operator.declare({CLUSTER: {"replicas": 1, "network": {"basePort": port}, **spec}})
    operator.start()


def run_job(operator: Operator, job: str, until: Condition = lambda: False) -> tuple[float, float]:
    """Runs a `backup` command as the operator would. Returns its anonymous and resident peaks."""
    verb, *arguments = job.split()
    log = operator.directory / "job.log"
    cache = {"ETCD_OPERATOR_CREDENTIAL_CACHE": str(operator.path("backup/credentials"))}
    command = operator.command("backup", verb, CLUSTER, *arguments)
    process = daemon(command, log, {**operator.environment, **cache})
    anonymous = resident = 0.0

    def has_ended() -> object:
        nonlocal anonymous, resident
        anonymous = max(anonymous, anonymous_mib(process.pid))
        resident = max(resident, status_field(process.pid, "VmHWM") / 1024)
        return process.poll() is not None or until()

    try:
        wait(f"`backup {job}` ends", has_ended, step=0.002)
        if process.returncode:
            raise Failed(f"`backup {job}` exited with {process.returncode}:\n{last_lines(log, 10)}")
    finally:
        process.kill()
        process.wait()
    return anonymous, resident


@dataclass
class Sites:
    cloud: str
    load: str
    store: Store
    source: Operator
    standby: Operator

    def has_backup(self) -> bool:
        return has_backups(self.source.status(), 1)

    def is_following(self) -> bool:
        return is_ready(self.standby.status())

    def monthly(self, counted: Counter[str], seconds: float) -> dict[str, float]:
        total = {kind: counted[kind] * MONTH / seconds for kind in PRICES}
        self.standby.stop()
        self.source.leave_members()
        for job, interval in (("look", 900), ("create", 3600)):
            self.store.requests()
            run_job(self.source, job)
            for kind, count in self.store.requests().items():
                total[kind] += count * MONTH / interval
        return total


def steady(binary: Path, seconds: int) -> None:
    with contextlib.ExitStack() as stack:
        first = free_ports(12 * PORTS)
        ports, pairs = iter(range(first, first + 12 * PORTS, PORTS)), []
        for cloud in CLOUDS:
            for load in ("idle", "busy"):
                store = stack.enter_context(mock_store(cloud))
                source, standby = (stack.enter_context(local_operator(binary)) for _ in range(2))
                backup = {"store": store.spec, "schedule": "", "continuous": {"enabled": True}}
                start(source, [store], next(ports), {"backup": backup})
                pairs.append(Sites(cloud, load, store, source, standby))
        for each in pairs:
            each.source.wait("the source has a backup", each.has_backup, 180)
            each.source.leader().call("KV/Put", PUT)
            spec = {"standby": {"cluster": CLUSTER, "store": each.store.spec}}
            start(each.standby, [each.store], next(ports), spec)
        for each in pairs:
            each.standby.wait("the standby is Ready", each.is_following, 180)
        busy = [each.source.leader() for each in pairs if each.load == "busy"]
        write_for(30, busy)
        progress(f"counting requests for {seconds} s")
        for each in pairs:
            each.store.requests()
        took = write_for(seconds, busy)
        counts = [each.store.requests() for each in pairs]
        for each in pairs:
            # A standby that has stopped following would be cheap.
            revision = each.standby.status()["standby"]["revision"]
            if not each.is_following() or revision < (seconds // 2 if each.load == "busy" else 2):
                raise Failed(f"the {each.load} standby on {each.cloud} is behind, at {revision}")
        heading("store", "load", *PRICES, "$ in 30 days")
        for each, counted in zip(pairs, counts):
            total = each.monthly(counted, took)
            price = sum(count * PRICES[kind] for kind, count in total.items()) / 1e6
            cells = (f"{round(count, -3):,.0f}" for count in total.values())
            row(each.cloud, each.load, *cells, f"{price:.2f}")


def write_for(seconds: int, endpoints: list[Endpoint]) -> float:
    begin = time.monotonic()
    while time.monotonic() - begin < seconds:
        for endpoint in endpoints:
            endpoint.call("KV/Put", PUT)
        time.sleep(1)
    return time.monotonic() - begin


def add_segments(operator: Operator, stores: list[Store], count: int) -> None:
    """Makes `count` revisions after the only backup, and stores a segment's name for each."""
    [base] = operator.read("backup/state.json")["body"]["backups"]
    with operator.leader().connect() as connection:
        for done in range(0, count, 100):
            for stream in [connection.start("KV/Put", PUT) for _ in range(min(100, count - done))]:
                connection.receive(stream)
    # Keeps the next backup small.
    last = base["revision"] + count
    operator.leader().call("KV/Compact", field(1, last) + field(2, 1), timeout=120)
    folder, now = f"default/{CLUSTER}/{base['uid']}-{base['incarnation']}", int(time.time() * 1000)
    names = [
        f"{folder}/delta-{revision:019}-{revision:019}-{now}-{index + 1:016x}-{index:016x}.zst"
        for index, revision in enumerate(range(base["revision"] + 1, last + 1))
    ]
    for store in stores:
        store.control({"add": names})
    if not stores:
        for name in names:
            (operator.backups / name).touch()


def long_log(binary: Path, setup: str, segments: int) -> None:
    with contextlib.ExitStack() as stack:
        clouds = [each for each in setup.split("+") if each in CLOUDS]
        stores = [stack.enter_context(mock_store(cloud)) for cloud in clouds]
        operator = stack.enter_context(local_operator(binary))
        backup: Json = {"store": stores[0].spec if stores else operator.store()}
        backup["continuous"] = {"enabled": False}
        if len(stores) == 2:
            backup["secondary"] = {"store": stores[1].spec}
        start(operator, stores, free_ports(PORTS), {"backup": {**backup, "schedule": "@yearly"}})
        operator.wait("there is a backup", lambda: has_backups(operator.status(), 1), 180)
        operator.leave_members()
        add_segments(operator, stores, segments)
        run_job(operator, "create")

        def report(name: str, job: str, until: Condition = lambda: False) -> None:
            for store in stores:
                store.requests()
            begin = time.monotonic()
            peaks = [f"{peak:.0f}" for peak in run_job(operator, job, until)]
            lists = sum(store.requests()["lists"] for store in stores) if stores else ""
            row(setup, name, lists, *peaks, f"{time.monotonic() - begin:.1f}")

        report("store check", "look")
        report("backup", "create")
        report("start of the delta log", "follow", operator.path("backup/log/state.json").exists)
        report("`backup list`", "list")
        report("`backup verify`", "verify latest")
        # Without its state, a check lists everything, as it does once a day.
        operator.path("backup/state.json").unlink()
        report("daily store check", "look")
