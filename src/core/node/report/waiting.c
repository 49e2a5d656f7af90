/* waiting.c - see waiting.h. */
#include "core/node/report/waiting.h"

#include "core/node/facts/stall.h"
#include "core/node/facts/walsenders.h"

#define RECENT_COMMIT_US INT64_C(5000000)

/* A hindrance without a row is an error in every build, not only in the checks. */
#pragma GCC diagnostic error "-Wswitch"

static enum wait_kind waiting_find_row(const struct cluster *cluster, enum hindrance hindrance)
{
    switch (hindrance) {
    case HINDRANCE_DISK:
    case HINDRANCE_NETWORK:
    case HINDRANCE_SESSION:
    case HINDRANCE_CERTIFICATE:
    case HINDRANCE_ADDRESS:
    case HINDRANCE_TABLESPACE:
        return WAIT_HOST_FAULT;
    case HINDRANCE_COMMIT:
    case HINDRANCE_POOLER:
        return WAIT_CLIENTS_REFUSED;
    case HINDRANCE_RULES:
    case HINDRANCE_LOGIN:
        return WAIT_NO_LOGIN;
    case HINDRANCE_WAITING:
    case HINDRANCE_REPLAY:
        if (sync_set_is_inherited(cluster))
            return WAIT_STANDBY_REQUIRED;
        return cluster->policy.durability == DURABILITY_STRICT ? WAIT_STRICT : WAIT_UNCONFIRMED;
    case HINDRANCE_STALL:
        return WAIT_PRIMARY_STALLS;
    case HINDRANCE_OWN_FILES:
    case HINDRANCE_OWN_LOGIN:
    case HINDRANCE_COUNT:
        break;
    }
    return WAIT_NONE;
}

/* The wait for the first hindrance of a running primary. One that outlasts its limit is left to the operator. */
static struct wait waiting_find_hindered(const struct node_view *view, const struct cluster *cluster, int64_t now_us)
{
    uint32_t hindered = view->service.report.hindered & ~view->service.report.spared;
    const struct walsender_status *held = node_find_held_replay(view);
    const struct replay_watch *replay = held ? &node_find_reply(view, held)->replay : NULL;

    if (hindered & HINDERED(STALL))
        return stall_find_wait(view, cluster, now_us);
    for (enum hindrance i = 0; i < HINDRANCE_COUNT; i++) {
        enum wait_kind kind = hindered >> i & 1 ? waiting_find_row(cluster, i) : WAIT_NONE;
        int64_t since_us = view->service.findings[i].since_us;
        if (kind == WAIT_NONE)
            continue;
        if (i == HINDRANCE_LOGIN && pg_status_is_full_of_waiters(&view->pg))
            kind = WAIT_CLIENTS_REFUSED;
        if ((view->service.held & hindrances_with_harm(HARM_SOME)) >> i & 1 && kind == WAIT_HOST_FAULT &&
            !stall_clients_commit(view, cluster, 0, now_us))
            return (struct wait){ .kind = WAIT_LESSER_FAULT };
        if (replay && (i == HINDRANCE_WAITING || i == HINDRANCE_REPLAY))
            since_us = replay->holds_since_us + node_replay_respite_us(cluster, replay);
        else if (since_us < view->stall.committed_at_us)
            since_us = view->stall.committed_at_us;
        struct wait wait = wait_since(kind, &cluster->policy, since_us);
        if (wait.until_us == 0 || now_us < wait.until_us)
            return wait;
        return (struct wait){ .kind = kind == WAIT_UNCONFIRMED ? WAIT_STANDBY_REQUIRED : WAIT_NO_SUCCESSOR };
    }
    /* A server that was started in place admits no clients until its standbys have confirmed its WAL (R22). */
    return (struct wait){ .kind = view->in_place ? waiting_find_row(cluster, HINDRANCE_WAITING) : WAIT_NONE };
}

void waiting_report(const struct node_view *view, const struct cluster *cluster, enum why why, int64_t now_us,
                    struct wait_report *ret_report)
{
    struct wait wait = { .kind = wait_of_why(why) };

    if (view->pg.state == PG_PRIMARY) {
        if (wait.kind == WAIT_NONE)
            wait = waiting_find_hindered(view, cluster, now_us);
        ret_report->doubt = stall_find_doubt(view, cluster, now_us);
        ret_report->clients_commit = wait.kind != WAIT_NONE && !view->pg.hung &&
                                     stall_clients_commit(view, cluster, now_us - RECENT_COMMIT_US, now_us);
    }
    (void)text_copy(ret_report->name, sizeof ret_report->name, wait_row(wait.kind)->name);
    ret_report->left_ms = wait.until_us > now_us ? (uint32_t)((wait.until_us - now_us) / 1000) : 0;
}
