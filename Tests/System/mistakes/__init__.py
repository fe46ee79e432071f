"""The parts of Tests/System/test-mistakes."""

# The clusters' timers, in seconds.
UNHEALTHY_AFTER, REPLACE_AFTER = 5, 20
# Seconds for anything that must happen by itself.
TIMEOUT = 90
