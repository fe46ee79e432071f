"""One cluster that writes into one store, and the faults that it goes through."""

import itertools
import threading
import time
from collections.abc import Callable
from pathlib import Path

from benchmarking import Failed, Json
from benchmarking.commands import ENVIRONMENT
from benchmarking.local import Operator
from benchmarking.resources import CLUSTER, true_since
from benchmarking.rpc import Message
from benchmarking.traffic import fill_with_noise, pair
from benchmarking.waiting import background, timed

from .link import Link
from .servers import BUCKET, PROXY_PORT, Proxy, Store, secret

LINK_PORT = 9444
# Seconds for which a fault lasts, unless it ends at once.
OUTAGE = 20
# Seconds after a fault. It only has to catch a log that has stopped.
PATIENCE = 300


def replace(path: Path, text: str) -> None:
    draft = path.with_suffix(".new")
    draft.write_text(text)
    draft.chmod(0o600)
    draft.rename(path)


class Run:
    def __init__(self, binary: Path, directory: Path, store: Store) -> None:
        self.store, self.proxy = store, Proxy(store.tools, directory / "proxy")
        self.link = Link(LINK_PORT, PROXY_PORT)
        self.operator = Operator(binary, directory)
        self.operator.environment = ENVIRONMENT | {"AWS_EC2_METADATA_DISABLED": "true"}
        self.authorities, self.keys = directory / "ca.crt", directory / "credentials"
        self.acknowledged: list[bytes] = []
        # The writes that the store must have.
        self.expected: list[bytes] = []
        self.faults: dict[str, Callable[[], None]] = {
            "dropped connections": self.drop,
            "frozen connections": self.link.freeze,
            "a new CA": self.renew_authority,
            "new keys": self.change_keys,
            "a killed server": self.restart,
            "a full quota": self.fill_quota,
        }

    def perform(self) -> None:
        self.store.start()
        self.store.create_bucket()
        self.store.add_user("first")
        self.use_keys_of("first")
        replace(self.authorities, self.proxy.new_authority())
        self.proxy.start()
        s3 = {"bucket": BUCKET, "region": "us-east-1", "endpoint": f"https://127.0.0.1:{LINK_PORT}"}
        s3 |= {"caFile": str(self.authorities), "credentialsFile": str(self.keys)}
        self.operator.bring_up({CLUSTER: {"replicas": 1, "backup": {"store": {"s3": s3}}}})
        self.operator.wait("the first backup", self.is_healthy, PATIENCE)
        fill_with_noise(self.operator.leader(), 4)
        with background(self.write) as [writer]:
            self.catch_up()
            for name, fault in self.faults.items():
                fault()
                seconds = timed(self.catch_up)
                self.check_newest_point()
                print(f"  {name}: the log went on after {seconds:.0f} s", flush=True)
        writer.result()
        self.operator.wait("BackupHealthy is True", self.is_healthy, PATIENCE)
        if not self.proxy.has_served_http2():
            raise Failed("no segment was sent with HTTP/2")

    def write(self, done: threading.Event) -> None:
        with self.operator.leader().connect() as connection:
            for number in itertools.takewhile(lambda _: not done.wait(0.1), itertools.count()):
                key = b"/writes/%09d" % number
                connection.call("KV/Put", pair(key, key))
                self.acknowledged.append(key)

    def log(self) -> Json:
        return dict(self.operator.status().get("backup", {}).get("log", {}))

    def is_healthy(self) -> bool:
        return true_since(self.operator.status(), "BackupHealthy") is not None

    def catch_up(self) -> None:
        """Returns when the store has a write that begins now."""
        self.expected = list(self.acknowledged)
        response = self.operator.leader().call("KV/Put", pair(b"/marker", b""))
        revision = Message(response).child(1).numbers[3]
        try:
            self.operator.wait(
                "the log goes on", lambda: self.log().get("revision", 0) >= revision, PATIENCE
            )
        except Failed as failure:
            raise Failed(f"{failure}; its status is {self.log()}") from failure

    def check_newest_point(self) -> None:
        self.operator.run("backup", "verify", CLUSTER, "latest", "--restore")
        changes = self.operator.run("backup", "log", CLUSTER, "/writes/", "--prefix")
        if lost := [key for key in self.expected if key.decode() not in changes]:
            raise Failed(f"the log lacks {len(lost)} writes, from {lost[0].decode()} on")

    def use_keys_of(self, user: str) -> None:
        lines = ["[default]", f"aws_access_key_id={user}", f"aws_secret_access_key={secret(user)}"]
        replace(self.keys, "\n".join(lines) + "\n")

    def await_failure(self) -> None:
        self.operator.wait("the log fails", lambda: self.log().get("message"), PATIENCE)
        print(f"    {self.log()['message']}")

    def drop(self) -> None:
        self.link.is_down = True
        self.link.drop()
        time.sleep(OUTAGE)
        self.link.is_down = False

    def renew_authority(self) -> None:
        replace(self.authorities, self.authorities.read_text() + self.proxy.new_authority())
        self.proxy.kill()
        self.proxy.start()

    def change_keys(self) -> None:
        self.store.add_user("second")
        self.store.remove_user("first")
        self.await_failure()
        self.use_keys_of("second")

    def restart(self) -> None:
        self.store.kill()
        time.sleep(OUTAGE)
        self.store.start()

    def fill_quota(self) -> None:
        self.store.fill_quota()
        self.await_failure()
        self.store.lift_quota()
