// Preloaded into the operator by Tests/FixtureTools/make-kubernetes-fixture. Appends the plaintext
// of its connections to agents to a file, as lines of "CONNECTION DIRECTION HEX".
#define _GNU_SOURCE
#include <dlfcn.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void record(SSL *ssl, char direction, const unsigned char *bytes, int count) {
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    // Agents have their member's DNS name. Clients of etcd call other functions than these two.
    const char *host = SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name);
    if (count <= 0 || SSL_is_server(ssl) || host == NULL || !strstr(host, "-peers.")) return;
    unsigned long connection;
    SSL_get_client_random(ssl, (unsigned char *)&connection, sizeof connection);

    pthread_mutex_lock(&lock);
    FILE *file = fopen("/dev/shm/traffic", "ae");
    if (file == NULL) abort();
    fprintf(file, "%lx %c ", connection, direction);
    for (int index = 0; index < count; index++) fprintf(file, "%02x", bytes[index]);
    fputc('\n', file);
    if (fclose(file) != 0) abort();
    pthread_mutex_unlock(&lock);
}

int SSL_read(SSL *ssl, void *bytes, int capacity) {
    __typeof__(SSL_read) *next = dlsym(RTLD_NEXT, "SSL_read");
    int count = next(ssl, bytes, capacity);
    record(ssl, '<', bytes, count);
    return count;
}

int SSL_write(SSL *ssl, const void *bytes, int size) {
    __typeof__(SSL_write) *next = dlsym(RTLD_NEXT, "SSL_write");
    int count = next(ssl, bytes, size);
    record(ssl, '>', bytes, count);
    return count;
}
