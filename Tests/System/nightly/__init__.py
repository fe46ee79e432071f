"""The implementation of .ci/nightly."""
