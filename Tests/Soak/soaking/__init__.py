"""The parts of Tests/Soak/soak."""

USERS = ("red", "green", "blue")
# In seconds.
FLUSH_INTERVAL, BACKUP_INTERVAL = 2, 30
