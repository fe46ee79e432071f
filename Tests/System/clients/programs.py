"""The long-lived clients that are programs of their own.

Such a program prints a line for each outcome: `ok`, or the error.
"""

import os
from collections.abc import Callable
from pathlib import Path

from benchmarking import ROOT
from benchmarking.commands import Command, started

from . import IDLE_KEY, PAUSE
from .client import Client, Session

HERE = Path(__file__).resolve().parent
PYTHON = Path(os.environ.get("ETCD_VENV", ROOT / ".build/etcd-venv")).absolute() / "bin/python"


def follow(session: Session, command: Command) -> None:
    flags = [f"--endpoints={session.endpoints}", f"--deadline={session.deadline}"]
    with started([*command, *flags, f"--pause={PAUSE}"]) as process:
        for line in process.stdout or ():
            if line == "ok\n":
                session.succeed()
            else:
                session.fail(line.strip())
        session.fail(f"the client exited with {process.wait()}")


def grpcio(*flags: str) -> Callable[[Session], None]:
    command = ["env", f"PYTHONPATH={ROOT / 'Tests/Benchmarks'}", "GRPC_VERBOSITY=NONE"]
    command += [str(PYTHON), "-B", str(HERE / "grpcio_client.py"), *flags]
    return lambda session: follow(session, command)


GRPCIO = (
    Client("grpcio put", grpcio()),
    Client("grpcio waiting put", grpcio("--wait-for-ready")),
    Client("grpcio watch", grpcio(f"--watch={IDLE_KEY}")),
)
