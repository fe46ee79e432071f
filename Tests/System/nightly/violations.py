"""Runs fresh seeds of a simulated world, and records each violation with its seed and commit.

Fails while a recorded violation is neither listed in known-violations.json nor fixed. It counts
as fixed once its replay passes and a later commit's message names its seed, because any change
can also shift a seed's course. After a failure, the same simulator draws no new seeds.
"""

import hashlib
import json
import shlex
import subprocess
import sys
from collections.abc import Sequence
from dataclasses import asdict, dataclass, field
from pathlib import Path

from benchmarking import Failed
from benchmarking.commands import run, run_main

SIMULATE = Path(".build/release/simulate")
KNOWN = Path("Tests/SimulatorTests/Testdata/known-violations.json")


@dataclass(frozen=True)
class Violation:
    seed: int
    commit: str
    checker: str
    text: str
    # Only the worlds with an operator have stored options.
    options: str | None

    def replay(self, world: str) -> list[str]:
        command = [str(SIMULATE), "--world", world, "--seed", str(self.seed), "--no-shrink"]
        return command + (["--options", self.options] if self.options else [])


@dataclass
class Record:
    violations: list[Violation] = field(default_factory=list)
    # The hash of the simulator whose search is complete, but for these violations.
    searched: str = ""


def load(path: Path) -> Record:
    try:
        stored = json.loads(path.read_text())
        return Record([Violation(**entry) for entry in stored["violations"]], stored["searched"])
    except FileNotFoundError:
        return Record()
    except (KeyError, TypeError, ValueError) as error:
        raise Failed(f"{path} is damaged: {error}; repair or delete it") from error


def save(path: Path, record: Record) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    temporary = path.with_suffix(".tmp")
    temporary.write_text(json.dumps(asdict(record), indent=2) + "\n")
    temporary.replace(path)


def search(world: str, arguments: Sequence[str]) -> list[Violation]:
    commit = run("git", "describe", "--always", "--dirty", "--exclude=*").strip()
    command = [str(SIMULATE), "--world", world, *arguments, "--keep-going", "--no-shrink"]
    result = subprocess.run([*command, "-o", "json"], stdout=subprocess.PIPE, check=False)
    print(result.stdout.decode(), flush=True)
    found = json.loads(result.stdout)["violations"] if result.stdout else []
    if result.returncode != 0 and not found:
        raise Failed(f"{shlex.join(command)} exited with {result.returncode}")
    return [
        Violation(entry["seed"], commit, entry["checker"], entry["text"], entry.get("options"))
        for entry in found
    ]


def why_open(world: str, violation: Violation) -> str | None:
    known = json.loads(KNOWN.read_text())
    if any((entry["world"], entry["seed"]) == (world, violation.seed) for entry in known):
        return None
    if subprocess.run(violation.replay(world), stdout=subprocess.DEVNULL, check=False).returncode:
        return f"fix it, or list it in {KNOWN}"
    later = f"{violation.commit.removesuffix('-dirty')}..HEAD"
    if run("git", "log", "-E", f"--grep=(^|[^0-9]){violation.seed}([^0-9]|$)", later):
        return None
    return "it passes now: find out why, and name the seed in a commit's message"


def main(world: str, arguments: Sequence[str]) -> None:
    path = Path(f".build/nightly/violations/{world}.json")
    record = load(path)
    simulator = hashlib.sha256(SIMULATE.read_bytes()).hexdigest()
    if record.searched != simulator:
        record = Record(record.violations + search(world, arguments), simulator)
        save(path, record)
    remaining = []
    for violation in record.violations:
        if advice := why_open(world, violation):
            remaining.append(violation)
            print(f"seed {violation.seed} at {violation.commit}: {violation.checker}: ", end="")
            print(f"{violation.text}\n  {shlex.join(violation.replay(world))}\n  {advice}")
    save(path, Record(remaining, simulator if remaining else ""))
    if remaining:
        raise Failed(f"{path} has violations that are neither fixed nor listed")


if __name__ == "__main__":
    run_main("nightly", lambda: main(sys.argv[1], sys.argv[2:]))
