"""Runs a script within a time limit, and leaves none of its processes to the next one."""

import contextlib
import ctypes
import os
import signal
import subprocess
import time
from collections.abc import Callable, Mapping
from pathlib import Path

PR_SET_CHILD_SUBREAPER = 36
# Seconds in which a script can clean up after SIGTERM, such as by taking its lab down.
GRACE = 180


def children() -> list[int]:
    found = []
    for stat in Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # It has exited.
            if int(stat.read_bytes().rpartition(b")")[2].split()[1]) == os.getpid():
                found.append(int(stat.parent.name))
    return found


def kill_children() -> bool:
    """Returns whether there were none. Their children become ours, for the next call."""
    found = children()
    for child in found:
        os.kill(child, signal.SIGKILL)
    return not found


def signal_group(group: int, number: int) -> bool:
    """Returns whether the group exists."""
    try:
        os.killpg(group, number)
    except ProcessLookupError:
        return False
    return True


def reap_until(script: "subprocess.Popen[bytes]", done: Callable[[], bool], seconds: float) -> bool:
    """Also reaps orphans, as init would. A test would take a zombie for a running member."""
    deadline = time.monotonic() + seconds
    while True:
        with contextlib.suppress(ChildProcessError):  # No child is left.
            while (exited := os.waitpid(-1, os.WNOHANG))[0]:
                if exited[0] == script.pid and script.returncode is None:
                    script.returncode = os.waitstatus_to_exitcode(exited[1])
        if done():
            return True
        if time.monotonic() >= deadline:
            return False
        time.sleep(0.02)


def supervise(text: str, root: Path, environment: Mapping[str, str], seconds: float) -> int | None:
    """Returns the exit status, or None after the time limit. The caller must have no children."""
    # Members and labs leave the script's process group. This keeps them our descendants.
    if ctypes.CDLL(None, use_errno=True).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) != 0:
        raise OSError(ctypes.get_errno(), "cannot become a subreaper")
    script = subprocess.Popen(
        ["bash", "-euo", "pipefail", "-c", text],
        cwd=root,
        env=environment,
        stdin=subprocess.DEVNULL,
        start_new_session=True,
    )
    try:
        reap_until(script, lambda: script.returncode is not None, seconds)
        return script.returncode
    finally:
        if script.returncode is None:
            signal_group(script.pid, signal.SIGTERM)
            reap_until(script, lambda: not signal_group(script.pid, 0), GRACE)
        if not reap_until(script, kill_children, GRACE):
            print(f"== SIGKILL did not stop the processes {children()}; check dmesg", flush=True)
