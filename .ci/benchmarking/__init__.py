"""The parts of .ci/benchmark."""


class Failed(Exception):
    """A server or a load generator had an error, so there is no valid result."""
