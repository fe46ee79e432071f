#define _DEFAULT_SOURCE
#include "CBcrypt.h"

#include <crypt.h>
#include <stdlib.h>
#include <string.h>

// Go labels its hashes 2a, but computes what libxcrypt calls 2b.
enum { VARIANT = 2 };

static bool compute(const uint8_t *password, long count, const char *setting, uint8_t *hash) {
    char phrase[CBCRYPT_PASSWORD_SIZE + 1] = {0};
    if (count > CBCRYPT_PASSWORD_SIZE) count = CBCRYPT_PASSWORD_SIZE;
    // crypt would stop at a NUL byte, and so accept any password with the same beginning.
    if (count > 0 && memchr(password, 0, count)) return false;
    struct crypt_data *data = calloc(1, sizeof *data);
    if (!data) return false;
    if (count > 0) memcpy(phrase, password, count);
    const char *result = crypt_rn(phrase, setting, data, sizeof *data);
    bool ok = result && strlen(result) == CBCRYPT_HASH_SIZE;
    if (ok) memcpy(hash, result, CBCRYPT_HASH_SIZE);
    explicit_bzero(phrase, sizeof phrase);
    explicit_bzero(data, sizeof *data);
    free(data);
    return ok;
}

bool cbcrypt_hash(const uint8_t *password, long count, int cost, uint8_t *hash) {
    char setting[CRYPT_GENSALT_OUTPUT_SIZE];
    if (!crypt_gensalt_rn("$2b$", cost, NULL, 0, setting, sizeof setting)) return false;
    if (!compute(password, count, setting, hash)) return false;
    hash[VARIANT] = 'a';
    return true;
}

bool cbcrypt_verify(const uint8_t *password, long count, const uint8_t *hash, long hash_count) {
    if (hash_count != CBCRYPT_HASH_SIZE || memcmp(hash, "$2", 2) != 0) return false;
    char setting[CBCRYPT_HASH_SIZE + 1] = {0};
    memcpy(setting, hash, CBCRYPT_HASH_SIZE);
    setting[VARIANT] = 'b';
    uint8_t computed[CBCRYPT_HASH_SIZE];
    if (!compute(password, count, setting, computed)) return false;
    volatile uint8_t difference = 0;
    for (int i = 0; i < CBCRYPT_HASH_SIZE; i++) difference |= computed[i] ^ (uint8_t)setting[i];
    return difference == 0;
}
