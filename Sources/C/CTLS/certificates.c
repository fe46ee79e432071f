#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <string.h>
#include <time.h>

#include "internal.h"

enum { clock_skew_seconds = 3600, seconds_per_day = 86400 };

X509 *ctls_parse_certificate(const char *pem) {
    BIO *text = BIO_new_mem_buf(pem, -1);
    // The empty passphrase keeps OpenSSL from prompting for one.
    X509 *certificate = text ? PEM_read_bio_X509(text, NULL, NULL, "") : NULL;
    BIO_free(text);
    return certificate;
}

bool ctls_reached_pem_end(void) {
    unsigned long error = ERR_peek_last_error();
    return ERR_GET_LIB(error) == ERR_LIB_PEM && ERR_GET_REASON(error) == PEM_R_NO_START_LINE;
}

STACK_OF(X509) *ctls_parse_certificates(const void *bytes, long count) {
    ERR_clear_error();
    BIO *text = BIO_new_mem_buf(bytes, (int)count);
    STACK_OF(X509) *list = sk_X509_new_null();
    X509 *next = NULL;
    while (text && list && (next = PEM_read_bio_X509(text, NULL, NULL, ""))) {
        if (!sk_X509_push(list, next)) break;
    }
    X509_free(next);
    BIO_free(text);
    if (!ctls_reached_pem_end()) {
        ctls_fail_openssl("a PEM block is damaged");
    } else if (sk_X509_num(list) <= 0) {
        ctls_fail("it contains no PEM certificate", NULL);
    } else {
        ERR_clear_error();
        return list;
    }
    ctls_certificates_free(list);
    return NULL;
}

static int refuse_passphrase(char *buffer, int size, int is_writing, void *is_encrypted) {
    (void)buffer, (void)size, (void)is_writing;
    *(bool *)is_encrypted = true;
    return -1;
}

EVP_PKEY *ctls_parse_key(const void *bytes, long count) {
    bool is_encrypted = false;
    BIO *text = BIO_new_mem_buf(bytes, (int)count);
    EVP_PKEY *key =
        text ? PEM_read_bio_PrivateKey(text, NULL, refuse_passphrase, &is_encrypted) : NULL;
    BIO_free(text);
    ERR_clear_error();
    if (key) return key;
    ctls_fail(is_encrypted ? "the key is encrypted; remove its passphrase with `openssl pkey`"
                           : "no valid PEM private key was found",
              NULL);
    return NULL;
}

bool ctls_parse_pair(const char *certificate_pem, const char *key_pem, X509 **certificate,
                     EVP_PKEY **key) {
    *certificate = ctls_parse_certificate(certificate_pem);
    *key = ctls_parse_key(key_pem, (long)strlen(key_pem));
    if (!*certificate) return ctls_fail("the certificate is not valid PEM", NULL);
    if (!*key) return false;
    return X509_check_private_key(*certificate, *key) == 1 ||
           ctls_fail("the key does not belong to the certificate", NULL);
}

bool ctls_check_authority(const char *certificate_pem, const char *key_pem) {
    X509 *certificate;
    EVP_PKEY *key;
    bool ok = ctls_parse_pair(certificate_pem, key_pem, &certificate, &key) &&
              (X509_check_ca(certificate) == 1 || ctls_fail("the certificate is not a CA", NULL));
    X509_free(certificate);
    EVP_PKEY_free(key);
    return ok;
}

static bool set_serial(X509 *certificate) {
    BIGNUM *serial = BN_new();
    bool ok = serial && BN_rand(serial, 127, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) &&
              BN_to_ASN1_INTEGER(serial, X509_get_serialNumber(certificate));
    BN_free(serial);
    return ok;
}

int64_t ctls_now(void) { return time(NULL); }

static bool set_validity(X509 *certificate, time_t now, int64_t seconds) {
    int64_t days = seconds / seconds_per_day;
    return days == (int)days &&
           X509_time_adj_ex(X509_getm_notBefore(certificate), 0, -clock_skew_seconds, &now) &&
           X509_time_adj_ex(X509_getm_notAfter(certificate), (int)days, seconds % seconds_per_day,
                            &now);
}

static bool add_to_subject(X509 *certificate, const char *field, const char *value) {
    return X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), field, MBSTRING_UTF8,
                                      (const unsigned char *)value, -1, -1, 0);
}

static bool add_extension(X509 *certificate, X509 *issuer, int nid, const char *value) {
    if (!*value) return true;
    X509V3_CTX context = {0};
    X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
    X509_EXTENSION *extension = X509V3_EXT_nconf_nid(NULL, &context, nid, value);
    bool ok = extension && X509_add_ext(certificate, extension, -1);
    X509_EXTENSION_free(extension);
    return ok;
}

static bool add_constraints(X509 *certificate, X509 *issuer, bool is_ca, bool signs_cas) {
    const char *authority = signs_cas ? "critical,CA:TRUE" : "critical,CA:TRUE,pathlen:0";
    return add_extension(certificate, issuer, NID_basic_constraints,
                         is_ca ? authority : "critical,CA:FALSE") &&
           add_extension(certificate, issuer, NID_key_usage,
                         is_ca ? "critical,keyCertSign,cRLSign" : "critical,digitalSignature") &&
           add_extension(certificate, issuer, NID_subject_key_identifier, "hash") &&
           add_extension(certificate, issuer, NID_authority_key_identifier,
                         certificate == issuer ? "" : "keyid");
}

/// Moves the text out of a memory BIO into a buffer of CTLS_PEM_SIZE bytes.
static bool take_text(BIO *text, char *out) {
    int count = BIO_read(text, out, CTLS_PEM_SIZE - 1);
    if (count <= 0 || BIO_pending(text) > 0) return false;
    out[count] = 0;
    return true;
}

bool ctls_issue(const char *issuer_pem, const char *issuer_key_pem, const char *name,
                const char *extended_usage, const char *alternative_names, int64_t now,
                int64_t seconds, bool signs_cas, char *certificate_out, char *key_out) {
    bool is_ca = !*extended_usage, is_self_signed = !*issuer_pem;
    X509 *parent = NULL;
    EVP_PKEY *parent_key = NULL;
    bool ok = is_self_signed || ctls_parse_pair(issuer_pem, issuer_key_pem, &parent, &parent_key);

    X509 *certificate = X509_new();
    EVP_PKEY *key = EVP_EC_gen("P-256");
    BIO *text = BIO_new(BIO_s_mem());
    X509 *issuer = is_self_signed ? certificate : parent;
    if (ok) {
        ok = certificate && key && text && X509_set_version(certificate, X509_VERSION_3) &&
             set_serial(certificate) && set_validity(certificate, now, seconds) &&
             X509_set_pubkey(certificate, key) &&
             // A certificate with its issuer's subject would look self-signed.
             (!is_ca || add_to_subject(certificate, "OU", "certificate authority")) &&
             // A subject must not be empty.
             add_to_subject(certificate, *name ? "CN" : "O", *name ? name : "etcd") &&
             X509_set_issuer_name(certificate, X509_get_subject_name(issuer)) &&
             add_constraints(certificate, issuer, is_ca, signs_cas) &&
             add_extension(certificate, issuer, NID_ext_key_usage, extended_usage) &&
             add_extension(certificate, issuer, NID_subject_alt_name, alternative_names) &&
             X509_sign(certificate, is_self_signed ? key : parent_key, EVP_sha256()) > 0 &&
             PEM_write_bio_X509(text, certificate) && take_text(text, certificate_out) &&
             PEM_write_bio_PrivateKey(text, key, NULL, NULL, 0, NULL, NULL) &&
             take_text(text, key_out);
        if (!ok) ctls_fail_openssl("OpenSSL rejected its names or validity");
    }
    BIO_free(text);
    EVP_PKEY_free(key);
    X509_free(certificate);
    EVP_PKEY_free(parent_key);
    X509_free(parent);
    return ok;
}

bool ctls_cross_sign(const char *issuer_pem, const char *issuer_key_pem, const char *subject_pem,
                     char *certificate_out) {
    X509 *issuer;
    EVP_PKEY *key;
    bool ok = ctls_parse_pair(issuer_pem, issuer_key_pem, &issuer, &key);
    X509 *subject = ctls_parse_certificate(subject_pem);
    X509 *certificate = X509_new();
    BIO *text = BIO_new(BIO_s_mem());
    if (ok) {
        ok = subject && certificate && text && X509_set_version(certificate, X509_VERSION_3) &&
             set_serial(certificate) &&
             X509_set1_notBefore(certificate, X509_get0_notBefore(subject)) &&
             X509_set1_notAfter(certificate, X509_get0_notAfter(issuer)) &&
             X509_set_pubkey(certificate, X509_get0_pubkey(subject)) &&
             X509_set_subject_name(certificate, X509_get_subject_name(subject)) &&
             X509_set_issuer_name(certificate, X509_get_subject_name(issuer)) &&
             add_constraints(certificate, issuer, true, true) &&
             X509_sign(certificate, key, EVP_sha256()) > 0 &&
             PEM_write_bio_X509(text, certificate) && take_text(text, certificate_out);
        if (!ok) ctls_fail_openssl("OpenSSL rejected the other CA's certificate");
    }
    BIO_free(text);
    X509_free(certificate);
    X509_free(subject);
    EVP_PKEY_free(key);
    X509_free(issuer);
    return ok;
}
