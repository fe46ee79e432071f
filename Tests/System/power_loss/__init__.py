"""The parts of Tests/System/test-power-loss."""

from collections import Counter

from benchmarking import Failed

# Seconds for anything that must happen by itself.
TIMEOUT = 90
# What the run has exercised, for its summary.
COUNTS: Counter[str] = Counter()


class Violation(Failed):
    """The cluster lost data, contradicted itself or did not recover."""


class RequestError(Exception):
    """A request got an error or no response, as is normal during a fault."""
