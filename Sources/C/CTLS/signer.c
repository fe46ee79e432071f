#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <stdlib.h>
#include <string.h>

#include "internal.h"

struct algorithm {
    const char *name;
    const char *digest;
    int key_type;
    /// For ECDSA.
    int curve_bits;
    bool is_pss;
};

static const struct algorithm algorithms[] = {
    {"HS256", "SHA256", EVP_PKEY_HMAC, 0, false}, {"HS384", "SHA384", EVP_PKEY_HMAC, 0, false},
    {"HS512", "SHA512", EVP_PKEY_HMAC, 0, false}, {"RS256", "SHA256", EVP_PKEY_RSA, 0, false},
    {"RS384", "SHA384", EVP_PKEY_RSA, 0, false},  {"RS512", "SHA512", EVP_PKEY_RSA, 0, false},
    {"PS256", "SHA256", EVP_PKEY_RSA, 0, true},   {"PS384", "SHA384", EVP_PKEY_RSA, 0, true},
    {"PS512", "SHA512", EVP_PKEY_RSA, 0, true},   {"ES256", "SHA256", EVP_PKEY_EC, 256, false},
    {"ES384", "SHA384", EVP_PKEY_EC, 384, false}, {"ES512", "SHA512", EVP_PKEY_EC, 521, false},
    {"EdDSA", NULL, EVP_PKEY_ED25519, 0, false},
};

struct ctls_signer {
    const struct algorithm *algorithm;
    EVP_PKEY *key;
};

static EVP_PKEY *parse_key(const uint8_t *pem, long count, bool is_private) {
    BIO *input = BIO_new_mem_buf(pem, (int)count);
    if (!input) return NULL;
    // The empty passphrase keeps OpenSSL from prompting for one.
    EVP_PKEY *key = is_private ? PEM_read_bio_PrivateKey(input, NULL, NULL, "")
                               : PEM_read_bio_PUBKEY(input, NULL, NULL, "");
    if (!key && !is_private && BIO_reset(input) == 1) {
        X509 *certificate = PEM_read_bio_X509(input, NULL, NULL, "");
        if (certificate) key = X509_get_pubkey(certificate);
        X509_free(certificate);
    }
    BIO_free(input);
    ERR_clear_error();
    return key;
}

/// Sets the signer's key. Returns what is wrong with the keys, or NULL.
static const char *load_key(struct ctls_signer *signer, const uint8_t *private_key,
                            long private_count, const uint8_t *public_key, long public_count) {
    const struct algorithm *algorithm = signer->algorithm;
    if (algorithm->key_type == EVP_PKEY_HMAC) {
        if (private_count == 0) return "priv-key is missing or empty";
        signer->key = EVP_PKEY_new_raw_private_key(EVP_PKEY_HMAC, NULL, private_key, private_count);
        return signer->key ? NULL : "priv-key is not usable as an HMAC secret";
    }
    if (private_count > 0 && !(signer->key = parse_key(private_key, private_count, true))) {
        return "priv-key is not an unencrypted PEM private key";
    }
    if (public_count > 0) {
        EVP_PKEY *key = parse_key(public_key, public_count, false);
        if (!key) return "pub-key is neither a PEM public key nor a certificate";
        if (signer->key) {
            bool matches = EVP_PKEY_eq(signer->key, key) == 1;
            EVP_PKEY_free(key);
            if (!matches) return "public and private keys don't match";
        } else {
            signer->key = key;
        }
    }
    if (!signer->key) return "priv-key and pub-key are both missing or empty";
    bool fits = EVP_PKEY_get_base_id(signer->key) == algorithm->key_type &&
                EVP_PKEY_get_size(signer->key) <= CTLS_SIGNATURE_SIZE &&
                (!algorithm->curve_bits || EVP_PKEY_get_bits(signer->key) == algorithm->curve_bits);
    return fits ? NULL : "the key's type or size does not fit sign-method";
}

struct ctls_signer *ctls_signer_create(const char *algorithm, const uint8_t *private_key,
                                       long private_count, const uint8_t *public_key,
                                       long public_count) {
    struct ctls_signer *signer = calloc(1, sizeof *signer);
    const char *problem = signer ? "sign-method is missing or unknown" : "out of memory";
    for (size_t i = 0; signer && i < sizeof algorithms / sizeof *algorithms; i++) {
        if (strcmp(algorithms[i].name, algorithm) != 0) continue;
        signer->algorithm = &algorithms[i];
        problem = load_key(signer, private_key, private_count, public_key, public_count);
    }
    if (!problem) return signer;
    ctls_fail(problem, NULL);
    ctls_signer_free(signer);
    return NULL;
}

void ctls_signer_free(struct ctls_signer *signer) {
    if (signer) EVP_PKEY_free(signer->key);
    free(signer);
}

static bool set_padding(const struct ctls_signer *signer, EVP_PKEY_CTX *context, int salt) {
    return !signer->algorithm->is_pss ||
           (EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_PSS_PADDING) > 0 &&
            EVP_PKEY_CTX_set_rsa_pss_saltlen(context, salt) > 0);
}

// A JWT holds an ECDSA signature as two numbers of this many bytes each; OpenSSL uses DER.
static int number_size(const struct ctls_signer *signer) {
    return (signer->algorithm->curve_bits + 7) / 8;
}

/// Converts in place. Returns the new length, or 0.
static long der_to_numbers(uint8_t *signature, long count, int size) {
    const uint8_t *cursor = signature;
    ECDSA_SIG *parsed = d2i_ECDSA_SIG(NULL, &cursor, count);
    bool ok = parsed && BN_bn2binpad(ECDSA_SIG_get0_r(parsed), signature, size) == size &&
              BN_bn2binpad(ECDSA_SIG_get0_s(parsed), signature + size, size) == size;
    ECDSA_SIG_free(parsed);
    return ok ? 2 * size : 0;
}

/// Returns the length of `der`, or 0.
static long numbers_to_der(const uint8_t *signature, int size, uint8_t *der) {
    ECDSA_SIG *parsed = ECDSA_SIG_new();
    BIGNUM *r = BN_bin2bn(signature, size, NULL), *s = BN_bin2bn(signature + size, size, NULL);
    int count = 0;
    if (parsed && r && s && ECDSA_SIG_set0(parsed, r, s)) {
        count = i2d_ECDSA_SIG(parsed, &der);
    } else {
        BN_free(r);
        BN_free(s);
    }
    ECDSA_SIG_free(parsed);
    return count > 0 ? count : 0;
}

long ctls_signer_sign(const struct ctls_signer *signer, const uint8_t *data, long count,
                      uint8_t *signature) {
    EVP_MD_CTX *digest = EVP_MD_CTX_new();
    EVP_PKEY_CTX *context = NULL;
    size_t length = CTLS_SIGNATURE_SIZE;
    bool ok = digest &&
              EVP_DigestSignInit_ex(digest, &context, signer->algorithm->digest, NULL, NULL,
                                    signer->key, NULL) == 1 &&
              set_padding(signer, context, RSA_PSS_SALTLEN_DIGEST) &&
              EVP_DigestSign(digest, signature, &length, data, count) == 1;
    EVP_MD_CTX_free(digest);
    long result = ok ? (long)length : 0;
    if (ok && number_size(signer)) result = der_to_numbers(signature, result, number_size(signer));
    if (result == 0) ctls_fail_openssl("cannot sign the token");
    return result;
}

bool ctls_signer_verify(const struct ctls_signer *signer, const uint8_t *data, long count,
                        const uint8_t *signature, long signature_count) {
    if (signature_count == 0) return false;
    uint8_t buffer[CTLS_SIGNATURE_SIZE];
    if (signer->algorithm->key_type == EVP_PKEY_HMAC) {
        return ctls_signer_sign(signer, data, count, buffer) == signature_count &&
               CRYPTO_memcmp(buffer, signature, signature_count) == 0;
    }
    if (number_size(signer)) {
        if (signature_count != 2 * number_size(signer)) return false;
        signature_count = numbers_to_der(signature, number_size(signer), buffer);
        signature = buffer;
    }
    EVP_MD_CTX *digest = EVP_MD_CTX_new();
    EVP_PKEY_CTX *context = NULL;
    bool ok = digest &&
              EVP_DigestVerifyInit_ex(digest, &context, signer->algorithm->digest, NULL, NULL,
                                      signer->key, NULL) == 1 &&
              set_padding(signer, context, RSA_PSS_SALTLEN_AUTO) &&
              EVP_DigestVerify(digest, signature, signature_count, data, count) == 1;
    EVP_MD_CTX_free(digest);
    // TLS connections share the thread's error queue.
    ERR_clear_error();
    return ok;
}
