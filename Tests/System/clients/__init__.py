"""The parts of Tests/System/test-clients."""

# The members' client ports, in the order in which clients list them. A peer port is one higher.
PORTS = (23000, 23003, 23006)
# Seconds for anything that must happen by itself.
TIMEOUT = 60
# Seconds between two calls of a client.
PAUSE = 0.5
# Written only before and after a situation, so that its watchers are idle in between.
IDLE_KEY = "/idle"
