"""One section of the manual: the output that it shows, and its commands."""

import re
from pathlib import Path

from .shell import Failed, attempt, run, wait

MANUAL = Path(__file__).resolve().parents[3] / "Sources/Documentation"


def pattern(sample: str) -> str:
    """Numbers may differ, and an ellipsis stands for any text."""
    parts = [re.escape(" ".join(part.split())) for part in sample.split("…")]
    return re.sub(r"\d+", r"\\d+", ".*".join(parts))


class Runbook:
    def __init__(self, heading: str, shell: str = "") -> None:
        """`shell` has definitions that the commands need."""
        self.shell = shell
        for page in "Troubleshooting.md", "ManualRecovery.md", "OneMachine.md":
            if text := (MANUAL / page).read_text().partition(f"\n## {heading}\n")[2]:
                self.text = text.partition("\n## ")[0]
                return
        raise Failed(f"the manual has no runbook named {heading}")

    def blocks(self, language: str) -> list[str]:
        return re.findall(rf"^ *```{language}\n(.*?)^ *```$", self.text, re.DOTALL | re.MULTILINE)

    def describe(self) -> str:
        result = attempt(f"{self.shell}COLUMNS=1000 kubectl etcd-operator describe quickstart")
        return result.stdout + result.stderr

    def advised(self, start: str) -> list[str]:
        """The commands that `describe` shows in backticks."""
        return sorted(set(re.findall(f"`({start}[^`]*)`", self.describe())))

    def expect(self, output: str | None = None) -> None:
        """Checks a command's output for the first sample, or waits until `describe` shows it."""
        sample = self.blocks("text")[0]

        def shows(text: str) -> bool:
            lines = [" ".join(line.split()) for line in text.splitlines()]
            return all(
                any(re.search(pattern(wanted), line) for line in lines)
                for wanted in sample.splitlines()
            )

        if output is None:
            wait(f"describe shows:\n{sample}", lambda: shows(self.describe()))
        elif not shows(output):
            raise Failed(f"the output lacks:\n{sample}\n{output}")

    def follow(self, *numbers: int, **placeholders: object) -> str:
        """Runs blocks of commands, counted from 1. `MEMBER` stands for the page's member."""
        commands = "".join(self.blocks("sh")[number - 1] for number in numbers)
        commands = commands.replace("quickstart-0", "MEMBER")
        for name, value in placeholders.items():
            commands = re.sub(rf"\b{name}\b", str(value), commands)
        print(commands, end="")
        output = run(f"{self.shell}{{ {commands}\n}} 2>&1")
        print(output, end="")
        return output
