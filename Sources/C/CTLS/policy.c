// Which certificates one side accepts from the other.
#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "config.h"

void ctls_config_verify(struct ctls_config *config, bool requires_certificate) {
    config->verifies = true;
    int mode = SSL_VERIFY_PEER | (requires_certificate ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0);
    SSL_CTX_set_verify(config->context, mode, NULL);
}

bool ctls_config_trust(struct ctls_config *config, const uint8_t *bytes, long count) {
    return ctls_trust(SSL_CTX_get_cert_store(config->context), bytes, count);
}

const char *ctls_system_bundle(void) {
    const char *paths[] = {
        getenv("SSL_CERT_FILE"),
        "/etc/ssl/certs/ca-certificates.crt",  // Debian, Ubuntu, Flatcar, Alpine and the image
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // Red Hat and Amazon Linux
        "/etc/pki/tls/certs/ca-bundle.crt",
        "/etc/ssl/ca-bundle.pem",  // SUSE
        X509_get_default_cert_file(),
    };
    for (size_t index = 0; index < sizeof paths / sizeof *paths; index++) {
        struct stat file;
        if (paths[index] && stat(paths[index], &file) == 0 && file.st_size > 0) return paths[index];
    }
    return NULL;
}

bool ctls_config_trust_system(struct ctls_config *config) {
    ERR_clear_error();
    const char *bundle = ctls_system_bundle();
    if (bundle && !SSL_CTX_load_verify_file(config->context, bundle)) {
        return ctls_fail(bundle, "it is not a bundle of certificates");
    }
    return SSL_CTX_set_default_verify_dir(config->context) ||
           ctls_fail_openssl("OpenSSL rejected them");
}

static bool add_revocations(struct ctls_config *config, X509_CRL *list) {
    if (sk_X509_CRL_push(config->revocations, list)) return true;
    X509_CRL_free(list);
    return ctls_fail("out of memory", NULL);
}

bool ctls_config_revoke(struct ctls_config *config, const uint8_t *bytes, long count) {
    const unsigned char *cursor = bytes;
    X509_CRL *list = d2i_X509_CRL(NULL, &cursor, count);
    ERR_clear_error();
    if (list) return add_revocations(config, list);

    BIO *text = BIO_new_mem_buf(bytes, (int)count);
    bool ok = text;
    while (ok && (list = PEM_read_bio_X509_CRL(text, NULL, NULL, ""))) {
        ok = add_revocations(config, list);
    }
    BIO_free(text);
    ok = ok && ctls_reached_pem_end() && sk_X509_CRL_num(config->revocations) > 0;
    ERR_clear_error();
    return ok || ctls_fail("it is not a valid revocation list in DER or PEM", NULL);
}

static bool add_text(STACK_OF(OPENSSL_STRING) *list, const char *text) {
    char *copy = OPENSSL_strdup(text);
    if (copy && sk_OPENSSL_STRING_push(list, copy)) return true;
    OPENSSL_free(copy);
    return ctls_fail("out of memory", NULL);
}

bool ctls_config_allow_common_name(struct ctls_config *config, const char *name) {
    return add_text(config->common_names, name);
}

bool ctls_config_allow_host(struct ctls_config *config, const char *host) {
    return add_text(config->hosts, host);
}

/// Fails with `what`, followed by `detail`, which it frees.
static bool refuse(X509_STORE_CTX *chain, int error, const char *what, char *detail) {
    X509_STORE_CTX_set_error(chain, error);
    // The other side chose the detail, and it ends up in logs.
    for (char *next = detail; next && *next; next++) {
        if ((unsigned char)*next < ' ') *next = '?';
    }
    size_t length = detail ? strlen(detail) : 0;
    if (length > 0 && detail[length - 1] == ' ') detail[length - 1] = 0;
    ctls_fail(what, length > 0 ? detail : "none");
    ctls_text_free(detail);
    return false;
}

/// `presented` includes the leaf.
static X509 *find_revoked(const struct ctls_config *config, STACK_OF(X509) *presented) {
    for (int i = 0; i < sk_X509_num(presented); i++) {
        X509 *certificate = sk_X509_value(presented, i);
        for (int j = 0; j < sk_X509_CRL_num(config->revocations); j++) {
            X509_CRL *list = sk_X509_CRL_value(config->revocations, j);
            if (X509_CRL_get0_by_serial(list, NULL, X509_get0_serialNumber(certificate))) {
                return certificate;
            }
        }
    }
    return NULL;
}

static bool has_common_name(X509 *certificate, const char *wanted) {
    char *name = ctls_certificate_common_name(certificate);
    bool is_equal = name && strcmp(name, wanted) == 0;
    ctls_text_free(name);
    return is_equal;
}

/// An empty list allows every certificate.
static bool is_allowed(X509 *certificate, STACK_OF(OPENSSL_STRING) *list,
                       bool (*matches)(X509 *, const char *)) {
    for (int i = 0; i < sk_OPENSSL_STRING_num(list); i++) {
        if (matches(certificate, sk_OPENSSL_STRING_value(list, i))) return true;
    }
    return sk_OPENSSL_STRING_num(list) == 0;
}

bool ctls_config_accepts(const struct ctls_config *config, X509_STORE_CTX *chain,
                         const char *server_name) {
    X509 *leaf = X509_STORE_CTX_get0_cert(chain);
    if (config->verifies && !ctls_verify_chain(chain, !config->is_server)) return false;
    if (config->verifies && !config->is_server && !ctls_covers(leaf, server_name)) {
        char what[200];
        snprintf(what, sizeof what, "it is not valid for %.160s; its hosts", server_name);
        return refuse(chain, X509_V_ERR_HOSTNAME_MISMATCH, what, ctls_certificate_hosts(leaf));
    }
    X509 *revoked = find_revoked(config, X509_STORE_CTX_get0_untrusted(chain));
    if (revoked) {
        return refuse(chain, X509_V_ERR_CERT_REVOKED, "the serial number is revoked",
                      ctls_certificate_serial(revoked));
    }
    if (!is_allowed(leaf, config->common_names, has_common_name)) {
        return refuse(chain, X509_V_ERR_CERT_REJECTED, CTLS_NAME_NOT_ALLOWED,
                      ctls_certificate_common_name(leaf));
    }
    if (!is_allowed(leaf, config->hosts, ctls_covers)) {
        return refuse(chain, X509_V_ERR_CERT_REJECTED, CTLS_HOST_NOT_ALLOWED "; its hosts",
                      ctls_certificate_hosts(leaf));
    }
    return true;
}
