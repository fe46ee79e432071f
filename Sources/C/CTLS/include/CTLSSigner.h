// The signatures of JSON Web Tokens (RFC 7518 and RFC 8037). Failures set `ctls_error`.
#ifndef CTLS_SIGNER_H
#define CTLS_SIGNER_H

#include <stdbool.h>
#include <stdint.h>

/// Enough for a 16384-bit RSA key.
enum { CTLS_SIGNATURE_SIZE = 2048 };

/// One algorithm and its key. Immutable, so threads may share it.
struct ctls_signer;

/// `algorithm` is a JWT name: HS, RS, PS or ES with 256, 384 or 512, or EdDSA. Keys are PEM, and
/// the public one may be a certificate; for HS the private key is the raw secret. One key may be
/// empty: without the private key the signer only verifies.
struct ctls_signer *_Nullable ctls_signer_create(
    const char *_Nonnull algorithm, const uint8_t *_Nullable private_key, long private_count,
    const uint8_t *_Nullable public_key, long public_count);
void ctls_signer_free(struct ctls_signer *_Nullable signer);

/// Writes at most CTLS_SIGNATURE_SIZE bytes. Returns their number, or 0.
long ctls_signer_sign(const struct ctls_signer *_Nonnull signer, const uint8_t *_Nullable data,
                      long count, uint8_t *_Nonnull signature);
bool ctls_signer_verify(const struct ctls_signer *_Nonnull signer, const uint8_t *_Nullable data,
                        long count, const uint8_t *_Nullable signature, long signature_count);

#endif
