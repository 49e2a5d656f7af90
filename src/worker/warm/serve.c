/*
 * serve.c - the primary lists its hot pages. See warm.h.
 *
 * Linux evicts a page that stays in shared buffers, because nobody reads it again. And a page that does not fit there
 * is only in the page cache. So the list has both. Without the fence module it has only the second kind.
 */
#include "worker/warm/warm.h"

#include <poll.h>
#include <unistd.h>

#include "fence/protocol.h"
#include "worker/parcel_stream.h"
#include "worker/warm/host.h"
#include "worker/warm/hot_list.h"

#define CLIENT_RESTS_S 5
#define FILES_A_LOOK 256
#define USAGE_OFTEN 3 /* of PostgreSQL's usage count, which ends at 5 */

/* The setting is not asked for without the right to read it, because the server would log that error each time. */
static const char buffers_sql[] = "SELECT set_config('" FENCE_BUFFERS_FROM_SETTING "', $1, true),"
                                  " CASE WHEN pg_has_role('pg_read_all_settings', 'usage')"
                                  " THEN current_setting('" FENCE_BUFFERS_SETTING "', true) END";

struct lister {
    struct relations relations;
    struct hot_list list;
    struct parcel_stream stream;
    uint64_t files;
};

static void lister_release(struct lister *lister)
{
    hot_list_release(&lister->list);
    parcel_stream_release(&lister->stream);
}

static uint8_t hex_digit(char digit)
{
    return (uint8_t)((digit & 0xf) + (digit >> 6) * 9);
}

static void lister_take_buffers(struct lister *lister, const char *text, size_t length)
{
    const uint32_t blocks_a_file = lister->relations.blocks_a_file;
    struct fence_buffer buffer;

    for (; length >= 2 * sizeof buffer; length -= 2 * sizeof buffer) {
        uint8_t bytes[sizeof buffer];
        for (size_t i = 0; i < sizeof bytes; i++, text += 2)
            bytes[i] = (uint8_t)(hex_digit(text[0]) << 4 | hex_digit(text[1]));
        memcpy(&buffer, bytes, sizeof buffer);
        const struct relation_file file = { buffer.space, buffer.database, buffer.relation, buffer.fork,
                                            buffer.block / blocks_a_file };
        hot_list_add(&lister->list, &file, buffer.block % blocks_a_file,
                     buffer.usage >= USAGE_OFTEN ? HEAT_OFTEN : HEAT_BUFFERED);
    }
}

static void lister_add_buffers(struct lister *lister, PGconn *session)
{
    for (int from = 0; from < INT32_MAX - FENCE_BUFFERS_AT_ONCE; from += FENCE_BUFFERS_AT_ONCE) {
        const struct label number = label_of("%d", from);
        AUTO_ROWS rows = client_execute(session, buffers_sql, 1, &(const char *){ number.text });
        if (PQntuples(rows) != 1 || PQgetisnull(rows, 0, 1) || strcmp(PQgetvalue(rows, 0, 1), FENCE_BUFFERS_END) == 0)
            return;
        lister_take_buffers(lister, PQgetvalue(rows, 0, 1), (size_t)PQgetlength(rows, 0, 1));
    }
}

/* A walk over very many files ends when the standby has gone, so that no failover or unmount has it beside it. */
static bool lister_add_cached(void *ctx, const struct relation_file *file)
{
    struct lister *lister = ctx;
    const struct residence *residence = relations_look(&lister->relations, file);

    for (uint32_t block = 0; residence->any && block < residence->blocks; block++)
        if (residence->cached[block])
            hot_list_add(&lister->list, file, block, HEAT_CACHED);
    return ++lister->files % FILES_A_LOOK != 0 ||
           poll(&(struct pollfd){ .fd = lister->stream.fd, .events = POLLRDHUP }, 1, 0) <= 0;
}

/* The first byte comes before the frame, which would hold it back: a switchover of an idle server waits only for it. */
static int lister_ask_server(struct lister *lister, const struct pg_config *config, struct err *err)
{
    AUTO_CONNECTION session = warm_host_connect(config);
    const uint8_t answer = warm_host_has_clients(session, CLIENT_RESTS_S, false) ? WARM_ANSWER_BUSY : WARM_ANSWER_IDLE;
    const int failed = parcel_stream_write(lister->stream.fd, &answer, sizeof answer, err);

    if (!failed && session)
        lister_add_buffers(lister, session);
    return failed;
}

static int lister_send(struct lister *lister, struct err *err)
{
    AUTO(buf) record = { .max = PARCEL_RECORD_BYTES_MAX };
    int failed = 0;

    for (const struct hot_file *file = lister->list.first; file && !failed; file = file->next) {
        record.length = 0;
        hot_file_encode(file, &record);
        failed = parcel_stream_put(&lister->stream, PARCEL_DATA, record.bytes, record.length, err);
    }
    record.length = 0;
    buf_put_u64(&record, 2 * warm_host_used_us()); /* the session takes no more than this process */
    if (!failed)
        failed = parcel_stream_put(&lister->stream, PARCEL_SIZE, record.bytes, record.length, err);
    return failed ? failed : parcel_stream_put(&lister->stream, PARCEL_END, NULL, 0, err);
}

int warm_serve(const struct pg_config *config, int fd, struct err *err)
{
    AUTO(lister) lister = { 0 };
    uint32_t magic = 0;

    warm_host_stand_back();
    parcel_stream_open(&lister.stream, fd);
    int failed = parcel_stream_read(fd, &magic, sizeof magic, err);
    if (!failed)
        failed = relations_open(&lister.relations, config->data_directory, err);
    if (!failed)
        failed = lister_ask_server(&lister, config, err);
    if (failed)
        return failed;
    relations_each(&lister.relations, lister_add_cached, &lister);
    failed = lister_send(&lister, err);
    if (!failed)
        (void)parcel_stream_read(fd, &magic, 1, NULL); /* the receiver closes first, as for a parcel */
    return failed;
}
