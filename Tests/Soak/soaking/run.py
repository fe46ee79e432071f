"""Runs rounds of events under the clients' writes, and checks the history after each."""

import dataclasses
import itertools
import json
import os
import threading
import time
from concurrent.futures import Future
from pathlib import Path

from benchmarking import Failed, Json
from benchmarking.resources import healthy_voters, is_ready, is_steady, true_since
from benchmarking.waiting import background

from . import USERS, checks, growth, plan
from .clients import Client
from .events import Events
from .history import History
from .sites import STORES, cluster_id, saved_point, seconds

# Seconds for which stalled disks keep Ready False afterwards, with one of these reasons.
AFTERMATH, AFTERMATH_REASONS = 300, ("LeaderUnstable", "SlowDisk")
# Seconds from the end of a round's faults until all is well again. Rollouts wait for the aftermath.
RECOVERY = AFTERMATH + 90


class Soak:
    def __init__(self, binary: Path, directory: Path, seed: int) -> None:
        self.directory, self.seed, self.history = directory, seed, History()
        self.events = Events(binary, directory, self.history)
        self.clients = [
            Client(user, self.history, lambda name: self.events.primary.endpoints_for(name), seed)
            for user in USERS
        ]
        self.tasks: list[Future[None]] = []
        self.began, self.reads = time.time(), 0

    def watch(self, done: threading.Event) -> None:
        for tick in itertools.count():
            if done.wait(0.5):
                return
            self.history.statuses.append(self.events.primary.observe())
            if tick % 10 == 0:
                for site in (self.events.primary, self.events.standby):
                    self.history.levels.extend(site.levels())

    def is_in_aftermath(self, status: Json) -> bool:
        """The next round need not wait for this to pass, or there would be few rounds."""
        [reason] = (each["reason"] for each in status["conditions"] if each["type"] == "Ready")
        is_recent = time.time() < self.events.stalled_until + AFTERMATH
        return is_recent and reason in AFTERMATH_REASONS and status["phase"] == "Running"

    def missing(self, since: float, is_last: bool) -> list[str]:
        """What is not well yet. Only news from after `since` counts, as a status can be stale."""
        events = self.events
        status, standby = events.primary.status(), events.standby.status()
        events.goals = {what: holds for what, holds in events.goals.items() if not holds(status)}
        running = events.primary.members()
        listed = {each["name"]: each.get("processID") for each in status.get("members", [])}
        followed: Json = standby.get("standby", {})
        conditions = {
            "the operators run": not events.restarts,
            "the cluster is Ready": is_steady(status)
            or (not is_last and self.is_in_aftermath(status)),
            "three voters are healthy": len(healthy_voters(status)) == 3,
            "the status lists the members that run": listed == running,
            "all users can write": all(
                client.served[0] == cluster_id(status) and client.served[1] > since
                for client in self.clients
            ),
            "BackupHealthy is True": true_since(status, "BackupHealthy"),
            "new writes are saved": saved_point(status)[1] > since,
            "the standby follows": is_ready(standby)
            and followed.get("timeline") == status.get("backup", {}).get("timeline")
            and "time" in followed
            and seconds(followed["time"]) > since,
        }
        return [*events.goals, *(what for what, holds in conditions.items() if not holds)]

    def recover(self, is_last: bool = False) -> None:
        events = self.events
        events.pause(max(events.stalled_until, *events.restarts.values(), 0) - time.time())
        begin = since = time.time()
        slowest = "nothing"
        while missing := self.missing(since, is_last):
            slowest = missing[0]
            for task in filter(Future.done, self.tasks):
                task.result()
            if time.time() > begin + RECOVERY:
                doing = events.primary.status().get("plan")
                raise Failed(f"not true after {RECOVERY} s: {'; '.join(missing)}. Plan: {doing}")
            if events.goals:
                since = time.time()
            events.pause(0.5)
        events.note(f"recovered after {time.time() - begin:.0f} s; last to come true: {slowest}")
        # The manual's last step of a promotion.
        with events.primary.editing() as spec:
            spec.pop("standby", None)

    def check(self) -> None:
        """Forgets the reads that have passed, which would be most of the history."""
        live = self.history
        # Reads first: the clients go on, and each read needs the writes before it.
        reads = live.reads[:]
        statuses = live.statuses[:]
        copy = dataclasses.replace(live, reads=reads, statuses=statuses, writes=live.writes[:])
        problems = checks.violations(copy)
        for site in (self.events.primary, self.events.standby):
            problems += site.complaints()
        for store in STORES:
            surplus = growth.surplus(
                self.objects(store), time.time() - self.began, self.events.count
            )
            problems += (f"{store} {each}" for each in surplus)
        if problems:
            raise Failed("\n  ".join(["the checks found:", *problems]))
        self.reads += len(reads)
        del live.reads[: len(reads)]

    def objects(self, store: str) -> list[str]:
        return [
            f"{at}/{name}" for at, _, names in os.walk(self.directory / store) for name in names
        ]

    def disturb(self, minutes: float) -> None:
        events, begin = self.events, time.monotonic()
        for share, names in plan.STAGES:
            if names == plan.SPARING_A_MEMBER:
                events.spared = min(events.primary.members())
            rounds = plan.rounds(self.seed, names)
            while time.monotonic() < begin + 60 * minutes * share:
                for event in next(rounds):
                    events.pause(event.delay)
                    events.begin(event)
                self.recover()
                self.check()

    def report(self) -> None:
        history, note = self.history, self.events.note
        trends = list(growth.trends(history.levels))
        for trend in trends:
            note(str(trend))
        if growing := [str(trend) for trend in trends if trend.grows]:
            raise Failed("\n  ".join(["these do not level off:", *growing]))
        for kind in ("operator", "member", "state directory"):
            if not any(kind in trend.owner for trend in trends):
                note(f"too short to judge growth: no {kind} lived {growth.SHORTEST // 60} minutes")
        counts = " and ".join(str(len(self.objects(store))) for store in STORES)
        note(f"the stores have {counts} objects, no more than the schedules and events account for")
        note("not judged: whether the stores level off, since they keep everything for two days")
        acknowledged = sum(write.revision is not None for write in history.writes)
        note(
            f"passed: {self.events.count} events, {len(history.forks)} new timelines, "
            f"{acknowledged} acknowledged writes, {len(history.writes) - acknowledged} failed, "
            f"{self.reads} full reads, {len(history.trespasses)} refused reads of others' keys"
        )

    def run(self, minutes: float) -> None:
        events = self.events
        try:
            events.primary.create()
            events.primary.wait("the first cluster is Ready", events.primary.is_steady, RECOVERY)
            events.primary.log_in()
            self.history.first_cluster = cluster_id(events.primary.status())
            events.standby.create({})
            with background(self.watch, *(client.run for client in self.clients)) as self.tasks:
                self.recover()
                self.disturb(minutes)
                self.recover(is_last=True)
            for task in self.tasks:
                task.result()
            self.check()
            self.report()
        except Exception:
            with (self.directory / "history.json").open("w") as file:
                json.dump(dataclasses.asdict(self.history), file)
            raise
        finally:
            events.primary.stop()
            events.standby.stop()
