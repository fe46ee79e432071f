// Whether a certificate is acceptable. The rules are Go's, so that etcd's certificates work here.
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <string.h>

#include "internal.h"

bool ctls_allows_usage(X509 *certificate, bool is_server) {
    // Without the extension, every bit is set.
    uint32_t wanted = XKU_ANYEKU | (is_server ? XKU_SSL_SERVER : XKU_SSL_CLIENT);
    return (X509_get_extended_key_usage(certificate) & wanted) != 0;
}

bool ctls_covers(X509 *certificate, const char *host) {
    if (ctls_is_ip_address(host)) return X509_check_ip_asc(certificate, host, 0) == 1;
    size_t length = strlen(host);
    if (length > 0 && host[length - 1] == '.') length--;
    // To OpenSSL, a leading dot means any subdomain.
    if (length == 0 || host[0] == '.') return false;
    unsigned flags = X509_CHECK_FLAG_NEVER_CHECK_SUBJECT | X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS;
    return X509_check_host(certificate, host, length, flags, NULL) == 1;
}

bool ctls_trust(X509_STORE *store, const void *bytes, long count) {
    STACK_OF(X509) *list = ctls_parse_certificates(bytes, count);
    bool ok = list;
    for (int i = 0; ok && i < sk_X509_num(list); i++) {
        ok = X509_STORE_add_cert(store, sk_X509_value(list, i)) ||
             ctls_fail_openssl("OpenSSL rejected a certificate");
    }
    ctls_certificates_free(list);
    return ok;
}

bool ctls_is_unknown_authority(int error) {
    return error == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY ||
           error == X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN ||
           error == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT;
}

bool ctls_verify_chain(X509_STORE_CTX *chain, bool is_server) {
    X509_VERIFY_PARAM *rules = X509_STORE_CTX_get0_param(chain);
    X509_VERIFY_PARAM_set_flags(rules, X509_V_FLAG_PARTIAL_CHAIN);
    // OpenSSL's purposes also check the key usage, and reject anyExtendedKeyUsage.
    X509_VERIFY_PARAM_set_purpose(rules, X509_PURPOSE_ANY);
    if (X509_verify_cert(chain) != 1) {
        int error = X509_STORE_CTX_get_error(chain);
        bool is_unknown = ctls_is_unknown_authority(error);
        const char *reason = X509_verify_cert_error_string(error);
        return ctls_fail(is_unknown ? "it is not signed by a trusted CA" : reason, NULL);
    }
    STACK_OF(X509) *path = X509_STORE_CTX_get0_chain(chain);
    for (int i = 0; i < sk_X509_num(path); i++) {
        if (ctls_allows_usage(sk_X509_value(path, i), is_server)) continue;
        X509_STORE_CTX_set_error(chain, X509_V_ERR_INVALID_PURPOSE);
        return ctls_fail(is_server ? "the extended key usage lacks serverAuth"
                                   : "the extended key usage lacks clientAuth",
                         NULL);
    }
    return true;
}

bool ctls_pem_covers(const char *pem, const char *host) {
    X509 *certificate = ctls_parse_certificate(pem);
    bool ok = certificate && ctls_covers(certificate, host);
    X509_free(certificate);
    ERR_clear_error();
    return ok;
}

bool ctls_pem_matches(const char *pem, const char *key_pem) {
    X509 *certificate;
    EVP_PKEY *key;
    bool ok = ctls_parse_pair(pem, key_pem, &certificate, &key);
    X509_free(certificate);
    EVP_PKEY_free(key);
    return ok;
}

bool ctls_pem_verify(const char *chain_pem, const char *bundle, bool is_server, int64_t at) {
    STACK_OF(X509) *list = ctls_certificates_parse(chain_pem);
    X509_STORE *store = X509_STORE_new();
    X509_STORE_CTX *chain = X509_STORE_CTX_new();
    bool ok = list && ((store && chain) || ctls_fail("out of memory", NULL)) &&
              ctls_trust(store, bundle, (long)strlen(bundle)) &&
              (X509_STORE_CTX_init(chain, store, sk_X509_value(list, 0), list) ||
               ctls_fail("out of memory", NULL));
    if (ok) {
        X509_VERIFY_PARAM *rules = X509_STORE_CTX_get0_param(chain);
        X509_VERIFY_PARAM_set_time(rules, at);
        X509_VERIFY_PARAM_set_auth_level(rules, ctls_security_level);
        ok = ctls_verify_chain(chain, is_server);
    }
    X509_STORE_CTX_free(chain);
    X509_STORE_free(store);
    ctls_certificates_free(list);
    ERR_clear_error();
    return ok;
}
