// Hashes, HMAC, RSA signatures, AES-256-GCM and random bytes from OpenSSL's libcrypto.
//
// Any thread may call these functions, and threads may share what they pass as const. A pointer to
// no bytes may be NULL. If OpenSSL lacks memory, entropy or an algorithm, the process prints the
// reason and aborts.
#ifndef CCRYPTOGRAPHY_H
#define CCRYPTOGRAPHY_H

#include <stdbool.h>
#include <stdint.h>

enum { CCRYPTO_KEY_SIZE = 32, CCRYPTO_NONCE_SIZE = 12, CCRYPTO_TAG_SIZE = 16 };

typedef struct ccrypto_hash ccrypto_hash;
typedef struct ccrypto_key ccrypto_key;

/// `name` is "SHA256", "SHA1" or "MD5".
ccrypto_hash *_Nonnull ccrypto_hash_new(const char *_Nonnull name);
ccrypto_hash *_Nonnull ccrypto_hash_copy(const ccrypto_hash *_Nonnull hash);
void ccrypto_hash_free(ccrypto_hash *_Nonnull hash);
void ccrypto_hash_update(ccrypto_hash *_Nonnull hash, const uint8_t *_Nullable bytes, long count);

/// Writes the digest of the bytes so far, which has `count` bytes. The hash can be continued.
void ccrypto_hash_digest(const ccrypto_hash *_Nonnull hash, uint8_t *_Nonnull digest, long count);

/// Writes 32 bytes.
void ccrypto_hmac_sha256(const uint8_t *_Nullable key, long key_count,
                         const uint8_t *_Nullable message, long count, uint8_t *_Nonnull code);

/// Signs with RSASSA-PKCS1-v1_5 and SHA-256, and returns the size of the signature. Returns 0 if
/// `pem` is not an unencrypted RSA private key, or if the signature exceeds `capacity`.
long ccrypto_sign_rs256(const char *_Nonnull pem, const uint8_t *_Nullable message, long count,
                        uint8_t *_Nonnull signature, long capacity);

void ccrypto_random(uint8_t *_Nullable bytes, long count);

/// Copies CCRYPTO_KEY_SIZE bytes, which `ccrypto_key_free` erases.
ccrypto_key *_Nonnull ccrypto_key_new(const uint8_t *_Nonnull bytes);
void ccrypto_key_free(ccrypto_key *_Nonnull key);

/// Writes `count` bytes of ciphertext and then the tag.
void ccrypto_encrypt(const ccrypto_key *_Nonnull key, const uint8_t *_Nonnull nonce,
                     const uint8_t *_Nullable associated, long associated_count,
                     const uint8_t *_Nullable plaintext, long count, uint8_t *_Nonnull encrypted);

/// Reads `count` bytes of ciphertext and then the tag. If authentication fails, erases `plaintext`
/// and returns false.
bool ccrypto_decrypt(const ccrypto_key *_Nonnull key, const uint8_t *_Nonnull nonce,
                     const uint8_t *_Nullable associated, long associated_count,
                     const uint8_t *_Nonnull encrypted, long count, uint8_t *_Nullable plaintext);

#endif
