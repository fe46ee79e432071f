// A narrow interface to OpenSSL and TCP sockets. Swift cannot import OpenSSL's macros.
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

// Certificates

enum { CTLS_PEM_SIZE = 16384 };

/// Generates an ECDSA P-256 key and its certificate, each into a buffer of CTLS_PEM_SIZE bytes.
/// With an empty `issuer` it is self-signed, and with an empty `extended_usage` it is a CA's.
/// `extended_usage` and `alternative_names` have the syntax of x509v3_config(5). It expires
/// `seconds` after the Unix time `now`.
bool ctls_issue(
    const char *_Nonnull issuer, const char *_Nonnull issuer_key, const char *_Nonnull name,
    const char *_Nonnull extended_usage, const char *_Nonnull alternative_names, int64_t now,
    int64_t seconds, char *_Nonnull certificate_out, char *_Nonnull key_out);

/// Whether `certificate` is a CA's and `key` belongs to it.
bool ctls_check_authority(const char *_Nonnull certificate, const char *_Nonnull key);

// Sockets

/// Listens on a numeric address, or on every IPv4 and IPv6 address if `host` is empty.
/// Returns the socket, or -1.
int ctls_listen(const char *_Nonnull host, uint16_t port);
/// The local port of a socket, or -1.
int ctls_port(int fd);
/// Waits for a connection. Returns its non-blocking socket, or -1 after a short delay that keeps
/// a caller that retries from spinning.
int ctls_accept(int listener);
/// Makes current and future calls on the socket fail. Any thread may call it.
void ctls_interrupt(int fd);

// Connections

struct ssl_ctx_st;
struct ctls_stream;

/// A TLS 1.3 server configuration that requires a clientAuth certificate issued by `authority`.
struct ssl_ctx_st *_Nullable ctls_context_create(
    const char *_Nonnull authority, const char *_Nonnull certificate, const char *_Nonnull key);
void ctls_context_free(struct ssl_ctx_st *_Nullable context);

/// Wraps an accepted socket; without a context it is plaintext. Only the calling thread may use
/// and free the stream; SIGPIPE is blocked on that thread until then.
struct ctls_stream *_Nullable ctls_stream_create(int fd, struct ssl_ctx_st *_Nullable context);
/// Leaves the socket open.
void ctls_stream_free(struct ctls_stream *_Nonnull stream);
/// Limits the total time of the following calls, so that a slow peer cannot extend it.
void ctls_set_deadline(struct ctls_stream *_Nonnull stream, int seconds);
/// Authenticates the client of a TLS stream.
bool ctls_handshake(struct ctls_stream *_Nonnull stream);
/// Returns the number of bytes read, or 0 if the connection closed, failed or timed out.
int ctls_read(struct ctls_stream *_Nonnull stream, uint8_t *_Nonnull bytes, int capacity);
/// Writes all the bytes.
bool ctls_write(struct ctls_stream *_Nonnull stream, const uint8_t *_Nonnull bytes, long count);

#endif
