#define _GNU_SOURCE
#include "CWriteback.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#ifdef __linux__

#include <sys/vfs.h>

int cwriteback_start(int fd) {
    return sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE) < 0 ? -errno : 0;
}

int cwriteback_await(int fd, long long end) {
    const unsigned flags =
        SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
    return sync_file_range(fd, 0, end, flags) != 0 ? -errno : 0;
}

long long cwriteback_copy(int source, int target, long long offset, long long count) {
    off64_t from = offset, to = offset;
    const ssize_t copied = copy_file_range(source, &from, target, &to, (size_t)count, 0);
    return copied < 0 ? -errno : copied;
}

int cwriteback_is_nfs(const char *path) {
    const unsigned long nfs_super_magic = 0x6969;
    struct statfs info;
    if (statfs(path, &info) != 0) return -errno;
    return (unsigned long)info.f_type == nfs_super_magic;
}

#else

int cwriteback_is_nfs(const char *path) { return -ENOSYS; }

long long cwriteback_copy(int source, int target, long long offset, long long count) {
    return -ENOSYS;
}

int cwriteback_start(int fd) { return -ENOSYS; }

int cwriteback_await(int fd, long long end) { return -ENOSYS; }

#endif
