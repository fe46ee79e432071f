// A narrow interface to OpenSSL. Swift cannot import OpenSSL's macros.
// Certificates and keys are PEM strings.
#ifndef CTLS_H
#define CTLS_H

#include <stdbool.h>
#include <stdint.h>

#include "CTLSCertificates.h"
#include "CTLSSessions.h"
#include "CTLSSigner.h"

/// Why the last call on this thread failed. Valid until the thread's next call.
const char *_Nonnull ctls_error(void);

// The parts of errors that a caller recognizes.
#define CTLS_SENT_ALERT "sent an alert"
#define CTLS_NAME_NOT_ALLOWED "its common name is not allowed"
#define CTLS_HOST_NOT_ALLOWED "it is valid for no allowed host"

// Certificates

enum { CTLS_PEM_SIZE = 16384 };

/// Generates an ECDSA P-256 key and its certificate, each into a buffer of CTLS_PEM_SIZE bytes.
/// With an empty `issuer` it is self-signed, and with an empty `extended_usage` it is a CA's.
/// `extended_usage` and `alternative_names` have the syntax of x509v3_config(5). It expires
/// `seconds` after the Unix time `now`. A CA may sign other CAs only with `signs_cas`.
bool ctls_issue(
    const char *_Nonnull issuer, const char *_Nonnull issuer_key, const char *_Nonnull name,
    const char *_Nonnull extended_usage, const char *_Nonnull alternative_names, int64_t now,
    int64_t seconds, bool signs_cas, char *_Nonnull certificate_out, char *_Nonnull key_out);

/// Certifies the name and key of the CA `subject` until `issuer` expires, into a buffer of
/// CTLS_PEM_SIZE bytes.
bool ctls_cross_sign(const char *_Nonnull issuer, const char *_Nonnull issuer_key,
                     const char *_Nonnull subject, char *_Nonnull certificate_out);

/// Whether `certificate` is a CA's and `key` belongs to it.
bool ctls_check_authority(const char *_Nonnull certificate, const char *_Nonnull key);

#endif
