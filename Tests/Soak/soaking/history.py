"""What a soak records. Times are seconds since 1970, because the status reports such times."""

from dataclasses import dataclass, field


@dataclass(frozen=True, slots=True)
class Write:
    """A put of a value that is never used again, or a deletion if `value` is None."""

    user: str
    cluster: int
    key: str
    value: int | None
    sent: float
    ended: float
    # None after an error: the write may or may not take effect.
    revision: int | None


@dataclass(frozen=True)
class Read:
    """A linearizable read of all of a user's keys, with the value and revision of each."""

    user: str
    cluster: int
    sent: float
    keys: dict[str, tuple[int, int]]


@dataclass(frozen=True, slots=True)
class Trespass:
    """A user's read of another user's keys, on a connection that could then read its own."""

    user: str
    owner: str
    time: float
    is_allowed: bool


@dataclass(frozen=True)
class Fork:
    """A restore, recovery or promotion: `cluster` began with `parent`'s data up to `revision`."""

    cause: str
    cluster: int
    parent: int
    # As the status reports it. The other fields are what the manual and the status promised.
    revision: int
    at_least: int = 0
    at_most: int | None = None
    keeps_before: float = 0
    drops_after: float | None = None


@dataclass(frozen=True, slots=True)
class Status:
    """The status of the site that clients use."""

    time: float
    cluster: int
    has_operator: bool
    # Ready or Available is True.
    claims_service: bool
    # The end of status.backup.recoverable.
    saved_revision: int = 0
    saved_time: float = 0


@dataclass(frozen=True, slots=True)
class Level:
    """One reading of a resource, such as the threads of one process."""

    time: float
    owner: str
    resource: str
    amount: float


@dataclass
class History:
    """Each list is in the order of time, or of each user's time."""

    first_cluster: int = 0
    forks: list[Fork] = field(default_factory=list)
    writes: list[Write] = field(default_factory=list)
    reads: list[Read] = field(default_factory=list)
    trespasses: list[Trespass] = field(default_factory=list)
    statuses: list[Status] = field(default_factory=list)
    levels: list[Level] = field(default_factory=list)


def clock(time: float) -> str:
    """The time of day in UTC."""
    return f"{time // 3600 % 24:02.0f}:{time // 60 % 60:02.0f}:{time % 60:06.3f}"
