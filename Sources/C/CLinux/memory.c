#include "CLinux.h"

#include <malloc.h>
#include <pthread.h>
#include <stdlib.h>

// Requests, responses and batches are smaller than these, so their pages are reused.
enum { MMAP_THRESHOLD = 16 << 20, TRIM_THRESHOLD = 64 << 20 };

static bool retains;

void clinux_limit_arenas(int count) {
    mallopt(M_ARENA_MAX, count);
}

void clinux_unmap_large_blocks(void) {
    // This is the default. Setting it keeps glibc from raising it to the largest block freed so far.
    mallopt(M_MMAP_THRESHOLD, 128 << 10);
}

void clinux_retain_free_memory(void) {
    // Either setting ends glibc's adjustment of both, so set both or neither.
    retains = mallopt(M_MMAP_THRESHOLD, MMAP_THRESHOLD) == 1 &&
              mallopt(M_TRIM_THRESHOLD, TRIM_THRESHOLD) == 1;
}

void clinux_retain_only_below(int size) {
    if (retains) mallopt(M_MMAP_THRESHOLD, size);
}

void clinux_trim_own_arena(void) {
    // The threshold belongs to the whole process.
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    if (!retains) return;
    pthread_mutex_lock(&lock);
    // malloc_trim skips the top of a thread's arena. Only freeing 64 KiB or more there shrinks it.
    mallopt(M_TRIM_THRESHOLD, 0);
    void *volatile block = malloc(64 << 10);
    free(block);
    mallopt(M_TRIM_THRESHOLD, TRIM_THRESHOLD);
    pthread_mutex_unlock(&lock);
}

void clinux_release_free_memory(void) {
    if (!retains) return;
    clinux_trim_own_arena();
    malloc_trim(0);
}
