"""The parts of Tests/Benchmarks/benchmark and Tests/Benchmarks/measure."""

import sys
import time
from pathlib import Path
from typing import Any

Json = dict[str, Any]
ROOT = Path(__file__).resolve().parents[3]
# Where .ci/upstream-etcd and .ci/setup put a current etcd.
UPSTREAM = ROOT / ".build/etcd-current"
MIB = 1 << 20


class Failed(Exception):
    """A server or a load generator had an error, so there is no valid result."""


def progress(text: str) -> None:
    print(f"{time.strftime('%T')} {text}", file=sys.stderr, flush=True)
