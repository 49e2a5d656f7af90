/*
 * tls_peek.c - see tls_peek.h.
 *
 * libpq may have another OpenSSL than this program: the tarball has one of its own. Its connections have another layout
 * then, so only the functions of libpq's OpenSSL may touch them.
 */
#include "net/tls_peek.h"

#include <dlfcn.h>
#include <errno.h>
#include <openssl/ssl.h>

/* A search in a library includes those that it needs. Without one, it covers the whole program. */
static void *tls_find_in_libpq(const char *name)
{
    void *libpq = dlopen("libpq.so.5", RTLD_LAZY | RTLD_NOLOAD);
    void *found = dlsym(libpq ? libpq : RTLD_DEFAULT, name);

    if (libpq)
        (void)dlclose(libpq);
    return found;
}

ssize_t tls_peek(void *ssl, void *bytes, int size)
{
    int (*peek)(SSL *, void *, int) = __extension__(int (*)(SSL *, void *, int)) tls_find_in_libpq("SSL_peek");
    int (*get_error)(const SSL *, int) = __extension__(int (*)(const SSL *, int)) tls_find_in_libpq("SSL_get_error");
    void (*clear_errors)(void) = __extension__(void (*)(void)) tls_find_in_libpq("ERR_clear_error");

    if (!ssl || !peek || !get_error || !clear_errors) {
        errno = ENOSYS;
        return -1;
    }
    clear_errors();
    const int length = peek(ssl, bytes, size);
    const bool waits = length <= 0 && get_error(ssl, length) == SSL_ERROR_WANT_READ;

    clear_errors();
    errno = EAGAIN;
    return waits ? -1 : length > 0 ? length : 0;
}
