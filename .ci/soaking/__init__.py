"""The parts of .ci/soak."""

USERS = ("red", "green", "blue")
# In seconds.
FLUSH_INTERVAL, BACKUP_INTERVAL = 2, 30
