"""Runs the tests' mocks of the clouds' object stores, and counts their requests."""

import contextlib
import http.client
import json
import os
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from . import ROOT, Failed, Json
from .commands import executable, scratch, started

CLOUDS = ("s3", "gcs", "azure")
# Dollars for a million requests. These are S3's prices, used for all three.
PRICES = {"lists": 5.0, "writes": 5.0, "reads": 0.4, "deletes": 0.0, "tokens": 0.0}


def price_class(request: str) -> str:
    method, target = request.split()
    path, _, query = target.partition("?")
    if path.rstrip("/").endswith("/token"):
        return "tokens"
    if method == "DELETE" or query.startswith("delete"):
        return "deletes"
    if method in ("PUT", "POST"):
        return "writes"
    return "lists" if "prefix=" in query else "reads"


@dataclass
class Store:
    address: str
    spec: Json
    # Gives a process a workload identity, with the mock as its token service.
    environment: dict[str, str]

    def control(self, changes: Json) -> list[str]:
        with contextlib.closing(http.client.HTTPConnection(self.address, timeout=120)) as client:
            client.request("POST", "/_mock", json.dumps(changes))
            return list(json.load(client.getresponse()))

    def requests(self) -> Counter[str]:
        """Those since the last call, by price class."""
        return Counter(map(price_class, self.control({})))


@contextlib.contextmanager
def mock_store(cloud: str) -> Iterator[Store]:
    packages = Path(os.environ.get("ETCD_VENV", ROOT / ".build/etcd-venv"))
    python = executable(packages / "bin/python", "run `.ci/setup clients`")
    script = ROOT / f"Tests/BackupTests/Testdata/stores/mock_{cloud}.py"
    with scratch() as directory, started([python, "-B", script]) as process:
        line = process.stdout.readline() if process.stdout else ""
        if not line.startswith("{"):
            raise Failed(f"{script} did not start: {line}")
        details = json.loads(line)
        url, token = details["url"], directory / "token"
        address = url.removeprefix("http://")
        token.write_text("projected-token")
        fields = {
            "s3": {"bucket": "backups", "region": "us-east-1"},
            "gcs": {"bucket": "backups"},
            "azure": {"account": "account", "container": "backups"},
        }[cloud]
        environment = {
            "s3": {
                "AWS_EC2_METADATA_DISABLED": "true",
                "AWS_ENDPOINT_URL_STS": f"{url}/token",
                "AWS_ROLE_ARN": "arn:aws:iam::1:role/etcd",
                "AWS_WEB_IDENTITY_TOKEN_FILE": str(token),
            },
            "gcs": {"GCE_METADATA_HOST": address},
            "azure": {
                "AZURE_AUTHORITY_HOST": url,
                "AZURE_CLIENT_ID": "client",
                "AZURE_FEDERATED_TOKEN_FILE": str(token),
                "AZURE_TENANT_ID": "tenant",
            },
        }[cloud]
        store = Store(address, {cloud: {**fields, "endpoint": details["endpoint"]}}, environment)
        store.control({"pageSize": 5000 if cloud == "azure" else 1000})
        yield store
