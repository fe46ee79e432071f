"""The faults on one machine, each with the runbook that is followed after it.

usage: python3 -m runbooks.scenarios [NAME...]
"""

import contextlib
import json
import os
import re
import signal
import socket
import sys
import time
import uuid
from collections.abc import Callable
from dataclasses import dataclass, field

from . import guide, machine
from .forgery import forged
from .machine import CLUSTER, DISKS, SHELL, STATE, STORE, Json
from .runbook import Runbook
from .shell import Failed, attempt, run, wait
from .writer import ETCDCTL, Writer

# The times between which acknowledged writes may be lost.
Loss = tuple[float, float] | None
Fault = Callable[[Runbook, Writer], Loss]


@dataclass
class Scenario:
    heading: str
    fault: Fault
    spec: Json = field(default_factory=dict)


SCENARIOS: dict[str, Scenario] = {}


def runbook(heading: str, **spec: object) -> Callable[[Fault], Fault]:
    def register(fault: Fault) -> Fault:
        SCENARIOS[fault.__name__] = Scenario(heading, fault, spec)
        return fault

    return register


def names() -> list[str]:
    return [member["name"] for member in machine.members()]


def last_seconds() -> Loss:
    """Those before a fault that has just happened, which covers a flush of the delta log."""
    return time.monotonic() - 5, time.monotonic()


def take_away(members: list[str], command: str) -> None:
    """Runs a command on each member's data directory, and kills it."""
    for name in members:
        machine.kill(name, signal.SIGSTOP)
    for name in members:
        run(f"cd {CLUSTER}/members/{name} && {command}")
        machine.kill(name)


def expect_no_advice(words: str, seconds: int) -> None:
    def is_gone() -> bool:
        status = machine.status()
        return bool(status) and words not in json.dumps(status)

    wait(f"the status no longer says {words}", is_gone, seconds)


def without_operator(command: str) -> None:
    run(f"systemctl stop etcd-operator; {command}; systemctl start etcd-operator")


@runbook("A majority is lost", healing={"quorumLoss": {"policy": "Manual"}})
def majority_lost(page: Runbook, _: Writer) -> Loss:
    old = machine.status()["clusterID"]
    take_away(names()[:2], "rm -r data")
    loss = last_seconds()
    page.expect()
    page.follow(1)
    wait("the cluster is rebuilt", lambda: machine.status().get("clusterID", old) != old)
    return loss


@runbook("All data is lost", healing={"dataLoss": {"policy": "Manual"}})
def all_data_lost(page: Runbook, _: Writer) -> Loss:
    take_away(names(), "rm -r data")
    loss = last_seconds()
    page.expect()
    page.follow(1)
    return loss


@runbook("Data has diverged", maintenance={"hashCheck": "10s"})
def diverged(page: Runbook, writer: Writer) -> Loss:
    value = uuid.uuid4().hex
    run(f"{ETCDCTL} put /probe {value}")
    kept, *others = machine.members()
    files = [CLUSTER / f"members/{each['name']}/data/member/store/rows.mdb" for each in others]
    wait("it is stored", lambda: all(value.encode() in file.read_bytes() for file in files))
    time.sleep(2)
    machine.power_off()
    for file in files:
        file.write_bytes(forged(file.read_bytes(), value.encode(), uuid.uuid4().hex.encode()))
    run("systemctl start etcd-operator")
    page.expect()
    writer.stop()
    page.follow(1, MEMBER=kept["name"])
    through = f"etcd-operator exec {kept['name']} -- etcdctl endpoint health"
    time.sleep(6)
    for other in others:
        wait("there is a leader", lambda: attempt(through).returncode == 0)
        page.follow(2, MEMBER=kept["name"], MEMBER_ID=other["id"])
    wait("both are replaced", lambda: machine.is_true("Ready") and len(names()) == 3)
    for name in names():
        if value not in run(f"etcd-operator exec {name} -- etcdctl get /probe --consistency=s"):
            raise Failed(f"{name} has the wrong value")
    return None


@runbook("Data is missing")
def data_comes_back(page: Runbook, _: Writer) -> Loss:
    moved, old = names()[:2], machine.status()["clusterID"]
    take_away(moved, f"mv data {STATE}/moved-$(basename $PWD)")
    page.expect()
    # Longer than `quorumLoss.after`.
    time.sleep(15)
    for name in moved:
        page.follow(2, FOUND=f"{STATE}/moved-{name}", DATA_DIR=f"{CLUSTER}/members/{name}/data")
    wait("the members are back", lambda: machine.is_true("Ready"))
    if machine.status()["clusterID"] != old:
        raise Failed("the cluster was rebuilt")
    return None


@runbook("Data is missing")
def data_stays_away(page: Runbook, _: Writer) -> Loss:
    old = machine.status()["clusterID"]
    take_away(names(), "mv data moved")
    loss = last_seconds()
    page.expect()
    page.follow(3)
    wait("the cluster is restored", lambda: machine.status().get("clusterID", old) != old)
    return loss


@runbook("A disk was replaced by a copy", storage={"paths": [f"{DISKS}"]})
def disk_copied(page: Runbook, _: Writer) -> Loss:
    moved, old = names(), machine.status()["clusterID"]
    (home,) = DISKS.glob("**/etcd-operator-*")
    copy = DISKS / uuid.uuid4().hex
    machine.power_off()
    run(f"install -d -o etcd-operator {copy}; cp -a {home} {copy}; rm -r {home}")
    run("systemctl start etcd-operator")
    page.expect()
    machine.edit({"spec": {"storage": {"paths": [str(copy)]}}})
    wait("each member has a command", lambda: len(page.advised("ln ")) == len(moved))
    first, *others = page.advised("ln ")
    uid = home.name.removeprefix("etcd-operator-")
    page.follow(1, NEW_PATH=copy, UID=uid, MEMBER=first.rpartition("/")[2])
    run("; ".join(others))
    wait("the members are back", lambda: machine.is_true("Ready"))
    if machine.status()["clusterID"] != old:
        raise Failed("the cluster was rebuilt")
    return None


@runbook("Files deleted under running members")
def files_deleted(page: Runbook, writer: Writer) -> Loss:
    run(f"rm -r {CLUSTER}/members/*/data")
    page.expect()
    writer.stop()
    page.follow(1, MEMBER=names()[0])
    return None


@runbook("Operator files are lost")
def record_damaged(page: Runbook, _: Writer) -> Loss:
    without_operator(f"echo damaged >{CLUSTER}/cluster.json")
    page.expect()
    page.follow(1)
    return None


@runbook("A backup is damaged")
def backup_damaged(page: Runbook, _: Writer) -> Loss:
    name = machine.status()["backup"]["last"]
    file = f"$(echo {STORE}/*/*/*/{name}.db.*)"
    run(f"dd if=/dev/zero of={file} seek=400 bs=1 count=9 conv=notrunc")
    if attempt(f"etcd-operator backup verify quickstart {name}").returncode == 0:
        raise Failed("the damage was not found")
    page.expect()
    page.follow(1)
    page.follow(2, BACKUP=name)
    expect_no_advice("backup delete", seconds=5)
    return None


@runbook("The disk is full", storage={"paths": [str(DISKS)]})
def disk_full(page: Runbook, _: Writer) -> Loss:
    run(f"fallocate -l $(df -B1 --output=avail {DISKS} | tail -n 1) {DISKS}/filler")
    attempt(f"head -c 900000 /dev/urandom | base64 -w0 | {ETCDCTL} put /large")
    page.expect()
    (DISKS / "filler").unlink()
    return None


@runbook("The backup store is full")
def store_full(page: Runbook, _: Writer) -> Loss:
    attempt(f"cat /dev/zero >{STORE}/filler")
    attempt("etcd-operator backup create quickstart")
    page.expect()
    (STORE / "filler").unlink()
    page.follow(1)
    return None


@runbook("The store was emptied")
def store_emptied(page: Runbook, _: Writer) -> Loss:
    run(f"rm -r {STORE}/default")
    page.expect()
    page.expect(attempt("etcd-operator backup list quickstart").stderr)
    page.follow(1)
    expect_no_advice("--take-over", seconds=5)
    return None


@runbook("Backups or drills fail")
def store_unmounted(page: Runbook, _: Writer) -> Loss:
    machine.mount(STORE, "256m")
    attempt("etcd-operator backup create quickstart")
    page.expect()
    run(f"umount {STORE}")
    expect_no_advice("--take-over", seconds=120)
    page.follow(1)
    return None


@runbook("A client lacks TLS", auth=None)
def client_without_tls(page: Runbook, _: Writer) -> Loss:
    urls = run("etcd-operator endpoints quickstart").strip()
    plaintext = urls.replace("https:", "http:")
    page.expect(attempt(f"etcdctl --endpoints {plaintext} put key value").stderr)
    if "OK" not in page.follow(1, URL=urls):
        raise Failed("the page's client does not work either")
    return None


@runbook("Clients cannot connect")
def client_without_certificate(page: Runbook, _: Writer) -> Loss:
    urls = run("etcd-operator endpoints quickstart").strip()
    page.expect(attempt(f"etcdctl --endpoints {urls} --command-timeout=2s get key").stderr)
    if "is healthy" not in page.follow(1):
        raise Failed("the page's client does not work either")
    return None


@runbook("The site is lost")
def site_lost(page: Runbook, _: Writer) -> Loss:
    machine.power_off()
    loss = last_seconds()
    machine.become_another()
    page.expect()
    page.follow(1)
    return loss


@runbook("Database space exceeded", storage={"quota": "16Mi"})
def database_full(page: Runbook, _: Writer) -> Loss:
    put = f"head -c 700000 /dev/urandom | base64 -w0 | {ETCDCTL} put /large/$RANDOM$RANDOM"
    wait("a put is rejected", lambda: "database space exceeded" in attempt(put).stderr)
    page.expect()
    page.follow(1)
    size = max(member["dbSize"] for member in machine.members())
    page.follow(2, QUOTA=f"{2 * size >> 20}Mi")
    run("etcd-operator rollout status quickstart")
    return None


@runbook("Defragment now")
def fragmented(page: Runbook, _: Writer) -> Loss:
    page.expect(page.follow(1, MEMBER=names()[0]))
    return None


@runbook("Keys were deleted")
def keys_deleted(page: Runbook, _: Writer) -> Loss:
    value = uuid.uuid4().hex
    run(f"{ETCDCTL} put /app/config {value}")
    deletion = json.loads(run(f"{ETCDCTL} del /app/ --prefix -w json"))["header"]["revision"]
    wait("the deletion is saved", lambda: machine.saved_revision() >= deletion)
    listing = page.follow(1)
    page.expect(listing)
    page.follow(2, REVISION=int(re.findall(r"(\d+) +delete", listing)[-1]) - 1)
    if value not in run(f"{ETCDCTL} get /app/config"):
        raise Failed("the key is not back")
    return None


@runbook("Keys or passwords are lost")
def passwords_lost(page: Runbook, writer: Writer) -> Loss:
    writer.stop()
    machine.power_off()
    run(f"rm -r {CLUSTER}/passwords; systemctl start etcd-operator")
    page.expect()
    page.follow(1)
    return None


@runbook("The CA is lost", auth=None)
def ca_lost(page: Runbook, _: Writer) -> Loss:
    def client() -> str:
        urls = run("etcd-operator endpoints quickstart").strip()
        files = "--cacert files/ca.crt --cert files/tls.crt --key files/tls.key"
        result = attempt(f"etcdctl --endpoints {urls} {files} --command-timeout=2s put key value")
        return result.stdout + result.stderr

    run("etcd-operator credentials quickstart --output-dir files")
    old = set(machine.processes("etcd-member --name"))
    without_operator(f"rm -r {CLUSTER}/pki")
    wait("the members restart", lambda: not old & set(machine.processes("etcd-member --name")))
    page.expect(client())
    page.follow(1, DIRECTORY="files")
    wait("the client can write", lambda: "OK" in client())
    return None


@runbook("A member keeps exiting")
def member_exits(page: Runbook, _: Writer) -> Loss:
    name = names()[0]
    for _kill in range(3):
        wait("it runs", lambda: machine.processes(f"etcd-member .*--name={name} "))
        machine.kill(name)
        time.sleep(1)
    page.expect()
    page.follow(1, MEMBER=name)
    page.follow(2, MEMBER=name)
    wait("it is replaced", lambda: name not in names())
    return None


@runbook("The machine's address has changed")
def ports_taken(page: Runbook, _: Writer) -> Loss:
    ports = [int(member["clientURL"].rpartition(":")[2]) for member in machine.members()]
    machine.power_off()
    with contextlib.ExitStack() as stack:
        for port in ports:
            stack.enter_context(socket.create_server(("127.0.0.1", port)))
        run("systemctl start etcd-operator")
        page.expect()
        machine.edit({"spec": {"network": {"basePort": min(ports) + 100}}})
        wait("the cluster has moved", lambda: machine.is_true("Ready"))
    return None


@runbook("Permission denied")
def store_denied(page: Runbook, _: Writer) -> Loss:
    run(f"chown -R root: {STORE}")
    page.expect(attempt("etcd-operator backup create quickstart").stderr)
    page.follow(1)
    return None


def follow(name: str) -> None:
    scenario, writer = SCENARIOS[name], Writer()
    machine.install(scenario.spec)
    wait("the cluster is Ready", lambda: machine.is_true("Ready", "BackupHealthy"))
    try:
        for number in 1, 2:
            begin = time.monotonic()
            writer.start()
            loss = scenario.fault(Runbook(scenario.heading, SHELL), writer)
            writer.start()
            run("etcd-operator rollout status quickstart")
            wait("all is healthy again", lambda: machine.is_true("Ready", "BackupHealthy"))
            lost = writer.check(loss)
            run("etcd-operator backup verify quickstart latest")
            seconds, kept = time.monotonic() - begin, len(writer.acknowledged)
            print(f"== {name}, time {number}: {seconds:.0f} s, {kept} writes kept, {lost} lost")
    finally:
        writer.stop()


def main(wanted: list[str]) -> None:
    known = ["guide", *SCENARIOS]
    if unknown := set(wanted).difference(known):
        sys.exit(f"no scenario is named {min(unknown)}; use some of {', '.join(known)}")
    os.chdir("/root")
    Runbook("Install the package").follow(1)
    failed = []
    for name in wanted or known:
        try:
            if name == "guide":
                guide.follow()
            else:
                follow(name)
        except Failed as error:
            state = attempt("COLUMNS=1000 etcd-operator describe").stdout
            print(f"== {name} failed: {error}\n{state}")
            failed.append(name)
    if failed:
        sys.exit(f"test-runbooks: failed: {', '.join(failed)}")
    print("test-runbooks: passed")


if __name__ == "__main__":
    main(sys.argv[1:])
