/* sharer.c - see sharer.h. */
#include "daemon/keepers/sharer.h"

#include "daemon/common/event_log.h"

#define CHECK_EVERY_US 1000000

/* An action may replace the configuration files, and a directory without raftmgr's settings is not under management. */
static bool sharer_may_write(const struct sharer *sharer)
{
    const struct manager *manager = sharer->manager;
    const struct node_view *node = manager_snapshot(manager).node;
    bool leaves_files = node->acting == ACT_NONE || node->acting == ACT_CHECKPOINT || node->acting == ACT_RECEIVE;

    return node->hello && !node->removed && leaves_files && node->pg.conf_present && node->pg.state != PG_ABSENT &&
           node->pg.state != PG_UNKNOWN && !node_other_system(manager_snapshot(manager).cluster, &node->pg);
}

/* The checks of a switchover must see a rule that was added a moment ago. */
static void sharer_read_rules(struct sharer *sharer, int64_t now_us)
{
    uint64_t trials = manager_snapshot(sharer->manager).report->trials_wanted;

    if (!sharer->pg || (now_us < sharer->read_at_us && sharer->trials == trials))
        return;
    sharer->read_at_us = now_us + CHECK_EVERY_US;
    sharer->trials = trials;
    manager_logins(sharer->manager, pg_read_rules(sharer->pg));
}

void sharer_turn(struct sharer *sharer, int64_t now_us)
{
    const struct shared_parameters *shared = &manager_snapshot(sharer->manager).cluster->shared;
    struct err err = { 0 };
    char quoted[TEXT_SIZE * 2];
    bool changed = false;

    sharer_read_rules(sharer, now_us);
    if (!sharer->pg || (now_us < sharer->next_at_us && sharer->version == shared->version) || !sharer_may_write(sharer))
        return;
    sharer->next_at_us = now_us + CHECK_EVERY_US;
    sharer->version = shared->version;
    pg_share_rules(sharer->pg, manager_snapshot(sharer->manager).cluster->cluster_id, shared);
    (void)pg_share_parameters(sharer->pg, shared, &changed, &err);
    if (changed || strcmp(sharer->problem, err.text) != 0)
        event_log(EVENT_PG_PARAMETERS, "node=%d error=%s", manager_snapshot(sharer->manager).node->node_id,
                  log_quoted(quoted, sizeof quoted, err.text));
    (void)text_copy(sharer->problem, sizeof sharer->problem, err.text);
}

const char *sharer_try(struct sharer *sharer, const struct shared_parameter *row)
{
    struct err err = { 0 };

    if (!sharer->pg)
        return "a witness has no PostgreSQL that could check the value: run the command on another node";
    if (sharer->trying)
        return NULL;
    if (strcmp(sharer->tried.name, row->name) == 0 && strcmp(sharer->tried.value, row->value) == 0) {
        sharer->tried.name[0] = '\0'; /* the next request asks again */
        return sharer->refusal;
    }
    sharer->tried = *row;
    sharer->trying = true;
    if (pg_try_parameter(sharer->pg, row, &err) < 0)
        sharer_tried(sharer, err.text);
    return NULL;
}

void sharer_tried(struct sharer *sharer, const char *refusal)
{
    sharer->trying = false;
    (void)text_copy(sharer->refusal, sizeof sharer->refusal, refusal);
    crank_wake(sharer->crank);
}
