"""The two servers that are compared."""

from dataclasses import dataclass
from pathlib import Path

from . import Failed, Json
from .commands import run


@dataclass(frozen=True)
class Server:
    name: str
    binary: Path
    flags: tuple[str, ...] = ()
    # The format of its database, as `etcd-member snapshot restore --backend` names it.
    backend: str = "lmdb"

    @property
    def offline_tool(self) -> Path:
        """The program that has `snapshot restore`."""
        return self.binary.with_name("etcdutl") if self.backend == "bbolt" else self.binary

    @property
    def engine(self) -> Json:
        """The spec.engine with which the operator runs it."""
        etcd = {"type": "etcd", "etcd": {"binary": str(self.binary)}}
        return {"type": "embedded"} if self.name == "etcd-member" else etcd


def upstream(binary: Path) -> Server:
    output = run(binary, "--version")
    if not output.startswith("etcd Version: ") or "etcd-member" in output:
        raise Failed(f"{binary} is not upstream etcd")
    return Server(f"etcd {output.split()[2]}", binary, backend="bbolt")


def embedded(binary: Path, rival: Server | None = None) -> Server:
    """etcd-member, as the etcd version that it is compared with. Its default is 3.5."""
    minor = rival.name.removeprefix("etcd ")[:3] if rival else None
    flags = (f"--compatibility={minor}",) if minor in ("3.6", "3.7") else ()
    return Server("etcd-member", binary, flags)
