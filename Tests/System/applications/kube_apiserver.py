"""kube-apiserver, which stores each name as a ConfigMap."""

import secrets
import ssl
from pathlib import Path
from typing import Any

from benchmarking import Json
from benchmarking.network import create_certificate

from . import SETUP_TIMEOUT
from .application import Application, request, retry

CONFIG_MAPS = "api/v1/namespaces/default/configmaps"


class KubeAPIServer(Application):
    title = user = "kube-apiserver"
    prefix = "/registry/"

    def __init__(self, root: Path, urls: list[str]) -> None:
        super().__init__(root, urls)
        create_certificate(self.directory)
        self.tls = ssl.create_default_context(cafile=self.directory / "tls.crt")
        self.token = secrets.token_hex()
        (self.directory / "tokens").write_text(f"{self.token},admin,admin,system:masters\n")

    def call(self, path: str, body: Json | None = None) -> Any:
        return request(f"https://127.0.0.1:6443/{path}", body, self.token, self.tls)

    def start(self) -> None:
        flags = {
            "etcd-servers": ",".join(self.urls),
            "etcd-cafile": self.files / "ca.crt",
            "etcd-certfile": self.files / "tls.crt",
            "etcd-keyfile": self.files / "tls.key",
            "etcd-prefix": self.prefix,
            "etcd-compaction-interval": 0,
            "bind-address": "127.0.0.1",
            "advertise-address": "127.0.0.1",
            "endpoint-reconciler-type": "none",
            "tls-cert-file": "tls.crt",
            "tls-private-key-file": "tls.key",
            "token-auth-file": "tokens",
            "service-cluster-ip-range": "10.96.0.0/16",
            "service-account-issuer": "https://127.0.0.1:6443",
            "service-account-signing-key-file": "tls.key",
            "service-account-key-file": "tls.crt",
        }
        self.spawn("server", "kube-apiserver", *(f"--{k}={v}" for k, v in flags.items()))
        retry(lambda: self.call("readyz"), SETUP_TIMEOUT)

    def write(self, name: str) -> None:
        self.call(CONFIG_MAPS, {"metadata": {"name": name}})

    def views(self, undone: set[str]) -> dict[str, set[str]]:
        queries = {"the watch cache": "?resourceVersion=0", "a consistent list": ""}
        return {
            view: {item["metadata"]["name"] for item in self.call(CONFIG_MAPS + query)["items"]}
            for view, query in queries.items()
        }
