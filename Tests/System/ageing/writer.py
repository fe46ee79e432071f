"""A client that overwrites a few keys, and records each acknowledged write.

It uses the JSON gateway, whose responses say why a write was refused.
"""

import base64
import contextlib
import hashlib
import http.client
import json
import os
import time
from dataclasses import dataclass

from benchmarking import Failed, Json

from . import KEYS, VALUE_BYTES
from .checks import TIMEOUT
from .machine import Machine


def encode(data: bytes) -> str:
    return base64.b64encode(data).decode()


def key(number: int) -> str:
    return encode(f"/ageing/{number % KEYS}".encode())


def digest(value: str) -> str:
    return hashlib.sha256(value.encode()).hexdigest()[:12]


@dataclass(frozen=True)
class Write:
    revision: int
    digest: str


class Writer:
    def __init__(self, machine: Machine) -> None:
        self.machine = machine
        # Write number N went to key(N). Those that a restore gave up are removed.
        self.writes: list[Write] = []
        self.total = 0
        # The errors about space, until the caller removes them.
        self.refusals: list[str] = []

    @property
    def revision(self) -> int:
        return self.writes[-1].revision if self.writes else 0

    def call(self, path: str, request: Json) -> Json:
        """Tries each member in turn until one succeeds."""
        deadline, error = time.monotonic() + TIMEOUT, "the status has no endpoints"
        while time.monotonic() < deadline:
            for endpoint in self.machine.endpoints():
                connection = http.client.HTTPConnection(endpoint.host, endpoint.port, timeout=30)
                try:
                    with contextlib.closing(connection):
                        connection.request("POST", f"/v3/{path}", json.dumps(request))
                        response = connection.getresponse()
                        body = response.read().decode()
                except (OSError, http.client.HTTPException) as failure:
                    error = str(failure)
                    continue
                if response.status == http.client.OK:
                    return dict(json.loads(body))
                error = body.strip()
                if "space" in error:
                    self.refusals.append(error)
            time.sleep(0.2)
        raise Failed(f"no member served {path} for {TIMEOUT} s: {error}")

    def put(self) -> None:
        """The comparison keeps a repeated request from writing twice."""
        number, value = len(self.writes), encode(os.urandom(VALUE_BYTES))
        name, version = key(number), number // KEYS
        request = {
            "compare": [{"key": name, "target": "VERSION", "version": version}],
            "success": [{"request_put": {"key": name, "value": value}}],
            "failure": [{"request_range": {"key": name}}],
        }
        response = self.call("kv/txn", request)
        revision = response["header"]["revision"]
        if not response.get("succeeded"):
            [found] = response["responses"][0]["response_range"].get("kvs", [{}])
            if found.get("value") != value:
                actual = found.get("version", 0)
                raise Failed(f"key {number % KEYS} has {actual} of {version} acknowledged writes")
            revision = found["mod_revision"]
        self.writes.append(Write(int(revision), digest(value)))
        self.total += 1

    def bytes_in_use(self) -> int:
        return int(self.call("maintenance/status", {})["dbSizeInUse"])

    def roll_back(self, revision: int) -> None:
        self.writes = [write for write in self.writes if write.revision <= revision]

    def verify(self) -> None:
        """Each key must have its last value. Its version shows that no earlier write is missing."""
        expected = {
            key(number): (number // KEYS + 1, write.digest)
            for number, write in enumerate(self.writes)
        }
        response = self.call("kv/range", {"key": encode(b"/"), "range_end": encode(b"\0")})
        stored = {
            each["key"]: (int(each["version"]), digest(each["value"]))
            for each in response.get("kvs", [])
        }
        for name in sorted(expected.keys() | stored.keys()):
            if stored.get(name) != expected.get(name):
                raise Failed(
                    f"{base64.b64decode(name).decode()} has the version and digest "
                    f"{stored.get(name)} instead of {expected.get(name)}"
                )
