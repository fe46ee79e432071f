// Linked into the static programs. The machine's modules need the machine's own glibc, and crash a
// program that has another.
#include <nss.h>
#include <openssl/crypto.h>

// glibc would load the modules that /etc/nsswitch.conf names. These two are built in.
__attribute__((constructor)) static void use_built_in_services(void) {
    __nss_configure_lookup("hosts", "files dns");
    __nss_configure_lookup("services", "files");
    __nss_configure_lookup("passwd", "files");
    __nss_configure_lookup("group", "files");
}

// OpenSSL would load the providers and engines that openssl.cnf names. Only the first call decides,
// also about the exit handler that Sources/C/CTLS/errors.c disables.
__attribute__((constructor)) static void ignore_openssl_configuration(void) {
    OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG | OPENSSL_INIT_NO_ATEXIT, NULL);
}
