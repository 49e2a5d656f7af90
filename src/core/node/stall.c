/* stall.c - see stall.h. */
#include "core/node/view.h"

#define ABSENCE_US INT64_C(2000000) /* a daemon has a turn each second */
#define AWAKE_US INT64_C(3000000)   /* after its own absence, it first asks the server again */

static int64_t stall_later(int64_t left_us, int64_t right_us)
{
    return left_us > right_us ? left_us : right_us;
}

void stall_observe(struct node_view *view, int64_t now_us)
{
    struct stall_memory *stall = &view->stall;
    const struct pg_status *pg = &view->pg;
    struct lsn sent = stall->sent;

    if (pg->state != PG_PRIMARY) {
        *stall = (struct stall_memory){ 0 };
        return;
    }
    if (stall->observed_at_us != 0 && now_us - stall->observed_at_us > ABSENCE_US)
        stall->awake_at_us = now_us;
    stall->observed_at_us = now_us;
    for (uint32_t i = 0; i < MEMBERS_MAX; i++) {
        const struct report *other = view->reports[i];
        if (other && other->following && other->upstream == view->node_id && other->receiver_streaming)
            sent = lsn_max(sent, other->end);
    }
    /* A standby that only catches up says nothing about the present. */
    if (stall->sent.at != 0 && sent.at > stall->sent.at && sent.at > pg->end.at) {
        /* Without a session there are no test commits, so the WAL is that of clients. */
        if (pg->from_files)
            stall->committed_at_us = stall_later(stall->committed_at_us, stall->sent_at_us);
        stall->sent_at_us = now_us;
    }
    stall->sent = sent;
    stall->committed_at_us = stall_later(stall->committed_at_us, pg->committed_at_us);
}

/* The newest sign of life. A postmaster that stands still lets no client in, whatever its sessions do. */
static int64_t stall_find_sign_us(const struct node_view *view, int64_t got_on_at_us)
{
    const struct pg_status *pg = &view->pg;
    int64_t sign_us = stall_later(stall_later(pg->answered_at_us, view->stall.sent_at_us), got_on_at_us);

    if (pg->stands_since_us != 0 && pg->stands_since_us < sign_us)
        sign_us = pg->stands_since_us;
    return stall_later(sign_us, view->primary_since_us);
}

int64_t stall_waited_us(const struct node_view *view, int64_t now_us)
{
    return view->pg.hung ? now_us - stall_find_sign_us(view, 0) : 0;
}

bool stall_is_overdue(const struct node_view *view, const struct cluster *cluster, int64_t now_us)
{
    return view->pg.hung && (view->stall.awake_at_us == 0 || now_us - view->stall.awake_at_us >= AWAKE_US) &&
           now_us - stall_find_sign_us(view, view->pg.got_on_at_us) > policy_stall_us(&cluster->policy);
}

bool stall_clients_commit(const struct node_view *view, const struct cluster *cluster, int64_t since_us, int64_t now_us)
{
    int64_t at_us = view->stall.committed_at_us;

    return at_us != 0 && at_us >= since_us && now_us - at_us < policy_stall_us(&cluster->policy);
}
