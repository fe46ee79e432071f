#include "CCryptography.h"

#include <limits.h>
#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void require(bool succeeded, const char *what) {
    if (succeeded) return;
    fprintf(stderr, "fatal error: OpenSSL cannot %s; check its configuration and providers\n",
            what);
    ERR_print_errors_fp(stderr);
    abort();
}

// Fetching takes a lock and a lookup, so it is done once. A missing algorithm fails on first use.
static struct {
    const char *name;
    EVP_MD *algorithm;
} digests[] = {{"SHA256", NULL}, {"SHA1", NULL}, {"MD5", NULL}};
enum { DIGEST_COUNT = sizeof digests / sizeof *digests };
static EVP_MAC *hmac;
static EVP_CIPHER *gcm;

static void fetch(void) {
    // Other threads may still be hashing while the process exits.
    OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, NULL);
    for (int i = 0; i < DIGEST_COUNT; i++) {
        digests[i].algorithm = EVP_MD_fetch(NULL, digests[i].name, NULL);
    }
    hmac = EVP_MAC_fetch(NULL, "HMAC", NULL);
    gcm = EVP_CIPHER_fetch(NULL, "AES-256-GCM", NULL);
    // TLS and libcurl share the thread's error queue.
    ERR_clear_error();
}

static void initialize(void) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, fetch);
}

ccrypto_hash *ccrypto_hash_new(const char *name) {
    initialize();
    const EVP_MD *algorithm = NULL;
    for (int i = 0; i < DIGEST_COUNT; i++) {
        if (strcmp(digests[i].name, name) == 0) algorithm = digests[i].algorithm;
    }
    if (!algorithm) fprintf(stderr, "the hash algorithm %s is not available\n", name);
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    require(algorithm && context && EVP_DigestInit_ex2(context, algorithm, NULL) == 1,
            "start a hash");
    return (ccrypto_hash *)context;
}

ccrypto_hash *ccrypto_hash_copy(const ccrypto_hash *hash) {
    EVP_MD_CTX *copy = EVP_MD_CTX_new();
    require(copy && EVP_MD_CTX_copy_ex(copy, (const EVP_MD_CTX *)hash) == 1, "copy a hash");
    return (ccrypto_hash *)copy;
}

void ccrypto_hash_free(ccrypto_hash *hash) { EVP_MD_CTX_free((EVP_MD_CTX *)hash); }

void ccrypto_hash_update(ccrypto_hash *hash, const uint8_t *bytes, long count) {
    if (count == 0) return;
    require(EVP_DigestUpdate((EVP_MD_CTX *)hash, bytes, (size_t)count) == 1, "update a hash");
}

void ccrypto_hash_digest(const ccrypto_hash *hash, uint8_t *digest, long count) {
    EVP_MD_CTX *copy = (EVP_MD_CTX *)ccrypto_hash_copy(hash);
    require(EVP_MD_CTX_get_size(copy) == count && EVP_DigestFinal_ex(copy, digest, NULL) == 1,
            "finish a hash");
    EVP_MD_CTX_free(copy);
}

void ccrypto_hmac_sha256(const uint8_t *key, long key_count, const uint8_t *message, long count,
                         uint8_t *code) {
    initialize();
    // To OpenSSL, NULL means the previous key rather than an empty one.
    if (key_count == 0) key = (const uint8_t *)"";
    char digest[] = "SHA256";
    OSSL_PARAM parameters[] = {
        OSSL_PARAM_construct_utf8_string(OSSL_MAC_PARAM_DIGEST, digest, 0),
        OSSL_PARAM_construct_end(),
    };
    EVP_MAC_CTX *context = hmac ? EVP_MAC_CTX_new(hmac) : NULL;
    size_t written;
    require(context && EVP_MAC_init(context, key, (size_t)key_count, parameters) == 1 &&
                (count == 0 || EVP_MAC_update(context, message, (size_t)count) == 1) &&
                EVP_MAC_final(context, code, &written, 32) == 1,
            "compute HMAC-SHA256");
    EVP_MAC_CTX_free(context);
}

long ccrypto_sign_rs256(const char *pem, const uint8_t *message, long count, uint8_t *signature,
                        long capacity) {
    initialize();
    BIO *source = BIO_new_mem_buf(pem, -1);
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    require(source && context, "start a signature");
    // Without a passphrase, OpenSSL would prompt for one on the terminal.
    char passphrase[] = "";
    EVP_PKEY *key = PEM_read_bio_PrivateKey(source, NULL, NULL, passphrase);
    size_t written = (size_t)capacity;
    bool is_signed = key && EVP_PKEY_is_a(key, "RSA") &&
                     EVP_DigestSignInit_ex(context, NULL, "SHA256", NULL, NULL, key, NULL) == 1 &&
                     EVP_DigestSign(context, signature, &written, message, (size_t)count) == 1;
    EVP_MD_CTX_free(context);
    EVP_PKEY_free(key);
    BIO_free(source);
    ERR_clear_error();
    return is_signed ? (long)written : 0;
}

void ccrypto_random(uint8_t *bytes, long count) {
    initialize();
    require(count == 0 || RAND_bytes_ex(NULL, bytes, (size_t)count, 0) == 1,
            "generate random bytes");
}

ccrypto_key *ccrypto_key_new(const uint8_t *bytes) {
    void *key = OPENSSL_memdup(bytes, CCRYPTO_KEY_SIZE);
    require(key != NULL, "allocate a key");
    return key;
}

void ccrypto_key_free(ccrypto_key *key) { OPENSSL_clear_free(key, CCRYPTO_KEY_SIZE); }

/// Without `output`, the input is associated data. Empty input is skipped, because OpenSSL may take
/// a NULL input for the end of the message.
static void gcm_update(EVP_CIPHER_CTX *context, const uint8_t *input, long count, uint8_t *output) {
    if (count == 0) return;
    int written;
    require(count <= INT_MAX && EVP_CipherUpdate(context, output, &written, input, (int)count) == 1,
            "process an AES-256-GCM message");
}

static EVP_CIPHER_CTX *gcm_start(const ccrypto_key *key, const uint8_t *nonce, bool encrypts) {
    initialize();
    EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
    require(gcm && context &&
                EVP_CipherInit_ex2(context, gcm, (const uint8_t *)key, nonce, encrypts, NULL) == 1,
            "start AES-256-GCM");
    return context;
}

void ccrypto_encrypt(const ccrypto_key *key, const uint8_t *nonce, const uint8_t *associated,
                     long associated_count, const uint8_t *plaintext, long count,
                     uint8_t *encrypted) {
    EVP_CIPHER_CTX *context = gcm_start(key, nonce, true);
    gcm_update(context, associated, associated_count, NULL);
    gcm_update(context, plaintext, count, encrypted);
    uint8_t *tag = encrypted + count;
    int written;
    require(EVP_CipherFinal_ex(context, tag, &written) == 1 &&
                EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, CCRYPTO_TAG_SIZE, tag) == 1,
            "compute an AES-256-GCM tag");
    EVP_CIPHER_CTX_free(context);
}

bool ccrypto_decrypt(const ccrypto_key *key, const uint8_t *nonce, const uint8_t *associated,
                     long associated_count, const uint8_t *encrypted, long count,
                     uint8_t *plaintext) {
    EVP_CIPHER_CTX *context = gcm_start(key, nonce, false);
    gcm_update(context, associated, associated_count, NULL);
    gcm_update(context, encrypted, count, plaintext);
    uint8_t tag[CCRYPTO_TAG_SIZE];
    memcpy(tag, encrypted + count, sizeof tag);
    require(EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG, sizeof tag, tag) == 1,
            "set an AES-256-GCM tag");
    uint8_t unused[EVP_MAX_BLOCK_LENGTH];
    int written;
    bool is_authentic = EVP_CipherFinal_ex(context, unused, &written) == 1;
    EVP_CIPHER_CTX_free(context);
    if (!is_authentic) {
        if (count > 0) OPENSSL_cleanse(plaintext, (size_t)count);
        ERR_clear_error();
    }
    return is_authentic;
}
