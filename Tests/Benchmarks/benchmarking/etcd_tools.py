"""Takes a backup by hand, as the baseline for ours."""

from pathlib import Path

from .commands import Command, output_of, run, started
from .figures import Figures
from .rpc import Endpoint
from .waiting import LIMIT, timed


def save_snapshot(etcdctl: Path, source: Endpoint, file: Path, tls_flags: Command = ()) -> Figures:
    """Writes `file`, and then FILE.zst: etcdctl 3.5 cannot write to a pipe."""

    def save() -> None:
        address = f"--endpoints={'https' if source.tls else 'http'}://{source.host}:{source.port}"
        with started([etcdctl, address, *tls_flags, "snapshot", "save", file]) as process:
            output_of("etcdctl", process, LIMIT)

    saving = timed(save)
    compressing = timed(lambda: run("zstd", "--quiet", "--force", file))
    return {"snapshot save, s": saving, "snapshot save and zstd, s": saving + compressing}
