"""Keeps each part's last result, with a hash of what the part depended on."""

import hashlib
import json
import os
from dataclasses import asdict, dataclass
from pathlib import Path

from benchmarking import Failed
from benchmarking.commands import run

from .parts import Part

PASSED = "passed"
# These make a part test less, or other binaries, so its result holds only for their values.
VARIABLES = ("BIN", "BIN_DIR", "E2E_FILTER", "SEED")


@dataclass(frozen=True)
class Result:
    outcome: str
    hash: str
    commit: str
    date: str
    seconds: int
    budget: str


def inputs_among(files: list[str], part: Part) -> list[str]:
    included = {rule.lstrip("!"): rule[0] != "!" for rule in part.inputs.split()}

    def is_input(path: str) -> bool:
        while path and path not in included:
            path = path.rpartition("/")[0]
        return included.get(path, False)

    return [file for file in files if is_input(file)]


def list_files(root: Path) -> list[str]:
    """The files of the working tree that git does not ignore, committed or not."""
    names = run("git", "-C", root, "ls-files", "-z", "--cached", "--others", "--exclude-standard")
    return sorted({name for name in names.split("\0") if (root / name).is_file()})


def hash_inputs(root: Path, files: list[str], part: Part) -> str:
    scripts = [step.script for step in (*part.needs, part)]
    digest = hashlib.sha256(repr((scripts, [os.environ.get(v) for v in VARIABLES])).encode())
    for name in inputs_among(files, part):
        content = (root / name).read_bytes()
        header = (name, os.access(root / name, os.X_OK), len(content))
        digest.update(repr(header).encode() + content)
    return digest.hexdigest()


def path_of(root: Path, part: Part) -> Path:
    return root / ".build/nightly" / f"{part.name}.json"


def load(root: Path, part: Part) -> Result | None:
    path = path_of(root, part)
    try:
        return Result(**json.loads(path.read_text()))
    except FileNotFoundError:
        return None
    except (TypeError, ValueError) as error:
        raise Failed(f"{path} is not a result: {error}; delete it") from error


def save(root: Path, part: Part, result: Result) -> None:
    path = path_of(root, part)
    path.parent.mkdir(parents=True, exist_ok=True)
    temporary = path.with_suffix(".tmp")
    temporary.write_text(json.dumps(asdict(result)) + "\n")
    temporary.replace(path)
