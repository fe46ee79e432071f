// Reading and verifying certificates. Failures set `ctls_error`.
#ifndef CTLS_CERTIFICATES_H
#define CTLS_CERTIFICATES_H

#include <stdbool.h>
#include <stdint.h>

struct x509_st;
struct stack_st_X509;

/// Parses every certificate in PEM text and skips other blocks. Fails if there is none.
struct stack_st_X509 *_Nullable ctls_certificates_parse(const char *_Nonnull pem);
/// The list owns the result. NULL past the end.
struct x509_st *_Nullable ctls_certificates_at(struct stack_st_X509 *_Nonnull list, int index);
void ctls_certificates_free(struct stack_st_X509 *_Nullable list);

// The caller releases these texts with `ctls_text_free`. NULL stands for an empty text.

char *_Nullable ctls_certificate_pem(struct x509_st *_Nonnull certificate);
char *_Nullable ctls_certificate_common_name(struct x509_st *_Nonnull certificate);
/// Lower-case hex.
char *_Nullable ctls_certificate_serial(struct x509_st *_Nonnull certificate);
/// The SHA-256 of its public key, in lower-case hex.
char *_Nullable ctls_certificate_key_id(struct x509_st *_Nonnull certificate);
/// The DNS names and IP addresses among the alternative names, separated by spaces.
char *_Nullable ctls_certificate_hosts(struct x509_st *_Nonnull certificate);
void ctls_text_free(char *_Nullable text);

struct ctls_certificate_facts {
    /// Unix seconds.
    int64_t not_before, not_after;
    bool allows_server, allows_client, is_authority, signs_authorities;
};
struct ctls_certificate_facts ctls_certificate_inspect(struct x509_st *_Nonnull certificate);

/// Whether the first certificate in `pem` is valid for a DNS name or an IP address.
bool ctls_pem_covers(const char *_Nonnull pem, const char *_Nonnull host);
/// Whether `key` belongs to the first certificate in `pem`.
bool ctls_pem_matches(const char *_Nonnull pem, const char *_Nonnull key);
/// Verifies a leaf, followed by its intermediates, as a handshake at the time `at` would.
bool ctls_pem_verify(const char *_Nonnull chain, const char *_Nonnull bundle, bool is_server,
                     int64_t at);

bool ctls_is_ip_address(const char *_Nonnull text);
/// Unix seconds.
int64_t ctls_now(void);

#endif
