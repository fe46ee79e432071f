"""The parts of Tests/System/test-ageing."""

from benchmarking import MIB

DAYS_PER_MONTH, DAYS_PER_STEP = 30, 3
# The smallest that the spec accepts. Live data takes 1 MiB of it, and each month writes 17 MiB.
QUOTA = 16 * MIB
KEYS, VALUE_BYTES, WRITES_PER_STEP = 64, 16_000, 110
