#ifndef CTLS_INTERNAL_H
#define CTLS_INTERNAL_H

#include <openssl/x509.h>

#include "CTLS.h"

/// At least 112 bits, whatever the system configures: RSA keys of 2048 bits, and no SHA-1.
enum { ctls_security_level = 2 };

/// Sets `ctls_error` to "what: reason", or to `what` if `reason` is NULL. Returns false.
bool ctls_fail(const char *what, const char *reason);
/// Sets `ctls_error` with the reason from OpenSSL's error queue. Returns false.
bool ctls_fail_openssl(const char *what);

/// Parses a certificate and its key. The caller frees both, even after a failure.
bool ctls_parse_pair(const char *certificate_pem, const char *key_pem, X509 **certificate,
                     EVP_PKEY **key);
/// Parses the first certificate in the text, or returns NULL.
X509 *ctls_parse_certificate(const char *pem);

/// Parses every certificate in PEM text. Returns NULL if one is damaged or there is none.
STACK_OF(X509) *ctls_parse_certificates(const void *bytes, long count);
/// Parses the first private key in PEM text, or returns NULL.
EVP_PKEY *ctls_parse_key(const void *bytes, long count);
/// Whether the last PEM read stopped at the end of the text rather than at a damaged block.
bool ctls_reached_pem_end(void);

/// Adds every certificate in PEM text to the store.
bool ctls_trust(X509_STORE *store, const void *bytes, long count);
/// Whether an X509_V_ERR code says that no trusted CA has signed the chain.
bool ctls_is_unknown_authority(int error);
/// Verifies a chain by Go's rules. After a failure, `chain` holds the error.
bool ctls_verify_chain(X509_STORE_CTX *chain, bool is_server);
/// Whether the extended key usage, if any, permits the role.
bool ctls_allows_usage(X509 *certificate, bool is_server);
/// Whether an alternative name matches the DNS name or IP address. The common name never does.
bool ctls_covers(X509 *certificate, const char *host);

#endif
