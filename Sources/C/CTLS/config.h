#ifndef CTLS_CONFIG_H
#define CTLS_CONFIG_H

#include <openssl/ssl.h>

#include "internal.h"

struct ctls_config {
    SSL_CTX *context;
    bool is_server;
    bool verifies;
    STACK_OF(X509_CRL) *revocations;
    STACK_OF(OPENSSL_STRING) *common_names;
    STACK_OF(OPENSSL_STRING) *hosts;
    /// In ALPN's wire format.
    unsigned char protocols[255];
    unsigned protocols_size;
};

/// Checks the other side's certificates against the configuration. After a failure, `chain` holds
/// the error that selects the alert.
bool ctls_config_accepts(const struct ctls_config *config, X509_STORE_CTX *chain,
                         const char *server_name);
/// OpenSSL's callback for verifying the certificates of a `ctls_session`.
int ctls_session_verify(X509_STORE_CTX *chain, void *config);

#endif
