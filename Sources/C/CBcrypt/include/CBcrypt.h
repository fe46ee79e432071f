// bcrypt from libxcrypt, compatible with Go's. Any thread may call these functions.
#ifndef CBCRYPT_H
#define CBCRYPT_H

#include <stdbool.h>
#include <stdint.h>

enum { CBCRYPT_HASH_SIZE = 60, CBCRYPT_PASSWORD_SIZE = 72 };

/// Writes CBCRYPT_HASH_SIZE bytes, with a random salt. Fails if the password contains a NUL byte.
/// Only the first CBCRYPT_PASSWORD_SIZE bytes of a password count.
bool cbcrypt_hash(const uint8_t *_Nullable password, long count, int cost, uint8_t *_Nonnull hash);

/// Whether the password matches. A malformed hash matches nothing.
bool cbcrypt_verify(const uint8_t *_Nullable password, long count, const uint8_t *_Nullable hash,
                    long hash_count);

#endif
