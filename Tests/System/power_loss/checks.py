"""Compares what each member has after a round with what the clients saw."""

from collections import Counter
from functools import partial

from benchmarking import Json

from . import Violation
from .cluster import Cluster
from .members import EVERYTHING, Event, Member

LOST = "lost what clients had seen"


class Auditor:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.history = cluster, cluster.history
        # The result of all audits so far.
        self.events: set[Event] = set()
        self.tags: set[str] = set()
        self.keys: dict[str, Event] = {}

    def audit(self) -> None:
        """Raises `Violation` for any problem since the last audit. Stop the load first."""
        cluster, history = self.cluster, self.history
        revision = cluster.retry("a write", lambda: history.put(cluster.members[0], "up"))
        states = [
            cluster.retry(f"the state of {member.name}", partial(self.state, member, revision))
            for member in cluster.members
        ]
        self.replay(states[0]["events"])
        if lost := [(how, event) for how, event in history.seen if event not in self.events]:
            kinds = dict(Counter(how.split()[0] for how, _ in lost))
            history.problems.insert(0, f"{LOST}: {kinds}; the first was {lost[0][0]}: {lost[0][1]}")
        history.seen, history.audited = [], revision
        for member, state in zip(cluster.members, states):
            checks = {
                "its history differs": state["events"] == states[0]["events"],
                "its hash differs": state["hash"] == states[0]["hash"],
                "its keys differ from the history": state["keys"] == self.keys,
                "a granted lease is gone": history.granted <= state["leases"],
                "a revoked lease is back": not history.revoked & state["leases"],
                "a key outlived its lease": state["orphans"] == [],
                "a compaction is undone": state["hash"][1] >= history.compacted,
                "its members differ": state["peers"] == {m.peer_url for m in cluster.members},
                "it has an alarm": not state["alarms"],
            }
            history.problems += [f"{member.name}: {text}" for text, ok in checks.items() if not ok]
        if history.problems:
            raise Violation("\n".join(history.problems[:12]))

    def state(self, member: Member, revision: int) -> Json:
        kvs = member.call("kv/range", EVERYTHING | {"revision": revision}, 20).get("kvs", [])
        events: list[Event] = []
        for at, group in member.watch(self.history.audited + 1, timeout=20):
            events += group if at <= revision else []
            if at >= revision:
                break
        hashed = member.call("maintenance/hashkv", {"revision": revision}, 20)
        leases = member.call("lease/leases", {}).get("leases", [])
        members = member.call("cluster/member/list", {})["members"]
        return {
            "events": events,
            "keys": {event.key: event for event in map(Event.of, kvs)},
            "hash": (hashed["hash"], max(0, int(hashed.get("compact_revision", 0)))),
            "leases": {int(lease["ID"]) for lease in leases},
            "orphans": [kv for kv in kvs if int(kv.get("lease", 0)) in self.history.revoked],
            "peers": {entry["peerURLs"][0] for entry in members},
            "alarms": member.call("maintenance/alarm", {"action": "GET"}, 10).get("alarms"),
        }

    def replay(self, events: list[Event]) -> None:
        problems = self.history.problems
        for event in events:
            if event.tag in self.tags or event.tag in self.history.refused:
                problems.append(f"applied twice, or after a refusal: {event}")
            before = self.keys.pop(event.key, None)
            if event.key == "counter" and before and event.counter != before.counter + 1:
                problems.append(f"the counter went from {before} to {event}")
            if event.tag:
                self.tags.add(event.tag)
                self.keys[event.key] = event
            elif not before:
                problems.append(f"deleted a key that did not exist: {event}")
        self.events.update(events)
