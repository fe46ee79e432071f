"""Blocks packets in a run's network namespace."""

from benchmarking.commands import run

from . import CLIENT_HOSTS, PORTS


def set_up_loopback() -> None:
    """Moves the rule for local addresses back. Otherwise no other rule would apply to them."""
    run("ip", "link", "set", "lo", "up")
    run("ip", "rule", "add", "preference", "1000", "lookup", "local")
    run("ip", "rule", "delete", "preference", "0")


def rule(verb: str, port: int, *selectors: str) -> None:
    selectors += ("ipproto", "tcp", "dport", str(port))
    run("ip", "rule", verb, "preference", "1", *selectors, "blackhole")


def isolate(port: int) -> None:
    """Cuts a member off from its peers, but not from clients."""
    rule("add", port + 1)
    for other in PORTS:
        rule("add", other + 1, "uidrange", f"{port}-{port}")


def hide_from_clients(ports: tuple[int, ...], is_hidden: bool) -> None:
    for port in ports:
        rule("add" if is_hidden else "delete", port, "to", str(CLIENT_HOSTS))


def silence(port: int) -> None:
    """Isolates a member, and drops its clients' packets with no error for the sender."""
    isolate(port)
    chain = f"type filter hook input priority 0; tcp dport {port} drop; tcp sport {port} drop;"
    run("nft", "--file", "-", text=f"table inet dead {{\nchain input {{ {chain} }}\n}}\n")
