"""What it costs to look at, and to undo, a few changes in a large database.

One embedded member has values of 1 to 10 KiB, a backup, and continuous backup to a directory. A
fifth as many puts follow the backup. Each run then overwrites ten keys of one namespace.
`backup diff` must list just those, and `restore --only-prefix` must bring back their old values.

CPU is that of the command and its children.
"""

import os
from argparse import ArgumentParser, Namespace

from .. import Failed
from ..datasets import object_value
from ..figures import Figures, by_case, show_cases
from ..local import Operator
from ..network import free_ports
from ..options import add_common, add_count, new_operator
from ..processes import children_cpu_seconds
from ..registry import object_key
from ..resources import CLUSTER, has_backups
from ..rpc import Endpoint, Message
from ..traffic import fill, pair, with_prefix
from ..waiting import timed

PREFIX = "/registry/configmaps/shop/"
CHANGED = [f"{PREFIX}settings-{index}" for index in range(10)]


def overwrite(member: Endpoint) -> int:
    """Returns the revision."""
    responses = [member.call("KV/Put", pair(key.encode(), object_value())) for key in CHANGED]
    return Message(responses[-1]).child(1).numbers[3]


def values(member: Endpoint) -> list[bytes]:
    response = Message(member.call("KV/Range", with_prefix(PREFIX.encode())))
    return [Message(each).parts[5][0] for each in response.parts[2]]


def command(operator: Operator, *arguments: str) -> tuple[Figures, str]:
    output: list[str] = []
    before = children_cpu_seconds()
    seconds = timed(lambda: output.append(operator.run(*arguments)))
    cpu = children_cpu_seconds() - before
    return {"Seconds": seconds, "CPU seconds": cpu}, output[0]


def one_run(operator: Operator) -> dict[str, Figures]:
    def saved_revision() -> int:
        return int(operator.status()["backup"].get("log", {}).get("revision", 0))

    member = operator.leader()
    before, old = overwrite(member), values(member)
    after = overwrite(member)
    operator.wait("the changes are saved", lambda: saved_revision() >= after)
    os.sync()
    diff, listed = command(operator, "backup", "diff", CLUSTER, str(before), str(after))
    if [line.split()[:2] for line in listed.splitlines()] != [["~", key] for key in CHANGED]:
        raise Failed(f"backup diff does not list just the ten changes:\n{listed[-2000:]}")
    flags = ["--only-prefix", PREFIX, "--revision", str(before)]
    restore, _ = command(operator, "restore", CLUSTER, *flags)
    if values(member) != old:
        raise Failed(f"restore --only-prefix did not bring back the values under {PREFIX}")
    return {"backup diff": diff, "restore --only-prefix": restore}


def configure(parser: ArgumentParser) -> None:
    add_common(parser, runs=3)
    add_count(parser, "--keys", 100_000, "keys in the backup")


def measure(options: Namespace) -> None:
    keys = options.keys
    with new_operator(options) as operator:
        continuous = {"enabled": True, "flushInterval": "1s"}
        spec = {
            "replicas": 1,
            "network": {"basePort": free_ports(20)},
            "storage": {"quota": (2 << 30) + keys * (16 << 10)},
            "backup": {"store": operator.store(), "schedule": "", "continuous": continuous},
        }
        operator.bring_up({CLUSTER: spec})
        operator.wait("the first backup is stored", lambda: has_backups(operator.status(), 1))
        member = operator.leader()
        fill(member, range(keys), object_value, object_key)
        operator.run("backup", "create", CLUSTER)
        fill(member, range(keys, keys + keys // 5), object_value, object_key, batch=1, writers=16)
        runs = [one_run(operator) for _ in range(options.runs)]
    show_cases(f"Ten changes among {keys:,} keys", by_case(runs))
