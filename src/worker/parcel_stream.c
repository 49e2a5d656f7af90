/* parcel_stream.c - see parcel_stream.h. */
#include "worker/parcel_stream.h"

#include <errno.h>
#include <lz4frame.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define HEADER_BYTES 5
#define SILENCE_S 300

static const LZ4F_preferences_t preferences = {
    .frameInfo = { .blockSizeID = LZ4F_max256KB,
                   .blockMode = LZ4F_blockIndependent,
                   .contentChecksumFlag = LZ4F_contentChecksumEnabled,
                   .blockChecksumFlag = LZ4F_blockChecksumEnabled },
};

void parcel_stream_limit_silence(int fd)
{
    const struct timeval silence = { .tv_sec = SILENCE_S };

    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &silence, sizeof silence);
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &silence, sizeof silence);
}

void parcel_stream_open(struct parcel_stream *stream, int fd)
{
    parcel_stream_limit_silence(fd);
    *stream = (struct parcel_stream){ .fd = fd };
    stream->packed_size = LZ4F_compressBound(PARCEL_RECORD_BYTES_MAX, &preferences);
    stream->packed = malloc(stream->packed_size);
    stream->record = malloc(PARCEL_RECORD_BYTES_MAX);
    if (!stream->packed || !stream->record)
        abort();
}

void parcel_stream_release(struct parcel_stream *stream)
{
    (void)LZ4F_freeCompressionContext(stream->packer);
    (void)LZ4F_freeDecompressionContext(stream->unpacker);
    free(stream->packed);
    free(stream->record);
}

/* The result of a read or write that has moved nothing. */
static int stream_break(ssize_t result, struct err *err)
{
    const char *reason = result == 0 ? "it has ended early" : errno == EAGAIN ? "nothing moves" : strerror(errno);

    return err_set(err, ERR_UNKNOWN, "the connection has broken: %s", reason);
}

int parcel_stream_write(int fd, const void *bytes, size_t length, struct err *err)
{
    for (size_t done = 0; done < length;) {
        ssize_t more = write(fd, (const char *)bytes + done, length - done);
        if (more <= 0 && (more == 0 || errno != EINTR))
            return stream_break(more, err);
        done += more > 0 ? (size_t)more : 0;
    }
    return 0;
}

/* Returns the number of bytes, at least 1. */
static int stream_read_some(int fd, void *ret_bytes, size_t size, struct err *err)
{
    ssize_t length;

    do
        length = read(fd, ret_bytes, size);
    while (length < 0 && errno == EINTR);
    return length > 0 ? (int)length : stream_break(length, err);
}

int parcel_stream_read(int fd, void *ret_bytes, size_t length, struct err *err)
{
    for (size_t done = 0; done < length;) {
        int more = stream_read_some(fd, (char *)ret_bytes + done, length - done, err);
        if (more < 0)
            return more;
        done += (size_t)more;
    }
    return 0;
}

int parcel_stream_await_relay(int fd, struct err *err)
{
    char line[ERR_TEXT_MAX];
    size_t length = 0;
    int failed;

    while ((failed = parcel_stream_read(fd, &line[length], 1, err)) == 0 && line[length] != '\n' &&
           length < sizeof line - 1)
        length++;
    return length > 0 ? err_set(err, ERR_UNKNOWN, "%.*s", (int)length, line) : failed;
}

/* Sends what a call of the packer has left in `packed`. */
static int stream_send(const struct parcel_stream *stream, size_t result, struct err *err)
{
    if (LZ4F_isError(result))
        return err_set(err, ERR_INTERNAL, "could not compress: %s", LZ4F_getErrorName(result));
    return parcel_stream_write(stream->fd, stream->packed, result, err);
}

static int stream_pack(const struct parcel_stream *stream, const void *bytes, size_t length, struct err *err)
{
    return stream_send(
        stream, LZ4F_compressUpdate(stream->packer, stream->packed, stream->packed_size, bytes, length, NULL), err);
}

int parcel_stream_put(struct parcel_stream *stream, enum parcel_record kind, const void *bytes, size_t length,
                      struct err *err)
{
    const uint8_t header[HEADER_BYTES] = { (uint8_t)kind, (uint8_t)length, (uint8_t)(length >> 8),
                                           (uint8_t)(length >> 16), 0 };
    size_t size = stream->packed_size;
    int failed = 0;

    assert(length <= PARCEL_RECORD_BYTES_MAX);
    if (!stream->packer) {
        if (LZ4F_isError(LZ4F_createCompressionContext(&stream->packer, LZ4F_VERSION)))
            abort();
        failed = stream_send(stream, LZ4F_compressBegin(stream->packer, stream->packed, size, &preferences), err);
    }
    if (!failed)
        failed = stream_pack(stream, header, sizeof header, err);
    if (!failed && length > 0)
        failed = stream_pack(stream, bytes, length, err);
    if (!failed && (kind == PARCEL_END || kind == PARCEL_FAILED))
        failed = stream_send(stream, LZ4F_compressEnd(stream->packer, stream->packed, size, NULL), err);
    return failed;
}

/* Returns the number of bytes. They are fewer than `size` only at the end of the frame. */
static int stream_unpack(struct parcel_stream *stream, uint8_t *ret_bytes, size_t size, struct err *err)
{
    size_t done = 0;

    while (done < size && !stream->ended) {
        size_t made = size - done;
        size_t used = stream->packed_end - stream->packed_at;
        size_t result =
            LZ4F_decompress(stream->unpacker, ret_bytes + done, &made, stream->packed + stream->packed_at, &used, NULL);
        if (LZ4F_isError(result))
            return err_set(err, ERR_CORRUPT, "the data is damaged (%s)", LZ4F_getErrorName(result));
        stream->ended = result == 0;
        stream->packed_at += used;
        done += made;
        if (made > 0 || stream->ended || stream->packed_at < stream->packed_end)
            continue;
        int length = stream_read_some(stream->fd, stream->packed, stream->packed_size, err);
        if (length < 0)
            return length;
        stream->packed_at = 0;
        stream->packed_end = (size_t)length;
    }
    return (int)done;
}

int parcel_stream_get(struct parcel_stream *stream, struct cursor *ret_bytes, struct err *err)
{
    uint8_t header[HEADER_BYTES] = { 0 };
    struct cursor from = cursor_of(header, sizeof header);

    if (!stream->unpacker && LZ4F_isError(LZ4F_createDecompressionContext(&stream->unpacker, LZ4F_VERSION)))
        abort();
    int got = stream_unpack(stream, header, sizeof header, err);
    uint8_t kind = cursor_u8(&from);
    uint32_t length = cursor_u32(&from);
    bool whole = got == HEADER_BYTES && length <= PARCEL_RECORD_BYTES_MAX;
    if (whole) /* Behind END, one more byte must find the end of the frame. */
        got = stream_unpack(stream, stream->record, kind == PARCEL_END ? 1 : length, err);
    if (got < 0)
        return got;
    if (!whole || (uint32_t)got != length || (kind == PARCEL_END && length != 0))
        return err_set(err, ERR_CORRUPT, "the data is damaged (a record has a wrong length)");
    *ret_bytes = cursor_of(stream->record, length);
    return kind;
}

bool parcel_may_link(const char *name)
{
    static const char folder[] = "pg_tblspc/";

    if (strncmp(name, folder, sizeof folder - 1) != 0)
        return strcmp(name, "pg_wal") == 0;
    const char *oid = name + sizeof folder - 1;
    return oid[0] && oid[strspn(oid, "0123456789")] == '\0';
}
