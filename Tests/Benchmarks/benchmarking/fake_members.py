"""Imitates the agents and members of healthy, empty clusters, for the operator to observe.

One event loop serves all Pods, and tells them apart by the address that a client has dialed.
Agents speak their protocol over mutual TLS. Members speak plaintext gRPC, without Raft or data.
"""

import asyncio
import ctypes
import dataclasses
import hashlib
import json
import ssl
import struct
import time
from collections import Counter
from typing import Any

from . import Failed, Json
from .rpc import (
    ACK,
    DATA,
    END_HEADERS,
    END_STREAM,
    HEADERS,
    PING,
    SETTINGS,
    WINDOW_UPDATE,
    field,
    framed,
)

CLIENT_PORT, AGENT_PORT = 2379, 2381
PREFACE_SIZE = 24


def identify(data: bytes) -> int:
    """Derives a member's or cluster's ID as etcd does."""
    return int.from_bytes(hashlib.sha1(data).digest()[:8])


@dataclasses.dataclass
class Member:
    """A member's Pod, with the state of its agent."""

    name: str
    namespace: str
    record: Json | None = None
    serial: Json = dataclasses.field(default_factory=lambda: {"epoch": 0})
    started: float | None = None
    member_id: int = 0
    cluster_id: int = 0
    # The ID, name and peer URL of each member of its cluster.
    peers: list[tuple[int, str, str]] = dataclasses.field(default_factory=list)

    def start(self, arguments: list[str]) -> None:
        flags = dict(each.removeprefix("--").partition("=")[::2] for each in arguments)
        token = flags["initial-cluster-token"]
        entries = (each.split("=") for each in flags["initial-cluster"].split(","))
        self.peers = [(identify((url + token).encode()), name, url) for name, url in entries]
        ids = {name: number for number, name, _ in self.peers}
        self.member_id = ids[self.name]
        self.cluster_id = identify(b"".join(each.to_bytes(8) for each in sorted(ids.values())))
        self.started = time.monotonic()

    def report(self) -> Json:
        state = "intact" if self.started else "empty"
        report: Json = {
            "cursor": {"agent": self.name, "exits": 0},
            "volume": {"state": {state: {}}, "lacksDatabase": False},
            "freeBytes": 4 << 30,
            "isStopping": False,
            "isNameResolved": True,
            "exits": [],
            "slowSyncs": 0,
            "epoch": self.serial["epoch"],
            "revision": self.serial.get("revision"),
        }
        if self.started:
            # Swift encodes a Duration as the two halves of its attoseconds.
            age = int((time.monotonic() - self.started) * 1e18)
            report |= {"processID": 7, "runningFor": divmod(age, 1 << 64)}
        return report

    def trace(self) -> Json:
        trace: Json = {"name": self.name, "hasUnidentifiedData": False, "copy": self.record}
        if self.record:
            trace |= {"stampedMember": self.name, "stampedUID": self.record["uid"]}
        return self.serial | {"trace": trace, "isRunning": self.started is not None}

    def execute(self, order: str, values: Json) -> Json | None:
        match order:
            case "stamp" | "updateCopy":
                self.record = values["record"]
                return {}
            case "start":
                self.start(values["arguments"])
                return {"process": "7"}
            case "state":
                return {"state": self.report()["volume"]["state"]}
            case "checkUnused":
                return {}
        return None

    def call(self, method: str) -> bytes | None:
        ids = field(1, self.cluster_id) + field(2, self.member_id)
        header = field(1, ids + field(3, 1) + field(4, 2))
        match method:
            case "Range" | "Alarm" | "AuthStatus" | "RoleList" | "UserList":
                return header
            case "HashKV":
                return header + field(2, 1)
            case "Status":
                # dbSize, leader, raftIndex, raftTerm, raftAppliedIndex and dbSizeInUse.
                numbers = {3: 20480, 4: self.peers[0][0], 5: 9, 6: 2, 7: 9, 9: 20480}
                return (
                    header + field(2, b"3.5.33") + b"".join(map(field, numbers, numbers.values()))
                )
            case "MemberList":
                for number, name, url in self.peers:
                    client = url.replace(":2380", f":{CLIENT_PORT}")
                    urls = field(3, url.encode()) + field(4, client.encode())
                    header += field(2, field(1, number) + field(2, name.encode()) + urls)
                return header
        return None


class HeaderDecoder:
    """The HPACK decoder of one connection, from nghttp2, which libcurl depends on."""

    class Header(ctypes.Structure):
        _fields_ = (
            ("name", ctypes.c_void_p),
            ("value", ctypes.c_void_p),
            ("name_size", ctypes.c_size_t),
            ("value_size", ctypes.c_size_t),
            ("flags", ctypes.c_uint8),
        )

    FINAL, EMIT = 1, 2
    library = ctypes.PyDLL("libnghttp2.so.14")

    def __init__(self) -> None:
        self.state = ctypes.c_void_p()
        if self.library.nghttp2_hd_inflate_new(ctypes.byref(self.state)):
            raise MemoryError

    def close(self) -> None:
        self.library.nghttp2_hd_inflate_del(self.state)

    def path(self, block: bytes) -> str:
        header, flags, path = self.Header(), ctypes.c_int(), ""
        while not flags.value & self.FINAL:
            size = ctypes.c_size_t(len(block))
            used = self.library.nghttp2_hd_inflate_hd2(
                self.state, ctypes.byref(header), ctypes.byref(flags), block, size, 1
            )
            if used < 0:
                raise Failed(f"cannot decode the headers of a gRPC request: error {used}")
            if (
                flags.value & self.EMIT
                and ctypes.string_at(header.name, header.name_size) == b":path"
            ):
                path = ctypes.string_at(header.value, header.value_size).decode()
            block = block[used:]
        self.library.nghttp2_hd_inflate_end_headers(self.state)
        return path


def frame(kind: int, flags: int, stream: int, payload: bytes = b"") -> bytes:
    return len(payload).to_bytes(3) + struct.pack(">BBI", kind, flags, stream) + payload


def literal(name: bytes, value: bytes) -> bytes:
    return bytes([0, len(name)]) + name + bytes([len(value)]) + value


def grpc_response(stream: int, message: bytes | None) -> bytes:
    """Without a message, the status is UNIMPLEMENTED."""
    head = literal(b":status", b"200") + literal(b"content-type", b"application/grpc")
    status = literal(b"grpc-status", b"12" if message is None else b"0")
    body = b"" if message is None else frame(DATA, 0, stream, framed(message))
    end = frame(HEADERS, END_HEADERS | END_STREAM, stream, status)
    return frame(HEADERS, END_HEADERS, stream, head) + body + end


class FakeMembers:
    """Each namespace has one cluster."""

    def __init__(self) -> None:
        self.by_address: dict[str, Member] = {}
        # The agents' certificates, by namespace.
        self.contexts: dict[str, ssl.SSLContext] = {}
        # When the operator last read each cluster's member list, by namespace.
        self.probed: dict[str, float] = {}
        self.unsupported: Counter[str] = Counter()

    async def serve(self) -> None:
        def choose(socket: Any, host: str | None, _: object) -> None:
            socket.context = self.contexts[(host or "").split(".")[2]]

        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.verify_mode = ssl.CERT_REQUIRED
        context.sni_callback = choose
        await asyncio.start_server(self.agent, "0.0.0.0", AGENT_PORT, ssl=context, backlog=4096)
        server = await asyncio.start_server(self.member, "0.0.0.0", CLIENT_PORT, backlog=4096)
        await server.serve_forever()

    def respond(self, member: Member, path: bytes, request: Json) -> tuple[int, Json]:
        if path == b"/v1/observe":
            return 200, member.report()
        if path == b"/v1/trace":
            return 200, member.trace()
        member.serial = request["serial"]
        [(order, values)] = request["order"].items()
        result = member.execute(order, values)
        if result is None:
            self.unsupported[order] += 1
            return 501, {}
        return 200, result

    async def agent(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        member = self.by_address[writer.get_extra_info("sockname")[0]]
        try:
            while True:
                words = (await reader.readuntil(b"\r\n\r\n")).split()
                body = await reader.readexactly(int(words[words.index(b"Content-Length:") + 1]))
                status, result = self.respond(member, words[1], json.loads(body))
                text = json.dumps(result)
                writer.write(
                    f"HTTP/1.1 {status} -\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode()
                )
        except (asyncio.IncompleteReadError, OSError):
            return  # The operator has closed the connection.
        finally:
            writer.close()

    async def member(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        member = self.by_address[writer.get_extra_info("sockname")[0]]
        decoder = HeaderDecoder()
        methods: dict[int, str] = {}
        try:
            await reader.readexactly(PREFACE_SIZE)
            writer.write(frame(SETTINGS, 0, 0) + frame(WINDOW_UPDATE, 0, 0, (1 << 30).to_bytes(4)))
            while member.started:
                head = await reader.readexactly(9)
                kind, flags, stream = struct.unpack(">BBI", head[3:])
                payload = await reader.readexactly(int.from_bytes(head[:3]))
                if kind in (SETTINGS, PING) and not flags & ACK:
                    writer.write(frame(kind, ACK, 0, payload if kind == PING else b""))
                elif kind == HEADERS:
                    methods[stream] = decoder.path(payload).rpartition("/")[2]
                elif kind == DATA and flags & END_STREAM:
                    method = methods.pop(stream)
                    message = member.call(method)
                    if message is None:
                        self.unsupported[method] += 1
                    if method == "MemberList":
                        self.probed[member.namespace] = time.monotonic()
                    writer.write(grpc_response(stream, message))
        except (asyncio.IncompleteReadError, OSError):
            return  # The operator has closed the connection.
        finally:
            decoder.close()
            writer.close()
