/*
 * publisher.c - keeps the repmgr schema equal to the agreed state while this node is the primary. See publisher.h.
 *
 * The publisher checks for changes a few times a second, not on every turn of the crank. It tries a failed publication
 * again later, and logs the failure again only if the reason has changed. The cluster does not depend on these tables.
 */
#include "daemon/keepers/publisher.h"

#include "base/clock.h"
#include "base/text.h"
#include "daemon/common/event_log.h"
#include "view/repmgr_rows.h"

#define CHECK_EVERY_US 200000
#define VERIFY_EVERY_US 5000000
#define RETRY_US 5000000
#define REFUSALS_MAX 3 /* a lock, or a first publication of the tables, costs fewer */

/* A server that cannot write now gets no rows that nothing depends on. */
static bool publisher_owes_progress(struct publisher *publisher, int64_t now_us)
{
    const struct pg_status *pg = &manager_snapshot(publisher->manager).node->pg;

    if (!publisher->settings->monitoring_history || now_us < publisher->progress_at_us || !pg->answering ||
        pg->commit_refused || manager_snapshot(publisher->manager).report->service.hindered & HINDERED(DISK))
        return false;
    publisher->progress_at_us = now_us + publisher->settings->monitor_interval_secs * INT64_C(1000000);
    return true;
}

static void publisher_publish(struct publisher *publisher, int64_t now_us)
{
    struct pg_schema wanted;

    repmgr_rows_make(publisher->manager, &publisher->published, now_us, &wanted);
    bool changed = !repmgr_rows_equal(&wanted, &publisher->published);
    bool progress = publisher_owes_progress(publisher, now_us);
    /* On a server at rest, nobody has changed the rows. */
    bool verify = now_us >= publisher->verify_at_us && !manager_snapshot(publisher->manager).node->pg.resting;
    if (!changed && !progress && !verify)
        return;
    publisher->published = wanted;
    publisher->verify_at_us = now_us + VERIFY_EVERY_US;
    publisher->busy = true;
    if (!changed)
        wanted.event_count = 0; /* they are written once: a person may delete them */
    if (progress) {
        repmgr_rows_add_progress(publisher->manager, now_us, &wanted);
        wanted.progress_days = publisher->settings->monitoring_history_days;
    }
    pg_schema(publisher->pg, &wanted);
}

/* A right that the role lacks is a problem of its own. */
static void publisher_count(struct publisher *publisher, bool refused)
{
    char text[TEXT_SIZE] = "";

    publisher->refusals = refused && !strstr(publisher->problem, "permission denied") ? publisher->refusals + 1 : 0;
    if (publisher->refusals >= REFUSALS_MAX)
        (void)text_print(text, sizeof text, "cannot keep the tables of the schema repmgr current: %s",
                         publisher->problem);
    manager_problem(publisher->manager, SOURCE_SCHEMA, text);
}

void publisher_turn(struct publisher *publisher, int64_t now_us)
{
    if (!publisher->pg)
        return;
    pg_set_paused(publisher->pg, manager_snapshot(publisher->manager).cluster->pause != PAUSE_OFF);
    if (publisher->busy)
        return;
    if (!manager_serves_writes(publisher->manager, now_us)) {
        publisher_write_again(publisher);
        pg_schema_rest(publisher->pg);
        if (publisher->refusals > 0)
            publisher_count(publisher, false);
    } else if (now_us >= publisher->next_at_us) {
        publisher->next_at_us = now_us + CHECK_EVERY_US;
        publisher_publish(publisher, now_us);
    }
}

void publisher_done(struct publisher *publisher, int code, const char *text)
{
    bool news = text[0] && strcmp(publisher->problem, text) != 0;

    publisher->busy = false;
    (void)text_copy(publisher->problem, sizeof publisher->problem, text);
    publisher_count(publisher, code == -ERR_DB_QUERY);
    if (news)
        event_log(EVENT_SCHEMA_FAILED, "node=%d error=%s", manager_snapshot(publisher->manager).node->node_id,
                  log_quoted(text).text);
    if (code != 0) {
        publisher_write_again(publisher);
        publisher->next_at_us = clock_boot_us() + RETRY_US;
    }
    crank_wake(publisher->crank);
}

bool publisher_is_current(const struct publisher *publisher)
{
    return publisher->published.node_count > 0 && !publisher->busy;
}

void publisher_write_again(struct publisher *publisher)
{
    if (publisher->published.node_count > 0 || publisher->published.event_count > 0)
        memset(&publisher->published, 0, sizeof publisher->published);
    publisher->next_at_us = 0;
}
