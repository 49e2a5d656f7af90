/*
 * promote_tail.c - before a promotion: gets the tail of the old primary's WAL (core/wal/tail.h). See promote.h.
 *
 * The pages are collected in memory, and written in one step before the order to promote. So none can come late. The
 * startup process finds them when it next wakes, and PostgreSQL replays all of pg_wal before it ends recovery. Nothing
 * that goes wrong here ends the promotion.
 */
#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/relay_socket.h"
#include "base/text.h"
#include "pg/actions/promote.h"
#include "pg/files/wal_tail.h"

#define CHECK_EVERY_MS 1
#define LINE_BYTES_MAX 1024 /* the relay's own answer comes first */

bool promote_wants_tail(const struct action *action)
{
    return action->what.tail.node_id != 0 && action->result.taken.no == 0;
}

void promote_release_tail(struct promote_tail *tail)
{
    if (tail->open)
        (void)close(tail->fd);
    tail->open = false;
    buf_release(&tail->answer);
}

static int promote_miss_tail(struct action *action, const char *why)
{
    (void)text_copy(action->result.tail.missed, sizeof action->result.tail.missed, why);
    return 0;
}

/* Returns the connection on which the answer comes, or a negative error code. */
static int promote_send_question(const struct action *action, struct err *err)
{
    const struct tail_wish *wish = &action->what.tail;
    AUTO(buf) request = { .max = TAIL_REQUEST_BYTES };

    int fd = relay_socket_call(action->config->runtime_directory, action->config->node_id, wish->node_id, err);
    if (fd < 0)
        return fd;
    buf_put_u32(&request, TAIL_MAGIC);
    buf_put_u32(&request, wish->timeline.no);
    buf_put_u64(&request, wish->from.at);
    buf_put_u64(&request, action->probe->status.system_identifier);
    (void)send(fd, request.bytes, request.length, MSG_NOSIGNAL | MSG_DONTWAIT); /* an empty socket has room */
    return fd;
}

static bool promote_has_offer(const struct action *action)
{
    const struct tail_offer wanted = { action->what.token, action->what.tail.timeline, action->what.tail.from };

    return tail_offer_is(&action->probe->tail.offer, &wanted);
}

int promote_ask_tail(struct action *action, struct err *err)
{
    struct promote_tail *tail = &((struct promote *)action->state)->tail;

    tail->asked_us = clock_boot_us();
    buf_init(&tail->answer, LINE_BYTES_MAX + TAIL_HEADER_BYTES + TAIL_BYTES_MAX);
    if (promote_has_offer(action))
        return 0;
    tail->fd = promote_send_question(action, err);
    tail->open = tail->fd >= 0;
    return tail->open ? 0 : promote_miss_tail(action, err->text);
}

/* False: no more will come. */
static bool promote_receive_tail(struct promote_tail *tail)
{
    uint8_t bytes[16384];
    ssize_t length = 0;

    while (tail->open && !tail->answer.failed && (length = recv(tail->fd, bytes, sizeof bytes, MSG_DONTWAIT)) > 0)
        buf_put(&tail->answer, bytes, (size_t)length);
    return length < 0 && (errno == EAGAIN || errno == EINTR);
}

/* Finds the pages that have arrived. True: the answer is complete. ret_missed stays unless it says that pages lack. */
static bool promote_parse_tail(const struct buf *answer, struct cursor *ret_pages, char ret_missed[TEXT_SIZE])
{
    const uint8_t *line_end = answer->length > 0 ? memchr(answer->bytes, '\n', answer->length) : NULL;

    *ret_pages = cursor_of("", 0);
    if (line_end && line_end != answer->bytes) {
        (void)text_print(ret_missed, TEXT_SIZE, "%.*s", (int)(line_end - answer->bytes), (const char *)answer->bytes);
        return true;
    }
    if (!line_end || answer->length < 1 + TAIL_HEADER_BYTES)
        return false;
    struct cursor header = cursor_of(answer->bytes + 1, TAIL_HEADER_BYTES);
    const uint8_t *bytes = header.bytes + TAIL_HEADER_BYTES;
    size_t arrived = answer->length - 1 - TAIL_HEADER_BYTES;
    uint8_t kind = cursor_u8(&header);
    size_t length = cursor_u32(&header);
    if (kind == TAIL_WHOLE || kind == TAIL_CUT)
        *ret_pages = cursor_of(bytes, arrived < length ? arrived : length);
    if (arrived < length)
        return false;
    if (kind == TAIL_CUT)
        (void)text_print(ret_missed, TEXT_SIZE, "it has more than %u MB", TAIL_BYTES_MAX >> 20);
    else if (kind != TAIL_WHOLE)
        (void)text_print(ret_missed, TEXT_SIZE, "%.*s", (int)length, (const char *)bytes);
    return true;
}

int promote_take_tail(struct action *action, struct err *err)
{
    const struct tail_wish *wish = &action->what.tail;
    struct promote_tail *tail = &((struct promote *)action->state)->tail;
    struct tail_result *result = &action->result.tail;
    struct cursor pages;
    bool more = promote_receive_tail(tail);
    bool complete = promote_parse_tail(&tail->answer, &pages, result->missed);

    if (promote_has_offer(action)) {
        pages = cursor_of(action->probe->tail.pages.bytes, action->probe->tail.pages.length);
        result->missed[0] = '\0';
        complete = true;
    }
    if (!complete && more && clock_boot_us() < tail->asked_us + wish->patience_us)
        return action_later(action, CHECK_EVERY_MS, promote_take_tail);
    if (!complete && !result->missed[0])
        (void)promote_miss_tail(action, more ? "it has not arrived in time" : "the connection has ended");
    if (wal_tail_add(action->config, action->probe->postmaster.pid, wish, &pages, &result->bytes, err) < 0)
        (void)promote_miss_tail(action, err->text);
    promote_release_tail(tail);
    probe_wake_startup(action->probe);
    result->node_id = wish->node_id;
    result->waited_us = action_step_us(action);
    return 0;
}
