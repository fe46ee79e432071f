#pragma once
#include <lmdb.h>
#include <sys/resource.h>
#include <time.h>

#if MDB_VERSION_MAJOR != 0
#error "etcd-member needs LMDB 0.9: other major versions cannot open its data files"
#endif

/// A monotonic clock that advances every few milliseconds, and takes nanoseconds to read.
static inline long clmdb_coarse_milliseconds(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/// How often the calling thread has waited for a mapped page to be read from a disk.
static inline long clmdb_major_faults(void) {
    const int thread = 1;  // RUSAGE_THREAD, which is declared only with _GNU_SOURCE
    struct rusage usage;
    return getrusage(thread, &usage) == 0 ? usage.ru_majflt : 0;
}

/// Reads a byte, although its value is not used.
static inline void clmdb_touch(const void *byte) { (void)*(const volatile char *)byte; }
