"""Follows OneMachine.md to its end. A script stands in for `mail`."""

import time
from pathlib import Path

from . import machine
from .machine import SPEC, STORE
from .runbook import Runbook
from .shell import Failed, run

MAILBOX = Path("/root/mailbox")


def expect(words: str, output: str) -> None:
    if words not in output:
        raise Failed(f"expected {words!r} in:\n{output}")


def watch() -> None:
    mail = Path("/usr/local/bin/mail")
    mail.write_text(f'#!/bin/sh\n{{ echo "$@"; cat; }} >{MAILBOX}\n')
    mail.chmod(0o755)
    page = Runbook("Watch it")
    expect("etcd_operator_backup", page.follow(1))
    page.follow(2)
    run("systemctl start etcd-backup-check")
    if MAILBOX.exists():
        raise Failed("healthy backups were reported")
    expect("as it should", page.follow(3))
    expect("operator", MAILBOX.read_text())

    machine.mount(STORE, "256m")
    run("! etcd-operator backup create production && ! systemctl start etcd-backup-check")
    expect("is missing data", MAILBOX.read_text())
    print(MAILBOX.read_text())
    run(f"umount {STORE}; systemctl disable --now etcd-backup-check.timer")


def rehearse() -> None:
    run("etcd-operator backup create production")
    machine.power_off()
    run(f"rm {SPEC.parent}/production.yaml; mount --bind -o ro {STORE} {STORE}")
    machine.become_another()
    machine.await_service()
    page = Runbook("Rehearse a disaster")
    for _time in range(2):
        expect("world", page.follow(1))
        page.follow(2)
        time.sleep(1)


def follow() -> None:
    machine.prepare()
    page = Runbook("Declare the cluster")
    SPEC.with_name("production.yaml").write_text(page.blocks("yaml")[0])
    page.follow(1)
    watch()
    rehearse()
    print("== guide: passed")
