"""Runs test binaries in namespaces, where they find etcd-member under the name of etcd."""

import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
import threading
from pathlib import Path
from typing import Self

from benchmarking import Failed
from benchmarking.commands import ENVIRONMENT, last_lines

from . import verdicts
from .expectations import Expectation
from .inputs import SAMPLE, TOOLS

# The kernel kills every process of a PID namespace when its first one exits. That one dies with
# unshare, and unshare with this script.
ISOLATE = [
    *("setpriv", "--pdeathsig", "KILL", "unshare", "--net", "--pid", "--mount-proc"),
    *("--kill-child", *([] if os.geteuid() == 0 else ["--map-root-user"])),
    *(sys.executable, "-I", str(Path(__file__).with_name("init.py"))),
]
# Seconds after its timeout in which a test binary must have printed its stacks and exited.
GRACE = 30


class Sandbox:
    """Leaving the `with` block kills the tests in progress."""

    def __init__(
        self, directory: Path, member: Path, release: str, work: Path, threads: int
    ) -> None:
        self.threads = threads
        self.directory = directory
        self.work = work
        self.lock = threading.Lock()
        self.processes: list[subprocess.Popen[bytes]] = []
        self.closed = False
        # The tests find these by relative paths, as in etcd's source tree.
        (work / "bin").mkdir()
        (work / "tests").mkdir()
        (work / "tests/fixtures").symlink_to(directory / "fixtures")
        (work / SAMPLE).symlink_to(directory / SAMPLE)
        for tool in TOOLS:
            (work / "bin" / tool).symlink_to(directory / tool)
        major, minor, _ = map(int, release.split("."))
        for name, version in (("etcd", minor), ("etcd-last-release", minor - 1)):
            command = shlex.join([str(member), f"--compatibility={major}.{version}"])
            # A flag would not reach the members that have a configuration file.
            script = f'#!/bin/sh\nexport AUTO_CLIENT_THREADS={threads}\nexec {command} "$@"\n'
            (work / "bin" / name).write_text(script)
            (work / "bin" / name).chmod(0o755)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        with self.lock:
            self.closed = True
            for process in self.processes:
                process.kill()

    def list_tests(self, suite: str) -> list[str]:
        log = self.work / "list.log"
        if self.execute(suite, ["-test.list=."], log, GRACE, {}) != 0:
            raise Failed(
                f"cannot list the tests of {suite}.test in new namespaces, which need root or "
                f"unprivileged user namespaces:\n{last_lines(log, 10)}"
            )
        return log.read_text(errors="replace").split()

    def run(self, test: Expectation, logs: Path) -> verdicts.Result:
        """Writes test.log into `logs`. A robustness test that fails adds its report."""
        only = "/".join(f"^{re.escape(part)}$" for part in test.name.split("/"))
        flags = ["-test.v", f"-test.run={only}", f"-test.timeout={test.timeout}s"]
        # EXPECT_DEBUG copies the output of the members and tools into the log.
        environment = {"EXPECT_DEBUG": "true", "RESULTS_DIR": str(logs)}
        environment["STOP_AT"] = json.dumps([retry.symptom for retry in test.retries if retry.stop])
        if test.name.startswith("TestRobustnessExploratory/"):
            environment["LIST_NO_FAILPOINTS"] = "true"
        log = logs / "test.log"
        status = self.execute(test.suite, flags, log, test.timeout + GRACE, environment)
        if self.closed:
            raise Failed("the run was interrupted")
        text = log.read_text(errors="replace")
        if set(re.findall(r"client-threads\W+(\d+)", text)) - {str(self.threads)}:
            raise Failed(f"a member did not have {self.threads} client threads; see {log}")
        return verdicts.read(test.name, text, status)

    def execute(
        self, suite: str, flags: list[str], log: Path, timeout: int, environment: dict[str, str]
    ) -> int:
        # The prefix is empty because the path of a Unix socket has at most 107 bytes.
        with (
            tempfile.TemporaryDirectory(prefix="", dir=self.work / "tests") as home,
            log.open("wb", buffering=0) as output,
        ):
            with self.lock:
                if self.closed:
                    raise Failed("the run was interrupted")
                process = subprocess.Popen(
                    [*ISOLATE, self.directory / f"{suite}.test", *flags],
                    cwd=home,
                    env=ENVIRONMENT | environment | {"HOME": home, "TMPDIR": home},
                    stdin=subprocess.DEVNULL,
                    stdout=output,
                    stderr=output,
                    start_new_session=True,
                )
                self.processes.append(process)
            try:
                return process.wait(timeout)
            except subprocess.TimeoutExpired:
                process.kill()
                output.write(f"\netcd-suites: killed after {timeout} s\n".encode())
                return process.wait()
