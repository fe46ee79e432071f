// Steps the wall clock of a process, and the modification times that it reads. Monotonic time and
// the length of every timeout stay real.
//
// STEPS names the file that clock.py writes: the real time of each step, and the offset since.
// A file's time gets the offset that applied when the file was written, so files age.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#define NEXT(name) \
    ({ \
        static __typeof__(name) *next; \
        if (!next) next = dlsym(RTLD_NEXT, #name); \
        next; \
    })

// The kernel's time for files lags by up to a tick. Processes step this many nanoseconds after
// files, so that a file that is written after a step is never days old.
#define LAG 50000000

// Ascending. An entry that is not used yet has INT64_MAX.
static const volatile struct {
    int64_t nanoseconds, offset;
} *steps;

__attribute__((constructor)) static void map_steps(void) {
    int file = open(STEPS, O_RDONLY | O_CLOEXEC);
    void *mapped = mmap(NULL, lseek(file, 0, SEEK_END), PROT_READ, MAP_SHARED, file, 0);
    if (mapped == MAP_FAILED) abort();
    close(file);
    steps = mapped;
}

static int64_t offset_at(struct timespec real, int64_t lag) {
    int64_t nanoseconds = real.tv_sec * 1000000000 + real.tv_nsec - lag, offset = 0;
    for (int index = 0; steps && steps[index].nanoseconds <= nanoseconds; index++) {
        offset = steps[index].offset;
    }
    return offset;
}

int clock_gettime(clockid_t clock, struct timespec *now) {
    int result = NEXT(clock_gettime)(clock, now);
    if (result == 0 && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)) {
        now->tv_sec += offset_at(*now, LAG);
    }
    return result;
}

int gettimeofday(struct timeval *restrict result, void *restrict zone) {
    (void)zone;
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    TIMESPEC_TO_TIMEVAL(result, &now);
    return 0;
}

time_t time(time_t *result) {
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    if (result) *result = now.tv_sec;
    return now.tv_sec;
}

// The kernel compares a deadline with the real clock. One on the monotonic clock is far smaller.
static struct timespec real_deadline(struct timespec deadline) {
    struct timespec now;
    NEXT(clock_gettime)(CLOCK_REALTIME, &now);
    if (deadline.tv_sec > now.tv_sec / 2) deadline.tv_sec -= offset_at(now, LAG);
    return deadline;
}

int sem_timedwait(sem_t *restrict semaphore, const struct timespec *restrict deadline) {
    struct timespec real = real_deadline(*deadline);
    return NEXT(sem_timedwait)(semaphore, &real);
}

int pthread_cond_timedwait(pthread_cond_t *restrict condition, pthread_mutex_t *restrict mutex,
                           const struct timespec *restrict deadline) {
    struct timespec real = real_deadline(*deadline);
    return NEXT(pthread_cond_timedwait)(condition, mutex, &real);
}

static int stepped(int result, struct stat *status) {
    if (result == 0) status->st_mtim.tv_sec += offset_at(status->st_mtim, 0);
    return result;
}

int stat(const char *restrict path, struct stat *restrict status) {
    return stepped(NEXT(stat)(path, status), status);
}

int lstat(const char *restrict path, struct stat *restrict status) {
    return stepped(NEXT(lstat)(path, status), status);
}

int fstat(int file, struct stat *status) { return stepped(NEXT(fstat)(file, status), status); }
