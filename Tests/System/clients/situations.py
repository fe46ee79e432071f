"""What happens to the cluster while the clients run."""

import signal
import time
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from . import PORTS, etcdctl, programs
from .client import Client
from .members import Members

FIRST = PORTS[0]
# For the situations that need no failure detection: a busy machine must not cause elections.
CALM = ("--election-timeout=2500",)
BASIC = (*etcdctl.CLIENTS, *programs.GRPCIO)


@dataclass(frozen=True)
class Situation:
    # Runs once every client has had a success.
    unfold: Callable[[Members], None]
    # Runs before the clients start.
    prepare: Callable[[Members], None] = lambda _: None
    clients: tuple[Client, ...] = BASIC
    flags: tuple[str, ...] = ()
    # Seconds that a call may take, and that a lease lasts.
    deadline: int = 30
    ttl: int = 20


def cold_start(members: Members, alone: float) -> None:
    """All members crash. The first runs alone for some seconds, and then the others return."""
    for member in members.members:
        member.process.send_signal(signal.SIGSTOP)
    members.kill(*members.members)
    members.launch(FIRST)
    members.await_listening(FIRST)
    time.sleep(alone)
    for port in PORTS[1:]:
        members.launch(port)
    members.wait_for_leader()


def restart_isolated(members: Members) -> None:
    """The member that clients list first restarts, and cannot reach its peers."""
    members.kill(members.at(FIRST))
    members.wait_for_leader()
    members.isolate(FIRST)
    members.launch(FIRST)
    members.await_listening(FIRST)


QUICK = {
    "cold-start": Situation(partial(cold_start, alone=10), flags=CALM, deadline=120, ttl=300),
    "isolated": Situation(lambda _: time.sleep(12), restart_isolated, flags=CALM, ttl=300),
}
FULL = QUICK
