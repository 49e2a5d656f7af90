/* send.c - the task SEND: answers another node on standard input, with a parcel, a tail of WAL, or the hot pages. */
#include "pg/files/wal.h"
#include "pg/files/wal_tail.h"
#include "worker/parcel.h"
#include "worker/parcel_stream.h"
#include "worker/warm/warm.h"

#include <sys/socket.h>
#include <unistd.h>

static int send_read_tail(const struct work *work, struct buf *ret_pages, struct err *err)
{
    uint8_t bytes[TAIL_REQUEST_BYTES] = { 0 };
    struct cursor request = cursor_of(bytes, sizeof bytes);
    struct control control;
    int failed = parcel_stream_read(STDIN_FILENO, bytes, sizeof bytes, err);

    if (!failed)
        failed = control_read(work->config.data_directory, &control, err);
    if (failed)
        return failed;
    (void)cursor_u32(&request);
    const struct timeline timeline = { cursor_u32(&request) };
    const struct lsn from = { cursor_u64(&request) };
    if (cursor_u64(&request) != control.system_identifier)
        return err_set(err, ERR_REFUSED, "it has the data of another PostgreSQL system");
    return wal_tail_read(work->config.data_directory, timeline, from, ret_pages, err);
}

static int send_tail(const struct work *work, struct err *err)
{
    AUTO(buf) pages = { .max = TAIL_BYTES_MAX };
    AUTO(buf) header = { .max = TAIL_HEADER_BYTES };
    int answer = send_read_tail(work, &pages, err);
    char nothing;

    if (answer < 0) {
        buf_release(&pages);
        buf_add(&pages, err->text);
    }
    buf_put_u8(&header, (uint8_t)(answer < 0 ? TAIL_FAILED : answer));
    buf_put_u32(&header, (uint32_t)pages.length);
    int failed = parcel_stream_write(STDIN_FILENO, header.bytes, header.length, err);
    if (!failed)
        failed = parcel_stream_write(STDIN_FILENO, pages.bytes, pages.length, err);
    if (!failed)
        (void)parcel_stream_read(STDIN_FILENO, &nothing, 1, NULL); /* the receiver closes first, as for a parcel */
    return answer < 0 ? answer : failed;
}

int send_answer(struct work *work, struct err *err)
{
    uint8_t bytes[sizeof(uint32_t)] = { 0 };
    struct cursor magic = cursor_of(bytes, sizeof bytes);

    parcel_stream_limit_silence(STDIN_FILENO);
    (void)recv(STDIN_FILENO, bytes, sizeof bytes, MSG_PEEK | MSG_WAITALL);
    const uint32_t asked = cursor_u32(&magic);
    if (asked == WARM_MAGIC)
        return warm_serve(&work->config, STDIN_FILENO, err);
    return asked == TAIL_MAGIC ? send_tail(work, err) : parcel_serve(work->home.text, STDIN_FILENO, err);
}
