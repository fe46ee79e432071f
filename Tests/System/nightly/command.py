"""Runs the tests that take too long for .ci/run, or the named parts of them. Needs root.

A part that fails or exceeds its time limit does not stop the others. Each result is kept in
.build/nightly with a hash of the part's commands and of the files that it depends on, which
Tests/System/nightly/parts.py lists. A change to those makes the result outdated.

Exits with 1 unless each of the parts has a pass that is not outdated.
"""

import argparse
import os
import time
from collections.abc import Sequence
from pathlib import Path

from benchmarking import Failed
from benchmarking.commands import run

from . import results
from .parts import RELEASE, Part, Step
from .results import PASSED, Result
from .supervisor import supervise

MINUTES = 20
RELEASE_MINUTES = 5
# What each of --seeds adds to the time limit. The slowest world needs several seconds.
MINUTES_PER_SEED = 0.5


def positive(text: str) -> int:
    if not text.isdecimal() or int(text) == 0:
        raise argparse.ArgumentTypeError(f"{text} is not a positive whole number")
    return int(text)


def parse_options(arguments: Sequence[str], names: list[str]) -> argparse.Namespace:
    formatter = argparse.RawDescriptionHelpFormatter
    parser = argparse.ArgumentParser(".ci/nightly", description=__doc__, formatter_class=formatter)
    add = parser.add_argument
    add("parts", nargs="*", metavar="PART", help="default: all; with --release, further ones")
    add("--release", action="store_true", help="only the parts that every release needs")
    add("--no-lab", action="store_true", help="leave out the parts that need a lab")
    add("--minutes", type=positive, metavar="N",
        help="for each simulated world, and for the fuzzers together "
        f"(default: {MINUTES}, or {RELEASE_MINUTES} with --release)")
    add("--seeds", type=positive, metavar="N", help="for each simulated world, instead of minutes")
    mode = parser.add_mutually_exclusive_group().add_argument
    mode("--needed", action="store_true", help="run only what failed, is outdated or never ran")
    mode("--status", action="store_true", help="print the results, and run nothing")
    mode("--list", action="store_true", help="print the parts' names, and run nothing")
    options = parser.parse_intermixed_args(arguments)
    if unknown := [name for name in options.parts if name not in names]:
        parser.error(f"there is no part '{unknown[0]}'; the parts are {' '.join(names)}")
    if (options.status or options.list) and (options.minutes or options.seeds):
        parser.error("--status and --list run nothing; omit --minutes and --seeds")
    if options.release:
        if options.no_lab:
            parser.error("a release needs the parts with a lab; omit --no-lab")
        options.parts = [*RELEASE, *options.parts]
    options.minutes = options.minutes or (RELEASE_MINUTES if options.release else MINUTES)
    return options


def budget(part: Part, options: argparse.Namespace) -> tuple[str, float]:
    """How long the part is asked to run, and the minutes that this adds to its limit."""
    if "seeds" in part.budgets and options.seeds:
        return f"--seeds {options.seeds}", options.seeds * MINUTES_PER_SEED
    if "minutes" in part.budgets:
        return f"--minutes {options.minutes}", options.minutes
    return "", 0


def run_parts(
    root: Path, parts: list[Part], hashes: dict[Part, str], options: argparse.Namespace
) -> None:
    commit = run("git", "-C", root, "describe", "--always", "--dirty", "--exclude=*").strip()
    environment = os.environ | {
        "CI": "1",
        "FIRST_SEED": str(int(time.time())),
        "MINUTES": str(options.minutes),
        "SEEDS_PER_WORLD": str(options.seeds or ""),
    }

    def run_step(step: Step, extra: float = 0) -> tuple[str, int]:
        print(f"== {step.name}", flush=True)
        start = time.monotonic()
        status = supervise(step.script, root, environment, (step.limit + extra) * 60)
        outcome = "TIMED OUT" if status is None else "FAILED" if status else PASSED
        seconds = round(time.monotonic() - start)
        print(f"== {step.name} {outcome} after {seconds} s", flush=True)
        return outcome, seconds

    prepared: dict[Step, str] = {}
    for part in parts:
        asked, extra = budget(part, options)
        for step in part.needs:
            if step not in prepared:
                prepared[step] = run_step(step)[0]
            if prepared[step] != PASSED:
                outcome, seconds = f"{step.name} {prepared[step]}", 0
                break
        else:
            outcome, seconds = run_step(part, extra)
        date = time.strftime("%F %R", time.gmtime())
        results.save(root, part, Result(outcome, hashes[part], commit, date, seconds, asked))


def describe(result: Result | None, current: str) -> str:
    if result is None:
        return "never ran"
    outcome = result.outcome + ("" if result.hash == current else ", outdated")
    return f"{outcome:19} {result.seconds:5} s  {result.date} UTC  {result.commit}  {result.budget}"


def main(root: Path, known: Sequence[Part], arguments: Sequence[str]) -> None:
    by_name = {part.name: part for part in known}
    options = parse_options(arguments, list(by_name))
    parts = [by_name[name] for name in dict.fromkeys(options.parts or by_name)]
    parts = [part for part in parts if not (options.no_lab and part.lab)]
    if not parts:
        raise Failed("all of these parts need a lab; omit --no-lab")
    if options.list:
        print("\n".join(part.name for part in parts))
        return

    # Taken before the build, so that a file that is edited later does not count as tested.
    files = results.list_files(root)
    hashes = {part: results.hash_inputs(root, files, part) for part in parts}

    def is_needed(part: Part) -> bool:
        result = results.load(root, part)
        return result is None or (result.outcome, result.hash) != (PASSED, hashes[part])

    if not options.status:
        chosen = [part for part in parts if not options.needed or is_needed(part)]
        run_parts(root, chosen, hashes, options)
    for part in parts:
        line = f"== {part.name:20} {describe(results.load(root, part), hashes[part])}"
        print(line.rstrip(), flush=True)
    if needed := [part.name for part in parts if is_needed(part)]:
        raise Failed(f"no current pass of {' '.join(needed)}; --needed runs only these")
