#define _GNU_SOURCE
#include "CWriteback.h"

#include <errno.h>
#include <fcntl.h>

#ifdef __linux__

int cwriteback_start(int fd) {
    return sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE) < 0 ? -errno : 0;
}

int cwriteback_await(int fd, long long end) {
    const unsigned flags =
        SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
    return sync_file_range(fd, 0, end, flags) != 0 ? -errno : 0;
}

#else

int cwriteback_start(int fd) { return -ENOSYS; }

int cwriteback_await(int fd, long long end) { return -ENOSYS; }

#endif
