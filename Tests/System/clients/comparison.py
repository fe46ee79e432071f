"""Prints the tallies of both servers, and finds the failures that only etcd-member has."""

from collections.abc import Iterator

from .allowances import DIFFERENCES, SHARED
from .client import Tally
from .kinds import STORM, STUCK

# By situation and server, and then by client.
Results = dict[tuple[str, str], dict[str, Tally]]


def pairs(results: Results, ours: str, etcd: str) -> Iterator[tuple[str, str, Tally, Tally]]:
    """Yields situation, client, our tally and etcd's, where both runs have a result."""
    for (situation, server), tallies in results.items():
        if server == ours and (situation, etcd) in results:
            for client, tally in tallies.items():
                yield situation, client, tally, results[situation, etcd][client]


def print_table(results: Results, ours: str, etcd: str) -> None:
    rows = [["situation", "client", "server", "successes", "connections", "failures"]]
    for situation, client, *tallies in pairs(results, ours, etcd):
        for server, tally in zip((ours, etcd), tallies):
            failures = [f"{count} {kind}" for kind, count in sorted(tally.failures.items())]
            if tally.stall is not None:
                failures.append(f"no success for {tally.stall:.0f} s")
            counts = [str(tally.successes), str(tally.connections)]
            rows.append([situation, client, server, *counts, ", ".join(failures) or "-"])
    widths = [max(map(len, column)) for column in zip(*rows)]
    for row in rows:
        print("  ".join(map(str.ljust, row, widths)).rstrip())


def judge(results: Results, ours: str, etcd: str) -> int:
    """Prints each kind of failure that etcd lacks, and returns how many are not allowed."""
    unexpected = 0
    for situation, client, tally, reference in pairs(results, ours, etcd):
        for kind, count in sorted(tally.failures.items()):
            if kind in reference.failures and kind not in (STUCK, STORM):
                continue
            finding = f"{situation}, {client}: {count} {kind}"
            for allowance in (*DIFFERENCES, *SHARED):
                if allowance.covers(situation, client, kind, count):
                    print(f"allowed {finding} ({allowance.reason})")
                    break
            else:
                print(f"FAILED {finding}")
                unexpected += 1
    return unexpected
