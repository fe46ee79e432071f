#define _GNU_SOURCE
#include "CLinux.h"

#include <errno.h>
#include <grp.h>
#include <sys/fsuid.h>
#include <unistd.h>

int clinux_act_as(uint32_t user, uint32_t group, const uint32_t *groups, size_t count) {
    // Only root may set the groups, so a process that acts as another user returns to root first.
    if (setresuid(0, 0, 0) != 0 || setgroups(count, groups) != 0) return -errno;
    if (setresgid(group, group, 0) != 0 || setresuid(user, user, 0) != 0) return -errno;
    return 0;
}

struct clinux_file_user clinux_access_files_as(struct clinux_file_user next) {
    struct clinux_file_user previous;
    previous.user = (uint32_t)setfsuid(next.user);
    previous.group = (uint32_t)setfsgid(next.group);
    return previous;
}
