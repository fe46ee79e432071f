#include "CLinux.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

static const char *marker_path, *last_words;
static int exit_code;

static void on_bus_error(int number, siginfo_t *info, void *context) {
    // The handler has been reset, so any other cause ends the process as usual.
    if (info->si_code != BUS_ADRERR) {
        raise(number);
        return;
    }
    // The process ends in any case, and has nowhere to report a failure.
    if (open(marker_path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600) < 0) errno = 0;
    if (write(STDERR_FILENO, last_words, strlen(last_words)) < 0) errno = 0;
    _exit(exit_code);
}

void clinux_exit_on_unreadable_page(const char *marker, const char *message, int code) {
    marker_path = strdup(marker);
    last_words = strdup(message);
    exit_code = code;
    struct sigaction action = {.sa_sigaction = on_bus_error, .sa_flags = SA_SIGINFO | SA_RESETHAND};
    sigaction(SIGBUS, &action, NULL);
}
