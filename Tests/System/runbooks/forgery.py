"""Changes a small value in a stopped member's rows.mdb as a bug would, with right checksums."""

import re
import struct

KEY_TABLE, MANIFEST_TABLE = 0, 10
# LMDB puts the sizes of a row and its key before the key. A revision has 17 bytes.
RECORD_HEAD = re.compile(rb"(?=(..)\0\0\0\0\x11\0(.{8}_.{8}))", re.DOTALL)
MANIFEST_HEAD = re.compile(rb"(..)\0\0\0\0\x08\0manifest", re.DOTALL)


def checksum(table: int, key: bytes, rest: bytes) -> int:
    crc = (table << 16 | len(key)) ^ 0xFFFFFFFF
    for byte in key + rest:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def forged(file: bytes, old: bytes, new: bytes) -> bytes:
    """Free pages hold earlier copies of the rows, which are changed too."""
    data = bytearray(file.replace(old, new))
    change = 0
    for head in RECORD_HEAD.finditer(file):
        start = head.end(2)
        rest = bytes(data[start + 4 : start + struct.unpack("<H", head[1])[0]])
        if new in rest:
            crc = checksum(KEY_TABLE, head[2], rest)
            change = crc - struct.unpack_from("<I", file, start)[0]
            struct.pack_into("<I", data, start, crc)
    for head in MANIFEST_HEAD.finditer(file):
        start = head.end()
        # The sum follows the row's checksum, the format, a file number and the count.
        total = struct.unpack_from("<Q", data, start + 20)[0]
        struct.pack_into("<Q", data, start + 20, (total + change) % 2**64)
        rest = bytes(data[start + 4 : start + struct.unpack("<H", head[1])[0]])
        struct.pack_into("<I", data, start, checksum(MANIFEST_TABLE, b"manifest", rest))
    return bytes(data)
