"""Commands, as a user types them in the current directory."""

import subprocess
from collections.abc import Callable

import benchmarking.waiting


class Failed(Exception):
    pass


def attempt(command: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        ["bash", "--norc", "-euo", "pipefail", "-c", command],
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=600,
        check=False,
    )


def run(command: str) -> str:
    result = attempt(command)
    if result.returncode != 0:
        raise Failed(f"{command}\nexited with {result.returncode}: {result.stdout}{result.stderr}")
    return result.stdout


def wait(what: str, holds: Callable[[], object], seconds: int = 180) -> None:
    try:
        benchmarking.waiting.wait(what, holds, seconds, step=0.5)
    except benchmarking.Failed:
        raise Failed(f"timed out waiting until {what}") from None
