/* seek.c - see seek.h. */
#include "net/seek.h"

#include "base/fixed_words.h"
#include "net/private.h"

#define SEEK_AFTER_MS 3000 /* a restart or a failover is usually over by then */

static void seek_take_hint(struct seek *seek, const struct conn *refused)
{
    const char *hint = fixed_words_hinted_address(refused->why.text);

    if (hint && !text_copy(seek->hint, sizeof seek->hint, hint))
        seek->hint[0] = '\0';
}

static void seek_greeted(struct conn *conn)
{
    conn_close(conn, ERR_CANCELED, "the greeting was delivered");
}

static void seek_call_ended(struct conn *conn)
{
    struct seek *seek = conn->owner;

    if (!seek)
        return;
    seek->conn = NULL;
    seek_take_hint(seek, conn);
}

static const struct conn_ops seek_ops = { .down = seek_call_ended };

/* Hints and guesses take turns, so that a wrong hint cannot keep the guesses from being tried. */
static bool seek_choose(struct seek *seek, const struct conn *failed, const char *known_address, char *ret_address)
{
    const struct net_callbacks *callbacks = &failed->net->callbacks;

    (void)text_copy(ret_address, NET_ADDRESS_MAX, seek->hint);
    seek->hint[0] = '\0';
    seek->followed_hint = !seek->followed_hint && ret_address[0] && strcmp(ret_address, known_address) != 0;
    if (seek->followed_hint)
        return true;
    while (callbacks->guess_address(callbacks->ctx, failed->peer_id, seek->next++, ret_address))
        if (strcmp(ret_address, known_address) != 0)
            return true;
    seek->next = 0;
    return false;
}

void seek_continue(struct seek *seek, const struct conn *failed, const char *known_address)
{
    struct net *net = failed->net;
    char address[NET_ADDRESS_MAX];

    if (seek->since == 0)
        seek->since = uv_now(net->loop);
    if (!net->callbacks.guess_address || seek->conn || uv_now(net->loop) - seek->since < SEEK_AFTER_MS)
        return;
    seek_take_hint(seek, failed);
    if (seek_choose(seek, failed, known_address, address))
        seek->conn = dial(net, NET_PEER, failed->peer_id, address, &seek_ops, seek_greeted, seek);
}

void seek_end(struct seek *seek)
{
    if (seek->conn) {
        seek->conn->owner = NULL;
        conn_close(seek->conn, ERR_CANCELED, "the search has ended");
    }
    *seek = (struct seek){ 0 };
}
