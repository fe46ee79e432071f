"""The parts of .ci/etcd-suites."""

SUITES = ("e2e", "common", "robustness")
