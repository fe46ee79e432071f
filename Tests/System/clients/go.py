"""Builds client.go from Debian's packages, and lists the clients that run it."""

import subprocess
from pathlib import Path

from benchmarking import ROOT, progress
from benchmarking.commands import run

from . import PAUSE, WATCHED_KEY
from .client import Client, Trial

PACKAGES = ("golang-go", "golang-etcd-server-dev", "nftables")
BINARY = ROOT / ".build/test-clients/client"
LEADER = "--require-leader"
# gRPC's Go library pings at most every 10 s, and both servers accept a ping every 5 s.
KEEPALIVE = ("--keepalive-time=10s", "--keepalive-timeout=5s")


def build() -> None:
    query = ["dpkg-query", "--show", "--showformat=${db:Status-Status}\n", *PACKAGES]
    found = subprocess.run(query, capture_output=True, text=True, check=False).stdout.split()
    if found.count("installed") < len(PACKAGES):
        progress(f"installing {' '.join(PACKAGES)}")
        apt = ["env", "RUNLEVEL=1", "DEBIAN_FRONTEND=noninteractive", "apt-get", "-qq", "-y"]
        apt += ["-o", "DPkg::Lock::Timeout=600"]
        run(*apt, "update")
        run(*apt, "install", "--no-install-recommends", *PACKAGES)
    go = ["env", "GO111MODULE=off", "GOPATH=/usr/share/gocode", "CGO_ENABLED=0"]
    go += [f"GOCACHE={BINARY.with_name('cache')}", "/usr/bin/go"]
    run(*go, "build", "-o", BINARY, Path(__file__).with_name("client.go"))


def client(name: str, action: str, *flags: str) -> Client:
    def act(trial: Trial) -> None:
        command = [str(BINARY), f"--action={action}", f"--ttl={trial.ttl}", *flags]
        command += [f"--key={WATCHED_KEY}"] if action == "watch" else []
        trial.follow([*command, f"--deadline={trial.deadline}s", f"--pause={PAUSE}s"])

    return Client(f"Go {name}", act, action in ("watch", "lease"), is_slow=action == "lease")


CLIENTS = (
    client("get", "get"),
    client("put", "put"),
    client("put, leader", "put", LEADER),
    client("watch", "watch"),
    client("watch, leader", "watch", LEADER),
    client("lease, leader", "lease", LEADER),
)
WITH_AND_WITHOUT_KEEPALIVE = tuple(
    client(action + suffix, action, *flags)
    for action in ("put", "watch", "lease")
    for suffix, flags in (("", ()), (", keepalive", KEEPALIVE))
)
