"""Follows the manual's runbooks; see Tests/System/test-runbooks and `.ci/kubernetes runbooks`."""

import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "Benchmarks"))
