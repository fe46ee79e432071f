"""Restores from a long delta log, and from a large catalog of backups.

log:     clients overwrite a database until its log is a hundred times as large, and compact as they
         go. A new cluster recovers from the store, first without the extra backups that the
         operator has taken. Peak MiB is the disk space in its `restore` directory.
catalog: a store has 10,000 backups. Each job runs in a memory limit, and the status must count them
         all. Peak MiB is anonymous memory. Needs root and cgroup v1.
"""

import contextlib
import json
import os
import shutil
from argparse import ArgumentParser, Namespace
from datetime import datetime, timedelta
from functools import partial
from pathlib import Path

from .. import MIB, Failed, Json
from ..cgroups import memory_limit, oom_kills
from ..commands import run
from ..figures import LiveTable, show_target
from ..local import Operator
from ..network import free_ports
from ..options import add_bin, add_count, new_operator
from ..processes import anonymous_mib
from ..resources import CLUSTER
from ..rpc import Message, field
from ..traffic import count_keys, fill
from ..waiting import sampled, timed

# The copies of the database and the MiB that the manual asks for, without the reserve.
ROOM = (3, 128)


def cluster_spec(operator: Operator, **backup: object) -> Json:
    continuous = {"enabled": True, "flushInterval": "1s"}
    return {
        "replicas": 1,
        "network": {"basePort": free_ports(20)},
        "backup": {"store": operator.store(), "schedule": "", "continuous": continuous} | backup,
    }


def disk_mib(directory: Path) -> float:
    total = 0
    for parent, _, names in os.walk(directory):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                total += (Path(parent) / name).stat().st_size
    return total / MIB


def overwrite(options: Namespace, operator: Operator, keys: int) -> None:
    def is_saved() -> bool:
        return int(operator.read("backup/log/state.json")["body"]["revision"]) >= revision

    member = operator.leader()
    operator.wait("the first backup is taken", operator.has_current_backup)
    for number in range(options.times + 1):
        fill(member, range(keys), lambda: os.urandom(options.value_bytes), batch=16)
        revision = Message(member.call("Maintenance/Status", b"")).child(1).numbers[3]
        if number == 0:
            operator.run("backup", "create", CLUSTER)
        elif number % 5 == 0 or number == options.times:
            operator.wait("the changes are saved", is_saved)
            member.call("KV/Compact", field(1, revision))


def recover(options: Namespace, store: Path, keys: int, with_extras: bool) -> dict[str, float]:
    with new_operator(options) as operator:
        shutil.copytree(store, operator.backups, copy_function=os.link)
        for path in sorted(operator.backups.rglob("full-*.json")):
            manifest = json.loads(path.read_text())
            if with_extras or not manifest.get("isExtra"):
                base = manifest["snapshot"]["size"]
            else:
                path.unlink()
        spec = cluster_spec(operator) | {"restore": {"id": "a", "from": {"backup": "latest"}}}
        operator.declare({CLUSTER: spec})
        with sampled(lambda: disk_mib(operator.path("restore")), 0.01) as sizes:
            operator.start()
            seconds = timed(lambda: operator.wait("it is Ready", operator.is_steady))
        if (count := count_keys(operator.leader())) != keys:
            raise Failed(f"the recovered cluster has {count} keys, not {keys}")
        return {
            "Seconds": seconds,
            "Backup MiB": base / MIB,
            "Peak MiB": max(sizes),
            "Restored MiB": operator.status()["dbSize"] / MIB,
        }


def log(options: Namespace) -> None:
    keys = options.size * MIB // options.value_bytes
    with new_operator(options) as source:
        source.bring_up({CLUSTER: cluster_spec(source)})
        overwrite(options, source, keys)
        source.stop()
        table = LiveTable(f"{options.size} MiB, and a log of {options.times} times that")
        for name, with_extras in (("the whole log", False), ("with extra backups", True)):
            table.add(name, recover(options, source.backups, keys, with_extras))
    for name, row in table.rows.items():
        show_target(f"peak MiB, {name}", row["Peak MiB"], ROOM[0] * row["Backup MiB"] + ROOM[1])


def add_older_copies(manifest: Path, count: int) -> None:
    """Makes the backup the last of an hourly series, whose specs all differ."""
    backup = json.loads(manifest.read_text())
    manifest.write_text(json.dumps(backup | {"counter": count + 1}))
    for number in range(1, count + 1):
        time = datetime.fromisoformat(backup["time"]) - timedelta(hours=count + 1 - number)
        name = f"full-{time:%Y%m%d-%H%M%S}-{number:08x}"
        backup["resource"]["metadata"]["generation"] = number
        copy = backup | {"name": name, "time": f"{time:%Y-%m-%dT%H:%M:%SZ}", "counter": number}
        manifest.with_name(f"{name}.json").write_text(json.dumps(copy, indent=2))
        shutil.copy(manifest.with_suffix(".db.zst"), manifest.with_name(f"{name}.db.zst"))


def catalog(options: Namespace) -> None:
    restore = json.dumps({"id": "a", "backup": "latest"})
    jobs = {
        "store check": ["look", CLUSTER],
        "backup": ["create", CLUSTER],
        "drill": ["verify", CLUSTER, "--restore"],
        "restore": ["prepare", CLUSTER, "--restore", restore],
        "backup list": ["list", CLUSTER],
    }
    with memory_limit(options.memory) as limited, new_operator(options) as operator:

        def memory() -> float:
            return sum(anonymous_mib(int(pid)) for pid in Path(limited[-1]).read_text().split())

        def count() -> int:
            return int(operator.status()["backup"]["count"])

        retention = {"policy": "Window", "window": f"{options.backups + 48}h"}
        operator.bring_up({CLUSTER: cluster_spec(operator, retention=retention)})
        operator.wait("the first backup is taken", operator.has_current_backup)
        operator.leave_members()
        add_older_copies(next(operator.backups.rglob("full-*.json")), options.backups - 1)
        table = LiveTable(f"{options.backups:,} backups in {options.memory} MiB")
        for name, arguments in jobs.items():
            command = [*limited, *operator.command("backup", *arguments)]
            with sampled(memory, 0.01) as sizes:
                seconds = timed(partial(run, *command))
            table.add(name, {"Seconds": seconds, "Peak MiB": max(sizes)})
        if kills := oom_kills(limited):
            raise Failed(f"the kernel killed {kills} processes")
        operator.start()
        operator.wait("the status counts every backup", lambda: count() == options.backups + 1, 60)


PARTS = {each.__name__: each for each in (log, catalog)}


def configure(parser: ArgumentParser) -> None:
    add_bin(parser)
    parser.add_argument("--only", nargs="+", choices=PARTS, default=list(PARTS))
    add_count(parser, "--size", 20, "MiB of values in `log`")
    add_count(parser, "--value-bytes", 4096, "the size of each")
    add_count(parser, "--times", 100, "how often each is overwritten")
    add_count(parser, "--backups", 10_000, "backups in `catalog`")
    add_count(parser, "--memory", 128, "the limit in MiB")


def measure(options: Namespace) -> None:
    for name in options.only:
        PARTS[name](options)
