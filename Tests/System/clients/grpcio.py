"""The clients that run grpcio_client.py."""

import os
from pathlib import Path

from benchmarking import ROOT

from . import PAUSE, WATCHED_KEY
from .client import Client, Trial

PYTHON = Path(os.environ.get("ETCD_VENV", ROOT / ".build/etcd-venv")).absolute() / "bin/python"


def client(name: str, *flags: str) -> Client:
    def act(trial: Trial) -> None:
        command = ["env", f"PYTHONPATH={ROOT / 'Tests/Benchmarks'}", "GRPC_VERBOSITY=NONE"]
        command += [str(PYTHON), "-B", str(Path(__file__).with_name("grpcio_client.py")), *flags]
        trial.follow([*command, f"--deadline={trial.deadline}", f"--pause={PAUSE}"])

    return Client(f"grpcio {name}", act)


CLIENTS = (
    client("put"),
    client("waiting put", "--wait-for-ready"),
    client("watch", f"--watch={WATCHED_KEY}"),
)
