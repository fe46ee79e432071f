"""Ansible module for the steps that read or change a member's data, process or membership."""

import ipaddress
import json
import os
import re
import shutil
import socket
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any, TypeVar

from ansible.module_utils.basic import AnsibleModule  # type: ignore[import-not-found]

STATE = Path("/var/lib/etcd-member")
DATA = STATE / "data"
STAGED = STATE / "restored"
SNAPSHOT = STATE / "restore.db"
# See templates/cluster.conf.j2.
FIRST_START = STATE / "first-start.env"
STARTED_WITH = "/run/etcd-member/started-with"
CA = Path("/etc/etcd-member/ca.crt")
UNIT = "etcd-member.service"
LOCAL = "https://127.0.0.1:2379"
REPAIR = "fix the cause and run site.yaml with -e etcd_repair=true, or run replace.yaml"

Result = dict[str, Any]
T = TypeVar("T")


class Failure(Exception):
    """A step failed, and may succeed when it is tried again."""


class Refusal(Exception):
    """A step cannot succeed until the user acts."""


def run(*command: str, endpoint: str = LOCAL, user: str | None = None) -> str:
    try:
        done = subprocess.run(
            command,
            env={"PATH": "/usr/local/sbin:/usr/bin:/bin", "ETCDCTL_ENDPOINTS": endpoint},
            user=user,
            group=user,
            umask=0o077,
            cwd="/",
            capture_output=True,
            text=True,
            check=False,
        )
    except OSError as error:
        raise Failure(f"cannot run {command[0]}: {error}") from error
    if done.returncode != 0:
        lines = done.stderr.strip().splitlines() or [f"exit code {done.returncode}"]
        raise Failure(f"`{' '.join(command)}` failed: {lines[-1]}")
    return done.stdout


def succeeds(action: Callable[[], object]) -> bool:
    try:
        action()
    except Failure:
        return False
    return True


def etcdctl(endpoint: str, *arguments: str) -> Any:
    try:
        return json.loads(run("etcd-member-ctl", *arguments, "-w=json", endpoint=endpoint))
    except Failure as error:
        raise Failure(f"{endpoint}: {error}") from error


def read(endpoint: str) -> int:
    """Returns the cluster ID. The read succeeds only on a current voter that has a quorum."""
    return int(etcdctl(endpoint, "get", "health", "--command-timeout=3s")["header"]["cluster_id"])


def serves(endpoint: str) -> bool:
    """Tries twice, because a read can time out during an election."""
    return any(succeeds(lambda: read(endpoint)) for _ in range(2))


def members(endpoint: str) -> list[Result]:
    read(endpoint)
    return list(etcdctl(endpoint, "member", "list")["members"])


def leader_url(endpoint: str) -> str:
    leader = etcdctl(endpoint, "endpoint", "status")[0]["Status"].get("leader")
    for member in members(endpoint):
        if member["ID"] == leader:
            return str(member["clientURLs"][0])
    raise Failure("the cluster has no leader")


def unit_state() -> str:
    return run("systemctl", "show", "--value", "--property=ActiveState", UNIT).strip()


def sync(path: Path) -> None:
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def allow_first_start(**settings: str) -> None:
    incomplete = FIRST_START.with_suffix(".new")
    incomplete.write_text("".join(f"ETCD_{name}={value}\n" for name, value in settings.items()))
    sync(incomplete)
    incomplete.rename(FIRST_START)
    sync(STATE)


@dataclass
class Host:
    """This host and the module's arguments. Each method named in STEPS is a step."""

    name: str
    addresses: dict[str, str]
    timeout: int
    token: str
    via: str
    bump_revision: int
    revoke_leases: bool
    flags: list[str]
    schedule: str

    def url(self, name: str, port: int) -> str:
        address = self.addresses[name]
        return f"https://[{address}]:{port}" if ":" in address else f"https://{address}:{port}"

    def initial_cluster(self) -> str:
        return ",".join(f"{name}={self.url(name, 2380)}" for name in self.addresses)

    def retry(self, action: Callable[[], T], remedy: str) -> T:
        deadline = time.monotonic() + self.timeout
        while True:
            try:
                return action()
            except Failure as error:
                if time.monotonic() > deadline:
                    raise Refusal(f"{error}; {remedy}") from error
            time.sleep(1)

    def require_running(self) -> None:
        if unit_state() in ("failed", "inactive"):
            log = run("journalctl", "--unit", UNIT, "--lines=8", "--output=cat")
            raise Refusal(f"the member on {self.name} does not run; {REPAIR}; its log:\n{log}")

    def observe(self) -> Result:
        for name, address in self.addresses.items():
            if not re.fullmatch(r"\w[\w.-]*", name, re.ASCII):
                raise Refusal(f"'{name}' cannot name a member; use letters, digits, '.' and '-'")
            try:
                parsed = ipaddress.ip_address(address)
            except ValueError as error:
                raise Refusal(f"etcd_address of {name}: {error}") from error
            if parsed.is_loopback or parsed.is_unspecified:
                raise Refusal(f"etcd_address of {name} is {address}; use one that peers can reach")
            if list(self.addresses.values()).count(address) > 1:
                raise Refusal(f"several hosts have the etcd_address {address}; give each its own")
        own = self.addresses[self.name]
        with socket.socket(socket.AF_INET6 if ":" in own else socket.AF_INET) as probe:
            try:
                probe.bind((own, 0))
            except OSError as error:
                raise Refusal(f"{self.name} does not have its etcd_address {own}") from error
        if (STATE / "member").exists():
            raise Refusal(
                f"{STATE}/member belongs to a member that this role did not create; save a "
                "snapshot, stop that member, move the directory away and run restore.yaml"
            )
        return {
            "has_data": (DATA / "member/wal").is_dir(),
            "used": any(STATE.glob("data*")),
            "may_start_empty": FIRST_START.exists(),
            "serving": unit_state() == "active" and serves(LOCAL),
            "ca": CA.read_text().rstrip() if CA.exists() else "",
        }

    def validate(self) -> Result:
        known = re.findall(r"^\s+(?:-\w, )?--([\w-]+)", run("etcd-member", "--help"), re.MULTILINE)
        if unknown := sorted(set(self.flags) - set(known)):
            raise Refusal(f"etcd_settings has unknown flags {unknown}; see etcd-member --help")
        try:
            run("systemd-analyze", "calendar", "--", self.schedule)
        except Failure as error:
            raise Refusal(f"etcd_backup_schedule: {error}; see man systemd.time") from error
        return {}

    def check_health(self) -> None:
        self.require_running()
        listed = members(LOCAL)
        found = sorted(f"{m.get('name', '')}={','.join(m['peerURLs'])}" for m in listed)
        if found != sorted(self.initial_cluster().split(",")):
            raise Failure(f"the members are {found}, but the inventory has {self.addresses}")
        if len({read(self.url(name, 2379)) for name in self.addresses}) > 1:
            raise Failure("the hosts belong to different clusters")

    def wait(self) -> Result:
        self.retry(self.check_health, f"the cluster is not healthy; {REPAIR}")
        return {}

    def form(self) -> Result:
        allow_first_start(INITIAL_CLUSTER=self.initial_cluster(), INITIAL_CLUSTER_TOKEN=self.token)
        return {"changed": True}

    def needs_start(self) -> bool:
        is_current = succeeds(lambda: run("sha256sum", "--check", STARTED_WITH))
        return not is_current or unit_state() not in ("active", "activating")

    def start(self) -> None:
        # A member reports readiness only with a quorum, so waiting for it here could block forever.
        run("systemctl", "stop", UNIT)
        run("systemctl", "start", "--no-block", UNIT)
        while run("systemctl", "list-jobs", "--no-legend", UNIT).split()[-1:] == ["waiting"]:
            time.sleep(0.2)

    def update(self) -> Result:
        if not self.needs_start():
            return {}
        if unit_state() == "active" and serves(LOCAL):
            self.wait()
        self.start()
        return {"changed": True}

    def remove(self) -> Result:
        endpoint = self.url(self.via, 2379)
        own_url = self.url(self.name, 2380)
        listed = members(endpoint)
        old = [m for m in listed if m.get("name") == self.name or own_url in m["peerURLs"]]
        expected = {self.url(name, 2380) for name in self.addresses}
        for member in listed:
            label = f"member {member['ID']:x} ({member.get('name', 'never started')})"
            if member in old:
                if any(serves(url) for url in member.get("clientURLs", [])):
                    raise Refusal(f"{label} is healthy; to replace it anyway, stop it first")
            elif member.get("name") not in self.addresses and member["peerURLs"][0] not in expected:
                raise Refusal(
                    f"{label} is not in the inventory; give the new host its name, or run "
                    f"`etcd-member-ctl member remove {member['ID']:x}` on {self.via}"
                )

        def remove_old() -> None:
            for member in members(endpoint):
                if member["ID"] in [m["ID"] for m in old]:
                    etcdctl(endpoint, "member", "remove", f"{member['ID']:x}")

        self.retry(remove_old, "check the other members and run replace.yaml again")
        return {"changed": bool(old)}

    def retire(self) -> Result:
        run("systemctl", "stop", UNIT)
        FIRST_START.unlink(missing_ok=True)
        if DATA.exists():
            DATA.rename(STATE / time.strftime("data.before-%Y%m%d-%H%M%S", time.gmtime()))
        sync(STATE)
        return {"changed": True}

    def join(self) -> Result:
        endpoint = self.url(self.via, 2379)
        own_url = self.url(self.name, 2380)
        remedy = f"see `journalctl -u etcd-member` on {self.name}, and run replace.yaml again"

        def own_member() -> Result:
            return next((m for m in members(endpoint) if own_url in m["peerURLs"]), {})

        def add() -> None:
            if not own_member():
                etcdctl(endpoint, "member", "add", self.name, "--learner", f"--peer-urls={own_url}")

        def promote() -> None:
            self.require_running()
            if (member := own_member()).get("isLearner"):
                # A follower cannot forward the identity of a certificate to the leader.
                leader = leader_url(endpoint)
                run("etcd-member-ctl", "member", "promote", f"{member['ID']:x}", endpoint=leader)
            read(LOCAL)

        self.retry(add, remedy)
        peers = [
            f"{self.name if url == own_url else member.get('name', member['ID'])}={url}"
            for member in self.retry(lambda: members(endpoint), remedy)
            for url in member["peerURLs"]
        ]
        allow_first_start(INITIAL_CLUSTER=",".join(peers), INITIAL_CLUSTER_STATE="existing")
        self.start()
        self.retry(promote, remedy)
        return {"changed": True}

    def stage(self) -> Result:
        # An interrupted restore leaves this directory, on which no member has run.
        if STAGED.exists():
            shutil.rmtree(STAGED)
        bump = [f"--bump-revision={self.bump_revision}", "--mark-compacted"]
        try:
            run(
                "etcd-member",
                "snapshot",
                "restore",
                str(SNAPSHOT),
                f"--data-dir={STAGED}",
                f"--name={self.name}",
                f"--initial-cluster={self.initial_cluster()}",
                f"--initial-cluster-token={self.token}",
                f"--initial-advertise-peer-urls={self.url(self.name, 2380)}",
                *(bump if self.bump_revision else []),
                *(["--revoke-leases"] if self.revoke_leases else []),
                user="etcd-member",
            )
        finally:
            SNAPSHOT.unlink()
        return {"changed": True}

    def activate(self) -> Result:
        STAGED.rename(DATA)
        sync(STATE)
        return {"changed": True}


READING_STEPS = ["observe", "wait"]
STEPS = READING_STEPS + ["validate", "form", "update", "remove", "retire", "join"]
STEPS += ["stage", "activate"]


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "step": {"required": True, "choices": STEPS},
            "name": {"required": True},
            "addresses": {"required": True, "type": "dict"},
            "timeout": {"type": "int", "default": 0},
            "token": {"default": "", "no_log": False},
            "via": {"default": ""},
            "bump_revision": {"type": "int", "default": 0},
            "revoke_leases": {"type": "bool", "default": False},
            "flags": {"type": "list", "elements": "str", "default": []},
            "schedule": {"default": ""},
        },
        supports_check_mode=True,
    )
    arguments = dict(module.params)
    step = arguments.pop("step")
    if module.check_mode and step not in READING_STEPS:
        module.exit_json(skipped=True, msg=f"check mode skips the step {step}")
    try:
        result = getattr(Host(**arguments), step)()
    except (Failure, Refusal, OSError) as error:
        module.fail_json(msg=str(error))
    module.exit_json(**result)


if __name__ == "__main__":
    main()
