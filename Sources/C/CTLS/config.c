// The versions, ciphers, protocols and identity of one side.
#include "config.h"

#include <openssl/err.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static int select_protocol(SSL *ssl, const unsigned char **chosen, unsigned char *chosen_size,
                           const unsigned char *offered, unsigned offered_size, void *argument) {
    (void)ssl;
    const struct ctls_config *config = argument;
    // Without a common protocol the handshake goes on, as for a client that offers none.
    bool is_found = config->protocols_size > 0 && offered_size > 0 &&
                    SSL_select_next_proto((unsigned char **)chosen, chosen_size, config->protocols,
                                          config->protocols_size, offered,
                                          offered_size) == OPENSSL_NPN_NEGOTIATED;
    return is_found ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_NOACK;
}

struct ctls_config *ctls_config_create(bool is_server, bool allows_tls12, bool allows_tls13) {
    ERR_clear_error();
    struct ctls_config *config = calloc(1, sizeof *config);
    if (!config) return ctls_fail("out of memory", NULL), NULL;
    SSL_CTX *context = SSL_CTX_new(is_server ? TLS_server_method() : TLS_client_method());
    config->context = context;
    config->is_server = is_server;
    config->revocations = sk_X509_CRL_new_null();
    config->common_names = sk_OPENSSL_STRING_new_null();
    config->hosts = sk_OPENSSL_STRING_new_null();
    bool ok =
        context && config->revocations && config->common_names && config->hosts &&
        SSL_CTX_set_min_proto_version(context, allows_tls12 ? TLS1_2_VERSION : TLS1_3_VERSION) &&
        SSL_CTX_set_max_proto_version(context, allows_tls13 ? TLS1_3_VERSION : TLS1_2_VERSION) &&
        SSL_CTX_set_cipher_list(context, "ECDHE+AES128+AESGCM:ECDHE+AESGCM:ECDHE+CHACHA20") &&
        SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:"
                                          "TLS_CHACHA20_POLY1305_SHA256") &&
        SSL_CTX_set_num_tickets(context, 0);
    if (!ok) {
        ctls_fail_openssl("OpenSSL rejected the configuration");
        ctls_config_free(config);
        return NULL;
    }
    SSL_CTX_set_security_level(context, ctls_security_level);
    // A resumed session would skip verification, and so outlast a revocation or a change of CAs.
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_options(context, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION |
                                     SSL_OP_NO_COMPRESSION | SSL_OP_CIPHER_SERVER_PREFERENCE);
    SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
    SSL_CTX_set_cert_verify_callback(context, ctls_session_verify, config);
    // A client always runs the callback, which decides whether the chain matters.
    SSL_CTX_set_verify(context, is_server ? SSL_VERIFY_NONE : SSL_VERIFY_PEER, NULL);
    if (is_server) SSL_CTX_set_alpn_select_cb(context, select_protocol, config);
    return config;
}

void ctls_config_free(struct ctls_config *config) {
    SSL_CTX_free(config->context);
    sk_X509_CRL_pop_free(config->revocations, X509_CRL_free);
    sk_OPENSSL_STRING_pop_free(config->common_names, ctls_text_free);
    sk_OPENSSL_STRING_pop_free(config->hosts, ctls_text_free);
    free(config);
}

/// OpenSSL's name for a suite, or NULL.
static const char *cipher_name(const char *name, size_t length) {
    // etcd also accepts the ChaCha20 suites without their hash.
    bool is_short = length > 8 && strncmp(name + length - 8, "POLY1305", 8) == 0;
    char standard[128];
    snprintf(standard, sizeof standard, "%.*s%s", (int)length, name, is_short ? "_SHA256" : "");
    const char *found = OPENSSL_cipher_name(standard);
    return strcmp(found, "(NONE)") == 0 ? NULL : found;
}

bool ctls_config_set_ciphers(struct ctls_config *config, const char *names) {
    // An anonymous suite would bypass verification.
    char list[4096] = "!aNULL:!eNULL";
    size_t empty = strlen(list), size = empty;
    for (const char *name = names;; name++) {
        size_t length = strcspn(name, ",");
        const char *cipher = cipher_name(name, length);
        if (!cipher) {
            snprintf(list, sizeof list, "\"%.*s\"", (int)length, name);
            return ctls_fail("unknown or unsupported cipher suite", list);
        }
        bool is_tls13 = strncmp(cipher, "TLS_", 4) == 0;
        if (!is_tls13) size += (size_t)snprintf(list + size, sizeof list - size, ":%s", cipher);
        if (size >= sizeof list) return ctls_fail("too many cipher suites", NULL);
        name += length;
        if (!*name) break;
    }
    SSL_CTX *context = config->context;
    bool ok = size > empty ? SSL_CTX_set_cipher_list(context, list)
                           : SSL_CTX_get_max_proto_version(context) == TLS1_3_VERSION &&
                                 SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION);
    return ok || ctls_fail("none of the cipher suites is usable with TLS 1.2", NULL);
}

bool ctls_config_add_protocol(struct ctls_config *config, const char *name) {
    size_t length = strlen(name);
    if (length == 0 || length >= sizeof config->protocols - config->protocols_size) {
        return ctls_fail("the name is empty or too long", NULL);
    }
    config->protocols[config->protocols_size++] = (unsigned char)length;
    memcpy(config->protocols + config->protocols_size, name, length);
    config->protocols_size += (unsigned)length;
    // This one function of OpenSSL returns 0 for success.
    return config->is_server ||
           SSL_CTX_set_alpn_protos(config->context, config->protocols, config->protocols_size) ==
               0 ||
           ctls_fail("out of memory", NULL);
}

bool ctls_config_set_chain(struct ctls_config *config, const uint8_t *bytes, long count) {
    STACK_OF(X509) *chain = ctls_parse_certificates(bytes, count);
    if (!chain) return false;
    X509 *leaf = sk_X509_shift(chain);
    bool ok = (SSL_CTX_use_certificate(config->context, leaf) &&
               SSL_CTX_set1_chain(config->context, chain)) ||
              ctls_fail_openssl("OpenSSL rejected the certificate");
    X509_free(leaf);
    ctls_certificates_free(chain);
    return ok;
}

bool ctls_config_set_key(struct ctls_config *config, const uint8_t *bytes, long count) {
    EVP_PKEY *key = ctls_parse_key(bytes, count);
    X509 *leaf = SSL_CTX_get0_certificate(config->context);
    bool ok = key &&
              ((leaf && X509_check_private_key(leaf, key) == 1) ||
               ctls_fail("the key does not belong to the certificate", NULL)) &&
              (SSL_CTX_use_PrivateKey(config->context, key) ||
               ctls_fail_openssl("OpenSSL rejected the key"));
    EVP_PKEY_free(key);
    return ok;
}
