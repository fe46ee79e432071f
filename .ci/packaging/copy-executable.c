// Copies an executable: copy-executable SOURCE TARGET
//
// A member's init container runs this in etcd's image, which has neither a shell nor a C library.
// So it is linked statically.
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static void fail(const char *action, const char *path) {
    fprintf(stderr, "cannot %s %s: %s\n", action, path, strerror(errno));
    exit(1);
}

// Whether the file at `path` is executable and has the content of `source`.
static int is_copy(FILE *source, const char *path) {
    FILE *other = access(path, X_OK) == 0 ? fopen(path, "rb") : NULL;
    if (!other) return 0;
    static char left[1 << 16], right[sizeof left];
    size_t count;
    int same;
    do {
        count = fread(left, 1, sizeof left, source);
        same = fread(right, 1, sizeof right, other) == count && memcmp(left, right, count) == 0;
    } while (same && count > 0);
    same = same && !ferror(source) && !ferror(other);
    fclose(other);
    rewind(source);
    return same;
}

int main(int argc, char **argv) {
    char temporary[PATH_MAX];
    if (argc != 3 || snprintf(temporary, PATH_MAX, "%s.tmp", argv[2]) >= PATH_MAX) {
        fputs("usage: copy-executable SOURCE TARGET\n", stderr);
        return 2;
    }
    FILE *source = fopen(argv[1], "rb");
    if (!source) fail("open", argv[1]);
    // The volume may be full, which must not keep the Pod from starting again.
    if (is_copy(source, argv[2])) return 0;
    FILE *copy = fopen(temporary, "wb");
    if (!copy) fail("create", temporary);

    char buffer[1 << 16];
    size_t count;
    while ((count = fread(buffer, 1, sizeof buffer, source)) > 0) {
        if (fwrite(buffer, 1, count, copy) != count) fail("write", temporary);
    }
    if (ferror(source)) fail("read", argv[1]);
    if (fclose(copy) != 0) fail("write", temporary);
    if (chmod(temporary, 0755) != 0) fail("set the mode of", temporary);
    // An init container may run again, and a running executable cannot be overwritten.
    if (rename(temporary, argv[2]) != 0) fail("replace", argv[2]);
    return 0;
}
