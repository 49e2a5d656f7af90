/* tls_peek.c - see tls_peek.h. */
#include "net/tls_peek.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

ssize_t tls_peek(void *ssl, void *bytes, int size)
{
    ERR_clear_error();
    const int length = SSL_peek(ssl, bytes, size);
    const bool waits = length <= 0 && SSL_get_error(ssl, length) == SSL_ERROR_WANT_READ;

    ERR_clear_error();
    errno = EAGAIN;
    return waits ? -1 : length > 0 ? length : 0;
}
