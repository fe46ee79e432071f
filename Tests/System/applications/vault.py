"""An active Vault and a standby, which store each name as a secret."""

import contextlib
import json
from typing import Any

from benchmarking import Json

from . import SETUP_TIMEOUT
from .application import Application, NotFound, expect, request, retry, succeeds

NODES = {"n1": "127.0.0.1:8210", "n2": "127.0.0.1:8220"}


class Vault(Application):
    title, user = "Vault", "vault"
    prefix = "/vault/"
    ttl = 15
    token = unseal_key = ""

    def call(self, node: str, path: str, body: Json | None = None) -> Any:
        return request(f"http://{NODES[node]}/v1/{path}", body, self.token)

    def start_node(self, node: str) -> None:
        storage = {
            "address": ",".join(self.urls),
            "path": self.prefix,
            "ha_enabled": "true",
            "lock_timeout": f"{self.ttl}s",
            "tls_ca_file": f"{self.files}/ca.crt",
            "tls_cert_file": f"{self.files}/tls.crt",
            "tls_key_file": f"{self.files}/tls.key",
        }
        settings = {
            "disable_mlock": True,
            "api_addr": f"http://{NODES[node]}",
            "listener": {"tcp": {"address": NODES[node], "tls_disable": True}},
            "storage": {"etcd": storage},
        }
        (self.directory / f"{node}.json").write_text(json.dumps(settings))
        self.spawn(node, "vault", "server", f"-config={node}.json")
        if not retry(lambda: self.call(node, "sys/init"), SETUP_TIMEOUT)["initialized"]:
            keys = self.call(node, "sys/init", {"secret_shares": 1, "secret_threshold": 1})
            self.token, self.unseal_key = keys["root_token"], keys["keys"][0]
        retry(lambda: self.call(node, "sys/unseal", {"key": self.unseal_key}))
        if "secret/" not in retry(lambda: self.call(node, "sys/mounts")):
            self.call(node, "sys/mounts/secret", {"type": "kv"})

    def start(self) -> None:
        for node in NODES:
            self.start_node(node)

    def write(self, name: str) -> None:
        self.call("n1", f"secret/{name}", {"name": name})

    def views(self, undone: set[str]) -> dict[str, set[str]]:
        found = {node: set(self.call(node, "secret?list=true")["data"]["keys"]) for node in NODES}
        # Lists bypass the cache.
        for node, names in found.items():
            for name in undone:
                with contextlib.suppress(NotFound):
                    names.add(self.call(node, f"secret/{name}")["data"]["name"])
        return found

    def holders(self) -> list[str]:
        return [node for node, host in NODES.items() if succeeds(f"http://{host}/v1/sys/health")]

    def after_backup(self) -> None:
        old = self.holders()

        def step_down() -> None:
            if (active := self.holders()) == old:
                self.call("n1", "sys/step-down", {})
            expect(active not in ([], old), "the standby does not take over")

        retry(step_down)
