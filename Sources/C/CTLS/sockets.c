#define _GNU_SOURCE
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "internal.h"

/// Returns the socket, or -errno.
static int listen_on(const char *host, uint16_t port) {
    char service[8];
    snprintf(service, sizeof service, "%u", port);
    struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
                             .ai_socktype = SOCK_STREAM};
    struct addrinfo *address;
    if (getaddrinfo(host, service, &hints, &address) != 0) return -EINVAL;

    int on = 1, off = 0;
    int fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    // Accepted sockets inherit TCP_NODELAY.
    bool ok = fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
              setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0 &&
              (address->ai_family != AF_INET6 ||
               setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off) == 0) &&
              bind(fd, address->ai_addr, address->ai_addrlen) == 0 && listen(fd, 128) == 0;
    int result = ok ? fd : -errno;
    if (!ok && fd >= 0) close(fd);
    freeaddrinfo(address);
    return result;
}

int ctls_listen(const char *host, uint16_t port) {
    int fd = listen_on(*host ? host : "::", port);
    if (!*host && fd == -EAFNOSUPPORT) fd = listen_on("0.0.0.0", port);
    if (fd >= 0) return fd;
    ctls_fail(strerror(-fd), NULL);
    return -1;
}

int ctls_port(int fd) {
    union {
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
    } address;
    socklen_t size = sizeof address;
    if (getsockname(fd, &address.any, &size) != 0) return -1;
    return ntohs(address.any.sa_family == AF_INET ? address.v4.sin_port : address.v6.sin6_port);
}

int ctls_accept(int listener) {
    int fd;
    do {
        fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    } while (fd < 0 && (errno == EINTR || errno == ECONNABORTED));
    if (fd >= 0) return fd;
    ctls_fail(strerror(errno), NULL);
    poll(NULL, 0, 100);
    return -1;
}

void ctls_interrupt(int fd) { shutdown(fd, SHUT_RDWR); }
