/* sharer.c - see sharer.h. */
#include "daemon/keepers/sharer.h"

#include "base/clock.h"
#include "base/rand.h"
#include "base/text.h"
#include "core/node/facts/facts.h"
#include "core/operate/updates.h"
#include "core/settings/shared_rules.h"
#include "daemon/common/event_log.h"
#include "daemon/common/frozen.h"

#define CHECK_EVERY_US 1000000
#define ASK_US 8000000 /* without a report of the node that was asked */

/* An action may replace the configuration files, and a directory without raftmgr's settings is not under management. */
static bool sharer_may_write(const struct sharer *sharer)
{
    const struct manager *manager = sharer->manager;
    const struct node_view *node = manager_snapshot(manager).node;
    bool leaves_files = node->acting == ACT_NONE || node->acting == ACT_CHECKPOINT || node->acting == ACT_RECEIVE ||
                        act_is_errand(node->acting);

    return node->hello && !node->removed && leaves_files && node->pg.conf_present && node->pg.state != PG_ABSENT &&
           node->pg.state != PG_UNKNOWN && !node_other_system(manager_snapshot(manager).cluster, &node->pg);
}

static bool sharer_is_due(const struct sharer *sharer, int64_t ran_at_us, int64_t now_us)
{
    return now_us - ran_at_us >= CHECK_EVERY_US && pg_config_has_news(sharer->pg, sharer->problem[0] ? 0 : ran_at_us);
}

/* The checks of a switchover must see a rule that was added a moment ago. */
static void sharer_read_rules(struct sharer *sharer, int64_t now_us)
{
    uint64_t trials = manager_snapshot(sharer->manager).report->trials_wanted;

    if (!sharer->pg)
        return;
    if (sharer_is_due(sharer, sharer->read_at_us, now_us) || sharer->trials != trials) {
        sharer->read_at_us = now_us;
        sharer->trials = trials;
        manager_logins(sharer->manager, pg_read_rules(sharer->pg));
    }
    manager_hindrance(sharer->manager, HINDRANCE_CERTIFICATE, pg_check_certificate(sharer->pg));
}

static void sharer_end_question(struct sharer *sharer, const char *refusal)
{
    sharer->check = (struct value_check){ 0 };
    manager_check(sharer->manager, &sharer->check);
    sharer_tried(sharer, refusal);
}

/* The primary is asked, if its server answers. */
static void sharer_ask(struct sharer *sharer, const struct shared_parameter *row)
{
    const struct cluster *cluster = manager_snapshot(sharer->manager).cluster;
    int64_t now_us = clock_boot_us();

    sharer->check = (struct value_check){ .asked = rand_identity(), .row = *row };
    sharer->asked_until_us = now_us + ASK_US;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        const struct report *report = manager_recent_report(sharer->manager, member, now_us);
        if (report && report->pg_answering && (!sharer->check.checker || cluster_is_primary(cluster, member->node_id)))
            sharer->check.checker = member->node_id;
    }
    manager_check(sharer->manager, &sharer->check);
    crank_wake(sharer->crank);
    if (!sharer->check.checker)
        sharer_end_question(sharer, "no node has a PostgreSQL that answers and could check the value");
}

static void sharer_await_answer(struct sharer *sharer, int64_t now_us)
{
    const struct member *checker = cluster_member(manager_snapshot(sharer->manager).cluster, sharer->check.checker);
    const struct report *report = checker ? manager_recent_report(sharer->manager, checker, now_us) : NULL;

    if (report && report->check.answered == sharer->check.asked)
        sharer_end_question(sharer, report->check.refusal);
    else if (report)
        sharer->asked_until_us = now_us + ASK_US; /* its trial has a limit of its own */
    else if (now_us > sharer->asked_until_us)
        sharer_end_question(sharer, "the node that was asked to check the value has not answered: try again");
}

/* One question at a time: the answer stays in the report until that witness has withdrawn its question. */
static void sharer_answer(struct sharer *sharer, int64_t now_us)
{
    struct manager_snapshot manager = manager_snapshot(sharer->manager);
    const struct value_check *question = NULL;

    for (uint32_t i = 0; i < manager.cluster->member_count; i++) {
        const struct report *report = manager_recent_report(sharer->manager, &manager.cluster->members[i], now_us);
        if (!report || report->check.asked == 0 || report->check.checker != manager.node->node_id)
            continue;
        if (report->check.asked == sharer->check.answered)
            return;
        question = question ? question : &report->check;
    }
    if (!question || !shared_name_is_valid(question->row.name) || !shared_value_is_valid(question->row.value))
        return;
    const char *refusal = sharer_try(sharer, &question->row);
    if (!refusal)
        return;
    sharer->check = (struct value_check){ .answered = question->asked };
    (void)text_copy(sharer->check.refusal, sizeof sharer->check.refusal, refusal);
    manager_check(sharer->manager, &sharer->check);
    crank_wake(sharer->crank);
}

/* Those of the server, and the virtual addresses of its host. */
static const struct traits *sharer_traits(struct sharer *sharer)
{
    const struct traits *surveyed = pg_survey(sharer->pg, sharer->trials, false);

    if (!sharer->settings->virtual_address[0])
        return surveyed;
    sharer->traits = *surveyed;
    traits_add_addresses(&sharer->traits, sharer->settings->virtual_address);
    return &sharer->traits;
}

const struct inheritance *sharer_replaced(struct sharer *sharer)
{
    if (sharer->pg && !sharer->looked)
        (void)pg_read_inheritance(sharer->pg, manager_snapshot(sharer->manager).cluster->cluster_id, &sharer->replaced,
                                  NULL);
    sharer->looked = true;
    return &sharer->replaced;
}

/* Also if the cluster has not changed: a clone or a rewind may have brought an older file. */
static void sharer_copy_settings(const struct sharer *sharer, const struct cluster *cluster, struct err *err)
{
    struct inheritance left;

    inheritance_of_settings(cluster, &left);
    (void)pg_copy_settings(sharer->pg, &left, err);
}

static void sharer_log_override(struct sharer *sharer, int64_t now_us)
{
    const char *name = pg_in_force(sharer->pg)->overridden;
    int32_t node_id = manager_snapshot(sharer->manager).node->node_id;

    if (strcmp(sharer->overridden, name) == 0)
        return;
    if (name[0])
        event_log(EVENT_PG_OVERRIDDEN, "node=%d setting=%s", node_id, name);
    else
        event_log(EVENT_PG_RESTORED, "node=%d setting=%s ms=%" PRId64, node_id, sharer->overridden,
                  (now_us - sharer->overridden_at_us) / 1000);
    (void)text_copy(sharer->overridden, sizeof sharer->overridden, name);
    sharer->overridden_at_us = now_us;
}

void sharer_turn(struct sharer *sharer, int64_t now_us)
{
    const struct cluster *cluster = manager_snapshot(sharer->manager).cluster;
    const struct shared_parameters *shared = &cluster->shared;
    uint64_t version = shared->version > cluster->policy_version ? shared->version : cluster->policy_version;
    struct err err = { 0 };
    bool changed = false;

    sharer_read_rules(sharer, now_us);
    if (sharer->check.asked != 0)
        sharer_await_answer(sharer, now_us);
    if (sharer->pg) {
        sharer_answer(sharer, now_us);
        pg_set_watched(sharer->pg, manager_is_watched(sharer->manager, now_us));
        pg_watch_backups(sharer->pg, updates_cover(cluster, manager_snapshot(sharer->manager).report));
        manager_traits(sharer->manager, sharer_traits(sharer));
        manager_in_force(sharer->manager, pg_in_force(sharer->pg));
        sharer_log_override(sharer, now_us);
    }
    if (!sharer->pg || (!sharer_is_due(sharer, sharer->written_at_us, now_us) && sharer->version == version) ||
        !sharer_may_write(sharer))
        return;
    if (sharer->version != version && frozen_now(sharer->settings, FROZEN_DATA))
        return;
    sharer->written_at_us = now_us;
    sharer->version = version;
    (void)sharer_replaced(sharer);
    pg_share_rules(sharer->pg, cluster->cluster_id, shared, cluster->inherited_rules);
    if (pg_share_parameters(sharer->pg, shared, &changed, &err) == 0)
        sharer_copy_settings(sharer, cluster, &err);
    sharer_log_override(sharer, now_us);
    if (changed)
        (void)pg_survey(sharer->pg, sharer->trials, true);
    if (changed || strcmp(sharer->problem, err.text) != 0)
        event_log(EVENT_PG_PARAMETERS, "node=%d error=%s", manager_snapshot(sharer->manager).node->node_id,
                  log_quoted(err.text).text);
    (void)text_copy(sharer->problem, sizeof sharer->problem, err.text);
}

/* rows: NULL, or what `row` stands for. */
static const char *sharer_try_any(struct sharer *sharer, const struct shared_parameter *row,
                                  const struct shared_parameters *rows)
{
    const struct shared_parameters *agreed = &manager_snapshot(sharer->manager).cluster->shared;
    struct err err = { 0 };

    if (sharer->trying)
        return NULL;
    if (strcmp(sharer->tried.name, row->name) == 0 && strcmp(sharer->tried.value, row->value) == 0) {
        sharer->tried.name[0] = '\0'; /* the next request asks again */
        return sharer->refusal;
    }
    sharer->tried = *row;
    sharer->trying = true;
    if (!sharer->pg)
        sharer_ask(sharer, row);
    else if ((rows ? pg_try_rows(sharer->pg, rows, shared_is_rule(row->name), &err)
                   : pg_try_parameter(sharer->pg, agreed, row, &err)) < 0)
        sharer_tried(sharer, err.text);
    return NULL;
}

const char *sharer_try(struct sharer *sharer, const struct shared_parameter *row)
{
    return sharer_try_any(sharer, row, NULL);
}

const char *sharer_try_rows(struct sharer *sharer, const struct shared_parameters *rows, bool rules,
                            char ret_suspect[NAME_SIZE])
{
    struct shared_parameter all;

    (void)text_copy(all.name, sizeof all.name, rules ? SHARED_RULES_STAYING : SHARED_OWN_PREFIX);
    (void)text_print(all.value, sizeof all.value, "rows %" PRIu64, rows->version);
    (void)text_copy(ret_suspect, NAME_SIZE, pg_suspect_row(sharer->pg));
    return sharer_try_any(sharer, &all, rows);
}

void sharer_tried(struct sharer *sharer, const char *refusal)
{
    sharer->trying = false;
    (void)text_copy(sharer->refusal, sizeof sharer->refusal, refusal);
    crank_wake(sharer->crank);
}
