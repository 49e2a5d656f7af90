/* handover.c - see handover.h. */
#include "proxy/handover.h"

#include <errno.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/descriptors.h"
#include "base/file.h"
#include "base/memory.h"

#define VERSION 1 /* a later release must read it, or its upgrade ends all sessions */
#define FDS_MAX (1 + 2 * CONFIG_LISTENS_MAX + 2 * RELAY_SESSIONS_MAX + DESCRIPTORS_MAX)
#define TEXT_BYTES_MAX (SIZE_MAX / 4)

/* -- packing ------------------------------------------------------------------------------------------------------ */

static void handover_put_bytes(struct buf *text, const struct buf *bytes, size_t from)
{
    buf_put_u32(text, (uint32_t)(bytes->length - from));
    if (bytes->length > from)
        buf_put(text, bytes->bytes + from, bytes->length - from);
}

static void handover_put_side(struct handover *handover, const struct side *side)
{
    handover->fds[handover->count++] = side->fd;
    buf_put_u8(&handover->text, side->deaf);
    handover_put_bytes(&handover->text, &side->pending, side->taken);
}

/* A session without an answer begins again from its opening. A socket tells its end again to the next reader. */
static void handover_put_session(struct handover *handover, const struct session *session)
{
    buf_put_u8(&handover->text, session->reads);
    buf_put_u8(&handover->text, session->answered);
    buf_put_u32(&handover->text, (uint32_t)session->choice.node_id);
    buf_put_u8(&handover->text, session->choice.as_primary);
    handover_put_bytes(&handover->text, &session->opening, 0);
    handover_put_side(handover, session->client);
    if (session->answered)
        handover_put_side(handover, session->server);
}

static bool handover_write(int fd, const struct buf *text)
{
    size_t done = 0;

    for (ssize_t written = 1; done < text->length && written > 0; done += written > 0 ? (size_t)written : 0)
        written = write(fd, text->bytes + done, text->length - done);
    return !text->failed && done == text->length;
}

static int handover_send(const struct handover *handover, struct err *err)
{
    int pair[2];

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair) < 0)
        return err_set_errno(err, errno, "could not make a socket for the sessions");
    AUTO_FD sender = pair[0];
    const int room = INT32_MAX; /* Linux lowers it to net.core.wmem_max */
    (void)setsockopt(sender, SOL_SOCKET, SO_SNDBUF, &room, sizeof room);
    for (size_t at = 0; at < handover->count; at += DESCRIPTORS_MAX) {
        const size_t left = handover->count - at;
        if (!descriptors_send(sender, "+", handover->fds + at, left < DESCRIPTORS_MAX ? left : DESCRIPTORS_MAX)) {
            file_close(&pair[1]);
            return err_set_errno(err, errno, "could not pass the sessions on");
        }
    }
    return pair[1];
}

int handover_pack(const struct listeners *listeners, const struct relay *relay, struct err *err)
{
    AUTO_FD file = memfd_create("sessions", MFD_CLOEXEC);
    AUTO(handover) handover = { .text.max = TEXT_BYTES_MAX, .fds = memory_new(FDS_MAX * sizeof(int)) };
    const struct proxy_map *map = &relay->servers->sight.map;

    handover.fds[handover.count++] = file;
    buf_put_u8(&handover.text, VERSION);
    buf_put_u8(&handover.text, map->cluster_id != 0);
    if (map->cluster_id != 0)
        proxy_map_encode(map, &handover.text);
    for (const struct listener *listener = listeners->rows; listener < listeners->rows + listeners->count; listener++) {
        if (listener->fd < 0)
            continue;
        buf_put_text(&handover.text, listener->address);
        handover.fds[handover.count++] = listener->fd;
    }
    buf_put_text(&handover.text, "");
    for (const struct session *session = TAILQ_FIRST(&relay->all); session; session = TAILQ_NEXT(session, all))
        handover_put_session(&handover, session);
    handover.used = handover.count; /* they are borrowed */
    if (!handover_write(file, &handover.text))
        return err_set_errno(err, errno, "could not describe the sessions");
    return handover_send(&handover, err);
}

/* -- unpacking ---------------------------------------------------------------------------------------------------- */

int handover_open(struct handover *handover, int fd, struct proxy_map *ret_map, struct err *err)
{
    AUTO_FD parcel = fd;

    *handover = (struct handover){ .text.max = TEXT_BYTES_MAX, .fds = memory_new(FDS_MAX * sizeof(int)) };
    for (ssize_t count = 1; count > 0 && handover->count + DESCRIPTORS_MAX <= FDS_MAX;) {
        count = descriptors_receive(parcel, handover->fds + handover->count);
        handover->count += count > 0 ? (size_t)count : 0;
    }
    if (handover->count == 0)
        return err_set(err, ERR_NOT_FOUND, "the last run has left nothing");
    AUTO_FD file = handover->fds[handover->used++];
    const int failed = file_read(path_of("/proc/self/fd/%d", file).text, &handover->text, err);
    if (failed)
        return failed;
    handover->from = cursor_of(handover->text.bytes, handover->text.length);
    if (cursor_u8(&handover->from) != VERSION ||
        (cursor_u8(&handover->from) && !proxy_map_decode(&handover->from, ret_map))) {
        *ret_map = (struct proxy_map){ 0 };
        return err_set(err, ERR_STALE, "a newer release has described the sessions");
    }
    return 0;
}

/* Skips the bytes if `to` is NULL. */
static void handover_get_bytes(struct cursor *from, struct buf *to)
{
    const size_t length = cursor_u32(from);

    from->failed = from->failed || length > from->length - from->at;
    if (from->failed || length == 0)
        return;
    if (to) {
        to->max = to->max > length ? to->max : length;
        buf_put(to, from->bytes + from->at, length);
    }
    from->at += length;
}

static void handover_get_side(struct cursor *from, struct side *side)
{
    const bool deaf = cursor_u8(from);

    if (side)
        side->deaf = deaf;
    handover_get_bytes(from, side ? &side->pending : NULL);
}

static bool handover_get_session(struct handover *handover, struct relay *relay)
{
    struct cursor *from = &handover->from;
    const bool reads = cursor_u8(from);
    const bool answered = cursor_u8(from);
    const int32_t node_id = (int32_t)cursor_u32(from);
    const struct proxy_choice choice = { node_id, cursor_u8(from) };

    if (from->failed || handover->used + answered >= handover->count)
        return false;
    struct session *session = relay_add(relay, handover->fds[handover->used++], reads);
    if (answered && !session)
        (void)close(handover->fds[handover->used++]);
    else if (answered && !relay_attach(session, handover->fds[handover->used++], choice))
        session = NULL;
    handover_get_bytes(from, session ? &session->opening : NULL);
    handover_get_side(from, session ? session->client : NULL);
    if (answered)
        handover_get_side(from, session ? session->server : NULL);
    if (session)
        session_watch(session);
    return true;
}

void handover_unpack(struct handover *handover, struct listeners *listeners, struct relay *relay, bool same_cluster)
{
    char address[ADDRESS_SIZE];

    for (;;) {
        cursor_text(&handover->from, address, sizeof address);
        if (handover->from.failed || !address[0] || handover->used == handover->count)
            break;
        listeners_inherit(listeners, address, handover->fds[handover->used++]);
    }
    while (same_cluster && handover_get_session(handover, relay))
        ;
}

void handover_release(struct handover *handover)
{
    while (handover->used < handover->count)
        (void)close(handover->fds[handover->used++]);
    free(handover->fds);
    buf_release(&handover->text);
}
