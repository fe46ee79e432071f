"""The parts of Tests/System/etcd-suites."""

SUITES = ("e2e", "common", "robustness")
