"""A client that writes through the Service, with a new connection for each request."""

import base64
import http.client
import json
import threading
from contextlib import closing
from dataclasses import dataclass

from . import Json, now

INTERVAL = 0.25
# A restore skips at least this many revisions.
LEAP = 10**9


def encoded(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


@dataclass(frozen=True)
class Write:
    key: str
    revision: int
    time: float


class Client(threading.Thread):
    """It only appends to its lists, so the main thread can read them at any time."""

    def __init__(self, address: str) -> None:
        super().__init__(daemon=True)
        self.address = address
        self.acknowledged: list[Write] = []
        # Every response of etcd's member list, without the learners.
        self.voters: list[list[str]] = []
        # The revisions that restores went back to.
        self.undone_after: list[int] = []
        self.last_error = "none"
        self.stopped = threading.Event()

    def call(self, path: str, body: Json, timeout: float = 2) -> Json | None:
        """Returns None after an error. The checks decide how long errors may last."""
        connection = http.client.HTTPConnection(self.address, 2379, timeout=timeout)
        try:
            with closing(connection):
                connection.request("POST", f"/v3/{path}", json.dumps(body))
                response = connection.getresponse()
                if response.status == 200:
                    result: Json = json.load(response)
                    return result
                self.last_error = f"{path}: {response.status} {response.read().decode()}"
        except (OSError, ValueError, http.client.HTTPException) as error:
            self.last_error = f"{path}: {error!r}"
        return None

    def run(self) -> None:
        attempt = 0
        while not self.stopped.wait(INTERVAL):
            attempt += 1
            key = encoded(f"walk/{attempt}")
            if not (put := self.call("kv/put", {"key": key, "value": key})):
                continue
            self.acknowledged.append(Write(key, int(put["header"]["revision"]), now()))
            if listed := self.call("cluster/member/list", {"linearizable": True}):
                voters = [member for member in listed["members"] if not member.get("isLearner")]
                self.voters.append(sorted(voter.get("name", "") for voter in voters))

    def is_undone(self, write: Write) -> bool:
        return any(point < write.revision < point + LEAP for point in self.undone_after)

    def stored(self) -> dict[str, tuple[str, int]] | None:
        """Each key's value and revision. Returns None if the cluster cannot be read."""
        request = {"key": encoded("walk/"), "range_end": encoded("walk0")}
        if not (response := self.call("kv/range", request, timeout=10)):
            return None
        pairs = response.get("kvs", [])
        return {pair["key"]: (pair.get("value"), int(pair["mod_revision"])) for pair in pairs}

    def lost_writes(self) -> list[Write] | None:
        """Returns None if the cluster cannot be read."""
        writes = [write for write in self.acknowledged if not self.is_undone(write)]
        if (stored := self.stored()) is None:
            return None
        return [write for write in writes if stored.get(write.key) != (write.key, write.revision)]

    def has_undone_writes(self) -> bool:
        """Also true if the cluster cannot be read."""
        undone = [write.key for write in self.acknowledged if self.is_undone(write)]
        if not undone:
            return False
        stored = self.stored()
        return stored is None or any(key in stored for key in undone)
