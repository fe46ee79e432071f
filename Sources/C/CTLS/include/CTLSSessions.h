// TLS between buffers, without sockets. Failures set `ctls_error`.
#ifndef CTLS_SESSIONS_H
#define CTLS_SESSIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "CTLSCertificates.h"

// Configuration. Once complete, it may be shared between threads. It must outlive its sessions.

struct ctls_config;

/// It verifies no certificate until `ctls_config_verify` is called.
struct ctls_config *_Nullable ctls_config_create(bool is_server, bool allows_tls12,
                                                 bool allows_tls13);
void ctls_config_free(struct ctls_config *_Nonnull config);
/// Limits TLS 1.2 to these IANA names, separated by commas. As in Go, names of TLS 1.3 suites are
/// valid, but TLS 1.3 always offers all of its suites.
bool ctls_config_set_ciphers(struct ctls_config *_Nonnull config, const char *_Nonnull names);
/// Appends an ALPN protocol.
bool ctls_config_add_protocol(struct ctls_config *_Nonnull config, const char *_Nonnull name);
/// Sets the leaf and its intermediates, from PEM.
bool ctls_config_set_chain(struct ctls_config *_Nonnull config, const uint8_t *_Nonnull bytes,
                           long count);
/// Sets the leaf's key, from PEM. Call it after `ctls_config_set_chain`.
bool ctls_config_set_key(struct ctls_config *_Nonnull config, const uint8_t *_Nonnull bytes,
                         long count);
/// Verifies the other side's chain. A server asks for one, and may let a client without one pass.
void ctls_config_verify(struct ctls_config *_Nonnull config, bool requires_certificate);
/// Trusts every certificate in the PEM text, whether or not it is a root.
bool ctls_config_trust(struct ctls_config *_Nonnull config, const uint8_t *_Nonnull bytes,
                       long count);
/// The file with the system's CAs: `SSL_CERT_FILE`, or else the first of the usual paths that
/// exists. The libraries know only the path of the system that built them.
const char *_Nullable ctls_system_bundle(void);
bool ctls_config_trust_system(struct ctls_config *_Nonnull config);
/// Refuses the serial numbers in revocation lists, DER or PEM. As in etcd, the lists' issuers,
/// signatures and dates are not checked.
bool ctls_config_revoke(struct ctls_config *_Nonnull config, const uint8_t *_Nonnull bytes,
                        long count);
/// Once any is added, the other side's certificate must have one of these common names.
bool ctls_config_allow_common_name(struct ctls_config *_Nonnull config, const char *_Nonnull name);
/// Once any is added, the other side's certificate must be valid for one of these hosts.
bool ctls_config_allow_host(struct ctls_config *_Nonnull config, const char *_Nonnull host);

// Sessions. Any call may leave output pending, which the caller takes and sends in order.

struct ctls_session;

struct ctls_step {
    long consumed, produced;
    /// The handshake is complete; or, when decrypting, the other side has sent close_notify.
    bool is_done;
    bool has_failed;
};

/// `server_name` is the host that a client expects, and is empty for a server.
struct ctls_session *_Nullable ctls_session_create(struct ctls_config *_Nonnull config,
                                                   const char *_Nonnull server_name);
void ctls_session_free(struct ctls_session *_Nonnull session);
/// Consumes all the input, except what follows the handshake.
struct ctls_step ctls_session_handshake(struct ctls_session *_Nonnull session,
                                        const void *_Nullable input, long count);
/// The capacity needed to decrypt `count` bytes of input.
long ctls_session_plaintext_limit(struct ctls_session *_Nonnull session, long count);
/// Encrypts or decrypts all the input. Encrypted records that do not fit in `output` are left
/// pending. Decrypted output is valid even if a later record failed.
struct ctls_step ctls_session_transform(struct ctls_session *_Nonnull session, bool is_encrypting,
                                        const void *_Nullable input, long count,
                                        void *_Nullable output, long capacity);
/// Leaves close_notify pending. Decrypting still works.
void ctls_session_close(struct ctls_session *_Nonnull session);
long ctls_session_pending(struct ctls_session *_Nonnull session);
/// Moves all pending bytes to `output`, which must have room for them. Returns their number.
long ctls_session_take(struct ctls_session *_Nonnull session, void *_Nullable output);
enum { CTLS_OTHER_CAUSE, CTLS_UNKNOWN_CA, CTLS_WRONG_NAME, CTLS_EXPIRED, CTLS_NO_TLS };
/// Why the session has failed: one of the causes above.
int ctls_session_cause(struct ctls_session *_Nonnull session);
/// The other side's certificate, if it was verified. The session owns it.
struct x509_st *_Nullable ctls_session_peer(struct ctls_session *_Nonnull session);
/// The trusted CA that verified that certificate. The session owns it.
struct x509_st *_Nullable ctls_session_peer_authority(struct ctls_session *_Nonnull session);
/// The protocol chosen by ALPN, or NULL. Release it with `ctls_text_free`.
char *_Nullable ctls_session_protocol(struct ctls_session *_Nonnull session);

// Addresses

/// Whether `host` is, or resolves to, the IP address. Blocks unless `host` is an IP address.
bool ctls_host_has_address(const char *_Nonnull host, const char *_Nonnull address);
/// The reverse lookup of an IP address, or NULL. Blocks. Release it with `ctls_text_free`.
char *_Nullable ctls_address_name(const char *_Nonnull address);

#endif
