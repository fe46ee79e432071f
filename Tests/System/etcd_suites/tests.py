"""Checks how Tests/System/etcd-suites judges results. Needs none of etcd's binaries."""

import tempfile
import unittest
from pathlib import Path

from benchmarking import Failed

from . import expectations, inputs, verdicts
from .expectations import Expectation
from .init import NO_ROUTE, run_test

PASSED = "=== RUN   TestA\n--- PASS: TestA (0.10s)\nPASS\n"
SKIPPED = "--- SKIP: TestA (0.00s)\nPASS\n"
FAILED = """no such page
--- FAIL: TestA (2.00s)
    --- PASS: TestA/plain (1.00s)
    --- FAIL: TestA/tls (1.00s)
        --- FAIL: TestA/tls/vars (0.50s)
FAIL
"""
BLOCKED = """network.go:75: Blackholing traffic
main_test.go:142: failed triggering failpoint, err: context deadline exceeded
"""
LOW_RATE = "traffic.go:179: Requiring minimal 100.000000 qps before failpoint injection\n"
TIMEOUT = "main_test.go:118: linearization: Timeout\n"
ILLEGAL = "main_test.go:118: linearization: Failure: illegal\n"


def surprise(expect: str, log: str, status: int, symptom: str = "", cases: str = "") -> str | None:
    test = Expectation("e2e", "TestA", expect, "a reason", symptom, cases)
    return verdicts.surprise(test, verdicts.read(test.name, log, status))


def parse(group: str) -> list[Expectation]:
    return expectations.parse(f'release = "3.7.1"\n[[group]]\n{group}')[1]


class Verdicts(unittest.TestCase):
    def test_only_the_expected_outcome_is_no_surprise(self) -> None:
        runs = {"pass": (PASSED, 0), "fail": (FAILED, 1), "skip": (SKIPPED, 0)}
        for expect in ("pass", "fail", "skip", "unstable"):
            accepted = [name for name, run in runs.items() if surprise(expect, *run) is None]
            self.assertEqual(accepted, ["pass", "fail"] if expect == "unstable" else [expect])

    def test_a_known_failure_needs_its_symptom(self) -> None:
        for expect in ("fail", "unstable"):
            self.assertIsNone(surprise(expect, FAILED, 1, symptom="no such page"))
            self.assertIn("symptom", surprise(expect, FAILED, 1, symptom="timed out") or "")

    def test_a_known_failure_does_not_cover_other_cases(self) -> None:
        self.assertIsNone(surprise("fail", FAILED, 1, cases="/vars$"))
        log = FAILED.replace("PASS: TestA/plain", "FAIL: TestA/plain")
        self.assertRegex(surprise("fail", log, 1, cases="/vars$") or "", ": TestA/plain$")

    def test_a_panic_or_kill_fails_even_after_a_pass(self) -> None:
        for log, status in (("panic: test timed out", 2), (PASSED, 2), (PASSED, 1), ("", -9)):
            self.assertEqual(verdicts.read("TestA", log, status).outcome, "fail")

    def test_goroutines_left_in_the_test_binary_are_no_failure(self) -> None:
        self.assertIsNone(surprise("pass", PASSED + verdicts.LEAK, 1))

    def test_a_test_whose_cases_were_all_skipped_did_not_pass(self) -> None:
        log = PASSED + "    --- SKIP: TestA/one (0.00s)\n"
        self.assertEqual(verdicts.read("TestA", log, 0).outcome, "skip")
        log += "    --- PASS: TestA/two (0.00s)\n"
        self.assertEqual(verdicts.read("TestA", log, 0).outcome, "pass")

    def test_a_scenario_that_did_not_run_is_missing(self) -> None:
        test = Expectation("robustness", "TestA/gone", "pass")
        result = verdicts.read(test.name, PASSED, 0)
        self.assertEqual(verdicts.surprise(test, result), "the binary has no such test")

    def test_leaving_loopback_is_a_surprise_even_after_a_pass(self) -> None:
        self.assertIn("loopback", surprise("pass", f"{PASSED}{NO_ROUTE} 1\n", 0) or "")

    def test_a_binary_must_have_exactly_the_listed_tests(self) -> None:
        listed = parse('expect = "pass"\ne2e = "TestA TestB/one"\ncommon = "TestC"')
        verdicts.check_vetted("e2e", ["TestA", "TestB"], listed)
        with self.assertRaisesRegex(Failed, "not listed: TestC;"):
            verdicts.check_vetted("e2e", ["TestA", "TestB", "TestC"], listed)
        with self.assertRaisesRegex(Failed, "lacks tests .*: TestB$"):
            verdicts.check_vetted("e2e", ["TestA"], listed)


class List(unittest.TestCase):
    def test_a_mistake_in_the_list_is_refused(self) -> None:
        for group, message in (
            ('expect = "skip"\ne2e = "TestA"', "e2e/TestA needs a reason"),
            ('expect = "fail"\nreason = "r"\ne2e = "TestA"', "e2e/TestA needs a symptom"),
            ('expect = "maybe"\ne2e = "TestA"', "expect must be one of"),
            ('expect = "pass"\ne2e = "TestA TestA"', "listed 2 times"),
            ('expect = "pass"\nsympton = "s"\ne2e = "TestA"', "sympton"),
            ('expect = "pass"\ncases = "("\ne2e = "TestA"', "unterminated"),
            ('expect = "pass"\nretries = ["later"]\ne2e = "TestA"', "'later' is missing"),
        ):
            with self.subTest(group), self.assertRaisesRegex(Failed, message):
                parse(group)

    def test_the_tests_that_leave_loopback_are_left_out(self) -> None:
        _, tests = expectations.parse(expectations.LIST.read_text())
        omitted = {test.name for test in tests if test.expect == "omit"}
        outside = {"TestEtcdPeerLocalAddr", "TestCtlV3MemberAddAsLearnerWithOneMemberDown"}
        self.assertLessEqual(outside, omitted)

    def test_a_long_temporary_directory_is_refused_for_the_test_with_a_socket(self) -> None:
        test = "TestEtcdAdvertiseClientUnix"
        inputs.check_socket_path(Path("/var/tmp/measure-12345678"), [test])
        inputs.check_socket_path(Path("/" + "x" * 40), ["TestA"])
        with self.assertRaisesRegex(Failed, "shorten TMPDIR"):
            inputs.check_socket_path(Path("/" + "x" * 40), [test])


class Retries(unittest.TestCase):
    def judge(self, name: str, *logs: str) -> tuple[str, int]:
        """The outcome and number of attempts of a listed test. Its last log repeats."""
        _, tests = expectations.parse(expectations.LIST.read_text())
        test = next(test for test in tests if test.name.endswith(name))
        attempts = []

        def attempt(number: int) -> verdicts.Result:
            attempts.append(number)
            log = logs[min(number, len(logs)) - 1]
            return verdicts.read(test.name, log.replace("TestA", test.name), int(log != PASSED))

        result = verdicts.repeat(test, attempt)
        if retry := verdicts.retry_for(test, result):
            return retry.outcome, len(attempts)
        return "surprise" if verdicts.surprise(test, result) else result.outcome, len(attempts)

    def test_an_undecided_scenario_is_repeated_until_it_has_a_verdict(self) -> None:
        self.assertEqual(self.judge("Issue20221", PASSED), ("pass", 1))
        self.assertEqual(self.judge("Issue20221", BLOCKED, LOW_RATE, PASSED), ("pass", 3))
        self.assertEqual(self.judge("Issue20221", BLOCKED, ILLEGAL, PASSED), ("surprise", 2))

    def test_a_scenario_without_a_verdict_does_not_pass(self) -> None:
        self.assertEqual(self.judge("Issue20221", BLOCKED + TIMEOUT), ("undecided", 10))
        for log in (LOW_RATE, TIMEOUT):
            self.assertEqual(self.judge("Issue13766", log), ("slow", 3))

    def test_no_retry_covers_a_violation(self) -> None:
        for violation in (ILLEGAL, "main_test.go:118: watch: Failure\n", f"{NO_ROUTE} 1\n"):
            for log in (BLOCKED, LOW_RATE):
                self.assertEqual(self.judge("Issue20221", log + violation), ("surprise", 1))
        for error in ("main_test.go:183: hash mismatch\n", "Error Trace:\n", "panic: x\n"):
            self.assertEqual(self.judge("Issue20221", LOW_RATE + error), ("surprise", 1))

    def test_only_a_listed_test_that_missed_a_time_limit_is_slow(self) -> None:
        late = "ctl_v3_lock_test.go:48: timed out locking\n"
        self.assertEqual(self.judge("TestCtlV3Lock", late), ("slow", 3))
        self.assertEqual(self.judge("TestCtlV3Lock", "should block\n"), ("surprise", 1))
        self.assertEqual(self.judge("TestCtlV3Elect", late), ("surprise", 1))

    def test_a_test_is_stopped_only_once_its_log_matches(self) -> None:
        log = Path(self.enterContext(tempfile.TemporaryDirectory())) / "log"
        log.touch()
        script = 'echo blocked >"$0"; exec sleep "$1"'
        self.assertEqual(run_test(["sh", "-c", script, str(log), "1.5"], ["other"], log), 0)
        self.assertEqual(run_test(["sh", "-c", script, str(log), "60"], ["block"], log), -9)
