"""The tests of Tests/System/test-monitoring, and the files that they share."""

import json
import subprocess
from pathlib import Path
from typing import Any

import yaml  # type: ignore[import-untyped]

ROOT = Path(__file__).resolve().parents[3]
SOURCE = ROOT / "Manifests/monitoring"


def documents(text: str) -> list[Any]:
    return [document for document in yaml.safe_load_all(text) if document]


def rule_groups() -> Any:
    return documents((SOURCE / "alerts.yaml").read_text())[0]["groups"]


def alerts(groups: Any) -> dict[str, Any]:
    return {rule["alert"]: rule for group in groups for rule in group["rules"] if "alert" in rule}


def dashboard() -> Any:
    return json.loads((SOURCE / "dashboard.json").read_text())


class CommandFailed(Exception):
    pass


def run(*command: str | Path, stdin: str = "") -> str:
    """Returns the command's standard output."""
    done = subprocess.run(
        command, input=stdin, capture_output=True, text=True, timeout=180, check=False
    )
    if done.returncode != 0:
        line = " ".join(map(str, command))
        raise CommandFailed(f"{line} exited with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout
