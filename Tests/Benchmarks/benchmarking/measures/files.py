"""The time and memory that it takes to look into a snapshot file of Kubernetes' data.

Each command reads the file from the page cache. Peak MiB is the anonymous memory of the command and
its tools together. `backup diff` compares the file with itself, and `backup serve` runs until it
prints its variables.
"""

import contextlib
import dataclasses
import time
from argparse import ArgumentParser, Namespace
from pathlib import Path

from .. import MIB, UPSTREAM, Failed
from ..cluster import Setup, running
from ..commands import output_of, run, scratch, started
from ..figures import Figures, LiveTable, show_target
from ..options import add_bin, add_count, add_etcd, add_port, etcd_binary, our_binary
from ..pods import Pods, pod_key
from ..processes import anonymous_mib
from ..servers import embedded
from ..waiting import sampled


def family(pid: int) -> list[int]:
    found = [pid]
    # A process may exit at any time.
    with contextlib.suppress(OSError):
        for children in Path(f"/proc/{pid}/task").glob("*/children"):
            found += [each for child in children.read_text().split() for each in family(int(child))]
    return found


def one_run(command: list[str | Path]) -> Figures:
    begin = time.monotonic()
    with (
        started(command) as process,
        sampled(lambda: sum(map(anonymous_mib, family(process.pid))), 0.02) as sizes,
    ):
        if "serve" in command:
            if not any(line.startswith("serving ") for line in process.stdout or []):
                raise Failed("`backup serve` ended before it served")
            process.terminate()
        output_of("etcd-operator", process)
    return {"Seconds": time.monotonic() - begin, "Peak MiB": max(sizes)}


def save_pods(options: Namespace, directory: Path) -> Path:
    file = directory / "snapshot.db"
    server = embedded(our_binary(options, "etcd-member"))
    hasty = dataclasses.replace(server, flags=(*server.flags, "--unsafe-no-fsync"))
    pods = Pods(options.size * MIB // options.value_bytes, options.value_bytes)
    with scratch() as data:
        setup = Setup(data, options.port, quota=(1024 + 3 * options.size) * MIB)
        with running(setup, hasty, 1) as cluster:
            endpoint = cluster.leader.endpoint
            pods.fill(endpoint)
            address = f"--endpoints={endpoint.host}:{endpoint.port}"
            run(etcd_binary(options, "etcdctl"), address, "snapshot", "save", file)
    return file


def configure(parser: ArgumentParser) -> None:
    add_bin(parser)
    add_etcd(parser, UPSTREAM)
    add_port(parser)
    add_count(parser, "--size", 2048, "MiB of values")
    add_count(parser, "--value-bytes", 3000, "the size of the average value")


def measure(options: Namespace) -> None:
    program = our_binary(options, "etcd-operator")
    with scratch() as directory:
        file = save_pods(options, directory)
        table = LiveTable(f"A snapshot of {file.stat().st_size // MIB:,} MiB")
        table.add("usage", one_run([program, "usage", file]))
        table.add("backup cat", one_run([program, "backup", "cat", file, pod_key(0).decode()]))
        table.add("backup diff", one_run([program, "backup", "diff", file, file]))
        table.add("backup serve", one_run([program, "backup", "serve", file]))
    print()
    show_target("peak MiB", table.highest("Peak MiB"), 256)
