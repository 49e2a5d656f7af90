/* backup_keeper.c - see backup_keeper.h. */
#include "daemon/keepers/backup_keeper.h"

#include "base/clock.h"
#include "base/text.h"
#include "base/words.h"
#include "core/log/generation.h"

#define SETTLE_US INT64_C(5000000)      /* after a start or a new primary, which have more urgent work */
#define LIST_LIMIT_US INT64_C(45000000) /* for the list of the backups, */
#define WHOLE_LIMIT_MS 600000           /* and with that of their WAL */
/* pgBackRest then gives up on one repository in time to list the others. */
#define REPOSITORY_TIMEOUT "PGBACKREST_IO_TIMEOUT=10"

static int64_t keeper_max_age_us(const struct backup_keeper *keeper)
{
    return keeper->settings->backup_max_age * INT64_C(1000);
}

static void keeper_take_line(void *ctx, const char *line)
{
    struct backup_keeper *keeper = ctx;

    if (line[0]) {
        backup_answer_read(&keeper->heard, line);
        return;
    }
    keeper->told = keeper->heard;
    keeper->heard = (struct backup_answer){ 0 };
}

static void keeper_take_end(void *ctx, const struct child_end *end)
{
    struct backup_keeper *keeper = ctx;
    struct backup_answer *told = &keeper->told;
    const int64_t now_us = clock_boot_us(), wall_us = clock_wall_us();

    keeper->run = NULL;
    crank_wake(keeper->crank);
    if (keeper->outdated)
        return;
    if (end->problem[0] && told->stage != BACKUPS_FOLLOWED && !told->error[0])
        (void)text_print(told->error, sizeof told->error, "%s",
                         keeper->killed || end->timed_out ? "it did not answer in time" : end->problem);
    if (end->problem[0] && !told->tool[0])
        (void)text_copy(told->tool, sizeof told->tool, keeper->watch.tool);
    backup_watch_take(&keeper->watch, told, wall_us);
    keeper->due_us =
        now_us + backup_watch_pause_us(&keeper->watch, keeper_max_age_us(keeper), now_us - keeper->begun_us, wall_us);
}

static void keeper_add_word(void *ctx, const char *word)
{
    int failed = words_add(ctx, word, NULL);

    assert(!failed);
}

static void keeper_begin(struct backup_keeper *keeper, const struct cluster *cluster, struct lsn end, int64_t now_us)
{
    static struct work_order order;
    struct words words = { .count = 0 };
    const struct child_spec spec = { .argv = words.items,
                                     .env = { REPOSITORY_TIMEOUT },
                                     .line = keeper_take_line,
                                     .timeout_ms = WHOLE_LIMIT_MS,
                                     .group = true };

    order.branch_count = cluster->generation.branch_count + 1;
    memcpy(order.branches, cluster->generation.branches, sizeof cluster->generation.branches);
    order.branches[order.branch_count - 1] = generation_branch(cluster);
    order.branches[order.branch_count - 1].end = end;
    keeper_add_word(&words, child_worker_path().text);
    keeper_add_word(&words, "-f");
    keeper_add_word(&words, keeper->config_path);
    keeper_add_word(&words, work_name(WORK_BACKUPS));
    work_order_write(&order, keeper_add_word, &words);
    keeper->heard = keeper->told = (struct backup_answer){ 0 };
    keeper->killed = keeper->outdated = keeper->hurried = false;
    keeper->begun_us = now_us;
    keeper->run = child_run(&keeper->pool, &spec, keeper_take_end, keeper);
}

/* After an upgrade or a restore, other backups lead to the present data. A standby cluster has none of its own. */
static void keeper_note_changes(struct backup_keeper *keeper, const struct cluster *cluster, int64_t now_us)
{
    const bool is_new = keeper->generation != cluster->generation.no || cluster_follows(cluster);

    if (is_new)
        keeper->watch = (struct backup_watch){ 0 };
    if (is_new || !token_is(keeper->token, cluster->primary.token) || !cluster_is_at_rest(cluster)) {
        keeper->due_us = now_us + SETTLE_US;
        keeper->outdated = true;
        if (keeper->run)
            child_stop(keeper->run);
    }
    keeper->generation = cluster->generation.no;
    keeper->token = cluster->primary.token;
}

/* Barman may get its WAL by a slot alone. */
static bool keeper_may_have_tool(const struct backup_keeper *keeper, const struct report *primary)
{
    return primary->wal.archives || primary->wal.slot_count > 0 || keeper->settings->barman_host[0] ||
           keeper->settings->restore_command[0];
}

static void keeper_ask(struct backup_keeper *keeper, const struct manager_snapshot *now, int64_t now_us)
{
    const struct report *primary = assessment_report(now->members, now->cluster->primary.node_id);

    if (keeper->run && keeper->told.stage < BACKUPS_LISTED && now_us - keeper->begun_us >= LIST_LIMIT_US) {
        keeper->killed = true;
        child_stop(keeper->run);
    }
    if (keeper->run || (now_us < keeper->due_us && !keeper->hurried) || !cluster_is_at_rest(now->cluster) ||
        cluster_follows(now->cluster) || !primary || primary->pg_state != PG_PRIMARY ||
        work_owns_data(&now->node->work) || now->report->system_identifier != now->cluster->system_identifier)
        return;
    if (keeper_may_have_tool(keeper, primary))
        keeper_begin(keeper, now->cluster, primary->end, now_us);
    else
        keeper->watch = (struct backup_watch){ 0 };
}

void backup_keeper_turn(struct backup_keeper *keeper, int64_t now_us)
{
    const struct manager_snapshot now = manager_snapshot(keeper->manager);
    const struct report *primary = assessment_report(now.members, now.cluster->primary.node_id);
    struct backup_problems problems;

    keeper_note_changes(keeper, now.cluster, now_us);
    if (now.node->hello)
        keeper_ask(keeper, &now, now_us);
    backup_watch_judge(&keeper->watch, keeper_max_age_us(keeper), clock_wall_us(), &problems);
    if (primary && primary->wal.archive.gap_to.at != 0) /* its own problem says how to fill that */
        problems.wal_missing[0] = '\0';
    manager_problem(keeper->manager, SOURCE_BACKUP_OVERDUE, problems.overdue);
    manager_problem(keeper->manager, SOURCE_BACKUP_WAL, problems.wal_missing);
    manager_problem(keeper->manager, SOURCE_BACKUP_OLD, problems.old);
    manager_problem(keeper->manager, SOURCE_BACKUPS_UNKNOWN, problems.unknown);
}

void backup_keeper_close(struct backup_keeper *keeper)
{
    if (keeper->run)
        child_abandon(keeper->run);
    keeper->run = NULL;
}
