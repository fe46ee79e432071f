"""A PostgreSQL primary and a replica under Patroni, which store each name as a row."""

import contextlib
import json
import os
import shutil
import signal
import time
from pathlib import Path

from benchmarking.commands import run

from . import SETUP_TIMEOUT
from .application import Application, expect, request, retry, succeeds

# The ports of PostgreSQL, and the addresses of Patroni.
NODES = {"n1": 5431, "n2": 5432}
API = {"n1": "127.0.0.1:8001", "n2": "127.0.0.1:8002"}
UNPRIVILEGED = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"]


def sql(node: str, statement: str) -> list[str]:
    server = f"postgresql://postgres@127.0.0.1:{NODES[node]}/postgres"
    return run("timeout", "15", "psql", "-XqAt", server, "-c", statement).split()


class Patroni(Application):
    title, user = "Patroni", "patroni"
    prefix = "/patroni/"
    ttl = 30
    keeps_data_in_etcd = False

    def __init__(self, root: Path, urls: list[str]) -> None:
        super().__init__(root, urls)
        shutil.chown(self.directory, "nobody")

    def start_node(self, node: str) -> None:
        parameters = {
            "shared_buffers": "16MB",
            "fsync": "off",
            "unix_socket_directories": "",
            # The default leaves files in /dev/shm after a kill.
            "dynamic_shared_memory_type": "sysv",
        }
        settings = {
            "namespace": self.prefix,
            "scope": "shop",
            "name": node,
            "etcd3": {
                "hosts": [url.removeprefix("https://") for url in self.urls],
                "protocol": "https",
                "cacert": f"{self.files}/ca.crt",
                "cert": f"{self.files}/gateway.crt",
                "key": f"{self.files}/gateway.key",
                "username": self.user,
                "password": (self.files / "password").read_text().strip(),
            },
            "restapi": {"listen": API[node], "connect_address": API[node]},
            "bootstrap": {
                "dcs": {
                    "ttl": self.ttl,
                    "loop_wait": 3,
                    # As the manual requires. A restore's outage can outlast retry_timeout.
                    "failsafe_mode": True,
                    "postgresql": {"use_pg_rewind": True},
                },
                "initdb": ["data-checksums", "no-sync"],
            },
            "postgresql": {
                "listen": f"127.0.0.1:{NODES[node]}",
                "connect_address": f"127.0.0.1:{NODES[node]}",
                "data_dir": f"{self.directory}/{node}",
                "pgpass": f"{self.directory}/{node}.pgpass",
                "basebackup": [{"checkpoint": "fast"}, "no-sync"],
                "authentication": {
                    "superuser": {"username": "postgres"},
                    "replication": {"username": "replicator"},
                },
                "parameters": parameters,
                "pg_hba": ["host all,replication all 127.0.0.1/32 trust"],
            },
            "watchdog": {"mode": "off"},
        }
        (self.directory / f"{node}.yml").write_text(json.dumps(settings))
        self.spawn(node, *UNPRIVILEGED, "patroni", f"{node}.yml")

    def start(self) -> None:
        for node in NODES:
            self.start_node(node)
        retry(self.wal_sender, SETUP_TIMEOUT)
        retry(lambda: sql(self.primary(), "create table if not exists names (name text)"))

    def holders(self) -> list[str]:
        return [node for node in NODES if succeeds(f"http://{API[node]}/primary")]

    def primary(self) -> str:
        expect(nodes := self.holders(), "there is no primary")
        return nodes[0]

    def wal_sender(self) -> int:
        pids = sql(self.primary(), "select pid from pg_stat_replication where state = 'streaming'")
        expect(pids, "the replica does not stream")
        return int(pids[0])

    def write(self, name: str) -> None:
        sql(self.primary(), f"insert into names values ('{name}')")

    def views(self, undone: set[str]) -> dict[str, set[str]]:
        return {node: set(sql(node, "select name from names")) for node in NODES}

    def check_lock(self) -> None:
        """PostgreSQL serves for a while without etcd, so each node must also reach etcd again."""
        super().check_lock()
        now = time.time()

        def has_reached_etcd() -> None:
            for node in NODES:
                last = request(f"http://{API[node]}/patroni")["dcs_last_seen"]
                expect(last > now, f"{node} does not reach etcd")

        retry(has_reached_etcd, self.ttl)

    def after_backup(self) -> None:
        """The node that the backup names as the primary becomes a replica that gets no commits."""
        old = retry(self.primary)

        def switch_over() -> None:
            if self.primary() == old:
                request(f"http://{API[old]}/switchover", {"leader": old})
            expect(self.primary() != old, f"{old} is still the primary")

        retry(switch_over)
        self.paused_sender = retry(self.wal_sender)
        os.kill(self.paused_sender, signal.SIGSTOP)

    def after_restore(self) -> None:
        time.sleep(self.ttl)
        # The process is gone if its node was demoted.
        with contextlib.suppress(ProcessLookupError):
            os.kill(self.paused_sender, signal.SIGCONT)
