"""Does on one machine what Concepts.md says in place of the manual's `kubectl` commands."""

import json
import os
import sys

from .machine import edit


def main(words: list[str]) -> None:
    if words[0] == "patch":
        edit(json.loads(words[-1]))
    else:
        verb = words[1:] if words[0] == "etcd-operator" else words
        os.execvp("sudo", ["sudo", "etcd-operator", *verb])


if __name__ == "__main__":
    main(sys.argv[1:])
