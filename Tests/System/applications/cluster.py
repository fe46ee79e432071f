"""The cluster that the applications share."""

import json
import shutil
import tempfile
from pathlib import Path

from benchmarking import Failed, Json
from benchmarking.commands import run
from benchmarking.resources import CLUSTER, healthy_voters
from benchmarking.syncs import Syncs
from benchmarking.waiting import Condition
from soaking.sites import Site

from . import SETUP_TIMEOUT


class Cluster(Site):
    def __init__(self, binary: Path, root: Path, etcd: Path | None) -> None:
        super().__init__(binary, root, 0)
        self.root, self.etcd, self.syncs = root, etcd, Syncs()

    def serve(self, prefixes: dict[str, str]) -> None:
        spec: Json = {
            "replicas": 3,
            "network": {"basePort": 24000},
            # With the default mode.
            "tls": {"caGracePeriod": "20s"},
            "auth": {"enabled": True},
            "healing": {"quorumLoss": {"after": "5s"}},
            "backup": {"store": self.store(), "schedule": ""},
        }
        if self.etcd:
            spec["engine"] = {"type": "etcd", "etcd": {"binary": str(self.etcd)}}
        else:
            # As on most hosts, however many cores this one has.
            spec["settings"] = {"extraArgs": {"client-threads": "2"}}
        for user, prefix in prefixes.items():
            permissions = [{"prefix": prefix, "access": "ReadWrite"}]
            self.declare({user: {"cluster": CLUSTER, "permissions": permissions}}, "EtcdUser")
        self.bring_up({CLUSTER: spec})

    def settle(self, what: str, holds: Condition) -> None:
        """Waits for the condition, and for three healthy members."""

        def is_done() -> object:
            return holds() and self.is_steady() and len(healthy_voters(self.status())) == 3

        try:
            self.wait(what, is_done, SETUP_TIMEOUT)
        except Failed as error:
            status = {key: self.status().get(key) for key in ("phase", "plan", "tls", "restore")}
            raise Failed(f"{error}; the status has {status}") from error

    def mount(self, user: str, link: Path) -> None:
        """Replaces all of the user's files at once, as a kubelet does with a Secret's."""
        files = Path(tempfile.mkdtemp(prefix=".etcd-", dir=link.parent))
        self.run("credentials", CLUSTER, "--user", user, "--output-dir", files)
        for path in (files, *files.iterdir()):
            shutil.chown(path, link.parent.owner())
        link.with_suffix(".new").symlink_to(files)
        link.with_suffix(".new").rename(link)

    def back_up(self) -> str:
        return str(json.loads(self.run("backup", "create", CLUSTER, "-o", "json"))["name"])

    def compact(self) -> None:
        """Leaves every quiet watch behind the compacted revision."""
        etcdctl = [*self.command("exec", CLUSTER), "--", "etcdctl", "--command-timeout=60s"]
        responses = [run(*etcdctl, "put", "/other", "", "-w", "json") for _ in range(4)]
        run(*etcdctl, "compact", str(json.loads(responses[-2])["header"]["revision"]))
