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

static void fail(const char *action, const char *path) {
    fprintf(stderr, "cannot %s %s: %s\n", action, path, strerror(errno));
    exit(1);
}

int main(int argc, char **argv) {
    char temporary[PATH_MAX];
    if (argc != 3 || snprintf(temporary, PATH_MAX, "%s.tmp", argv[2]) >= PATH_MAX) {
        fputs("usage: copy-executable SOURCE TARGET\n", stderr);
        return 2;
    }
    FILE *source = fopen(argv[1], "rb");
    if (!source) fail("open", argv[1]);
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
