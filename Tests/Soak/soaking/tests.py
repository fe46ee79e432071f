"""Gives each of the soak's checks a made-up history that passes, and others that must fail."""

import itertools
import unittest
from collections.abc import Callable
from dataclasses import replace
from unittest.mock import Mock

from benchmarking import Failed

from . import checks, growth, plan
from .events import Events
from .history import Fork, History, Level, Read, Status, Trespass, Write
from .sites import ALARMING

OLD, NEW = 1, 2
BUMP = 10**9


def put(number: int, cluster: int = OLD, key: str = "a") -> Write:
    """Sent at the second `number`, which is also its value, and its revision without the bump."""
    revision = number + (BUMP if cluster == NEW else 0)
    return Write("red", cluster, key, number, number, number + 0.1, revision)


def failed(write: Write) -> Write:
    return replace(write, revision=None)


def deletion(number: int) -> Write:
    return replace(put(number), value=None)


def read(cluster: int = OLD, **keys: tuple[int, int]) -> list[Read]:
    return [Read("red", cluster, 1000, keys)]


class Case(unittest.TestCase):
    def passes(self, history: History) -> None:
        self.assertEqual(checks.violations(history), [])

    def fails(self, history: History, text: str) -> None:
        [violation] = checks.violations(history)
        self.assertIn(text, violation)


class Contents(Case):
    def test_a_read_has_the_last_acknowledged_write(self) -> None:
        history = History(OLD, writes=[put(1), put(2), put(1001)])
        self.passes(replace(history, reads=read(a=(2, 2))))
        for reads in (read(), read(a=(1, 1)), read(a=(2, 3))):
            self.fails(replace(history, reads=reads), "lacks an acknowledged write")

    def test_a_deleted_key_stays_deleted(self) -> None:
        history = History(OLD, writes=[put(1), deletion(2)])
        self.passes(replace(history, reads=read()))
        self.fails(replace(history, reads=read(a=(1, 1))), "lacks an acknowledged write")

    def test_a_value_that_was_never_written_fails(self) -> None:
        history = History(OLD, writes=[put(1)])
        for reads in (read(a=(7, 1)), read(a=(1, 1), b=(1, 1))):
            self.fails(replace(history, reads=reads), "never written")

    def test_a_failed_write_may_take_effect_late_or_never(self) -> None:
        history = History(OLD, writes=[failed(put(1)), put(2)])
        self.passes(replace(history, reads=read(a=(2, 2))))
        self.passes(replace(history, reads=read(a=(1, 3))))
        self.fails(replace(history, reads=read(a=(1, 1))), "lacks an acknowledged write")

    def test_a_failed_deletion_explains_an_absent_key_only_for_a_while(self) -> None:
        self.passes(History(OLD, writes=[failed(deletion(1)), put(2)], reads=read()))
        self.fails(History(OLD, writes=[failed(deletion(1)), put(99)], reads=read()), "lacks")

    def test_a_restored_cluster_has_the_data_of_the_reported_revision(self) -> None:
        writes = [put(1), put(2), put(3), failed(put(4))]
        history = History(OLD, [Fork("restore", NEW, OLD, 2)], writes)
        self.passes(replace(history, reads=read(NEW, a=(2, 2))))
        self.fails(replace(history, reads=read(NEW, a=(1, 1))), "lacks an acknowledged write")
        for reads in (read(NEW, a=(3, 3)), read(NEW, a=(4, 4))):
            self.fails(replace(history, reads=reads), "a restore removed")

    def test_a_restore_of_an_earlier_timeline_removes_the_later_one(self) -> None:
        forks = [Fork("restore", NEW, OLD, 1), Fork("undo", 3, OLD, 2)]
        history = History(OLD, forks, [put(1), put(2), put(3, NEW)])
        self.passes(replace(history, reads=read(3, a=(2, 2))))
        self.fails(replace(history, reads=read(3, a=(3, BUMP + 3))), "a restore removed")

    def test_a_cluster_that_nobody_asked_for_fails(self) -> None:
        self.fails(History(OLD, reads=read(NEW)), "no requested restore")

    def test_a_revision_is_acknowledged_once(self) -> None:
        self.fails(History(OLD, writes=[put(1), put(1, key="b")]), "one revision")

    def test_a_replaced_cluster_takes_no_writes(self) -> None:
        self.fails(History(OLD, writes=[put(1), put(2, NEW), put(3)]), "after 2 had begun")


class Promises(Case):
    def test_a_fork_keeps_what_was_promised_and_no_more(self) -> None:
        fork = Fork("restore", NEW, OLD, 2, 2, 2, keeps_before=2.5, drops_after=2.5)
        history = History(OLD, [fork], [put(1), put(2), put(3)])
        self.passes(history)
        for text, broken in {
            "had reported 3 as saved": replace(fork, at_least=3),
            "1 was requested": replace(fork, at_most=1),
            "lost 1 writes too many": replace(fork, keeps_before=4),
            "kept 1 writes from after": replace(fork, drops_after=1.5),
        }.items():
            self.fails(replace(history, forks=[broken]), text)

    def test_the_recoverable_revision_has_the_writes_before_its_time(self) -> None:
        history = History(OLD, writes=[put(1), put(10)])
        self.passes(replace(history, statuses=[Status(20, OLD, True, True, 1, 9)]))
        self.fails(replace(history, statuses=[Status(20, OLD, True, True, 1, 15)]), "all changes")

    def test_a_user_cannot_read_the_keys_of_another(self) -> None:
        self.passes(History(trespasses=[Trespass("red", "blue", 1, False)]))
        self.fails(History(trespasses=[Trespass("red", "blue", 1, True)]), "could read blue's")

    def test_a_running_operator_admits_an_outage(self) -> None:
        def outage(has_operator: bool, noticed: int) -> History:
            statuses = [Status(at, OLD, has_operator, at < noticed) for at in range(60)]
            return History(OLD, writes=[put(10), failed(put(11)), put(59)], statuses=statuses)

        self.passes(outage(True, noticed=25))
        self.passes(outage(False, noticed=60))
        self.fails(outage(True, noticed=35), "while all of red's writes failed")


class Growth(unittest.TestCase):
    def grows(self, resource: str, amount: Callable[[int], float], minutes: int = 12) -> list[bool]:
        levels = [Level(60 * at, "operator", resource, amount(at)) for at in range(minutes)]
        return [trend.grows for trend in growth.trends(levels)]

    def test_a_leak_fails_but_warming_up_and_a_spike_do_not(self) -> None:
        for resource in growth.NOISE:
            self.assertEqual(self.grows(resource, lambda at: 10 + 2 * at), [True])
            self.assertEqual(self.grows(resource, lambda at: 10 * min(at, 4)), [False])
            self.assertEqual(self.grows(resource, lambda at: 99 if at == 11 else 10), [False])

    def test_a_short_life_is_not_judged(self) -> None:
        self.assertEqual(self.grows(growth.MEMORY, lambda at: 2**at, minutes=5), [])

    def test_a_store_has_only_what_the_run_accounts_for(self) -> None:
        for name in ("delta-1-2.zst", "full-1.db.zst", "full-1.json", "epoch-1", ".upload"):
            path = f"/store/default/db/uid-1/{name}"
            self.assertEqual(list(growth.surplus([path] * 2, 60, 1)), [])
            self.assertEqual(len(list(growth.surplus([path] * 40, 60, 1))), 1)

    def test_a_failover_accounts_for_four_markers(self) -> None:
        names = ["stores/s", "timelines/new-1.promoted"]
        for uid in ("old", "new"):
            names += [f"timelines/{uid}-1", f"{uid}-1/epoch-1", f"users/{uid}/1"]
            names += [f"heartbeats/{uid}/1"]
        paths = [f"/store/default/db/{name}" for name in names]
        self.assertEqual(list(growth.surplus(paths, 60, 1)), [])
        self.assertEqual(
            list(growth.surplus([*paths, "/store/default/db/new-1/epoch-2"], 60, 1)),
            ["has 9 markers, but the run accounts for at most 8"],
        )


class Logs(unittest.TestCase):
    def test_a_crash_or_damage_is_alarming_but_a_kill_is_not(self) -> None:
        self.assertNotRegex("10:16:52  db  Killed  db-1 was killed by signal 9", ALARMING)
        self.assertRegex("10:16:52  db  Killed  db-1 was killed by signal 11", ALARMING)
        self.assertRegex("10:16:52  db  DataDiffers  db-1 has another hash", ALARMING)
        self.assertRegex("Raft/Log.swift:1: Fatal error: the log has a gap", ALARMING)


class Replace(unittest.TestCase):
    def attempt(self, outcome: str | Failed) -> bool:
        return Events.try_replace(Mock(), Mock(run=Mock(side_effect=[outcome])), ["db-1"])

    def test_only_a_refusal_is_tried_again(self) -> None:
        self.assertTrue(self.attempt("db-1 removed"))
        self.assertFalse(self.attempt(Failed("etcd-operator exited with 4:\nerror: no quorum")))
        with self.assertRaises(Failed):
            self.attempt(Failed("etcd-operator exited with 1:\nerror: timed out"))


class Plan(unittest.TestCase):
    def test_a_seed_repeats_its_rounds_which_have_every_event(self) -> None:
        def draw(seed: int) -> list[list[plan.Event]]:
            return list(itertools.islice(plan.rounds(seed, plan.EVERYTHING), len(plan.EVERYTHING)))

        self.assertEqual(draw(1), draw(1))
        self.assertNotEqual(draw(1), draw(2))
        self.assertCountEqual([events[0].name for events in draw(1)], plan.EVERYTHING)
