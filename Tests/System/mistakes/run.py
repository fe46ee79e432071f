"""Applies one row's mistake to one cluster, reverts it, and checks the result."""

import time

from benchmarking import Failed, Json, progress
from benchmarking.resources import is_steady, true_since
from benchmarking.waiting import background

from . import REPLACE_AFTER, TIMEOUT, UNHEALTHY_AFTER
from .cluster import Cluster, describe, is_rejected, messages
from .row import Row, flags_in

# Seconds without a change after which an edit has had its effect. The operator acts on a member
# that does not serve after `unhealthyAfter`.
QUIET = UNHEALTHY_AFTER + 3
# Seconds after which a status that keeps changing counts as the effect, as in a crash loop.
RESTLESS = 2 * REPLACE_AFTER


def summary(status: Json) -> object:
    """The status without its messages, which count seconds."""
    conditions = [(each["status"], each["reason"]) for each in status["conditions"]]
    members = [(each["health"], each.get("processID")) for each in status.get("members", [])]
    return conditions, members, is_steady(status)


def is_harmed(status: Json) -> bool:
    """A status that lasts shows harm if a member does not serve, or the rollout cannot go on."""
    if is_rejected(status) or is_steady(status):
        return False
    is_ill = any(each["health"] != "Healthy" for each in status.get("members", []))
    return is_ill or any(true_since(status, kind) for kind in ("Stalled", "Degraded"))


class Run:
    def __init__(self, cluster: Cluster, row: Row, members: int) -> None:
        self.cluster, self.row, self.members = cluster, row, members
        self.failures: list[str] = []
        self.suggests_restore = False

    def fail(self, message: str) -> None:
        """The run goes on, because the revert is worth checking after a wrong status too."""
        self.failures.append(f"{message}\n{describe(self.cluster.status())}")

    def perform(self) -> str:
        """Returns what the mistake did."""
        cluster, row = self.cluster, self.row
        original: set[str] | None = None
        if not row.first:
            cluster.apply(row.spec(self.members))
            cluster.wait("the new cluster is Ready", cluster.is_ready, TIMEOUT)
            cluster.wait("the new cluster takes a write", cluster.put, TIMEOUT)
            original = cluster.member_flags()[0]
        identity = cluster.status().get("clusterID")
        with background(cluster.write) as [writer]:
            effect = self.make_mistake()
            identity = identity or cluster.status().get("clusterID")
            progress("reverting")
            cluster.apply(row.spec(self.members, row.later))
            cluster.wait("the cluster is Ready after the revert", cluster.is_ready, TIMEOUT)
        writer.result()
        self.check_data(identity)
        self.check_flags(original)
        return effect

    def make_mistake(self) -> str:
        cluster, row = self.cluster, self.row
        cluster.apply(row.spec(self.members, row.mistake), is_valid=not row.rejected)
        if row.later:
            cluster.wait("the mistake is rolled out", cluster.is_ready, TIMEOUT)
            cluster.wait("the cluster takes a write", cluster.put, TIMEOUT)
            cluster.apply(row.spec(self.members, row.mistake, row.later))
        status = self.await_effect()
        progress(f"with the mistake:\n{describe(status)}")
        reasons = [each["reason"] for each in status["conditions"]]
        if not any(row.shows in text for text in reasons + messages(status)):
            self.fail(f"no condition says {row.shows!r}")
        if is_rejected(status) != row.rejected:
            self.fail(f"the edit was {'accepted' if row.rejected else 'rejected'}")
        if is_harmed(status):
            if row.edits_settings:
                self.await_advice()
            return "did harm"
        if self.members in row.harms:
            self.fail("the status shows no harm, though the table expects it")
        if is_rejected(status):
            return "was rejected"
        return "rolled out" if is_steady(status) else "was held"

    def observe(self) -> Json:
        status = self.cluster.status()
        if self.row.edits_settings and not self.suggests_restore:
            self.suggests_restore = any("restore" in each.lower() for each in messages(status))
            if self.suggests_restore:
                self.failures.append(f"a condition suggests a restore\n{describe(status)}")
        return status

    def await_effect(self) -> Json:
        """Waits until the edit is rejected, or the status has stopped changing."""
        begin = changed = time.monotonic()
        status = self.observe()

        def has_effect() -> bool:
            nonlocal changed, status
            old, status, now = status, self.observe(), time.monotonic()
            if summary(status) != summary(old):
                changed = now
            if is_rejected(status) or now - changed > QUIET:
                return True
            return now - begin > RESTLESS and is_harmed(status)

        self.cluster.wait("the edit is rolled out, is rejected or does harm", has_effect, TIMEOUT)
        return status

    def await_advice(self) -> None:
        def advises_revert() -> bool:
            status = self.observe()
            members = [each["name"] for each in status.get("members", [])]
            return any(
                "revert" in message.lower()
                and any(name in message for name in members)
                and any(name in message for name in self.row.names)
                for message in messages(status)
            )

        what = f"a condition names a member and {' or '.join(self.row.names)}, and says to revert"
        try:
            self.cluster.wait(what, advises_revert, REPLACE_AFTER)
        except Failed as failure:
            self.fail(str(failure))

    def check_data(self, identity: str | None) -> None:
        cluster = self.cluster
        cluster.require("put", "/after", "the revert")
        if lost := cluster.lost_keys():
            self.fail(f"{len(lost)} acknowledged writes are lost, first {lost[0]}")
        if identity and (served := cluster.served_id()) != int(identity, 16):
            self.fail(f"the cluster ID has changed from {identity} to {served:x}")

    def check_flags(self, original: set[str] | None) -> None:
        found = self.cluster.member_flags()
        if len(found) != self.members:
            self.fail(f"{len(found)} members run, not {self.members}")
        mistaken = tuple(f"--{name}=" for name in flags_in(self.row.mistake))
        for flags in found:
            if original is None:
                differing = {flag for flag in flags if flag.startswith(mistaken)}
            else:
                differing = flags ^ original
            if differing:
                self.fail(f"a member's command line differs from the spec in {sorted(differing)}")
