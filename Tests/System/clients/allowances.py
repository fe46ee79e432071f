"""The kinds of failure that etcd-member may show in a run in which etcd does not."""

import math
from dataclasses import dataclass
from fnmatch import fnmatch

from .kinds import LATE, STUCK


@dataclass(frozen=True)
class Allowance:
    reason: str
    kinds: tuple[str, ...]
    # Shell patterns.
    situations: tuple[str, ...]
    clients: tuple[str, ...] = ("*",)
    # For each kind and client.
    at_most: float = math.inf

    def covers(self, situation: str, client: str, kind: str, count: int) -> bool:
        return (
            kind in self.kinds
            and count <= self.at_most
            and any(fnmatch(situation, each) for each in self.situations)
            and any(fnmatch(client, each) for each in self.clients)
        )


# etcd has these too, though not in every run.
SHARED = (
    Allowance(
        "a call was in flight when its member stopped",
        ("connection lost",),
        ("cold-start", "rollout", "lost-leader"),
        at_most=3,
    ),
    Allowance(
        "a call was in flight during an election",
        ("leader changed", "server timeout"),
        ("*",),
        at_most=3,
    ),
    Allowance(
        "a call that requires a leader began during an election",
        ("no leader", "lease ended"),
        ("rollout", "lost-leader"),
        ("etcdctl * watch", "Go *, leader"),
        at_most=6,
    ),
    Allowance(
        "the client does not wait for a member to listen",
        ("cannot connect",),
        ("cold-start", "rollout"),
        ("grpcio put", "grpcio watch", "gateway put"),
    ),
    Allowance(
        "a call was sent to the dead node before a ping went unanswered",
        ("connection lost", "deadline"),
        ("dead-node",),
        ("Go put, keepalive",),
        at_most=3,
    ),
    Allowance(
        "without keepalive, a client keeps its connection to a dead node",
        (STUCK, "deadline", "lease ended"),
        ("dead-node",),
        ("Go put", "Go watch", "Go lease"),
    ),
)
# etcd never has these. Compatibility.md must name each.
DIFFERENCES = (
    Allowance(
        "a member that is not ready refuses the gateway's requests, where etcd does not respond",
        ("sent away",),
        ("cold-start", "isolated", "join", "rollout", "lost-leader"),
        ("gateway put",),
    ),
    Allowance(
        "if no member is ready, a call is refused, where etcd completes no connection",
        ("sent away",),
        ("cold-start",),
        ("grpcio *",),
    ),
    Allowance(
        "if no member is ready, the Go client runs out of attempts, where it waits for etcd",
        (LATE,),
        ("cold-start",),
        ("etcdctl get", "etcdctl put", "Go get", "Go put*"),
    ),
    Allowance(
        "if the ready members are slow to accept, a client can connect to one that is not ready",
        ("sent away",),
        ("isolated", "rollout", "lost-leader"),
        ("grpcio *",),
        at_most=5,
    ),
)
