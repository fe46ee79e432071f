#include <openssl/err.h>
#include <stdio.h>

#include "internal.h"

static _Thread_local char message[256];

const char *ctls_error(void) { return message; }

bool ctls_fail(const char *what, const char *reason) {
    snprintf(message, sizeof message, "%s%s%s", what, reason ? ": " : "", reason ? reason : "");
    // libcurl shares the thread's error queue.
    ERR_clear_error();
    return false;
}

bool ctls_fail_openssl(const char *what) {
    return ctls_fail(what, ERR_reason_error_string(ERR_peek_last_error()));
}
