"""Sorts the error messages of all clients into kinds of failure."""

import re

# The run itself finds these two. They are failures even if etcd has them too.
STUCK, STORM = "stuck", "reconnect storm"
# etcd's Go client repeats a call that is sent away 100 times. That must take this many seconds.
LONG_WAIT = 45
LATE = f"sent away after {LONG_WAIT} s"
# The first match counts.
PATTERNS = {
    "cannot connect": "failed to connect to all|connection refused|error while dialing",
    "sent away": "there is no connection available",
    "no leader": "etcdserver: no leader",
    "learner": "not supported for learner",
    "leader changed": "etcdserver: leader changed|raft proposal dropped",
    "server timeout": "etcdserver: request timed out",
    "lease ended": "expired or revoked|keep-alive channel closed",
    # A member that stops ends its streams with Unavailable: etcd by closing the connection, and
    # etcd-member with `server stopped`.
    "connection lost": "connection reset|broken pipe|socket closed|transport is closing|\\bEOF\\b"
    "|closed connection|connection is (closing|draining)|goaway|cancelling all calls"
    "|etcdserver: server stopped",
    "deadline": "deadline.?exceeded|timed out",
}


def kind_of(message: str, waited: float) -> str:
    """An unknown message is its own kind, without the numbers that differ between runs."""
    for kind, pattern in PATTERNS.items():
        if re.search(pattern, message, re.IGNORECASE):
            return LATE if kind == "sent away" and waited >= LONG_WAIT else kind
    return re.sub(r"\d+", "N", " ".join(message.split()))[:120]
