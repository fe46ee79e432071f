#pragma once

// Both return -ENOSYS on systems other than Linux.

/// Starts writing a file's dirty pages to its disk, without waiting. It makes nothing durable, and
/// a later fdatasync(2) still reports every write error.
int cwriteback_start(int fd);

/// Waits until the disk has the file's bytes before `end`. Returns 0 or a negative errno.
int cwriteback_await(int fd, long long end);
