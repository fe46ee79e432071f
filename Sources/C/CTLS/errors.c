#include <openssl/crypto.h>
#include <openssl/err.h>
#include <stdio.h>

#include "internal.h"

static _Thread_local char message[256];

/// OpenSSL's exit handler would free its state under threads that still serve connections. Only
/// the process's first call into OpenSSL can disable it, and that call may be libcurl's.
__attribute__((constructor)) static void disable_exit_handler(void) {
    OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, NULL);
}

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
