"""A drive with a volatile write cache, under a real file system.

The file system is on a loop device, whose backing file this process serves through FUSE. So every
write and flush of the kernel arrives here. Writes go to the image at once, and are remembered until
the next flush. A power cut undoes them all, and then redoes a random part of their sectors.
"""

import ctypes
import errno
import os
import random
import struct
import threading
import time
from contextlib import suppress
from pathlib import Path

from benchmarking import Failed
from benchmarking.commands import run

from . import COUNTS, TIMEOUT


class Drive:
    """Only child processes may touch `mount`: if killed, this process would wait for itself."""

    SIZE = 1 << 30
    SECTOR = 512
    # The opcodes and the structures in `answer` are those of linux/fuse.h, version 7.31.
    GETATTR, OPEN, READ, WRITE, STATFS, RELEASE, FSYNC, INIT = 3, 14, 15, 16, 17, 18, 20, 26
    UNANSWERED = (2, 36, 42)  # FORGET, INTERRUPT, BATCH_FORGET

    def __init__(self, mount: Path, filesystem: str) -> None:
        self.mount, self.filesystem = mount, filesystem
        self.image, self.device = mount.with_suffix(".image"), mount.with_suffix(".device")
        mount.mkdir()
        self.device.touch()
        self.image.touch()
        os.truncate(self.image, self.SIZE)
        eager = ["-E", "lazy_itable_init=0,lazy_journal_init=0"] if filesystem == "ext4" else []
        run(f"mkfs.{filesystem}", "-q", *eager, self.image)
        self.changed = threading.Condition()
        self.server: threading.Thread | None = None
        self.cache: list[tuple[int, bytes, bytes]] = []  # offset, old and new bytes
        self.cached_at_cut: int | None = None
        self.flushes_left: int | None = None
        self.is_stalled = False
        self.obeys_flushes = True  # If not, a cut loses the whole cache.

    def power_on(self) -> None:
        if self.server:
            return
        self.cache, self.cached_at_cut = [], None
        fuse = os.open("/dev/fuse", os.O_RDWR)
        options = f"fd={fuse},rootmode=100000,user_id=0,group_id=0".encode()
        libc = ctypes.CDLL(None, use_errno=True)
        if libc.mount(b"drive", bytes(self.device), b"fuse", 0, options):
            raise OSError(ctypes.get_errno(), "cannot mount FUSE")
        self.server = threading.Thread(target=self.serve, args=(fuse,), daemon=True)
        self.server.start()
        run("mount", "-t", self.filesystem, "-o", "loop", self.device, self.mount)

    def stall(self, after_flushes: int = 0) -> None:
        """Completes `after_flushes` more flushes. The next one hangs, and all I/O behind it."""
        with self.changed:
            self.flushes_left, self.is_stalled = after_flushes, False
            self.changed.notify_all()

    def await_stall(self, seconds: float) -> bool:
        end = time.monotonic() + seconds
        while not self.is_stalled and time.monotonic() < end:
            time.sleep(0.005)
        return self.is_stalled

    def resume(self) -> None:
        with self.changed:
            self.flushes_left, self.is_stalled = None, False
            self.changed.notify_all()

    def cut(self) -> None:
        """Nothing becomes durable from now on, and all I/O hangs until `resume`."""
        with self.changed:
            self.cached_at_cut, self.is_stalled = len(self.cache), True

    def power_off(self, rng: random.Random) -> None:
        """Call after `cut`, once the drive's users have been sent SIGKILL."""
        if not self.server:
            return
        self.resume()
        run("umount", "--lazy", self.mount)
        run("umount", "--lazy", self.device)
        self.server.join(TIMEOUT)
        if self.server.is_alive():
            raise Failed(f"{self.device} is still in use")
        self.server = None
        share = rng.choice([0, 0.1, 0.5, 0.9, 1]) if self.obeys_flushes else 0
        unit = rng.choice([self.SECTOR, 4096])
        with self.image.open("r+b", buffering=0) as image:
            for offset, old, _ in reversed(self.cache):
                os.pwrite(image.fileno(), old, offset)
            for offset, _, new in self.cache[: self.cached_at_cut]:
                step = unit if offset else len(new)  # ext4 cannot mount a torn superblock
                for at in range(0, len(new), step):
                    is_kept = rng.random() < share
                    COUNTS[f"unflushed pieces {'kept' if is_kept else 'dropped'}"] += 1
                    if is_kept:
                        os.pwrite(image.fileno(), new[at : at + step], offset + at)

    def serve(self, fuse: int) -> None:
        with open(fuse, "r+b", buffering=0), self.image.open("r+b", buffering=0) as image:
            buffer = bytearray(132 << 10)
            while True:
                try:
                    size = os.readv(fuse, [buffer])
                except OSError as error:
                    if error.errno in (errno.ENODEV, errno.ECONNABORTED):
                        return
                    raise
                _, opcode, unique = struct.unpack_from("<IIQ", buffer)
                if opcode in self.UNANSWERED:
                    continue
                body = self.answer(opcode, bytes(buffer[40:size]), image.fileno())
                code = -errno.ENOSYS if body is None else 0
                header = struct.pack("<IiQ", 16 + len(body or b""), code, unique)
                with suppress(FileNotFoundError):  # The request was interrupted.
                    os.write(fuse, header + (body or b""))

    def answer(self, opcode: int, request: bytes, image: int) -> bytes | None:
        match opcode:
            case self.INIT:
                return struct.pack("<IIIIHHII36x", 7, 31, 0, 1 << 5, 16, 12, 128 << 10, 1)
            case self.GETATTR:
                return struct.pack("<Q8xQQ44xII20x", 3600, 1, self.SIZE, 0o100600, 1)
            case self.OPEN:
                return struct.pack("<QI4x", 0, 1)  # direct I/O
            case self.STATFS:
                return bytes(80)
            case self.RELEASE:
                return b""
            case self.READ | self.WRITE | self.FSYNC:
                with self.changed:
                    return self.transfer(opcode, request, image)
        return None

    def transfer(self, opcode: int, request: bytes, image: int) -> bytes:
        if opcode == self.FSYNC and self.flushes_left is not None:
            self.is_stalled |= self.flushes_left == 0
            self.flushes_left -= 1
        self.changed.wait_for(lambda: not self.is_stalled)
        if opcode == self.FSYNC:
            if self.cached_at_cut is None and self.obeys_flushes:
                self.cache.clear()
            return b""
        offset, size = struct.unpack_from("<8xQI", request)
        old = os.pread(image, size, offset)
        if opcode == self.READ:
            return old
        self.cache.append((offset, old, request[40:]))
        os.pwrite(image, request[40:], offset)
        return struct.pack("<I4x", size)
