"""One cluster under its own operator, and a client that records each acknowledged write."""

import itertools
import json
import re
import subprocess
import threading
from pathlib import Path
from string import Template

from benchmarking import Failed, Json
from benchmarking.commands import ENVIRONMENT
from benchmarking.local import Operator
from benchmarking.processes import command_lines
from benchmarking.resources import CLUSTER

# Seconds between the client's writes. Each starts two programs.
PAUSE = 2
# These flags differ between a member and its replacement.
PER_MEMBER = re.compile(r"--(name|initial-cluster.*|.*-file|.*-dir)(=|$)")


def condition(status: Json, kind: str) -> Json:
    return next((each for each in status.get("conditions", []) if each["type"] == kind), {})


def messages(status: Json) -> list[str]:
    return [each.get("message", "") for each in status.get("conditions", [])]


def is_rejected(status: Json) -> bool:
    return condition(status, "Ready").get("reason") == "SpecRejected"


def describe(status: Json) -> str:
    lines = [f"generation {status.get('observedGeneration')}, plan {status.get('plan')}"]
    for each in status.get("conditions", []):
        lines.append(f"{each['type']}={each['status']} {each['reason']}: {each.get('message', '')}")
    for each in status.get("members", []):
        lines.append(f"{each['name']} {each['role']} {each['health']}: {each.get('message', '')}")
    return "\n".join(f"    {line}" for line in lines)


class Cluster(Operator):
    def __init__(self, binary: Path, directory: Path, paths: dict[str, Path]) -> None:
        """`paths` has the values of the specs' variables."""
        super().__init__(binary, directory)
        self.environment = ENVIRONMENT
        self.paths = {name: json.dumps(str(path))[1:-1] for name, path in paths.items()}
        self.numbers = itertools.count()
        self.acknowledged: list[str] = []
        # The output of the last command that failed.
        self.error = ""

    def apply(self, spec: Json, is_valid: bool = True) -> None:
        """Returns when the operator has accepted or rejected the spec."""
        spec = json.loads(Template(json.dumps(spec)).substitute(self.paths))
        old = self.status()
        self.declare({CLUSTER: spec})
        if is_valid:
            self.run("validate", self.specs)
        if not self.process:
            self.start()

        def is_read() -> bool:
            new = self.status()
            is_newer = new.get("observedGeneration", 0) > old.get("observedGeneration", 0)
            return is_newer or is_rejected(new) != is_rejected(old)

        self.wait("the operator reads the spec", is_read, 60)

    def attempt(self, *command: str | Path) -> str | None:
        """Returns the output, or None after a failure."""
        result = subprocess.run(
            command, env=ENVIRONMENT, capture_output=True, text=True, timeout=60, check=False
        )
        if result.returncode == 0:
            return result.stdout
        self.error = result.stderr.strip()[-500:]
        return None

    def is_ready(self) -> bool:
        """Whether the operator is idle, and reports Ready for the spec file as it is now."""
        command = self.command("wait", CLUSTER, "--for=condition=Ready", "--timeout=0s")
        return self.is_steady() and self.attempt(*command) is not None

    def etcdctl(self, *arguments: str) -> str | None:
        command = [*self.command("exec", CLUSTER), "--", "etcdctl", "--command-timeout=3s"]
        return self.attempt(*command, *arguments)

    def put(self) -> bool:
        key = f"/mistakes/{next(self.numbers)}"
        if self.etcdctl("put", key, key) is None:
            return False
        self.acknowledged.append(key)
        return True

    def write(self, done: threading.Event) -> None:
        while not done.wait(PAUSE):
            self.put()

    def require(self, *arguments: str) -> str:
        """Runs etcdctl. A slow machine can fail a request, so it gets three attempts."""
        for _ in range(3):
            if (output := self.etcdctl(*arguments)) is not None:
                return output
        raise Failed(f"etcdctl {arguments[0]} failed: {self.error}")

    def lost_keys(self) -> list[str]:
        expected = list(self.acknowledged)
        lines = self.require("get", "--prefix", "/mistakes/").splitlines()
        stored = dict(zip(lines[::2], lines[1::2]))
        return [key for key in expected if stored.get(key) != key]

    def served_id(self) -> int:
        return int(json.loads(self.require("get", "/", "-w", "json"))["header"]["cluster_id"])

    def member_flags(self) -> list[set[str]]:
        """The command line of each running member, without what identifies that member."""
        found, own = [], self.pids()
        for pid, arguments in command_lines():
            if pid in own and any(each.startswith("--name=") for each in arguments):
                shared = (each for each in arguments[1:] if not PER_MEMBER.match(each))
                # Ports of one block differ only in their last two digits.
                found.append({re.sub(r"(://\S+?:\d+)\d\d\b", r"\1xx", each) for each in shared})
        return found
