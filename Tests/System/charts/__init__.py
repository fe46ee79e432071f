"""Tests of what the charts render. They need only helm and PyYAML, and .ci/lint runs them."""

import json
import shutil
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from monitoring import ROOT, documents, run

OPERATOR = ROOT / "Charts/etcd-operator"
CLUSTER = ROOT / "Charts/etcd-cluster"
PLAINTEXT: dict[str, Any] = {"tls": {"mode": "Disabled"}}


def render(chart: Path, release: str = "app", /, **values: Any) -> list[Any]:
    """Gives the cluster chart the mode that it requires, unless the values have `tls`."""
    if chart == CLUSTER and "external" not in values:
        values = PLAINTEXT | values
    text = run(
        *("helm", "template", release, chart),
        *("--namespace", "shop", "--kube-version", "1.29.0", "--values", "-"),
        stdin=json.dumps(values),
    )
    return documents(text)


def of_kind(kind: str, objects: list[Any]) -> list[Any]:
    return [item for item in objects if item["kind"] == kind]


def one(kind: str, chart: Path, /, **values: Any) -> Any:
    [found] = of_kind(kind, render(chart, **values))
    return found


def names(objects: list[Any]) -> set[str]:
    return {f"{item['kind']}/{item['metadata']['name']}" for item in objects}


@contextmanager
def parent(chart: Path, *aliases: str, template: str = "") -> Iterator[Path]:
    """A chart that depends on `chart` once per alias, each with the condition ALIAS.enabled."""
    dependencies = [
        {"name": chart.name, "version": "*", "alias": alias, "condition": f"{alias}.enabled"}
        for alias in aliases
    ]
    metadata = {"apiVersion": "v2", "name": "p", "version": "1.0.0", "dependencies": dependencies}
    with tempfile.TemporaryDirectory() as name:
        directory = Path(name)
        shutil.copytree(chart, directory / "charts" / chart.name)
        (directory / "Chart.yaml").write_text(json.dumps(metadata))
        (directory / "templates").mkdir()
        (directory / "templates/own.yaml").write_text(template)
        yield directory
