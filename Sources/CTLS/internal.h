#ifndef CTLS_INTERNAL_H
#define CTLS_INTERNAL_H

#include <openssl/x509.h>

#include "CTLS.h"

/// Sets `ctls_error` to "what: reason", or to `what` if `reason` is NULL. Returns false.
bool ctls_fail(const char *what, const char *reason);
/// Sets `ctls_error` with the reason from OpenSSL's error queue. Returns false.
bool ctls_fail_openssl(const char *what);

/// Parses a certificate and its key. The caller frees both, even after a failure.
bool ctls_parse_pair(const char *certificate_pem, const char *key_pem, X509 **certificate,
                     EVP_PKEY **key);
/// Parses the first certificate in the text, or returns NULL.
X509 *ctls_parse_certificate(const char *pem);

#endif
