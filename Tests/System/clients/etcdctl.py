"""The clients that run etcdctl, which is etcd's current Go client."""

from collections.abc import Iterator

from benchmarking.commands import started

from . import WATCHED_KEY
from .client import Client, Trial


def lines(trial: Trial, *arguments: str, is_stream: bool = False) -> Iterator[str]:
    """Yields etcdctl's output without its log. The end of a stream is a failure."""
    flags = [f"--endpoints={trial.endpoints}"]
    flags += [f"--{name}-timeout={trial.deadline}s" for name in ("dial", "command")]
    output = []
    with started([trial.etcdctl, *flags, *arguments]) as process:
        for line in process.stdout or ():
            if not line.startswith('{"level"'):
                output.append(line.strip())
                yield output[-1]
        if process.wait() != 0 or is_stream:
            trial.fail(" ".join(output[-2:]) or "etcdctl exited without a message")


def get(trial: Trial) -> None:
    if WATCHED_KEY in list(lines(trial, "get", WATCHED_KEY)):
        trial.succeed()


def put(trial: Trial) -> None:
    if "OK" in list(lines(trial, "put", "/etcdctl", "value")):
        trial.succeed()


def new_watch(trial: Trial) -> None:
    """Stops at the first event, which is in the history."""
    if WATCHED_KEY in lines(trial, "watch", "--rev=1", WATCHED_KEY, is_stream=True):
        trial.succeed()


def idle_watch(trial: Trial) -> None:
    for line in lines(trial, "watch", WATCHED_KEY, is_stream=True):
        if line == WATCHED_KEY:
            trial.succeed()


def lease(trial: Trial) -> None:
    for grant in list(lines(trial, "lease", "grant", str(trial.ttl))):
        if "granted" in grant:
            for line in lines(trial, "lease", "keep-alive", grant.split()[1], is_stream=True):
                if "keepalived" in line:
                    trial.succeed()


# etcdctl's watches require a leader.
CLIENTS = (
    Client("etcdctl get", get),
    Client("etcdctl put", put),
    Client("etcdctl new watch", new_watch),
    Client("etcdctl idle watch", idle_watch, is_idle=True),
    Client("etcdctl lease", lease, is_idle=True, is_slow=True),
)
