/* wire.c - see wire.h. */
#include "cli/rights/wire.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/path.h"

#define CHUNK_BYTES 16384

struct wire_result {
    int result;
    struct err err;
};

static int parent_socket = -1;

static bool wire_write(int socket, const void *bytes, size_t length)
{
    for (size_t at = 0; at < length;) {
        ssize_t sent = TEMP_FAILURE_RETRY(send(socket, (const char *)bytes + at, length - at, MSG_NOSIGNAL));
        if (sent <= 0)
            return false;
        at += (size_t)sent;
    }
    return true;
}

static bool wire_read(int socket, void *bytes, size_t length)
{
    for (size_t at = 0; at < length;) {
        ssize_t got = TEMP_FAILURE_RETRY(recv(socket, (char *)bytes + at, length - at, 0));
        if (got <= 0)
            return false;
        at += (size_t)got;
    }
    return true;
}

bool wire_send(int socket, const void *header, size_t size, const struct buf *bytes)
{
    const uint64_t length = bytes ? bytes->length : 0;

    return wire_write(socket, header, size) && wire_write(socket, &length, sizeof length) &&
           (length == 0 || wire_write(socket, bytes->bytes, length));
}

bool wire_receive(int socket, void *ret_header, size_t size, struct buf *ret)
{
    uint8_t chunk[CHUNK_BYTES];
    uint64_t left = 0;

    if (!wire_read(socket, ret_header, size) || !wire_read(socket, &left, sizeof left) || left > WIRE_BYTES_MAX)
        return false;
    while (left > 0) {
        size_t length = left < sizeof chunk ? left : sizeof chunk;
        if (!wire_read(socket, chunk, length))
            return false;
        buf_put(ret, chunk, length);
        left -= length;
    }
    buf_put_u8(ret, 0);
    ret->length -= !ret->failed;
    return !ret->failed;
}

bool wire_send_result(int socket, int result, const struct err *err, const struct buf *bytes)
{
    const struct wire_result header = { result, *err };

    return wire_send(socket, &header, sizeof header, bytes);
}

int wire_receive_result(int socket, struct buf *ret, struct err *err)
{
    AUTO(buf) unwanted = { .max = WIRE_BYTES_MAX };
    struct wire_result header;
    struct advice *advice = &header.err.advice;

    if (!wire_receive(socket, &header, sizeof header, ret ? ret : &unwanted) || header.result <= -(int)ERR_COUNT)
        return err_set(err, ERR_SYSTEM, "another process of rmctl has ended without an answer");
    header.err.text[sizeof header.err.text - 1] = '\0';
    advice->command[sizeof advice->command - 1] = '\0';
    advice->host[sizeof advice->host - 1] = '\0';
    if (header.result < 0 && err) {
        *err = header.err;
        err->code = (enum err_code) - header.result;
    }
    return header.result;
}

void wire_set_parent(int socket)
{
    parent_socket = socket;
}

/* Asks /proc, because close_range() needs Linux 5.9, and the filters of some containers refuse it. */
void wire_close_others(int kept)
{
    AUTO(folder) descriptors = folder_of("/proc/self/fd");

    for (long fd = STDERR_FILENO + 1; !descriptors.handle && fd < sysconf(_SC_OPEN_MAX); fd++)
        if (fd != kept && fd != parent_socket)
            (void)close((int)fd);
    while (folder_next(&descriptors)) {
        long fd = strtol(descriptors.name, NULL, 10);
        if (fd > STDERR_FILENO && fd != kept && fd != parent_socket && fd != dirfd(descriptors.handle))
            (void)close((int)fd);
    }
}
