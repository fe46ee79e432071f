#ifndef CLINUX_H
#define CLINUX_H

// What Linux offers and Swift's Glibc module does not show: pidfd, epoll, eventfd, spawning into a
// session of its own, peer credentials, and a hash. Every function returns 0 or a value >= 0, or
// -errno.

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/// A descriptor, close-on-exec, that stands for exactly this process and becomes readable when it
/// has ended.
int clinux_pidfd_open(int32_t pid);

/// Signals the process and nobody who got its number later. -ESRCH when it has ended.
int clinux_pidfd_signal(int pidfd, int signal);

/// How a process ended, once it has.
struct clinux_exit {
    bool by_signal;
    int32_t value;
};

/// Takes the exit of a child, without waiting. 1: taken; 0: it has not ended; -ECHILD: no child.
int clinux_pidfd_reap(int pidfd, struct clinux_exit *result);

/// Starts a program as the leader of a session of its own, with empty signal mask, default signal
/// actions, /dev/null as standard input, `output` (a descriptor) as standard output and error, and
/// no other descriptor. Returns the process id.
int clinux_spawn(const char *path, char *const arguments[], char *const environment[], int output);

/// Gives every thread of a process that root started this real and effective user, and these
/// groups. The saved IDs stay root's, but a program that the process executes does not inherit
/// them.
int clinux_act_as(uint32_t user, uint32_t group, const uint32_t *groups, size_t count);

struct clinux_file_user {
    uint32_t user;
    uint32_t group;
};

/// Sets the user and group with which this thread accesses files, and returns the previous ones.
struct clinux_file_user clinux_access_files_as(struct clinux_file_user next);

/// An epoll instance, close-on-exec.
int clinux_epoll_create(void);
/// Reports descriptor `fd` once when it becomes readable; `key` comes back from the wait.
int clinux_epoll_watch(int epoll, int fd, uint64_t key);
int clinux_epoll_rearm(int epoll, int fd, uint64_t key);
int clinux_epoll_forget(int epoll, int fd);
/// Waits for at most `count` reports and writes their keys. Interrupted waits give 0.
int clinux_epoll_wait(int epoll, uint64_t *keys, int count, int timeout_ms);

/// A counter that becomes readable when `clinux_eventfd_signal` was called.
int clinux_eventfd_create(void);
int clinux_eventfd_signal(int fd);

/// A pipe, close-on-exec: its reading end, which never waits, and its writing end. 0, or -errno.
int clinux_pipe(int *reading, int *writing);

/// inotify, non-blocking and close-on-exec.
int clinux_inotify_create(void);

/// Has disks see to a thread, and to those that it starts, after all others.
int clinux_last_io(int32_t thread);

/// From now on nothing that this process writes, nor what those write that it starts, waits for a
/// disk: fsync(2) and its like succeed and do nothing. There is no way back.
int clinux_skip_syncs(void);

/// Lets this process, and those that it starts, have as many descriptors as the system allows it.
int clinux_raise_descriptors(void);

/// Makes all threads share so many malloc arenas. By default there are eight for each core, and
/// work that moves between threads leaves free memory in all of them.
void clinux_limit_arenas(int count);
/// Makes free(3) return each large block to the system at once.
void clinux_unmap_large_blocks(void);

/// Makes malloc keep freed memory for reuse instead of unmapping it and faulting it in again. Call
/// it before starting threads.
void clinux_retain_free_memory(void);
/// Keeps only blocks below this size, which must be at most 16 MiB.
void clinux_retain_only_below(int size);
/// Returns the memory kept that way to the system. Of the free space at the top of each thread's
/// arena, only the caller's is returned.
void clinux_release_free_memory(void);
/// Returns only the free space at the top of the caller's arena.
void clinux_trim_own_arena(void);

/// Makes a failed read of a mapped file create the file `marker`, print the message and exit.
void clinux_exit_on_unreadable_page(const char *marker, const char *message, int code);

/// 0: somebody listens on the Unix socket of this path. -EAGAIN: somebody does, and takes no
/// connections. -EACCES: this user may not ask. Else nobody does.
int clinux_unix_listener(const char *path);

/// What the socket option below gives: who is at the other end of a Unix socket.
struct clinux_credentials {
    int32_t pid;
    uint32_t uid;
    uint32_t gid;
};
enum { CLINUX_PEER_CREDENTIALS = 17 };  // SO_PEERCRED

#endif
