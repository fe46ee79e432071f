"""Makes the clients' requests, and records their results for the checks."""

import itertools
import threading

from benchmarking import Json

from . import COUNTS, RequestError
from .members import Event, Member, encode


class History:
    def __init__(self) -> None:
        self.seen: list[tuple[str, Event]] = []  # since the last audit, with their source
        self.refused: set[str] = set()  # tags that must never be applied
        self.granted: set[int] = set()
        self.revoked: set[int] = set()
        self.problems: list[str] = []
        self.revision = 0  # the highest in any response
        self.compacted = 0
        self.lock = threading.Lock()
        self.numbers = itertools.count(1)
        self.audited = 1  # the revision of the last audit

    def note(self, how: str, member: Member, event: Event) -> None:
        with self.lock:
            self.seen.append((f"{how} at {member.name}", event))
            self.revision = max(self.revision, event.revision)
            COUNTS[how] += 1
            COUNTS[f"{how} by a member with a stalled WAL"] += member.wal.is_stalled

    def request(self, member: Member, path: str, request: Json, timeout: float = 3) -> Json:
        """A linearizable request must see every revision that any client had seen before."""
        floor = self.revision
        answer = member.call(path, request, timeout)
        revision = int(answer["header"]["revision"])
        if revision < floor and not request.get("serializable"):
            self.problems.append(f"{path} at {member.name} went back from {floor} to {revision}")
        with self.lock:
            self.revision = max(self.revision, revision)
        return answer

    def put(
        self,
        member: Member,
        key: str,
        padding: bytes = b"",
        lease: int = 0,
        after: Event | None = None,
    ) -> int:
        """Returns the revision. With `after`, increments a counter by compare-and-swap."""
        tag = f"{after.counter + 1 if after else 0}:{next(self.numbers)}"
        put = {"key": encode(key), "value": encode(f"{tag}|".encode() + padding), "lease": lease}
        try:
            if after:
                same = {"key": encode(key), "target": "MOD", "mod_revision": after.revision}
                txn = {"compare": [same], "success": [{"request_put": put}]}
                answer = self.request(member, "kv/txn", txn)
            else:
                answer = self.request(member, "kv/put", put)
        except RequestError as error:
            # etcd's Go client repeats a write after this error.
            if "there is no connection available" in str(error):
                self.refused.add(tag)
                COUNTS["writes refused for a stalled drive"] += 1
            raise
        revision = int(answer["header"]["revision"])
        if after and not answer.get("succeeded"):
            self.refused.add(tag)
        else:
            event = Event.of(put | {"mod_revision": revision})
            self.note("swapped" if after else "acknowledged", member, event)
        return revision

    def get(self, member: Member, key: str, serializable: bool = False) -> list[Event]:
        answer = self.request(
            member, "kv/range", {"key": encode(key), "serializable": serializable}
        )
        events = [Event.of(kv) for kv in answer.get("kvs", [])]
        for event in events:
            self.note("read", member, event)
        return events
