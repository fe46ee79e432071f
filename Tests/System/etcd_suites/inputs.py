"""Checks the files that a run needs."""

from collections.abc import Iterable
from pathlib import Path

from benchmarking import Failed
from benchmarking.commands import executable, require, run

TOOLS = ("etcdctl", "etcdutl")
SAMPLE = "etcd.conf.yml.sample"


def check_files(directory: Path, member: Path, suites: Iterable[str]) -> None:
    binaries = [*(f"{suite}.test" for suite in suites), *TOOLS]
    files = [*binaries, "fixtures/ca.crt", SAMPLE]
    if missing := [name for name in files if not (directory / name).is_file()]:
        raise Failed(f"{directory} lacks {', '.join(missing)}; --help describes these files")
    for name in binaries:
        executable(directory / name, "run chmod +x on it")
    executable(member, "run .ci/build, or name its directory with --bin")
    for tool in ("unshare", "setpriv"):
        require(tool, "util-linux")
    require("mount", "mount")
    require("ip", "iproute2")
    require("curl", "curl")


def check_socket_path(work: Path, tests: Iterable[str]) -> None:
    """The path of a Unix socket has at most 107 bytes."""
    test = "TestEtcdAdvertiseClientUnix"
    socket = work / f"tests/12345678/{test}1234567890/002/etcd-client.sock"
    if test in tests and (excess := len(bytes(socket)) - 107) > 0:
        raise Failed(f"{test} cannot create its socket; shorten TMPDIR by {excess} bytes")


def check_release(directory: Path, release: str) -> None:
    """The test binaries do not report their release, but the tools that go with them do."""
    for tool in TOOLS:
        found = run(directory / tool, "version").partition("\n")[0]
        if found != f"{tool} version: {release}":
            raise Failed(f"{directory / tool} reports `{found}`; use the files of etcd {release}")
