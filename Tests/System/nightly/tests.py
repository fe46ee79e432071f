"""Checks .ci/nightly with small parts in a temporary repository, and the list of real parts."""

import contextlib
import io
import json
import os
import tempfile
import unittest
from dataclasses import replace
from pathlib import Path
from unittest import mock

from benchmarking import ROOT, Failed
from benchmarking.commands import run

from . import command, results, supervisor
from .parts import FUZZED, PARTS, RELEASE, Part, Step, targets
from .violations import KNOWN

REAL = {part.name: part for part in PARTS}
VIOLATION = '{"seed": 42, "checker": "convergence", "text": "no leader", "options": "replicas=1"}'


def part(name: str, script: str = "", limit: float = 1, needs: tuple[Step, ...] = ()) -> Part:
    return Part(name, f"echo {name} >>.build/ran\n{script}", limit, f"{name} !{name}/notes", needs)


class Runs(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.write(".gitignore", ".build\n__pycache__\n")
        self.write("a/code", "1")
        self.git("init")
        self.git("add", ".")
        self.git("commit", "--no-gpg-sign", "-m", "first")

    def git(self, *arguments: str) -> None:
        run("git", "-C", self.root, "-c", "user.name=t", "-c", "user.email=t@localhost", *arguments)

    def write(self, name: str, text: str) -> Path:
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def nightly(self, parts: list[Part], *arguments: str) -> tuple[str, bool]:
        """Returns what the scripts wrote to .build/ran, and whether the run passed."""
        ran = self.write(".build/ran", "")
        passed = True
        with contextlib.redirect_stdout(io.StringIO()) as output:
            try:
                command.main(self.root, parts, arguments)
            except Failed as failure:
                print(failure)
                passed = False
        self.output = output.getvalue()
        return " ".join(ran.read_text().split()), passed

    def test_only_failed_and_new_parts_are_needed(self) -> None:
        parts = [part("a", "test -e .build/fixed\ntrue"), part("b"), part("c")]
        self.assertEqual(self.nightly(parts, "a", "b"), ("a b", False))
        self.assertEqual(self.nightly(parts, "--status"), ("", False))
        self.assertRegex(self.output, r"a +FAILED .*\n== b +passed .*\n== c +never ran")
        self.write(".build/fixed", "")
        self.assertEqual(self.nightly(parts, "--needed"), ("a c", True))
        self.assertEqual(self.nightly(parts, "--needed"), ("", True))
        self.assertEqual(self.nightly(parts), ("a b c", True))

    def test_a_change_outdates_only_the_parts_that_depend_on_it(self) -> None:
        parts = [part("a"), part("b")]
        self.nightly(parts)
        for name in ("a/notes", "a/__pycache__/code", "another"):
            self.write(name, "2")
        self.git("add", ".")
        self.git("commit", "--no-gpg-sign", "-m", "second")
        self.assertEqual(self.nightly(parts, "--needed"), ("", True))
        code = self.root / "a/code"
        for change in (
            lambda: self.write("a/code", "2"),
            lambda: code.chmod(0o755),
            lambda: self.write("a/untracked", ""),
            lambda: code.rename(code.with_name("renamed")),
        ):
            change()
            self.assertEqual(self.nightly(parts, "--status"), ("", False))
            self.assertRegex(self.output, "a +passed, outdated")
            self.assertEqual(self.nightly(parts, "--needed"), ("a", True))
        self.assertEqual(self.nightly([part("a"), part("b", "true")], "--needed"), ("b", True))

    def test_a_file_edited_during_the_run_does_not_count_as_tested(self) -> None:
        parts = [part("b", "echo 2 >a/code"), part("a")]
        self.nightly(parts)
        self.assertEqual(self.nightly(parts, "--needed"), ("a", True))

    def test_a_filtered_run_does_not_count_as_a_full_one(self) -> None:
        with mock.patch.dict(os.environ, E2E_FILTER="drain"):
            self.nightly([part("a")])
        self.assertEqual(self.nightly([part("a")], "--needed"), ("a", True))

    def test_a_failed_preparation_runs_once_and_fails_only_the_parts_that_need_it(self) -> None:
        needs = (Step("build", "echo build >>.build/ran; false", 1),)
        parts = [part("a", needs=needs), part("b"), part("c", needs=needs)]
        self.assertEqual(self.nightly(parts), ("build b", False))
        self.assertRegex(self.output, r"a +build FAILED .*\n== b +passed .*\n== c +build FAILED")

    def test_a_part_that_hangs_cleans_up_and_fails_before_the_next_one_starts(self) -> None:
        script = "trap 'sleep 0.2; echo cleaned >>.build/ran; exit 0' TERM; sleep 60 & wait"
        self.assertEqual(self.nightly([part("a", script, 0.03), part("b")]), ("a cleaned b", False))
        self.assertRegex(self.output, "a +TIMED OUT")

    def test_no_process_outlives_its_part(self) -> None:
        daemon = "setsid sleep 60 & echo $! >.build/pid"
        gone = part("b", "test ! -e /proc/$(<.build/pid)")
        for first in (part("a", daemon), part("a", f"trap '' TERM; {daemon}; wait", 0.03)):
            with mock.patch.object(supervisor, "GRACE", 1):
                self.nightly([first, gone])
            self.assertRegex(self.output, "b +passed")

    def simulation(self, violations: str) -> list[Part]:
        """Its search finds these violations, and its replays fail until .build/fixed exists."""
        script = f"""#!/bin/sh
            case "$*" in *"--seed "*) test -e .build/fixed; exit ;; esac
            echo "$@" >>.build/ran
            echo '{{"violations": [{violations}]}}'
            test -z '{violations}'"""
        self.write(".build/release/simulate", script).chmod(0o755)
        if not (self.root / KNOWN).exists():
            self.write(str(KNOWN), "[]")
            for folder in ("Tests/Benchmarks", "Tests/System"):
                (self.root / folder).symlink_to(ROOT / folder)
        real = REAL["simulate-sites"]
        return [replace(real, script=f"exec >/dev/null 2>&1\n{real.script}", needs=())]

    def test_simulations_get_minutes_unless_seeds_are_given(self) -> None:
        parts = self.simulation("")
        for option in ("", "--minutes 3", "--seeds 7"):
            length = option or "--minutes 20"
            ran, passed = self.nightly(parts, *option.split())
            self.assertRegex(ran, rf"^--world sites --first \d+ {length} --jobs \d+ --keep-going ")
            self.assertIn(length, self.output)
            self.assertTrue(passed)

    def test_a_violation_is_recorded_and_fails_until_it_is_listed(self) -> None:
        parts = self.simulation(VIOLATION)
        self.assertFalse(self.nightly(parts)[1])
        record = json.loads((self.root / ".build/nightly/violations/sites.json").read_text())
        commit = run("git", "-C", self.root, "rev-parse", "--short", "HEAD").strip()
        self.assertEqual([(v["seed"], v["commit"]) for v in record["violations"]], [(42, commit)])
        self.write(str(KNOWN), '[{"world": "kubernetes", "seed": 42}]')
        self.assertEqual(self.nightly(parts, "--needed"), ("", False))
        self.write(str(KNOWN), '[{"world": "sites", "seed": 42}]')
        self.assertEqual(self.nightly(parts, "--needed"), ("", True))
        self.assertIn("--first", self.nightly(parts)[0])

    def test_a_violation_is_fixed_only_by_a_commit_that_names_its_seed(self) -> None:
        self.nightly(self.simulation(VIOLATION))
        parts = self.simulation("")
        self.write(".build/fixed", "")
        self.git("commit", "--no-gpg-sign", "--allow-empty", "-m", "Fix seed 420")
        ran, passed = self.nightly(parts)
        self.assertEqual(("--first" in ran, passed), (True, False))
        self.git("commit", "--no-gpg-sign", "--allow-empty", "-m", "Fix seed 42.")
        (self.root / ".build/fixed").unlink()
        self.assertEqual(self.nightly(parts), ("", False))
        self.write(".build/fixed", "")
        self.assertEqual(self.nightly(parts), ("", True))

    def test_a_simulator_that_fails_without_a_violation_fails_its_part(self) -> None:
        parts = self.simulation("")
        self.write(".build/release/simulate", "#!/bin/sh\nexit 64")
        self.assertFalse(self.nightly(parts)[1])

    def test_the_fuzzers_get_new_seeds_until_the_time_is_over_or_one_fails(self) -> None:
        self.write("Tests/ParserTests.swift", "Fuzz.run")
        for status, seeds in ((0, "0 1 2"), (1, "0")):
            stubs = f"""echo() {{ :; }}
                swift() {{
                    [[ $* == *'FuzzTests|ParserTests' ]]
                    printf '%s ' $((SEED - FIRST_SEED)) >>.build/ran
                    SECONDS=$((SECONDS + 50))
                    return {status}
                }}"""
            parts = [replace(REAL["fuzz"], script=stubs + REAL["fuzz"].script, needs=())]
            self.assertEqual(self.nightly(parts, "--minutes", "2"), (seeds, status == 0))

    def test_a_damaged_result_is_reported_and_a_run_replaces_it(self) -> None:
        self.write(".build/nightly/a.json", "{")
        self.assertEqual(self.nightly([part("a")], "--status"), ("", False))
        self.assertIn("a.json is not a result", self.output)
        self.assertEqual(self.nightly([part("a")]), ("a", True))

    def test_the_list_can_leave_out_lab_parts(self) -> None:
        self.nightly([part("a"), replace(part("b"), lab=True)], "--list", "--no-lab")
        self.assertEqual(self.output, "a\n")

    def test_a_release_runs_its_parts_and_the_named_ones_with_fewer_minutes(self) -> None:
        parts = [part("a"), *map(part, RELEASE), part("b", "echo $MINUTES >>.build/ran")]
        self.assertEqual(self.nightly(parts, "--release"), (" ".join(RELEASE), True))
        self.assertEqual(self.nightly(parts, "--release", "--needed", "b"), ("b 5", True))

    def test_bad_arguments_are_refused(self) -> None:
        for arguments in (
            "b", "--seeds 0", "--minutes x", "--status --needed", "--list --seeds 1",
            "--release --no-lab",
        ):
            with contextlib.redirect_stderr(io.StringIO()), self.assertRaises(SystemExit) as raised:
                self.nightly([part("a")], *arguments.split())
            self.assertEqual(raised.exception.code, 2)


class RealParts(unittest.TestCase):
    def test_every_input_exists(self) -> None:
        inputs = {rule for part in PARTS for rule in part.inputs.split() if rule[0] != "!"}
        self.assertEqual([rule for rule in inputs if not (ROOT / rule).exists()], [])

    def test_a_release_needs_at_most_twelve_parts(self) -> None:
        self.assertLessEqual(set(RELEASE), set(REAL))
        self.assertLessEqual(len(RELEASE), 12)

    def test_each_part_depends_on_the_files_in_its_script(self) -> None:
        for real in PARTS:
            files = [word for word in real.script.split() if word.startswith((".ci/", "Tests/"))]
            self.assertEqual(results.inputs_among(files, real), files)

    def test_the_fuzzers_depend_on_every_target_with_a_fuzz_test(self) -> None:
        files = [file for file in ROOT.glob("Tests/**/*.swift") if "Fuzz.run" in file.read_text()]
        found = {"/".join(file.relative_to(ROOT).parts[:2]) for file in files}
        self.assertEqual(found, set(targets(FUZZED).split()))

    def test_the_sanitizer_runs_every_target_with_a_fuzz_test(self) -> None:
        names = " ".join(sorted([*FUZZED.split(), "Conformance"]))
        self.assertIn(f"targets=({names})", (ROOT / "Tests/System/test-sanitizer").read_text())

    def test_a_page_outdates_only_the_parts_that_run_it(self) -> None:
        for page, names in (("Tutorial", ["tutorial"]), ("Trust", [])):
            file = f"Sources/Documentation/{page}.md"
            self.assertEqual([p.name for p in PARTS if results.inputs_among([file], p)], names)

    def test_each_part_without_a_lab_times_out_before_a_hosted_job_does(self) -> None:
        for real in PARTS:
            minutes = sum(step.limit for step in (*real.needs, real))
            minutes += command.MINUTES if real.budgets else 0
            self.assertTrue(real.lab or minutes < 6 * 60, real.name)
