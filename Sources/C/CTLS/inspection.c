// What a certificate says.
#include <arpa/inet.h>
#include <ctype.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <string.h>
#include <time.h>

#include "internal.h"

STACK_OF(X509) *ctls_certificates_parse(const char *pem) {
    return ctls_parse_certificates(pem, (long)strlen(pem));
}

X509 *ctls_certificates_at(STACK_OF(X509) *list, int index) {
    return index < sk_X509_num(list) ? sk_X509_value(list, index) : NULL;
}

void ctls_certificates_free(STACK_OF(X509) *list) { sk_X509_pop_free(list, X509_free); }

void ctls_text_free(char *text) { OPENSSL_free(text); }

/// Frees a memory BIO and returns its text.
static char *finish_text(BIO *text) {
    char *bytes = NULL;
    long count = text && BIO_write(text, "", 1) == 1 ? BIO_get_mem_data(text, &bytes) : 0;
    char *copy = count > 0 ? OPENSSL_strdup(bytes) : NULL;
    BIO_free(text);
    ERR_clear_error();
    return copy;
}

char *ctls_certificate_pem(X509 *certificate) {
    BIO *text = BIO_new(BIO_s_mem());
    if (text) PEM_write_bio_X509(text, certificate);
    return finish_text(text);
}

char *ctls_certificate_common_name(X509 *certificate) {
    // Of several, Go uses the last.
    const X509_NAME *subject = X509_get_subject_name(certificate);
    int last = -1, next;
    while ((next = X509_NAME_get_index_by_NID(subject, NID_commonName, last)) >= 0) last = next;
    if (last < 0) return NULL;
    unsigned char *name = NULL;
    const ASN1_STRING *value = X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, last));
    int count = ASN1_STRING_to_UTF8(&name, value);
    // The name identifies a user, so "root\0x" must not be read as "root".
    if (count > 0 && !memchr(name, 0, (size_t)count)) return (char *)name;
    OPENSSL_free(name);
    ERR_clear_error();
    return NULL;
}

char *ctls_certificate_serial(X509 *certificate) {
    BIGNUM *serial = ASN1_INTEGER_to_BN(X509_get0_serialNumber(certificate), NULL);
    char *hex = serial ? BN_bn2hex(serial) : NULL;
    BN_free(serial);
    for (char *digit = hex; digit && *digit; digit++) *digit = (char)tolower(*digit);
    return hex;
}

char *ctls_certificate_key_id(X509 *certificate) {
    unsigned char digest[EVP_MAX_MD_SIZE];
    unsigned size = 0;
    if (!X509_pubkey_digest(certificate, EVP_sha256(), digest, &size)) size = 0;
    BIO *text = BIO_new(BIO_s_mem());
    for (unsigned i = 0; text && i < size; i++) BIO_printf(text, "%02x", digest[i]);
    return finish_text(text);
}

static void append_host(BIO *text, const GENERAL_NAME *name) {
    if (name->type == GEN_DNS) {
        const unsigned char *bytes = ASN1_STRING_get0_data(name->d.dNSName);
        for (int i = 0; i < ASN1_STRING_length(name->d.dNSName); i++) {
            // A space or a zero byte would turn the name into another one.
            BIO_printf(text, "%c", bytes[i] > ' ' && bytes[i] <= '~' ? bytes[i] : '?');
        }
        BIO_puts(text, " ");
    } else if (name->type == GEN_IPADD) {
        int size = ASN1_STRING_length(name->d.iPAddress);
        char address[INET6_ADDRSTRLEN] = "?";
        if (size == 4 || size == 16) {
            inet_ntop(size == 4 ? AF_INET : AF_INET6, ASN1_STRING_get0_data(name->d.iPAddress),
                      address, sizeof address);
        }
        BIO_printf(text, "%s ", address);
    }
}

char *ctls_certificate_hosts(X509 *certificate) {
    BIO *text = BIO_new(BIO_s_mem());
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    for (int i = 0; text && i < sk_GENERAL_NAME_num(names); i++) {
        append_host(text, sk_GENERAL_NAME_value(names, i));
    }
    GENERAL_NAMES_free(names);
    return finish_text(text);
}

static int64_t unix_seconds(const ASN1_TIME *time) {
    struct tm fields = {0};
    return ASN1_TIME_to_tm(time, &fields) ? timegm(&fields) : 0;
}

struct ctls_certificate_facts ctls_certificate_inspect(X509 *certificate) {
    struct ctls_certificate_facts facts = {
        .not_before = unix_seconds(X509_get0_notBefore(certificate)),
        .not_after = unix_seconds(X509_get0_notAfter(certificate)),
        .allows_server = ctls_allows_usage(certificate, true),
        .allows_client = ctls_allows_usage(certificate, false),
        .is_authority = X509_check_ca(certificate) != 0,
        .signs_authorities = X509_check_ca(certificate) != 0 && X509_get_pathlen(certificate) != 0,
    };
    ERR_clear_error();
    return facts;
}
