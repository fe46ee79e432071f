"""Reads expected.toml, whose first lines describe the format."""

import re
import tomllib
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

from benchmarking import Failed

from . import SUITES

LIST = Path(__file__).with_name("expected.toml")
# The outcomes that each value of `expect` allows.
ALLOWED = {
    "pass": ["pass"],
    "fail": ["fail"],
    "skip": ["skip"],
    "unstable": ["pass", "fail"],
    "omit": [],
}
NO_VERDICT = ("undecided", "slow")


@dataclass(frozen=True)
class Retry:
    """A failure that says nothing about the member."""

    outcome: str
    reason: str
    symptom: str
    attempts: int
    unless: str = ""
    stop: bool = False

    def check(self) -> None:
        if self.outcome not in NO_VERDICT:
            raise ValueError(f"the outcome of a retry must be one of {', '.join(NO_VERDICT)}")
        if not self.symptom or self.attempts < 1:
            raise ValueError("a retry needs a symptom and at least one attempt")
        re.compile(self.symptom)
        re.compile(self.unless)


@dataclass(frozen=True)
class Expectation:
    suite: str
    name: str
    expect: str
    reason: str = ""
    symptom: str = ""
    cases: str = ""
    timeout: int = 900
    retries: tuple[Retry, ...] = ()

    @property
    def id(self) -> str:
        return f"{self.suite}/{self.name}"

    def check(self) -> None:
        if self.expect not in ALLOWED:
            raise ValueError(f"{self.id}: expect must be one of {', '.join(ALLOWED)}")
        if self.expect != "pass" and not self.reason:
            raise ValueError(f"{self.id} needs a reason")
        if "fail" in ALLOWED[self.expect] and not self.symptom:
            raise ValueError(f"{self.id} needs a symptom")
        re.compile(self.symptom)
        re.compile(self.cases)


def parse(text: str) -> tuple[str, list[Expectation]]:
    """Returns the release of etcd that the list is for, and its tests."""
    try:
        document = tomllib.loads(text)
        retries = {name: Retry(**fields) for name, fields in document.get("retry", {}).items()}
        for retry in retries.values():
            retry.check()
        tests = []
        for group in document["group"]:
            names = {suite: group.pop(suite, "").split() for suite in SUITES}
            group["retries"] = tuple(retries[name] for name in group.get("retries", []))
            tests += [Expectation(s, name, **group) for s in SUITES for name in names[s]]
        for test in tests:
            test.check()
        for name, count in Counter(test.id for test in tests).items():
            if count > 1:
                raise ValueError(f"{name} is listed {count} times")
        return document["release"], tests
    except KeyError as error:
        raise Failed(f"{LIST}: {error} is missing") from error
    except (TypeError, ValueError, re.error) as error:
        raise Failed(f"{LIST}: {error}") from error
