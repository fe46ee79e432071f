"""Checks a history against the manual. Each check yields its violations."""

import bisect
import itertools
import math
from collections import defaultdict
from collections.abc import Iterator

from .history import History, Read, Write, clock

# Seconds. The operator reconciles at least every 10, and its probes must then time out.
STALE_STATUS = 20
# Seconds. A time selects a revision "to about a second".
TIME_ERROR = 2
# Seconds for which a write that failed may still take effect, as behind a stalled disk.
LATE = 60


def ancestry(history: History, cluster: int) -> dict[int, float] | None:
    """The clusters whose writes this one has, oldest first, and up to which revision."""
    forks = {fork.cluster: fork for fork in history.forks}
    limits = {cluster: math.inf}
    while fork := forks.pop(cluster, None):
        cluster = fork.parent
        limits = {cluster: fork.revision} | limits
    return limits if cluster == history.first_cluster else None


def check_key(read: Read, key: str, writes: list[Write], limits: dict[int, float]) -> str | None:
    """`writes` are those to the key that preceded the read."""
    found = read.keys.get(key)
    last, open_ended = None, []
    for write in reversed(writes):
        if last and write.ended < last.sent - LATE:
            break
        if write.cluster not in limits:
            continue
        if write.revision is None:
            open_ended.append(write)
        elif not last and write.revision <= limits[write.cluster]:
            last = write
    if found == (None if not last or last.value is None else (last.value, last.revision)):
        return None
    order = list(limits).index
    for write in open_ended:
        if found is None:
            is_explained = write.value is None and (
                not last or order(write.cluster) >= order(last.cluster)
            )
        else:
            is_explained = (
                write.value == found[0]
                and found[1] <= limits[write.cluster]
                and (not last or found[1] > (last.revision or 0))
            )
        if is_explained:
            return None
    source = next((write for write in writes if found and write.value == found[0]), None)
    if found and not source:
        problem = "has a value that was never written"
    elif found and source and found[1] > limits.get(source.cluster, 0):
        problem = "has a value that a restore removed"
    else:
        problem = "lacks an acknowledged write"
    return f"{key} {problem}: found (value, revision) {found}, expected {last}"


def contents(history: History) -> Iterator[str]:
    """Each read has the acknowledged writes of its cluster's ancestry, and nothing else.

    A user sends one request at a time, so its writes before a read are all that can be in it.
    """
    writes: defaultdict[str, defaultdict[str, list[Write]]] = defaultdict(lambda: defaultdict(list))
    for write in history.writes:
        writes[write.user][write.key].append(write)
    for read in history.reads:
        where = f"{read.user}'s read of cluster {read.cluster:x} at {clock(read.sent)}"
        if not (limits := ancestry(history, read.cluster)):
            yield f"{where}: no requested restore, recovery or promotion began this cluster"
            continue
        for key in sorted({*writes[read.user], *read.keys}):
            own = writes[read.user][key]
            before = own[: bisect.bisect_left(own, read.sent, key=lambda write: write.sent)]
            if problem := check_key(read, key, before, limits):
                yield f"{where}: {problem}"


def succession(history: History) -> Iterator[str]:
    """No revision is acknowledged twice, and a replaced cluster takes no more writes."""
    seen: dict[tuple[int, int], Write] = {}
    first: dict[int, float] = {}
    last: dict[int, float] = {}
    for write in history.writes:
        if write.revision is None:
            continue
        first[write.cluster] = min(first.get(write.cluster, math.inf), write.ended)
        last[write.cluster] = max(last.get(write.cluster, 0), write.sent)
        # Deleting an absent key makes no revision.
        if write.value is not None:
            other = seen.setdefault((write.cluster, write.revision), write)
            if other is not write:
                yield f"two writes have one revision: {other} and {write}"
    for old, new in itertools.pairwise(sorted(first, key=first.__getitem__)):
        if last[old] > first[new]:
            yield f"cluster {old:x} took a write at {clock(last[old])}, after {new:x} had begun"


def losses(history: History) -> Iterator[str]:
    """The revision that the status reports for each fork is within what was promised.

    `contents` checks that the data is really that of this revision.
    """
    acknowledged = defaultdict(list)
    for write in history.writes:
        if write.revision is not None and write.value is not None:
            acknowledged[write.cluster].append((write.revision, write))
    for fork in history.forks:
        what = f"{fork.cause} went back to revision {fork.revision}"
        if fork.revision < fork.at_least:
            yield f"{what}, but the status had reported {fork.at_least} as saved"
        if fork.at_most is not None and fork.revision > fork.at_most:
            yield f"{what}, but {fork.at_most} was requested"
        lost = [write for at, write in acknowledged[fork.parent] if at > fork.revision]
        if early := [write for write in lost if write.ended < fork.keeps_before]:
            promise = f"those before {clock(fork.keeps_before)} must stay"
            yield f"{what}, and lost {len(early)} writes too many: {promise}; first {early[0]}"
        kept = [write for at, write in acknowledged[fork.parent] if at <= fork.revision]
        if fork.drops_after and (late := [each for each in kept if each.sent > fork.drops_after]):
            yield f"{what}, and kept {len(late)} writes from after {clock(fork.drops_after)}"


def privacy(history: History) -> Iterator[str]:
    for each in history.trespasses:
        if each.is_allowed:
            yield f"{each.user} could read {each.owner}'s keys at {clock(each.time)}"


def service(history: History) -> Iterator[str]:
    """While an operator runs, Ready and Available do not stay True when a user cannot write."""
    successes: dict[str, list[float]] = {write.user: [] for write in history.writes}
    for write in history.writes:
        if write.revision is not None:
            successes[write.user].append(write.ended)
    for user, times in successes.items():
        claimed_since = math.inf
        for status in history.statuses:
            if not (status.has_operator and status.claims_service):
                claimed_since = math.inf
                continue
            claimed_since = min(claimed_since, status.time)
            index = bisect.bisect(times, status.time)
            since = max(claimed_since, times[index - 1] if index else 0)
            if status.time - since > STALE_STATUS:
                period = f"from {clock(since)} to {clock(status.time)}"
                yield f"Ready or Available was True {period}, while all of {user}'s writes failed"
                break


def saved(history: History) -> Iterator[str]:
    """status.backup.recoverable.to has a revision with all writes before its time."""
    acknowledged = defaultdict(list)
    for write in history.writes:
        if write.revision is not None:
            acknowledged[write.cluster].append((write.revision, write.ended))
    for writes in acknowledged.values():
        writes.sort()
    claims = {(each.cluster, each.saved_revision, each.saved_time) for each in history.statuses}
    for cluster, revision, time in sorted(claims):
        writes = acknowledged[cluster]
        index = bisect.bisect(writes, (revision, math.inf))
        if index < len(writes) and writes[index][1] < time - TIME_ERROR:
            claim = f"revision {revision} of cluster {cluster:x} has all changes to {clock(time)}"
            fact = f"{writes[index][0]} was acknowledged at {clock(writes[index][1])}"
            yield f"the status said that {claim}, but {fact}"


def violations(history: History) -> list[str]:
    """The first few of each kind."""
    checks = (contents, succession, losses, privacy, service, saved)
    return [each for check in checks for each in itertools.islice(check(history), 5)]
