"""Starts and stops the three members of a run."""

import subprocess
from pathlib import Path

from benchmarking.cluster import Cluster, Member, Setup, identity_flags
from benchmarking.commands import daemon, run
from benchmarking.rpc import field
from benchmarking.servers import Server
from benchmarking.waiting import wait

from . import PORTS, TIMEOUT


class Members(Cluster):
    """Each member's user ID is its client port, so that a routing rule can select its packets."""

    def __init__(self, directory: Path, etcdctl: Path, server: Server) -> None:
        setup = Setup(directory, PORTS[0], etcdctl=etcdctl, timeout=2 * TIMEOUT)
        super().__init__(setup, server, len(PORTS))
        (directory / "cluster").mkdir()

    def launch(self, port: int, *flags: str) -> Member:
        command = ["setpriv", f"--reuid={port}"]
        command += ["--inh-caps=+dac_override", "--ambient-caps=+dac_override"]
        command += [str(self.server.binary), *identity_flags(self, port), *self.server.flags]
        # Each client has an address of its own. gRPC and the gateway share a port, as by default.
        command += [f"--listen-client-urls=http://0.0.0.0:{port}"]
        command += [f"--advertise-client-urls={self.setup.url(port)}"]
        command += [f"--listen-peer-urls={self.setup.url(port + 1)}"]
        # A busy disk must not cause elections.
        command += ["--unsafe-no-fsync", *flags]
        log = self.setup.scratch / "cluster" / f"{port}.log"
        self.members.append(Member(self.setup, port, daemon(command, log), log))
        return self.members[-1]

    def at(self, port: int) -> Member:
        return next(member for member in self.members if member.port == port)

    def put(self, key: str) -> bool:
        """Writes through the last member, which no situation cuts off."""
        request = field(1, key.encode()) + field(2, b"value")
        return self.setup.endpoint(PORTS[-1]).attempt("KV/Put", request, 5) is not None

    def etcdctl(self, *arguments: str) -> None:
        """Repeats the command until it succeeds: etcd refuses changes to a cluster that is new."""
        command = [str(self.setup.etcdctl), f"--endpoints={self.setup.url(PORTS[-1])}", *arguments]
        what = f"etcdctl {' '.join(arguments)} succeeds"
        wait(what, lambda: subprocess.run(command, check=False).returncode == 0, TIMEOUT, 1)

    def stop(self, member: Member) -> None:
        member.process.terminate()
        member.process.wait(TIMEOUT)
        self.members.remove(member)

    def await_listening(self, port: int) -> None:
        def listens() -> str:
            self.check_running()
            return run("ss", "--no-header", "--listening", "--tcp", f"sport = {port}")

        wait(f"the member on port {port} listens", listens, TIMEOUT)
