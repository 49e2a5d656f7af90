/* service.c - lists a node's hindrances as problems. See state/service.h. */
#include "base/shell.h"
#include "core/node/facts/walsenders.h"
#include "core/node/report/report.h"

/* Returns the standby that a switchover must name, because none is chosen automatically. NULL: it needs no name. */
static const struct member *service_find_manual_target(const struct node_view *view, const struct cluster *cluster)
{
    const struct member *target = NULL;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        if (!view->reports[i] || !view->reports[i]->receiver_streaming)
            continue;
        if (member_may_be_elected(member) == VERDICT_READY)
            return NULL;
        if (member_may_be_primary(member) == VERDICT_READY && (!target || member->priority > target->priority))
            target = member;
    }
    return target;
}

/* The standby learns by this problem that it must give up its readers (observe/staleness.c). */
static void service_list_replays(const struct node_view *view, const struct cluster *cluster, struct problems *problems)
{
    const struct pg_status *pg = &view->pg;

    for (const struct walsender_status *walsender = pg->walsenders; walsender < pg->walsenders + pg->walsender_count;
         walsender++) {
        const struct walsender_reply *reply = node_find_reply(view, walsender);
        const struct member *member = cluster_member_by_name(cluster, walsender->name);
        if (reply && member && reply->replay.given_up_at_us != 0)
            problems_add_of(problems, PROBLEM_REPLAY_HELD_COMMITS, member->node_id,
                            "replay on %s has stood still while commits waited for it, so that standby counts as lost "
                            "until it has caught up. Check there for a pause, a query that conflicts, or a disk that "
                            "hangs",
                            member->name);
    }
}

/* If a disk or the server holds the head of the queue up, the end of that session would not help. */
static void service_list_locks(const struct pg_status *pg, uint32_t shown, struct problems *problems)
{
    const bool runs = (pg->state == PG_PRIMARY || pg->state == PG_STANDBY) && !pg->from_files && !pg->hung;
    char text[TEXT_SIZE];

    if (!runs || pg->lock_queue.waiting == 0 || shown & (HINDERED(DISK) | HINDERED(TABLESPACE) | HINDERED(STALL)) ||
        (shown & HINDERED(LOGIN) && pg_status_is_full_of_waiters(pg)))
        return;
    lock_queue_describe(&pg->lock_queue, text);
    problems_add(problems, PROBLEM_LOCK_QUEUE, "%s", text);
}

void service_list_problems(const struct node_view *view, const struct cluster *cluster, struct problems *problems)
{
    uint32_t shown = view->service.report.hindered;

    if (shown & HINDERED(LOGIN))
        shown &= ~HINDERED(OWN_LOGIN);
    if (shown & HINDERED(WAITING))
        shown &= ~HINDERED(REPLAY);
    if (shown & HINDERED(DISK))
        shown &= ~(HINDERED(SESSION) | HINDERED(COMMIT) | HINDERED(TABLESPACE) | HINDERED(OWN_FILES));
    if (shown & (HINDERED(NETWORK) | HINDERED(SESSION) | HINDERED(RULES)))
        shown &= ~(HINDERED(WAITING) | HINDERED(LOGIN) | HINDERED(POOLER));
    for (uint32_t i = 0; shown != 0 && i < HINDRANCE_COUNT; i++) {
        const struct hindrance_row *row = hindrance_first(shown & 1U << i);
        enum problem_kind kind = i == HINDRANCE_POOLER ? PROBLEM_KIND_POOLER : PROBLEM_KIND_OTHER;
        if (!row || !view->service.findings[i].text[0])
            continue;
        /* Members that cannot read a service_report go by these kinds. */
        if (row->harm == HARM_ALL && !(view->service.report.spared >> i & 1))
            kind = row->remedy == REMEDY_NONE ? PROBLEM_KIND_READ_ONLY : PROBLEM_KIND_UNHEARD;
        problems_add_as(problems,
                        i == HINDRANCE_WAITING && view->service.waits_cut_off ? PROBLEM_COMMITS_WAIT_CUT_OFF
                                                                              : row->problem,
                        kind, view->service.findings[i].text);
    }
    service_list_replays(view, cluster, problems);
    service_list_locks(&view->pg, shown, problems);
    if (view->pg.state == PG_PRIMARY && view->service.behind)
        problems_add(problems, PROBLEM_COMMITS_SLOW,
                     "commits are slow, because the synchronous standbys are behind. They are catching up, so nothing "
                     "needs repair");
    /* Beside a fault that it would keep, the primary may have one for which it is about to be replaced. */
    const uint32_t movable = shown & ~hindrances_with_remedy(REMEDY_NONE);
    if (!(movable & view->service.held) || movable & ~view->service.held & hindrances_with_harm(HARM_ALL))
        return;
    const struct member *target = service_find_manual_target(view, cluster);
    problems_advise(
        problems, PROBLEM_PRIMARY_KEEPS_FAULT,
        advice_anywhere("rmctl switchover%s%s", target ? " --to=" : "", target ? shell_word(target->name).text : ""),
        "stays the primary in spite of its fault, because %s. To move it, run",
        shown & view->service.accepted ? "a switchover has chosen it" : "its clients may not be affected");
}
