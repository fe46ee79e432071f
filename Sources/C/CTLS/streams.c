#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "internal.h"

struct ctls_stream {
    int fd;
    /// NULL for plaintext.
    SSL *ssl;
    /// OpenSSL forbids sending close_notify after a fatal error.
    bool is_broken;
    int64_t deadline_ms;
    sigset_t previous_signals;
};

/// OpenSSL's exit handler would free its state under threads that still serve connections. Only
/// the process's first call into OpenSSL can disable it, and that call may be libcurl's.
__attribute__((constructor)) static void disable_exit_handler(void) {
    OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, NULL);
}

/// OpenSSL checks the extended key usage only of certificates that have one.
static int require_client_usage(int is_verified, X509_STORE_CTX *chain) {
    if (!is_verified || X509_STORE_CTX_get_error_depth(chain) > 0) return is_verified;
    X509 *client = X509_STORE_CTX_get_current_cert(chain);
    if ((X509_get_extension_flags(client) & EXFLAG_XKUSAGE) &&
        (X509_get_extended_key_usage(client) & XKU_SSL_CLIENT)) {
        return 1;
    }
    X509_STORE_CTX_set_error(chain, X509_V_ERR_INVALID_PURPOSE);
    return 0;
}

SSL_CTX *ctls_context_create(const char *authority_pem, const char *certificate_pem,
                             const char *key_pem) {
    X509 *authority = ctls_parse_certificate(authority_pem);
    X509 *certificate = NULL;
    EVP_PKEY *key = NULL;
    SSL_CTX *context = NULL;
    if (!authority) {
        ctls_fail("the CA certificate is not valid PEM", NULL);
    } else if (ctls_parse_pair(certificate_pem, key_pem, &certificate, &key)) {
        // A new context trusts nothing, not even the system's CAs. Without session tickets every
        // connection presents its certificate.
        context = SSL_CTX_new(TLS_server_method());
        if (context && SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) &&
            SSL_CTX_set_num_tickets(context, 0) && SSL_CTX_use_certificate(context, certificate) &&
            SSL_CTX_use_PrivateKey(context, key) &&
            X509_STORE_add_cert(SSL_CTX_get_cert_store(context), authority)) {
            SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT,
                               require_client_usage);
        } else {
            ctls_fail_openssl("OpenSSL rejected the configuration");
            SSL_CTX_free(context);
            context = NULL;
        }
    }
    X509_free(authority);
    X509_free(certificate);
    EVP_PKEY_free(key);
    return context;
}

void ctls_context_free(SSL_CTX *context) { SSL_CTX_free(context); }

static sigset_t broken_pipe(void) {
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGPIPE);
    return signals;
}

struct ctls_stream *ctls_stream_create(int fd, SSL_CTX *context) {
    struct ctls_stream *stream = calloc(1, sizeof *stream);
    SSL *ssl = context ? SSL_new(context) : NULL;
    if (!stream || (context && !(ssl && SSL_set_fd(ssl, fd)))) {
        ctls_fail("out of memory", NULL);
        SSL_free(ssl);
        free(stream);
        return NULL;
    }
    stream->fd = fd;
    stream->ssl = ssl;
    // OpenSSL writes without MSG_NOSIGNAL.
    sigset_t signals = broken_pipe();
    pthread_sigmask(SIG_BLOCK, &signals, &stream->previous_signals);
    return stream;
}

void ctls_stream_free(struct ctls_stream *stream) {
    if (stream->ssl && !stream->is_broken && SSL_is_init_finished(stream->ssl)) {
        SSL_shutdown(stream->ssl);
    }
    SSL_free(stream->ssl);
    ERR_clear_error();
    // Discard a pending SIGPIPE, which unblocking would deliver.
    sigset_t signals = broken_pipe();
    while (sigtimedwait(&signals, NULL, &(struct timespec){0}) > 0 || errno == EINTR) errno = 0;
    pthread_sigmask(SIG_SETMASK, &stream->previous_signals, NULL);
    free(stream);
}

static int64_t now_ms(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

void ctls_set_deadline(struct ctls_stream *stream, int seconds) {
    stream->deadline_ms = now_ms() + (int64_t)seconds * 1000;
}

/// After a call that returned `result` <= 0, waits until it is worth repeating. `events` is what
/// a plaintext call waits for.
static bool await_retry(struct ctls_stream *stream, long result, short events) {
    if (stream->ssl) {
        int error = SSL_get_error(stream->ssl, (int)result);
        if (error != SSL_ERROR_WANT_READ && error != SSL_ERROR_WANT_WRITE) {
            stream->is_broken = error != SSL_ERROR_ZERO_RETURN;
            long verdict = SSL_get_verify_result(stream->ssl);
            if (verdict == X509_V_OK) return ctls_fail_openssl("connection closed");
            return ctls_fail("client certificate refused", X509_verify_cert_error_string(verdict));
        }
        events = error == SSL_ERROR_WANT_READ ? POLLIN : POLLOUT;
    } else if (result == 0 || (errno != EAGAIN && errno != EINTR)) {
        return ctls_fail("connection closed", NULL);
    }
    int64_t remaining = stream->deadline_ms - now_ms();
    if (remaining <= 0) return ctls_fail("timed out", NULL);
    struct pollfd wanted = {.fd = stream->fd, .events = events};
    return poll(&wanted, 1, (int)remaining) >= 0 || errno == EINTR ||
           ctls_fail("poll failed", strerror(errno));
}

bool ctls_handshake(struct ctls_stream *stream) {
    if (!stream->ssl) return ctls_fail("the stream is plaintext", NULL);
    // SSL_get_error needs an empty queue, and this thread may have run other code.
    ERR_clear_error();
    for (;;) {
        int result = SSL_accept(stream->ssl);
        if (result == 1) return true;
        if (!await_retry(stream, result, POLLIN)) return false;
    }
}

int ctls_read(struct ctls_stream *stream, uint8_t *bytes, int capacity) {
    for (;;) {
        long result = stream->ssl ? SSL_read(stream->ssl, bytes, capacity)
                                  : read(stream->fd, bytes, (size_t)capacity);
        if (result > 0) return (int)result;
        if (!await_retry(stream, result, POLLIN)) return 0;
    }
}

bool ctls_write(struct ctls_stream *stream, const uint8_t *bytes, long count) {
    enum { chunk_limit = 1 << 20 };
    while (count > 0) {
        int size = count < chunk_limit ? (int)count : chunk_limit;
        long result = stream->ssl ? SSL_write(stream->ssl, bytes, size)
                                  : write(stream->fd, bytes, (size_t)size);
        if (result > 0) {
            bytes += result;
            count -= result;
        } else if (!await_retry(stream, result, POLLOUT)) {
            return false;
        }
    }
    return true;
}
