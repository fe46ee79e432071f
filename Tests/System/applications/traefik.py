"""Traefik, which reads each name from etcd as a middleware."""

from benchmarking.commands import run

from . import SETUP_TIMEOUT
from .application import Application, request, retry

ADDRESS = "127.0.0.1:8080"


class Traefik(Application):
    title, user = "Traefik", "traefik"
    # Traefik drops a leading slash.
    prefix = "traefik/"
    rereads_certificate = False

    def start(self) -> None:
        # Traefik cannot watch an empty prefix.
        retry(lambda: self.write("first"))
        endpoints = ",".join(url.removeprefix("https://") for url in self.urls)
        flags = {
            "global.checkNewVersion": "false",
            "log.level": "INFO",
            "api.insecure": "true",
            "entryPoints.traefik.address": ADDRESS,
            "providers.etcd.endpoints": endpoints,
            "providers.etcd.rootKey": f"{self.prefix}config",
            "providers.etcd.tls.ca": self.files / "ca.crt",
            "providers.etcd.tls.cert": self.files / "tls.crt",
            "providers.etcd.tls.key": self.files / "tls.key",
        }
        self.spawn("server", "traefik", *(f"--{k}={v}" for k, v in flags.items()))
        retry(lambda: request(f"http://{ADDRESS}/api/http/middlewares/first@etcd"), SETUP_TIMEOUT)

    def write(self, name: str) -> None:
        key = f"{self.prefix}config/http/middlewares/{name}/addPrefix/prefix"
        run(*self.etcdctl("put", key, f"/{name}"))

    def views(self, undone: set[str]) -> dict[str, set[str]]:
        middlewares = request(f"http://{ADDRESS}/api/rawdata").get("middlewares", {})
        return {"its configuration": {name.removesuffix("@etcd") for name in middlewares}}
