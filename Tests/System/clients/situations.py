"""What happens to the cluster while the clients run."""

import shutil
import signal
import time
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from benchmarking.rpc import Message, field

from . import PAUSE, PORTS, WATCHED_KEY, etcdctl, gateway, go, grpcio, network
from .client import Client
from .members import Members

Step = Callable[[Members], None]
# The member that clients list first. grpcio and the gateway's client prefer it.
FIRST = PORTS[0]
# For the situations that need no failure detection: a busy machine must not cause elections.
CALM = ("--election-timeout=2500",)
BASIC = (*etcdctl.CLIENTS, *grpcio.CLIENTS)


@dataclass(frozen=True)
class Situation:
    unfold: Step
    # Runs before the clients start.
    prepare: Step = lambda _: None
    # Runs once every client has had a success, before `unfold`.
    lead_up: Step = lambda _: None
    clients: tuple[Client, ...] = (*BASIC, *go.CLIENTS, *gateway.CLIENTS)
    flags: tuple[str, ...] = ()
    # Seconds that a call may take, and that a lease lasts.
    deadline: int = 30
    ttl: int = 30
    # The new connections that an idle client may open, in place of the usual rate.
    connections: int | None = None
    measures_stalls: bool = False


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
    """The first member restarts, and cannot reach its peers."""
    members.kill(members.at(FIRST))
    members.wait_for_leader()
    network.isolate(FIRST)
    members.launch(FIRST)
    members.await_listening(FIRST)


def remove_first(members: Members) -> None:
    member = members.at(FIRST)
    identity = member.status().member
    members.stop(member)
    members.etcdctl("member", "remove", f"{identity:x}")
    shutil.rmtree(members.setup.data_directory(FIRST))


def join(members: Members) -> None:
    """A learner joins at the first endpoint, and is promoted after 15 s."""
    peer = f"--peer-urls={members.setup.url(FIRST + 1)}"
    members.etcdctl("member", "add", f"m{FIRST}", "--learner", peer)
    listed = Message(members.at(PORTS[-1]).call("Cluster/MemberList", b"")).parts[2]
    [learner] = [each.numbers[1] for each in map(Message, listed) if each.numbers[5]]
    members.launch(FIRST, "--initial-cluster-state=existing")
    time.sleep(15)
    members.etcdctl("member", "promote", f"{learner:x}")
    members.wait_for_leader()


def rollout(members: Members) -> None:
    """Each member stops gracefully and restarts, once the one before it serves."""
    for port in PORTS:
        members.stop(members.at(port))
        members.launch(port)
        members.wait_for_leader()
        time.sleep(3)


def make_first_lead(members: Members) -> None:
    members.leader.call("Maintenance/MoveLeader", field(1, members.at(FIRST).status().member))


def lose_leader(members: Members) -> None:
    """The leader crashes, and returns after 10 s."""
    members.wait_for_leader()
    port = members.leader.port
    members.kill(members.leader)
    time.sleep(10)
    members.launch(port)
    members.wait_for_leader()


def idle_on_first(members: Members) -> None:
    """Streams stay on the first member, for long enough that it would object to their pings."""
    network.hide_from_clients(PORTS[1:], is_hidden=False)
    time.sleep(45)


def lose_node(members: Members) -> None:
    """The first member's packets are dropped for good, and the watches have events to deliver."""
    network.silence(FIRST)
    end = time.monotonic() + 30
    while time.monotonic() < end:
        members.put(WATCHED_KEY)
        time.sleep(PAUSE)


# Leases outlast the outage.
COLD_START = partial(Situation, flags=CALM, deadline=150, ttl=600)
ISOLATED = partial(Situation, prepare=restart_isolated, flags=CALM)
QUICK = {
    "cold-start": COLD_START(partial(cold_start, alone=10), clients=BASIC),
    "isolated": ISOLATED(lambda _: time.sleep(12), clients=BASIC, ttl=600),
}
FULL = {
    "cold-start": COLD_START(partial(cold_start, alone=60)),
    "isolated": ISOLATED(lambda _: time.sleep(30)),
    "join": Situation(join, prepare=remove_first, flags=CALM),
    "rollout": Situation(rollout),
    "lost-leader": Situation(lose_leader, prepare=make_first_lead),
    "dead-node": Situation(
        lose_node,
        prepare=lambda _: network.hide_from_clients(PORTS[1:], is_hidden=True),
        lead_up=idle_on_first,
        clients=go.WITH_AND_WITHOUT_KEEPALIVE,
        deadline=5,
        # One to each member that was hidden. A member that objects to pings causes more.
        connections=len(PORTS) - 1,
        measures_stalls=True,
    ),
}
