"""Makes fsync and fdatasync slow in other programs, including static ones such as etcd.

A seccomp filter suspends each sync until a thread of this process lets it continue. strace can
delay syncs too, but it also slows the other system calls, and not equally for both servers.
"""

import contextlib
import ctypes
import fcntl
import heapq
import math
import os
import platform
import select
import struct
import threading
import time
from collections.abc import Sequence

from . import Failed

# The numbers of the system calls seccomp, fsync and fdatasync.
CALLS = {"x86_64": (317, 74, 75), "aarch64": (277, 82, 83)}
# From linux/prctl.h, linux/filter.h and linux/seccomp.h.
NO_NEW_PRIVS, SET_MODE_FILTER, SPEC_ALLOW, NEW_LISTENER, CONTINUE = 38, 1, 4, 8, 1
LOAD, JUMP_IF_EQUAL, RETURN, ALLOW, NOTIFY = 0x20, 0x15, 0x06, 0x7FFF0000, 0x7FC00000
RECEIVE, SEND, NOTIFICATION_BYTES = 0xC0502100, 0xC0182101, 80


def install_filter() -> int:
    """Returns the file descriptor that reports the syncs of this thread and its future children."""
    if platform.machine() not in CALLS:
        raise Failed(f"cannot delay syncs on {platform.machine()}")
    seccomp, fsync, fdatasync = CALLS[platform.machine()]
    steps = [
        (LOAD, 0, 0, 0),
        (JUMP_IF_EQUAL, 2, 0, fsync),
        (JUMP_IF_EQUAL, 1, 0, fdatasync),
        (RETURN, 0, 0, ALLOW),
        (RETURN, 0, 0, NOTIFY),
    ]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
    program = struct.pack("HP", len(steps), ctypes.addressof(code))
    libc = ctypes.CDLL(None, use_errno=True)
    libc.prctl(NO_NEW_PRIVS, *map(ctypes.c_ulong, (1, 0, 0, 0)))
    listener: int = libc.syscall(seccomp, SET_MODE_FILTER, SPEC_ALLOW | NEW_LISTENER, program)
    if listener < 0:
        raise Failed(f"cannot delay syncs: seccomp: {os.strerror(ctypes.get_errno())}")
    return listener


class Syncs:
    """Controls the syncs of all processes that this thread starts later. Create at most one."""

    def __init__(self) -> None:
        self.listener = install_filter()
        self.delay(0)
        threading.Thread(target=self._serve, daemon=True).start()

    def delay(self, seconds: float, pids: Sequence[int] = (), duration: float = math.inf) -> None:
        """Delays each sync of these processes, or of all. No sync waits beyond `duration`."""
        self.rule = seconds, pids, time.monotonic() + duration

    def _due(self, thread: int) -> float:
        seconds, pids, end = self.rule
        is_slow = not pids or any(os.path.exists(f"/proc/{pid}/task/{thread}") for pid in pids)
        return min(time.monotonic() + seconds, end) if is_slow else 0

    def _serve(self) -> None:
        held: list[tuple[float, int]] = []
        while True:
            timeout = max(0, held[0][0] - time.monotonic()) if held else None
            # The call is gone if its thread was interrupted or killed.
            with contextlib.suppress(FileNotFoundError):
                if select.select([self.listener], [], [], timeout)[0]:
                    notification = fcntl.ioctl(self.listener, RECEIVE, bytes(NOTIFICATION_BYTES))
                    call, thread = struct.unpack_from("QI", notification)
                    heapq.heappush(held, (self._due(thread), call))
                while held and held[0][0] <= time.monotonic():
                    response = struct.pack("QqiI", heapq.heappop(held)[1], 0, 0, CONTINUE)
                    fcntl.ioctl(self.listener, SEND, response)
