// Comparing a client's address with the hosts in its certificate.
#include <arpa/inet.h>
#include <netdb.h>
#include <openssl/crypto.h>
#include <string.h>

#include "internal.h"

bool ctls_is_ip_address(const char *text) {
    struct in6_addr address;
    return inet_pton(AF_INET, text, &address) == 1 || inet_pton(AF_INET6, text, &address) == 1;
}

/// A dual-stack listener reports IPv4 clients in their mapped form, so all are compared in it.
static struct in6_addr as_ipv6(const struct addrinfo *entry) {
    if (entry->ai_family == AF_INET6) return ((struct sockaddr_in6 *)entry->ai_addr)->sin6_addr;
    struct in6_addr mapped = {.s6_addr = {[10] = 0xff, [11] = 0xff}};
    memcpy(&mapped.s6_addr[12], &((struct sockaddr_in *)entry->ai_addr)->sin_addr, 4);
    return mapped;
}

static struct addrinfo *look_up(const char *host) {
    struct addrinfo hints = {.ai_flags = ctls_is_ip_address(host) ? AI_NUMERICHOST : 0,
                             .ai_socktype = SOCK_STREAM};
    struct addrinfo *list;
    return getaddrinfo(host, NULL, &hints, &list) == 0 ? list : NULL;
}

static bool parse(const char *address, struct in6_addr *parsed) {
    struct addrinfo *entry = ctls_is_ip_address(address) ? look_up(address) : NULL;
    if (!entry) return false;
    *parsed = as_ipv6(entry);
    freeaddrinfo(entry);
    return true;
}

bool ctls_host_has_address(const char *host, const char *address) {
    struct in6_addr wanted;
    struct addrinfo *list = parse(address, &wanted) ? look_up(host) : NULL;
    bool is_found = false;
    for (struct addrinfo *entry = list; entry && !is_found; entry = entry->ai_next) {
        struct in6_addr candidate = as_ipv6(entry);
        is_found = memcmp(&candidate, &wanted, sizeof wanted) == 0;
    }
    if (list) freeaddrinfo(list);
    return is_found;
}

char *ctls_address_name(const char *address) {
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6};
    if (!parse(address, &v6.sin6_addr)) return NULL;
    struct sockaddr_in v4 = {.sin_family = AF_INET};
    memcpy(&v4.sin_addr, &v6.sin6_addr.s6_addr[12], 4);
    bool is_v4 = IN6_IS_ADDR_V4MAPPED(&v6.sin6_addr);
    char name[NI_MAXHOST];
    int code = getnameinfo(is_v4 ? (struct sockaddr *)&v4 : (struct sockaddr *)&v6,
                           is_v4 ? sizeof v4 : sizeof v6, name, sizeof name, NULL, 0, NI_NAMEREQD);
    return code == 0 ? OPENSSL_strdup(name) : NULL;
}
