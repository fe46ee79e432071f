"""Carries out the events. A method has the name of its event in the plan."""

import json
import math
import re
import shutil
import time
from collections.abc import Callable
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

from benchmarking import Failed, Json
from benchmarking.local import kill
from benchmarking.processes import command_lines
from benchmarking.resources import CLUSTER, healthy_voters
from benchmarking.syncs import Syncs

from . import FLUSH_INTERVAL
from .checks import STALE_STATUS, TIME_ERROR
from .history import Fork, History, clock
from .plan import Event
from .sites import Site, cluster_id, saved_point, seconds

# Seconds of writes that a restore of `latest` or a promotion may lose: the flush interval, and the
# time that the upload takes.
UNSAVED = FLUSH_INTERVAL + 2
HOURLY_LIMIT = "one replacement per cluster per hour"
# The exit code for an unsafe action.
REFUSED = 4


class Events:
    def __init__(self, binary: Path, directory: Path, history: History) -> None:
        self.binary, self.directory, self.history = binary, directory, history
        self.syncs = Syncs()
        self.primary, self.standby = Site(binary, directory, 0), Site(binary, directory, 1)
        self.lost: Site | None = None
        self.count = 0
        # A member that is never killed.
        self.spared: str | None = None
        # What must come true before the round is over, and what to do at which time meanwhile.
        self.goals: dict[str, Callable[[Json], object]] = {}
        self.restarts: dict[Site, float] = {}
        self.stalled_until = 0.0
        # The number of the last event that killed jobs.
        self.last_job_kill = 0

    def note(self, text: str) -> None:
        line = f"{clock(time.time())} {text}"
        print(line, flush=True)
        with (self.directory / "events.log").open("a") as log:
            print(line, file=log)

    def begin(self, event: Event) -> None:
        self.count += 1
        self.note(f"{event.name}: {getattr(self, event.name)(event)}")

    def tend(self) -> None:
        """Starts the killed operators when they are due, and fails if another has exited."""
        for site in (self.primary, self.standby):
            if self.restarts.get(site, math.inf) <= time.time():
                del self.restarts[site]
                site.start()
                self.note(f"started the operator of {site.name}")
            if site.process and (code := site.process.poll()) is not None:
                raise Failed(f"the operator of {site.name} exited with {code}")

    def pause(self, length: float) -> None:
        end = time.monotonic() + length
        while (left := end - time.monotonic()) > 0:
            self.tend()
            time.sleep(min(left, 0.2))

    def victims(self, event: Event, count: int = 1, leader: bool = False) -> dict[str, int]:
        members = [each for each in self.primary.members().items() if each[0] != self.spared]
        first = int(event.choice * len(members))
        members = members[first:] + members[:first]
        if leader:
            name = self.primary.status().get("leader")
            members.sort(key=lambda each: each[0] != name)
        return dict(members[:count])

    def kill_member(self, event: Event, leader: bool = False) -> str:
        victims = self.victims(event, leader=leader)
        kill(list(victims.values()))
        return ", ".join(victims) or "no member runs"

    def kill_leader(self, event: Event) -> str:
        return self.kill_member(event, leader=True)

    def kill_operator(self, event: Event, site: Site | None = None) -> str:
        site = site or self.primary
        process, site.process = site.process, None
        if process:
            process.kill()
            process.wait()
        self.restarts[site] = time.time() + 8 * event.length
        return site.name

    def kill_standby_operator(self, event: Event) -> str:
        return self.kill_operator(event, self.standby)

    def kill_backup_jobs(self, _: Event) -> str:
        jobs = {pid: it for pid, it in self.primary.processes().items() if it.startswith("job")}
        kill(list(jobs))
        if jobs:
            self.last_job_kill = self.count
        return ", ".join(jobs.values()) or "no job runs"

    def stall(self, victims: dict[str, int], length: float) -> str:
        if not victims:
            return "no member runs"
        # Syncs that are already held stay so until their own time.
        self.syncs.delay(math.inf, list(victims.values()), length)
        self.stalled_until = max(self.stalled_until, time.time() + length)
        return f"{', '.join(victims)} for {length:.1f} s"

    def stall_member(self, event: Event) -> str:
        return self.stall(self.victims(event), 1 + 14 * event.length)

    def stall_leader(self, event: Event) -> str:
        return self.stall(self.victims(event, leader=True), 1 + 14 * event.length)

    def stall_majority(self, event: Event) -> str:
        """Often for long enough that the status has to admit it."""
        return self.stall(self.victims(event, 2), (0.5 + event.length) * STALE_STATUS)

    def wipe(self, victims: dict[str, int]) -> str:
        for name in victims:
            self.primary.path(f"members/{name}/data").rename(self.directory / name)
        kill(list(victims.values()))
        for name in victims:
            shutil.rmtree(self.directory / name)
        self.goals["the wiped members are replaced"] = lambda status: (
            not any(member["name"] in victims for member in status["members"])
        )
        return ", ".join(victims)

    def wipe_member(self, event: Event) -> str:
        """The operator replaces one voter an hour. For another, it needs the `replace` command."""
        site, victims = self.primary, self.victims(event)
        may_be_held = time.time() < site.last_replacement + 3600

        def is_removed(status: Json) -> bool:
            site.last_replacement = time.time()
            listed = [each["name"] for each in status["members"] if each["name"] in victims]
            is_held = any(HOURLY_LIMIT in each["message"] for each in status["conditions"])
            is_safe = site.is_current(status) and len(healthy_voters(status)) == 2
            if listed and may_be_held and is_held and is_safe:
                return self.try_replace(site, listed)
            return not listed

        self.goals["the wiped member is removed"] = is_removed
        return self.wipe(victims)

    def try_replace(self, site: Site, members: list[str]) -> bool:
        """False if the operator refuses, as it must after a fault that the status lacks so far."""
        try:
            self.note("replace: " + site.run("replace", *members).strip())
        except Failed as error:
            if f"exited with {REFUSED}:" not in str(error):
                raise
            self.note(f"replace was refused: {str(error).splitlines()[-1]}")
            return False
        return True

    def wipe_majority(self, event: Event) -> str:
        fork = self.promise("the recovery")

        def is_recovered(status: Json) -> bool:
            if status.get("lastDataLoss", {}).get("incarnation") != status["incarnation"]:
                return False
            loss = status["lastDataLoss"]
            claimed = seconds(loss["recoveredTime"]) - TIME_ERROR if "recoveredTime" in loss else 0
            promised = replace(fork, keeps_before=max(fork.keeps_before, claimed))
            return self.record(promised, status, loss["recoveredRevision"])

        self.goals["the cluster is recovered"] = is_recovered
        return self.wipe(self.victims(event, 2))

    def expect_rollout(self) -> None:
        old = set(self.primary.members().values())
        generation = self.primary.status()["observedGeneration"]
        self.goals["all members are restarted"] = lambda status: (
            status["observedGeneration"] > generation
            and old.isdisjoint(self.primary.members().values())
        )

    def change_setting(self, _: Event) -> str:
        self.expect_rollout()
        with self.primary.editing() as spec:
            count = spec["settings"]["snapshotCount"] = 1000 + self.count
        self.goals["all members have the setting"] = lambda _: (
            sum(f"--snapshot-count={count}" in line for _, line in command_lines()) == 3
        )
        return f"snapshotCount {count}"

    def restart(self, _: Event) -> str:
        self.expect_rollout()
        self.primary.run("rollout", "restart", CLUSTER)
        return "all members"

    def promise(self, cause: str) -> Fork:
        """What a fork from the newest saved state must keep, if it begins now."""
        status = self.primary.status()
        revision, _ = saved_point(status)
        return Fork(cause, 0, cluster_id(status), 0, revision, keeps_before=time.time() - UNSAVED)

    def record(self, promised: Fork, status: Json, revision: int) -> bool:
        """Adds the fork to the history, once the status has the new cluster's ID."""
        known = {0, self.history.first_cluster, *(fork.cluster for fork in self.history.forks)}
        if cluster_id(status) in known:
            return False
        self.history.forks.append(replace(promised, cluster=cluster_id(status), revision=revision))
        self.note(f"{promised.cause} began cluster {status['clusterID']} from revision {revision}")
        return True

    def expect_restore(self, name: str, fork: Fork) -> None:
        """If one of its jobs is killed, a restore may be Failed until the next attempt."""
        requested = self.count

        def is_done(status: Json) -> bool:
            restore = status.get("restore", {})
            may_fail = self.last_job_kill > requested
            if restore.get("id") == name and restore["phase"] == "Failed" and not may_fail:
                raise Failed(f"{fork.cause} failed: {restore['message']}")
            if restore.get("id") != name or restore["phase"] != "Done":
                return False
            saved = re.search(r"saved at (\S+Z)", restore["message"])
            claimed = seconds(saved[1]) - TIME_ERROR if saved else 0
            promised = replace(fork, keeps_before=max(fork.keeps_before, claimed))
            return self.record(promised, status, restore["revision"])

        self.goals[f"{fork.cause} is done"] = is_done

    def restore(self, fork: Fork, *arguments: str) -> str:
        name = f"soak-{self.count}"
        self.primary.run("restore", CLUSTER, "--force", "--id", name, *arguments)
        self.expect_restore(name, replace(fork, cause=f"restore {name}"))
        return " ".join([name, *arguments])

    def restore_latest(self, _: Event) -> str:
        return self.restore(self.promise(""))

    def restore_backup(self, event: Event) -> str:
        """One of the last ten, which may be a safety backup or of an earlier timeline."""
        backups = json.loads(self.primary.run("backup", "list", CLUSTER, "-o", "json"))["items"]
        backup = backups[-10:][int(event.choice * len(backups[-10:]))]
        revision = backup["revision"]
        fork = Fork("", 0, cluster_id(backup), 0, at_least=revision, at_most=revision)
        return self.restore(fork, "--to", backup["name"])

    def restore_time(self, event: Event) -> str:
        point, parent = time.time(), cluster_id(self.primary.status())
        self.pause(UNSAVED + 10 * event.length)
        fork = Fork("", 0, parent, 0, keeps_before=point - TIME_ERROR, drops_after=point)
        text = datetime.fromtimestamp(point, UTC).isoformat(timespec="milliseconds")
        return self.restore(fork, "--time", text)

    def fail_over(self, event: Event) -> str:
        """Loses the serving site, promotes the standby, and gives that a standby of its own."""
        if self.lost:
            shutil.rmtree(self.lost.directory)
        fork = self.promise(f"the promotion of {self.standby.name}")
        followed = self.standby.status()["standby"]["revision"]
        self.lost, self.primary = self.primary, self.standby
        self.lost.stop()
        with self.primary.editing() as spec:
            spec["standby"]["promote"] = True
        self.expect_restore("promotion", replace(fork, at_least=max(fork.at_least, followed)))
        self.primary.log_in()
        self.standby = Site(self.binary, self.directory, self.primary.number + 1)
        self.standby.create({"allMembers": event.choice < 0.5})
        return f"from {self.lost.name} to {self.primary.name}"
