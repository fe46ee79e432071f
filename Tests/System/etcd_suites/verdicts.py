"""Compares what a test binary prints with the expectations."""

import re
from collections import Counter
from collections.abc import Callable, Iterable
from dataclasses import dataclass

from benchmarking import Failed

from .expectations import ALLOWED, LIST, Expectation, Retry
from .init import NO_ROUTE

# The output of a server can precede this on its line.
REPORT = re.compile(r"--- (PASS|FAIL|SKIP): (\S+) \([\d.]+s\)")
# These goroutines belong to the test binary. It has them with etcd too.
LEAK = "Unexpected goroutines running after all test(s)"


@dataclass(frozen=True)
class Result:
    outcome: str  # pass, fail, skip or missing
    failed_cases: list[str]
    log: str


def read(name: str, log: str, status: int) -> Result:
    """A panic, a timeout and a kill are failures, even if the test has reported none."""
    reports = {test: word.lower() for word, test in REPORT.findall(log)}
    failed = [test for test, word in reports.items() if word == "fail"]
    # A test fails with its subtests, so keep only the innermost ones.
    cases = [test for test in failed if not any(f.startswith(test + "/") for f in failed)]
    if failed or (status != 0 and not (status == 1 and LEAK in log)):
        return Result("fail", cases, log)
    # Go reports a test as passed if all its subtests were skipped.
    inner = {word for test, word in reports.items() if test.startswith(name + "/")}
    return Result("skip" if inner == {"skip"} else reports.get(name, "missing"), [], log)


def surprise(test: Expectation, result: Result) -> str | None:
    if NO_ROUTE in result.log:
        return "the test or a member tried to reach an address outside loopback"
    if result.outcome == "missing":
        return "the binary has no such test"
    if result.outcome not in ALLOWED[test.expect]:
        return f"expected {' or '.join(ALLOWED[test.expect])}"
    if result.outcome == "fail":
        if not re.search(test.symptom, result.log):
            return f"failed without the known symptom `{test.symptom}`"
        if others := [case for case in result.failed_cases if not re.search(test.cases, case)]:
            return f"other cases failed than the known ones: {', '.join(others)}"
    return None


def retry_for(test: Expectation, result: Result) -> Retry | None:
    """The listed reason why this result is no verdict, if there is one."""
    if result.outcome != "fail" or NO_ROUTE in result.log:
        return None
    for retry in test.retries:
        excluded = retry.unless and re.search(retry.unless, result.log)
        if re.search(retry.symptom, result.log) and not excluded:
            return retry
    return None


def repeat(test: Expectation, attempt: Callable[[int], Result]) -> Result:
    """Runs the test until it has a verdict, or has used up the attempts of one of its retries."""
    used: Counter[Retry] = Counter()
    while True:
        result = attempt(used.total() + 1)
        retry = retry_for(test, result)
        if retry is None:
            return result
        used[retry] += 1
        if used[retry] == retry.attempts:
            return result


def check_vetted(suite: str, found: Iterable[str], listed: Iterable[Expectation]) -> None:
    """Refuses a binary unless its top-level tests are exactly those of the list."""
    present = set(found)
    known = {test.name.partition("/")[0] for test in listed if test.suite == suite}
    problems = []
    if unread := sorted(present - known):
        problems.append(
            f"{suite}.test has tests that are not listed: {', '.join(unread)}; "
            f"check in their source that they use only loopback, then add them to {LIST}"
        )
    if absent := sorted(known - present):
        problems.append(f"{suite}.test lacks tests that {LIST} names: {', '.join(absent)}")
    if problems:
        raise Failed("\n".join(problems))
