"""A member's process and drives, and a client of its JSON gateway."""

import base64
import hashlib
import http.client
import itertools
import json
import subprocess
import threading
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import NamedTuple

from benchmarking import Json
from benchmarking.commands import daemon, last_lines

from . import COUNTS, RequestError, Violation
from .drive import Drive


def encode(data: str | bytes) -> str:
    return base64.b64encode(data.encode() if isinstance(data, str) else data).decode()


EVERYTHING = {"key": encode("\0"), "range_end": encode("\0")}


class Event(NamedTuple):
    revision: int
    key: str
    tag: str  # COUNTER:NUMBER, the unique start of a value; empty for a deletion
    digest: str

    @property
    def counter(self) -> int:
        return int(self.tag.partition(":")[0])

    @staticmethod
    def of(kv: Json) -> "Event":
        value = base64.b64decode(kv.get("value", ""))
        key, tag = base64.b64decode(kv["key"]).decode(), value.partition(b"|")[0].decode()
        return Event(int(kv["mod_revision"]), key, tag, hashlib.sha1(value).hexdigest()[:8])


class Member:
    """With a drive of its own, the WAL can stall while the database works, and the reverse."""

    def __init__(
        self, binary: Path, number: int, work: Path, filesystem: str, has_wal_drive: bool
    ) -> None:
        self.binary = binary
        self.name, self.port = f"m{number}", 20000 + 2 * number
        self.peer_url = f"http://127.0.0.1:{self.port + 1}"
        self.log = work / f"{self.name}.log"
        self.data = Drive(work / f"{self.name}-data", filesystem)
        self.wal = Drive(work / f"{self.name}-wal", filesystem) if has_wal_drive else self.data
        self.drives = [self.data, self.wal] if has_wal_drive else [self.data]
        self.flags: list[str] = []
        self.may_exit = False
        self.process: subprocess.Popen[bytes] | None = None
        self.connections = threading.local()

    def power_on(self) -> None:
        for drive in self.drives:
            drive.power_on()

    def start(self) -> None:
        if self.process:
            return
        self.power_on()
        url = f"http://127.0.0.1:{self.port}"
        command = [
            *(str(self.binary), "--compatibility=3.7", *self.flags),
            *(f"--name={self.name}", f"--data-dir={self.data.mount}/data"),
            *([f"--wal-dir={self.wal.mount}/wal"] if self.wal is not self.data else []),
            *(f"--listen-client-urls={url}", f"--advertise-client-urls={url}"),
            f"--listen-peer-urls={self.peer_url}",
            f"--initial-advertise-peer-urls={self.peer_url}",
            *("--snapshot-count=200", "--snapshot-catchup-entries=100", "--max-txn-ops=256"),
        ]
        self.process = daemon(command, self.log)
        COUNTS["starts"] += 1

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()
            self.process = None

    def check_alive(self) -> None:
        if self.process and not self.may_exit and (code := self.process.poll()) is not None:
            raise Violation(f"{self.name} exited with {code}:\n{last_lines(self.log, 3)}")

    def call(self, path: str, request: Json, timeout: float = 3) -> Json:
        """Never repeats a request."""
        connection = getattr(self.connections, "idle", None)
        connection = connection or http.client.HTTPConnection("127.0.0.1", self.port, timeout)
        self.connections.idle = None
        try:
            if connection.sock:
                connection.sock.settimeout(timeout)
            connection.request("POST", f"/v3/{path}", json.dumps(request))
            response = connection.getresponse()
            body = response.read()
        except (OSError, http.client.HTTPException) as error:
            connection.close()
            raise RequestError(repr(error)) from error
        self.connections.idle = connection
        if response.status != 200:
            raise RequestError(body.decode(errors="replace"))
        answer: Json = json.loads(body)
        return answer

    def watch(self, start: int, timeout: float) -> Iterator[tuple[int, list[Event]]]:
        """Yields each revision with its events, until it raises `RequestError`."""
        request = {"create_request": EVERYTHING | {"start_revision": start}}
        with closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout)) as connection:
            try:
                connection.request("POST", "/v3/watch", json.dumps(request))
                for line in connection.getresponse():
                    result = json.loads(line).get("result")
                    if not result or result.get("canceled"):
                        raise RequestError(line.decode())
                    events = [Event.of(event["kv"]) for event in result.get("events", [])]
                    for revision, group in itertools.groupby(events, lambda e: e.revision):
                        yield revision, list(group)
            except (OSError, http.client.HTTPException, json.JSONDecodeError) as error:
                raise RequestError(repr(error)) from error
        raise RequestError("the watch ended")
