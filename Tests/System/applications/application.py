"""What all applications have in common. Each stores names, and reports which ones it has."""

import http.client
import json
import ssl
import subprocess
import urllib.error
import urllib.request
from abc import ABC, abstractmethod
from collections.abc import Callable
from pathlib import Path
from typing import Any, TypeVar

from benchmarking import Failed, Json, progress
from benchmarking.commands import ENVIRONMENT, Command, daemon, run
from benchmarking.waiting import wait

from . import SETUP_TIMEOUT, TIMEOUT

T = TypeVar("T")


def retry(attempt: Callable[[], T], limit: float = TIMEOUT) -> T:
    results: list[T] = []
    errors: list[Failed] = []

    def succeeds() -> bool:
        try:
            results.append(attempt())
        except Failed as error:
            errors.append(error)
        return bool(results)

    try:
        wait("an attempt succeeds", succeeds, limit, step=1)
    except Failed:
        raise type(errors[-1])(f"after {limit:g} s: {errors[-1]}") from errors[-1]
    return results[0]


def expect(holds: object, otherwise: str) -> None:
    if not holds:
        raise Failed(otherwise)


class NotFound(Failed):
    """HTTP status 404."""


def request(
    url: str, body: Json | None = None, token: str = "", tls: ssl.SSLContext | None = None
) -> Any:
    """Sends a GET, or a POST of the body. Returns the response if it is JSON."""
    headers = {"Content-Type": "application/json"}
    if token:
        headers["Authorization"] = f"Bearer {token}"
    data = None if body is None else json.dumps(body).encode()
    direct = urllib.request.ProxyHandler({})
    opener = urllib.request.build_opener(direct, urllib.request.HTTPSHandler(context=tls))
    try:
        try:
            with opener.open(urllib.request.Request(url, data, headers), timeout=15) as response:
                is_json = response.headers.get_content_type() == "application/json"
                return json.loads(response.read() or "null") if is_json else None
        except urllib.error.HTTPError as error:
            kind = NotFound if error.code == 404 else Failed
            raise kind(f"{url}: HTTP {error.code}: {error.read(300)!r}") from error
    except (OSError, http.client.HTTPException) as error:
        raise Failed(f"{url}: {error}") from error


def succeeds(url: str) -> bool:
    try:
        request(url)
    except Failed:
        return False
    return True


class Application(ABC):
    # Its column in the table, its EtcdUser, and the keys that this user may write.
    title: str
    user: str
    prefix: str
    # Seconds that its lock's lease lasts.
    ttl = 0
    keeps_data_in_etcd = True
    rereads_certificate = True

    def __init__(self, root: Path, urls: list[str]) -> None:
        # The URLs are never updated, like those in a configuration file.
        self.directory, self.urls = root / self.user, urls
        self.directory.mkdir(mode=0o700)
        self.files = self.directory / "etcd"
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        # What the user had to do in the current event.
        self.actions: set[str] = set()

    @abstractmethod
    def start(self) -> None:
        """Returns when the application serves."""

    @abstractmethod
    def write(self, name: str) -> None:
        """Returns when the write is acknowledged."""

    @abstractmethod
    def views(self, undone: set[str]) -> dict[str, set[str]]:
        """The names that each node or cache serves. A cache may have to be asked for `undone`."""

    def holders(self) -> list[str]:
        """The nodes that believe that they hold the same lock. Called from another thread."""
        return []

    def check_lock(self) -> None:
        """Fails unless the application's lock, if it has one, is in working order."""
        if self.ttl:
            expect(len(holders := self.holders()) == 1, f"the lock's holders are {holders}")

    def before_backup(self) -> None:
        """With the next two methods, sets up the worst case for going back to a backup."""

    def after_backup(self) -> None:
        """Changes what the backup says about the lock."""

    def after_restore(self) -> None:
        """Gives the harm time to occur, and ends the worst case."""

    def note(self, action: str, reason: str) -> None:
        progress(f"  {self.title}: {action}, because {reason}")
        self.actions.add(action)

    def log(self, process: str) -> Path:
        return self.directory / f"{process}.log"

    def spawn(self, process: str, *command: str | Path) -> None:
        environment = {"HOME": str(self.directory), "AWS_EC2_METADATA_DISABLED": "true"}
        self.processes[process] = daemon(command, self.log(process), ENVIRONMENT | environment)

    def stop(self, *names: str) -> None:
        """Stops these processes, or all, the newest first."""
        for name in names or reversed(list(self.processes)):
            process = self.processes.pop(name)
            process.terminate()
            try:
                process.wait(30)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()

    def etcdctl(self, *arguments: str) -> Command:
        files = {"cacert": "ca.crt", "cert": "tls.crt", "key": "tls.key"}
        flags = [f"--{flag}={self.files / name}" for flag, name in files.items()]
        flags += [f"--endpoints={','.join(self.urls)}", "--dial-timeout=15s"]
        return ["etcdctl", *flags, *arguments]

    def keys(self, prefix: str) -> list[str]:
        return run(*self.etcdctl("get", prefix, "--prefix", "--keys-only")).split()

    def wait_for_access(self) -> None:
        retry(lambda: self.keys(self.prefix), SETUP_TIMEOUT)
