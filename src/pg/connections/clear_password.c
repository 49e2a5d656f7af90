/* clear_password.c - see clear_password.h. */
#include "pg/connections/clear_password.h"

#include <arpa/inet.h>
#include <errno.h>
#include <sys/socket.h>

#include "net/tls_peek.h"
#include "pg/connections/known_servers.h"

#define HEADER_SIZE 9 /* 'R', the length, and the kind of request */
#define REQUEST_NOTHING 0
#define REQUEST_CLEAR_PASSWORD 3

static uint32_t login_number(const uint8_t *bytes)
{
    uint32_t number;

    memcpy(&number, bytes, sizeof number);
    return ntohl(number);
}

/* libpq would keep the beginning of a message, and the next look would not see it. So each message must be whole. */
static bool login_may_ask_in_clear(const uint8_t *bytes, size_t length, bool has_more)
{
    for (size_t at = 0; at < length;) {
        if (bytes[at] == 'E')
            return false;
        if (length - at < HEADER_SIZE)
            return true;
        const uint32_t request = bytes[at] == 'R' ? login_number(bytes + at + 5) : UINT32_MAX;
        if (request == REQUEST_NOTHING || request == REQUEST_CLEAR_PASSWORD)
            return request == REQUEST_CLEAR_PASSWORD;
        const uint32_t size = login_number(bytes + at + 1);
        if (size < 4 || size >= length - at)
            return true;
        at += 1 + size;
    }
    return has_more;
}

bool clear_password_is_barred(const char *conninfo)
{
    return !known_server_is_exempt(conninfo) && !known_server_is_verified(conninfo);
}

enum clear_password clear_password_look(PGconn *connection)
{
    uint8_t bytes[4096];

    /* A server that encrypts with GSSAPI has proved itself to Kerberos, and its messages cannot be read here. */
    if (PQstatus(connection) != CONNECTION_AWAITING_RESPONSE || PQgssEncInUse(connection))
        return CLEAR_PASSWORD_NO;
    const ssize_t length = PQsslInUse(connection)
                               ? tls_peek(PQsslStruct(connection, "OpenSSL"), bytes, sizeof bytes)
                               : recv(PQsocket(connection), bytes, sizeof bytes, MSG_PEEK | MSG_DONTWAIT);
    if (length < 0 && errno == EAGAIN)
        return CLEAR_PASSWORD_WAIT;
    if (length < 0 && errno == ENOSYS)
        return CLEAR_PASSWORD_ASKED;
    return length > 0 && login_may_ask_in_clear(bytes, (size_t)length, (size_t)length == sizeof bytes)
               ? CLEAR_PASSWORD_ASKED
               : CLEAR_PASSWORD_NO;
}
