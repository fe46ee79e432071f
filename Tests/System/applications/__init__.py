"""The parts of Tests/System/test-applications."""

# Seconds that an application gets to work again by itself.
TIMEOUT = 90
# Seconds for a process to start or for the operator to finish a task, even on a loaded machine.
SETUP_TIMEOUT = 300
