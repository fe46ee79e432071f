"""Runs other programs, and leaves neither processes nor files behind."""

import contextlib
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path

from . import Failed
from .waiting import LIMIT

Command = Sequence[str | Path]
# Without the variables that would configure etcd or etcdctl, or tune the Go runtime.
ENVIRONMENT = {"PATH": os.environ.get("PATH", os.defpath)}
# All processes end with the namespace, even if the caller is killed. The shell is its init
# process, which reaps the members of killed operators.
ISOLATED = ["setpriv", "--pdeathsig=KILL", "unshare", "--net", "--pid", "--mount-proc"]
ISOLATED += ["--ipc", "--kill-child", "sh", "-c", '"$@"; exit', "sh"]


def run(*command: str | Path, text: str = "") -> str:
    """Returns the output. `text` is the input."""
    result = subprocess.run(
        command, input=text, capture_output=True, text=True, timeout=LIMIT, check=False
    )
    if result.returncode != 0:
        name = Path(command[0]).name
        raise Failed(f"{name} exited with {result.returncode}:\n{result.stderr[-2000:]}")
    return result.stdout


@contextlib.contextmanager
def started(command: Command) -> "Iterator[subprocess.Popen[str]]":
    """A process that does not outlive the block."""
    with subprocess.Popen(
        command,
        env=ENVIRONMENT,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        encoding="utf-8",
        errors="replace",
    ) as process:
        try:
            yield process
        finally:
            process.kill()


def output_of(name: str, process: "subprocess.Popen[str]", timeout: float = 300) -> str:
    try:
        output = process.communicate(timeout=timeout)[0]
    except subprocess.TimeoutExpired as error:
        raise Failed(f"{name} did not finish within {timeout} s") from error
    if process.returncode != 0:
        raise Failed(f"{name} exited with {process.returncode}:\n{output[-2000:]}")
    return output


def daemon(
    command: Command, log: Path, environment: Mapping[str, str] = ENVIRONMENT, session: bool = False
) -> "subprocess.Popen[bytes]":
    """Starts a server in the directory of its log. The caller must stop it."""
    with log.open("ab") as output:
        return subprocess.Popen(
            command,
            cwd=log.parent,
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
            start_new_session=session,
        )


def last_lines(log: Path, count: int) -> str:
    return "\n".join(log.read_text(errors="replace").splitlines()[-count:])


def executable(path: Path, remedy: str) -> Path:
    if not path.is_file() or not os.access(path, os.X_OK):
        raise Failed(f"{path} is not an executable file; {remedy}")
    return path


def require(tool: str, package: str) -> None:
    if not shutil.which(tool):
        raise Failed(f"{tool} is missing; install the package {package}")


@contextlib.contextmanager
def scratch() -> Iterator[Path]:
    """A temporary directory, by default not in /tmp, which is often kept in memory."""
    parent = os.environ.get("TMPDIR", "/var/tmp")
    with tempfile.TemporaryDirectory(prefix="measure-", dir=parent) as directory:
        yield Path(directory).resolve()


def run_main(name: str, main: Callable[[], None]) -> None:
    """Reports a failure without a traceback. Signals exit through Python, which cleans up."""
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda received, _: sys.exit(128 + received))
    try:
        main()
    except (Failed, OSError, subprocess.SubprocessError) as failure:
        sys.exit(f"{name}: {failure}")
