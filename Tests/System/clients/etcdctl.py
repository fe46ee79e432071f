"""The clients that run etcdctl, which is etcd's current Go client."""

from collections.abc import Iterator

from benchmarking.commands import started

from . import WATCHED_KEY
from .client import Client, Session


def lines(session: Session, *arguments: str, is_stream: bool = False) -> Iterator[str]:
    """Yields etcdctl's output without its log. The end of a stream is a failure."""
    flags = [f"--endpoints={session.endpoints}"]
    flags += [f"--{name}-timeout={session.deadline}s" for name in ("dial", "command")]
    output = []
    with started([session.etcdctl, *flags, *arguments]) as process:
        for line in process.stdout or ():
            if not line.startswith('{"level"'):
                output.append(line.strip())
                yield output[-1]
        if process.wait() != 0 or is_stream:
            session.fail(" ".join(output[-2:]) or "etcdctl exited without a message")


def get(session: Session) -> None:
    if WATCHED_KEY in list(lines(session, "get", WATCHED_KEY)):
        session.succeed()


def put(session: Session) -> None:
    if "OK" in list(lines(session, "put", "/etcdctl", "value")):
        session.succeed()


def new_watch(session: Session) -> None:
    """Stops at the first event, which is in the history."""
    if WATCHED_KEY in lines(session, "watch", "--rev=1", WATCHED_KEY, is_stream=True):
        session.succeed()


def idle_watch(session: Session) -> None:
    for line in lines(session, "watch", WATCHED_KEY, is_stream=True):
        if line == WATCHED_KEY:
            session.succeed()


def lease(session: Session) -> None:
    for grant in list(lines(session, "lease", "grant", str(session.ttl))):
        if "granted" in grant:
            for line in lines(session, "lease", "keep-alive", grant.split()[1], is_stream=True):
                if "keepalived" in line:
                    session.succeed()


# etcdctl's watches require a leader.
CLIENTS = (
    Client("etcdctl get", get),
    Client("etcdctl put", put),
    Client("etcdctl new watch", new_watch),
    Client("etcdctl idle watch", idle_watch, is_idle=True),
    Client("etcdctl lease", lease, is_idle=True, is_slow=True),
)
