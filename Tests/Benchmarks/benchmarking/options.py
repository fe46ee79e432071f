"""The options that the subcommands of Tests/Benchmarks/measure share, and what they select."""

import contextlib
import json
import math
from argparse import ArgumentParser, ArgumentTypeError, Namespace
from collections.abc import Iterator
from pathlib import Path

from . import ROOT, Failed, Json, kubernetes
from .commands import executable
from .local import Operator, local_operator
from .servers import Server, embedded, upstream

Runtime = Operator | kubernetes.Namespace


def count(text: str) -> int:
    if int(text) < 1:
        raise ArgumentTypeError("must be at least 1")
    return int(text)


def duration(text: str) -> float:
    if not 0 < float(text) < math.inf:
        raise ArgumentTypeError("must be above 0")
    return float(text)


def absolute(text: str) -> Path:
    return Path(text).absolute()


def json_object(text: str) -> Json:
    if not isinstance(value := json.loads(text), dict):
        raise ArgumentTypeError("must be a JSON object")
    return value


def add_bin(parser: ArgumentParser) -> None:
    parser.add_argument(
        "--bin",
        type=absolute,
        default=ROOT / ".build/release",
        metavar="DIR",
        help="has etcd-operator and etcd-member (.build/release)",
    )


def add_common(parser: ArgumentParser, runs: int) -> None:
    add_bin(parser)
    add_count(parser, "--runs", runs, "repetitions")


def add_count(parser: ArgumentParser, name: str, default: int, what: str) -> None:
    parser.add_argument(name, type=count, default=default, metavar="N", help=f"{what} ({default})")


def add_duration(parser: ArgumentParser, name: str, default: int, what: str) -> None:
    what += f" ({default})"
    parser.add_argument(name, type=duration, default=default, metavar="N", help=what)


def add_etcd(parser: ArgumentParser, default: Path | None) -> None:
    what = f"has upstream etcd, etcdctl and etcdutl ({default or 'no comparison'})"
    parser.add_argument("--etcd", type=absolute, default=default, metavar="DIR", help=what)


def add_engines(parser: ArgumentParser, etcd: Path | None) -> None:
    add_etcd(parser, etcd)
    parser.add_argument("--engine", choices=["ours", "etcd"], help="measure only this server")


def add_port(parser: ArgumentParser) -> None:
    add_count(parser, "--port", 23790, "the first of nine loopback ports")


def add_spec(parser: ArgumentParser) -> None:
    what = "more fields of the cluster's spec"
    parser.add_argument("--spec", type=json_object, default={}, metavar="JSON", help=what)


def add_runtime(parser: ArgumentParser) -> None:
    parser.add_argument("--kubernetes", action="store_true", help="use kubectl's current cluster")
    add_spec(parser)


def our_binary(options: Namespace, name: str) -> Path:
    return executable(options.bin / name, "run `.ci/build` or pass --bin DIR")


def etcd_binary(options: Namespace, name: str) -> Path:
    if not options.etcd:
        raise Failed(f"{name} is needed; pass --etcd DIR")
    return executable(options.etcd / name, "run `.ci/upstream-etcd DIR` or pass --etcd DIR")


def servers(options: Namespace) -> list[Server]:
    """The servers that --engine and --etcd select, ours first."""
    if options.engine == "ours" or not (options.etcd or options.engine):
        return [embedded(our_binary(options, "etcd-member"))]
    etcd = upstream(etcd_binary(options, "etcd"))
    return [etcd] if options.engine else [embedded(our_binary(options, "etcd-member"), etcd), etcd]


def new_operator(options: Namespace) -> contextlib.AbstractContextManager[Operator]:
    our_binary(options, "etcd-member")
    return local_operator(our_binary(options, "etcd-operator"))


@contextlib.contextmanager
def runtime(options: Namespace) -> Iterator[Runtime]:
    """A running operator without clusters, where --kubernetes selects."""
    if options.kubernetes:
        with kubernetes.temporary_namespace() as namespace:
            yield namespace
    else:
        with new_operator(options) as operator:
            operator.start()
            operator.wait("the operator runs", (operator.state / "lock").exists)
            yield operator
