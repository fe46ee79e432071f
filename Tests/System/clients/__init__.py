"""The parts of Tests/System/test-clients."""

from ipaddress import IPv4Network

# The members' client ports, in the order in which clients list them. A peer port is one higher.
PORTS = (23000, 23003, 23006)
# Each client reaches the members at one of these addresses, which tells its packets from others.
CLIENT_HOSTS = IPv4Network("127.0.1.0/24")
# Seconds for anything that must happen by itself.
TIMEOUT = 60
# Seconds between two calls of a client.
PAUSE = 0.5
# Most situations do not write it, so its watchers are idle until they are over.
WATCHED_KEY = "/idle"
