// One TLS connection. Its BIO reads from and writes to the caller's buffers, so that bytes are
// copied only into and out of OpenSSL's record buffer.
#include <openssl/err.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "config.h"

struct ctls_session {
    SSL *ssl;
    const struct ctls_config *config;
    char *server_name;
    /// Why the other side's certificate was refused.
    char *refusal;
    int cause;
    bool is_verified;

    /// The rest of the caller's buffers, during a call.
    const uint8_t *input;
    size_t input_size;
    uint8_t *output;
    size_t output_size;

    /// Output that had no room in the caller's buffer.
    uint8_t *pending;
    size_t pending_size;
    /// Bytes consumed since the last decrypted record.
    size_t held;
};

static int read_input(BIO *bio, char *bytes, size_t capacity, size_t *count) {
    struct ctls_session *session = BIO_get_data(bio);
    BIO_clear_retry_flags(bio);
    *count = capacity < session->input_size ? capacity : session->input_size;
    if (*count == 0) return BIO_set_retry_read(bio), 0;
    memcpy(bytes, session->input, *count);
    session->input += *count;
    session->input_size -= *count;
    session->held += *count;
    return 1;
}

static int write_output(BIO *bio, const char *bytes, size_t size, size_t *count) {
    struct ctls_session *session = BIO_get_data(bio);
    BIO_clear_retry_flags(bio);
    if (size > 0 && session->pending_size == 0 && size <= session->output_size) {
        memcpy(session->output, bytes, size);
        session->output += size;
        session->output_size -= size;
    } else if (size > 0) {
        uint8_t *grown = realloc(session->pending, session->pending_size + size);
        if (!grown) return 0;
        memcpy(grown + session->pending_size, bytes, size);
        session->pending = grown;
        session->pending_size += size;
    }
    *count = size;
    return 1;
}

static long control(BIO *bio, int command, long number, void *pointer) {
    (void)bio, (void)number, (void)pointer;
    return command == BIO_CTRL_FLUSH;
}

static BIO_METHOD *method;

static void create_method(void) {
    method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "ctls_session");
    if (!method) return;
    BIO_meth_set_read_ex(method, read_input);
    BIO_meth_set_write_ex(method, write_output);
    BIO_meth_set_ctrl(method, control);
}

static int cause_of_refusal(int error) {
    if (ctls_is_unknown_authority(error)) return CTLS_UNKNOWN_CA;
    if (error == X509_V_ERR_HOSTNAME_MISMATCH) return CTLS_WRONG_NAME;
    bool is_dated = error == X509_V_ERR_CERT_HAS_EXPIRED || error == X509_V_ERR_CERT_NOT_YET_VALID;
    return is_dated ? CTLS_EXPIRED : CTLS_OTHER_CAUSE;
}

int ctls_session_cause(struct ctls_session *session) { return session->cause; }

int ctls_session_verify(X509_STORE_CTX *chain, void *config) {
    SSL *ssl = X509_STORE_CTX_get_ex_data(chain, SSL_get_ex_data_X509_STORE_CTX_idx());
    struct ctls_session *session = SSL_get_app_data(ssl);
    if (ctls_config_accepts(config, chain, session->server_name)) {
        session->is_verified = session->config->verifies;
        return 1;
    }
    free(session->refusal);
    session->refusal = strdup(ctls_error());
    session->cause = cause_of_refusal(X509_STORE_CTX_get_error(chain));
    return 0;
}

/// SNI carries neither IP addresses nor a final dot.
static bool announce_name(SSL *ssl, const char *name) {
    if (!*name || ctls_is_ip_address(name)) return true;
    size_t length = strlen(name);
    char *host = strndup(name, name[length - 1] == '.' ? length - 1 : length);
    bool ok = host && SSL_set_tlsext_host_name(ssl, host);
    free(host);
    return ok;
}

struct ctls_session *ctls_session_create(struct ctls_config *config, const char *server_name) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, create_method);
    ERR_clear_error();
    struct ctls_session *session = calloc(1, sizeof *session);
    if (!session) return ctls_fail("out of memory", NULL), NULL;
    session->config = config;
    session->server_name = strdup(server_name);
    SSL *ssl = session->ssl = SSL_new(config->context);
    BIO *bio = ssl && method ? BIO_new(method) : NULL;
    if (bio) {
        BIO_set_data(bio, session);
        BIO_set_init(bio, 1);
        SSL_set_bio(ssl, bio, bio);
    }
    if (!bio || !session->server_name || !SSL_set_app_data(ssl, session) ||
        !announce_name(ssl, server_name)) {
        ctls_fail_openssl("OpenSSL rejected the session");
        ctls_session_free(session);
        return NULL;
    }
    config->is_server ? SSL_set_accept_state(ssl) : SSL_set_connect_state(ssl);
    return session;
}

void ctls_session_free(struct ctls_session *session) {
    SSL_free(session->ssl);
    free(session->server_name);
    free(session->refusal);
    free(session->pending);
    free(session);
}

static void explain_failure(struct ctls_session *session) {
    bool is_server = session->config->is_server;
    unsigned long error = ERR_peek_error();
    int reason = ERR_GET_LIB(error) == ERR_LIB_SSL ? ERR_GET_REASON(error) : 0;
    const char *text = ERR_reason_error_string(error);
    const char *alert = text && reason >= SSL_AD_REASON_OFFSET ? strstr(text, "alert ") : NULL;
    if (session->refusal) {
        ctls_fail(is_server ? "refused the client's certificate"
                            : "refused the server's certificate",
                  session->refusal);
    } else if (alert) {
        ctls_fail(is_server ? "the client " CTLS_SENT_ALERT : "the server " CTLS_SENT_ALERT,
                  alert + strlen("alert "));
    } else if (reason == SSL_R_WRONG_VERSION_NUMBER || reason == SSL_R_HTTP_REQUEST) {
        session->cause = CTLS_NO_TLS;
        ctls_fail(is_server ? "the client does not use TLS" : "the server does not use TLS", NULL);
    } else if (reason == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE) {
        ctls_fail("the client sent no certificate", NULL);
    } else {
        ctls_fail(text ? text : "unknown error in OpenSSL", NULL);
    }
}

/// SSL_get_error needs an empty queue, and this thread may have run other code. Looking costs less
/// than clearing.
static void clear_errors(void) {
    if (ERR_peek_error()) ERR_clear_error();
}

static void begin_input(struct ctls_session *session, const void *input, long count) {
    clear_errors();
    session->input = input;
    session->input_size = (size_t)count;
}

/// Returns the number of bytes consumed.
static long end_input(struct ctls_session *session, long count) {
    long consumed = count - (long)session->input_size;
    session->input = NULL;
    session->input_size = 0;
    return consumed;
}

struct ctls_step ctls_session_handshake(struct ctls_session *session, const void *input,
                                        long count) {
    begin_input(session, input, count);
    int result = SSL_do_handshake(session->ssl);
    struct ctls_step step = {.consumed = end_input(session, count), .is_done = result == 1};
    if (step.is_done) {
        session->held = 0;
        ERR_clear_error();
    } else if (SSL_get_error(session->ssl, result) != SSL_ERROR_WANT_READ) {
        step.has_failed = true;
        explain_failure(session);
    }
    return step;
}

long ctls_session_plaintext_limit(struct ctls_session *session, long count) {
    // OpenSSL does not read ahead, so it holds at most one incomplete record.
    size_t record = SSL3_RT_MAX_PLAIN_LENGTH;
    return count + (long)(session->held < record ? session->held : record);
}

static struct ctls_step unseal(struct ctls_session *session, const void *input, long count,
                               void *output, long capacity) {
    begin_input(session, input, count);
    struct ctls_step step = {0};
    size_t pending_before = session->pending_size;
    int error = SSL_ERROR_NONE;
    while (error == SSL_ERROR_NONE && session->input_size > 0) {
        size_t size = 0, room = (size_t)(capacity - step.produced);
        int result = SSL_read_ex(session->ssl, (uint8_t *)output + step.produced, room, &size);
        error = SSL_get_error(session->ssl, result);
        if (result == 1) session->held = 0;
        step.produced += (long)size;
    }
    step.consumed = end_input(session, count);
    step.is_done = error == SSL_ERROR_ZERO_RETURN;
    if (!step.is_done && error != SSL_ERROR_NONE && error != SSL_ERROR_WANT_READ) {
        step.has_failed = true;
        explain_failure(session);
    } else if (session->pending_size > pending_before &&
               SSL_version(session->ssl) == TLS1_2_VERSION) {
        // OpenSSL declines with a warning. A peer could request those without ever reading them.
        step.has_failed = true;
        ctls_fail("renegotiation is not supported", NULL);
    }
    return step;
}

static struct ctls_step seal(struct ctls_session *session, const void *input, long count,
                             void *output, long capacity) {
    clear_errors();
    session->output = output;
    session->output_size = (size_t)capacity;
    size_t consumed = 0;
    bool ok = count == 0 || SSL_write_ex(session->ssl, input, (size_t)count, &consumed) == 1;
    if (!ok) explain_failure(session);
    long produced = capacity - (long)session->output_size;
    session->output = NULL;
    session->output_size = 0;
    return (struct ctls_step){.consumed = (long)consumed, .produced = produced, .has_failed = !ok};
}

struct ctls_step ctls_session_transform(struct ctls_session *session, bool is_encrypting,
                                        const void *input, long count, void *output,
                                        long capacity) {
    return (is_encrypting ? seal : unseal)(session, input, count, output, capacity);
}

void ctls_session_close(struct ctls_session *session) {
    ERR_clear_error();
    // It fails only if the session has already failed, which the caller was told.
    SSL_shutdown(session->ssl);
    ERR_clear_error();
}

long ctls_session_pending(struct ctls_session *session) { return (long)session->pending_size; }

long ctls_session_take(struct ctls_session *session, void *output) {
    size_t size = session->pending_size;
    if (size > 0) memcpy(output, session->pending, size);
    free(session->pending);
    session->pending = NULL;
    session->pending_size = 0;
    return (long)size;
}

X509 *ctls_session_peer(struct ctls_session *session) {
    // Until the handshake is complete, the other side has not proven that it has the key.
    bool is_proven = session->is_verified && SSL_is_init_finished(session->ssl);
    return is_proven ? SSL_get0_peer_certificate(session->ssl) : NULL;
}

X509 *ctls_session_peer_authority(struct ctls_session *session) {
    if (!ctls_session_peer(session)) return NULL;
    STACK_OF(X509) *path = SSL_get0_verified_chain(session->ssl);
    return path ? sk_X509_value(path, sk_X509_num(path) - 1) : NULL;
}

char *ctls_session_protocol(struct ctls_session *session) {
    const unsigned char *name;
    unsigned size;
    SSL_get0_alpn_selected(session->ssl, &name, &size);
    return size > 0 ? OPENSSL_strndup((const char *)name, size) : NULL;
}
