"""Counts the connections that a client opens, without standing between it and the members."""

import socket

from .client import Trial

SYN_ACK = 0x12


def count_connections(trial: Trial) -> None:
    """Never returns. A connected raw socket gets a copy of each packet from that address."""
    with socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_TCP) as packets:
        packets.connect((trial.host, 0))
        while True:
            packet = packets.recv(80)
            ip_header_bytes = 4 * (packet[0] & 15)
            if packet[ip_header_bytes + 13] & SYN_ACK == SYN_ACK:
                trial.tally.connections += 1
