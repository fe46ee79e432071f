"""The calendar of a run, and its checks."""

from datetime import datetime, timedelta
from functools import partial
from pathlib import Path

from benchmarking import Failed

from . import DAYS_PER_MONTH, DAYS_PER_STEP, QUOTA, WRITES_PER_STEP, operations, sizes
from .checks import TIMEOUT, Checks
from .clock import Clock
from .machine import Machine
from .writer import Writer

STEPS_PER_MONTH = DAYS_PER_MONTH // DAYS_PER_STEP
# The steps of a month that have its replacement, and the loss of the machine.
REPLACEMENT_STEP, LOSS_STEP = 3, 1
# The monthly restores take turns: an end of status.backup.recoverable, and the field to name it by.
POINTS = (("from", "revision"), ("to", "time"), ("from", "time"), ("to", "revision"))
# The operator compacts from 80% of the quota.
COMPACTION_DUE = QUOTA * 0.82
# The default window is shorter than a step, so only the two newest backups keep their log.
LONGEST_LOG = timedelta(days=2 * DAYS_PER_STEP + 1)
# The retention needs this many months to pass over the backups of a lost machine.
MONTHS_TO_EXPIRE = 2
# In a shorter run, the disk and the store are still filling up for the first time at half time.
MONTHS_TO_LEVEL_OFF = 12

COMPACTS = "history is compacted before it fills the quota"
SCHEDULED, CONTINUOUS = "scheduled backups keep working", "continuous backup keeps working"
# The run ends after this many failures of either, because each further step would only time out.
MAX_BACKUP_FAILURES = 5


class Year:
    def __init__(self, machine: Machine, clock: Clock, checks: Checks, length: int) -> None:
        """`length` is in months."""
        self.machine, self.clock, self.checks, self.length = machine, clock, checks, length
        self.writer = Writer(machine)
        self.months: list[sizes.Month] = []
        # Late, so that the first disk ages beyond the first half of the run.
        self.month_of_loss = length * 3 // 4 + 1
        self.lost_data: set[Path] = set()

    def run(self) -> None:
        self.machine.apply()
        operations.wait_for_timeline(self.machine, TIMEOUT)
        print(sizes.header(), flush=True)
        for number in range(1, self.length + 1):
            self.run_month(number)
            print(sizes.row(number, self.months[-1]), flush=True)
        self.check_end()

    def run_month(self, number: int) -> None:
        self.months.append(sizes.Month([]))
        readings = self.months[-1].readings
        for step in range(STEPS_PER_MONTH):
            self.run_step(replaces=step == REPLACEMENT_STEP)
            self.machine.refresh()
            readings.append(sizes.measure(self.machine))
            if (number, step) == (self.month_of_loss, LOSS_STEP):
                self.lost_data = operations.saved_data(self.machine)
                # The run cannot continue without a cluster, so a failure ends it.
                operations.recover(self.machine, self.writer, TIMEOUT)
        with self.checks.check("every acknowledged write is kept"):
            self.writer.verify()
        with self.checks.check("the log keeps to its window"):
            start = self.machine.log_start()
            if not start or self.clock.now() - start > LONGEST_LOG:
                raise Failed(f"at {self.clock.now()}, it starts at {start}")
        end, unit = POINTS[(number - 1) % len(POINTS)]
        age = "oldest" if end == "from" else "newest"
        with self.checks.check(f"the {age} advertised point restores") as limit:
            operations.restore_point(self.machine, self.writer, f"month-{number}", end, unit, limit)
        readings.append(sizes.measure(self.machine))

    def run_step(self, replaces: bool) -> None:
        """Days pass, and their writes arrive while the scheduled backup is taken."""
        begin = self.clock.now() + timedelta(days=DAYS_PER_STEP)
        self.clock.advance(DAYS_PER_STEP)
        self.checks.day += DAYS_PER_STEP
        # The delta log sees a step as a pause. A write in it would restart the recoverable range.
        self.wait_for_log(begin)
        self.machine.refresh()
        replaced = None
        if replaces:
            with self.checks.check("a member is replaced") as limit:
                replaced = operations.start_replacement(self.machine, limit)
        self.write()
        if replaced:
            with self.checks.check("a member is replaced") as limit:
                operations.finish_replacement(self.machine, replaced, limit)
        self.wait_for_log(begin)
        with self.checks.check(SCHEDULED) as limit:
            self.machine.expect("a backup is taken", lambda: self.has_backup(begin), limit)
        for name in (SCHEDULED, CONTINUOUS):
            if len(self.checks.failures.get(name, [])) >= MAX_BACKUP_FAILURES:
                raise Failed("backups keep failing; pass a larger --disk or --store to get further")

    def wait_for_log(self, since: datetime) -> None:
        with self.checks.check(CONTINUOUS) as limit:
            has_logged = partial(self.machine.has_logged, self.writer.revision, since)
            self.machine.expect("the delta log is current", has_logged, limit, refreshes=False)

    def write(self) -> None:
        for _ in range(WRITES_PER_STEP):
            self.writer.put()
            if COMPACTS not in self.checks.failures and not self.has_headroom():
                # The operator compacts at most once in a real minute. A steady writer would need
                # days for the rest of the quota, and this one a second.
                with self.checks.check(COMPACTS) as limit:
                    self.machine.expect("the operator compacts", self.has_headroom, limit)
        if self.writer.refusals:
            self.checks.fail("no write is refused for space", self.writer.refusals[0])
            self.writer.refusals.clear()

    def has_headroom(self) -> bool:
        return self.writer.bytes_in_use() < COMPACTION_DUE

    def has_backup(self, since: datetime) -> bool:
        backup = self.machine.backup()
        if "underWay" in backup or "message" in backup or "time" not in backup:
            return False
        return datetime.fromisoformat(backup["time"]) >= since

    def check_end(self) -> None:
        if self.length - self.month_of_loss < MONTHS_TO_EXPIRE:
            print("not checked in so short a run: the lost machine's backups expire")
        else:
            with self.checks.check("the lost machine's backups expire"):
                if left := self.lost_data & operations.saved_data(self.machine):
                    total = len(self.lost_data)
                    raise Failed(f"{len(left)} of its {total} objects remain, such as {min(left)}")
        if self.length < MONTHS_TO_LEVEL_OFF:
            print("not checked in so short a run: the sizes level off")
            return
        for column in ("disk", "store", "database"):
            with self.checks.check(f"the {column} levels off"):
                sizes.check_level(self.months, column)
