#pragma once

// All return -ENOSYS on systems other than Linux.

/// Starts writing a file's dirty pages to its disk, without waiting. It makes nothing durable, and
/// a later fdatasync(2) still reports every write error.
int cwriteback_start(int fd);

/// Waits until the disk has the file's bytes before `end`. Returns 0 or a negative errno.
int cwriteback_await(int fd, long long end);

/// Copies up to `count` bytes at `offset` to the same offset of another file, inside the kernel.
/// XFS and Btrfs share the blocks instead. Returns the bytes copied, or a negative errno.
long long cwriteback_copy(int source, int target, long long offset, long long count);

/// Whether a path is on NFS. Returns 1, 0 or a negative errno.
int cwriteback_is_nfs(const char *path);
