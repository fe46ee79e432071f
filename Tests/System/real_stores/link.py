"""The network between the operator and the proxy."""

import contextlib
import socket
import threading
from dataclasses import dataclass


@dataclass
class Connection:
    client: socket.socket
    server: socket.socket
    is_frozen: bool = False

    def forward(self, source: socket.socket, sink: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 18):
                if not self.is_frozen:
                    sink.sendall(data)
        if not self.is_frozen:
            self.close()

    def close(self) -> None:
        for end in (self.client, self.server):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)


class Link:
    def __init__(self, port: int, target: int) -> None:
        self.listener, self.target = socket.create_server(("127.0.0.1", port)), target
        self.connections: list[Connection] = []
        # New connections are closed at once.
        self.is_down = False
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        while True:
            client, server = self.listener.accept()[0], socket.socket()
            if self.is_down or server.connect_ex(("127.0.0.1", self.target)):
                client.close()
                server.close()
                continue
            connection = Connection(client, server)
            self.connections.append(connection)
            for ends in ((client, server), (server, client)):
                threading.Thread(target=connection.forward, args=ends, daemon=True).start()

    def drop(self) -> None:
        for connection in list(self.connections):
            connection.close()

    def freeze(self) -> None:
        """The open connections stay silent for ever, as if a balancer had forgotten them."""
        for connection in list(self.connections):
            connection.is_frozen = True
