/* pgbouncer_login.c - see pgbouncer_login.h. */
#include "pg/pgbouncer_login.h"

#include <arpa/inet.h>
#include <errno.h>
#include <sys/socket.h>

#include "net/tls_peek.h"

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
static bool login_may_ask_in_clear(const uint8_t *bytes, size_t length)
{
    for (size_t at = 0; at < length && bytes[at] != 'E';) {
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
    return false;
}

enum conn_screening pgbouncer_screen_login(PGconn *connection, const char **ret_reason)
{
    uint8_t bytes[4096];

    if (PQstatus(connection) != CONNECTION_AWAITING_RESPONSE)
        return SCREENING_PASSES;
    const ssize_t length = PQsslInUse(connection)
                               ? tls_peek(PQsslStruct(connection, "OpenSSL"), bytes, sizeof bytes)
                               : recv(PQsocket(connection), bytes, sizeof bytes, MSG_PEEK | MSG_DONTWAIT);
    if (length < 0 && errno == EAGAIN)
        return SCREENING_WAITS;
    *ret_reason = "it asks for the password in the clear: set its auth_type to scram-sha-256, or add "
                  "sslmode=verify-full or channel_binding=disable to the setting pgbouncer";
    return length > 0 && (length == sizeof bytes || login_may_ask_in_clear(bytes, (size_t)length)) ? SCREENING_REFUSES
                                                                                                   : SCREENING_PASSES;
}
