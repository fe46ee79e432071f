#!/usr/bin/env python3
"""Writes the fixtures of SnapshotContainerTests to the current directory. Needs zip and zstd."""
import gzip
import hashlib
import io
import lzma
import os
import subprocess
import tarfile
import zipfile
import zlib

# Only bbolt's magic number, but large enough to fill the decoders' buffers, and with a checksum.
pages = (bytes(16) + bytes.fromhex("edda0ced")).ljust(1 << 18, b"\0")
snapshot = pages + hashlib.sha256(pages).digest()


class Pipe(io.BytesIO):
    """Makes zipfile put sizes and checksums after the data, as Go's writer does."""

    def seek(self, *_):
        raise OSError


def archive(*entries):
    pipe = Pipe()
    with zipfile.ZipFile(pipe, "w") as writer:
        for name, data in entries:
            writer.writestr(zipfile.ZipInfo(name), data, zipfile.ZIP_DEFLATED)
    return pipe.getvalue()


def output(*command):
    return subprocess.run(command, input=snapshot, stdout=subprocess.PIPE, check=True).stdout


tar = io.BytesIO()
with tarfile.open(fileobj=tar, mode="w") as writer:
    info = tarfile.TarInfo("snapshot.db")
    info.size = len(snapshot)
    writer.addfile(info, io.BytesIO(snapshot))

state = ("etc/kubernetes/daily.rkestate", b'{"desiredState": {}}')
files = {
    "gardener.gz": gzip.compress(snapshot, mtime=0),
    "gardener.zlib": zlib.compress(snapshot),
    "concatenated.gz": b"".join(gzip.compress(x, mtime=0) for x in (pages, snapshot[-32:])),
    "long.zst": output("zstd", "--long"),
    "k3s.zip": archive(("on-demand-node-1700000000", snapshot)),
    "rke.zip": archive(("backup/daily", snapshot), state),
    "two.zip": archive(("a.db", snapshot), ("b.db", snapshot)),
    "state.zip": archive(state),
    "data.zip": archive(("member/snap/db", pages), ("member/wal/0-0.wal", b"")),
    "snapshot.tar.gz": gzip.compress(tar.getvalue(), mtime=0),
    "snapshot.xz": lzma.compress(snapshot),
}
for name, data in files.items():
    with open(name, "wb") as file:
        file.write(data)
for name, options in {"zip64.zip": ["-fz"], "encrypted.zip": ["-P", "secret"]}.items():
    if os.path.exists(name):
        os.remove(name)
    output("zip", "-q", *options, name, "-")
