// Linked into the static programs. glibc would load the modules that /etc/nsswitch.conf names, but
// those belong to the machine's own glibc. These two are built in.
#include <nss.h>

__attribute__((constructor)) static void use_built_in_services(void) {
    __nss_configure_lookup("hosts", "files dns");
    __nss_configure_lookup("services", "files");
    __nss_configure_lookup("passwd", "files");
    __nss_configure_lookup("group", "files");
}
