"""The first process in a test's namespaces: prepares them, and runs its arguments."""

import json
import os
import re
import subprocess
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

# Where the tests ask the first, second and third member for their failpoints.
FAILPOINT_PORTS = (12381, 22381, 32381)
NO_ROUTE = "etcd-suites: attempts to reach an address outside loopback:"


class NoFailpoints(BaseHTTPRequestHandler):
    """Serves an empty list of failpoints, as etcd-member has none.

    Without a list, the exploratory scenarios are skipped. With this one, they choose among the
    faults that need no failpoint.
    """

    def do_GET(self) -> None:
        self.send_response(200)
        self.end_headers()


def unroutable() -> int:
    """How often the kernel found no route in this network namespace."""
    names, values = (line.split() for line in Path("/proc/net/snmp").read_text().splitlines()[:2])
    count = int(values[names.index("OutNoRoutes")])
    if (ipv6 := Path("/proc/net/snmp6")).exists():
        words = ipv6.read_text().split()
        count += int(words[words.index("Ip6OutNoRoutes") + 1])
    return count


def run_test(command: list[str], stop_at: list[str], log: Path) -> int:
    """Kills the test once its log matches one of the regular expressions."""
    with subprocess.Popen(command) as test:
        while stop_at and test.poll() is None:
            time.sleep(1)
            text = log.read_text(errors="replace")
            if any(re.search(pattern, text) for pattern in stop_at):
                test.kill()
        return test.wait()


def main() -> int:
    if os.getpid() != 1 or Path("/proc/net/route").read_text().splitlines()[1:]:
        sys.exit(
            "etcd-suites: init.py needs new PID and network namespaces; "
            "run Tests/System/etcd-suites"
        )
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    # Keep name lookups on loopback too.
    Path("resolv.conf").write_text("nameserver 127.0.0.1\n")
    if Path("/etc/resolv.conf").exists():
        subprocess.run(["mount", "--bind", "resolv.conf", "/etc/resolv.conf"], check=True)
    if "LIST_NO_FAILPOINTS" in os.environ:
        for port in FAILPOINT_PORTS:
            server = HTTPServer(("127.0.0.1", port), NoFailpoints)
            threading.Thread(target=server.serve_forever, daemon=True).start()
    stop_at = json.loads(os.environ.get("STOP_AT", "[]"))
    status = run_test(sys.argv[1:], stop_at, Path("/proc/self/fd/1"))
    if count := unroutable():
        print(f"\n{NO_ROUTE} {count}")
    return status


if __name__ == "__main__":
    sys.exit(main())
