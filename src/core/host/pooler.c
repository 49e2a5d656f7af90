/* pooler.c - decides about a PgBouncer. Pure. See pooler.h. */
#include "core/host/pooler.h"

#define AGAIN_US 1000000LL
#define CHECK_EVERY_US 5000000LL
/* The new primary leads a PgBouncer to itself. The node that has paused it does this only if the other cannot. */
#define HELP_AFTER_US 10000000LL
/* Between two stops in a row. Otherwise clients would wait for the second one as well. */
#define SERVE_US 500000LL
/* Linux repeats the data of a connection for about so long. */
#define MARK_KEPT_US 1000000000LL
/* So many connections miss one of four processes once in 25 million times, and one of eight once in 600 times. */
#define SWEEPS 64

/* Replaces each %a in the pattern by the name of the primary. */
static void pooler_expand(const char *pattern, const char *name, char *ret_path, size_t size)
{
    size_t used = 0;

    ret_path[0] = '\0';
    for (const char *at = pattern; *at && used + 1 < size; at++) {
        bool is_name = at[0] == '%' && at[1] == 'a';
        int wrote = is_name ? snprintf(ret_path + used, size - used, "%s", name)
                            : snprintf(ret_path + used, size - used, "%c", *at);
        used += (size_t)wrote;
        at += is_name;
    }
}

void pooler_find_role(const struct cluster *cluster, int32_t node_id, uint64_t pause_for, bool serves,
                      const char *pattern, struct pooler_role *ret_role)
{
    const struct primary *primary = &cluster->primary;
    const struct member *member = cluster_member(cluster, primary->node_id);
    bool own = primary->node_id == node_id;

    *ret_role = (struct pooler_role){ .pause_for = pause_for };
    if (!member || cluster->operation.kind != OPERATION_NONE || primary->phase != PRIMARY_ACTIVE || pause_for != 0 ||
        (own && !serves))
        return;
    ret_role->lead_under = primary->token;
    ret_role->primary = primary->node_id;
    ret_role->own = own;
    pooler_expand(pattern, member->name, ret_role->config, sizeof ret_role->config);
}

static bool pooler_leads(const struct pooler *pooler, const struct pooler_role *role, int64_t now_us)
{
    if (role->lead_under.no == 0)
        return false;
    if (role->own)
        return pooler->paused_for != 0 || !token_is(pooler->led_under, role->lead_under);
    return pooler->paused_for != 0 && now_us - pooler->paused_at_us >= HELP_AFTER_US;
}

enum pooler_task pooler_decide(const struct pooler *pooler, const struct pooler_role *role, int64_t now_us)
{
    int64_t rested_us = pooler->ended_at_us ? now_us - pooler->ended_at_us : INT64_MAX;

    if (pooler->task != POOLER_REST)
        return POOLER_REST;
    if (!pooler->connected)
        return rested_us >= AGAIN_US ? POOLER_CONNECT : POOLER_REST;
    if (role->pause_for != 0 && pooler->paused_for != role->pause_for)
        return !pooler->led_at_us || now_us - pooler->led_at_us >= SERVE_US ? POOLER_PAUSE : POOLER_REST;
    if (pooler_leads(pooler, role, now_us) && (!pooler->failed || rested_us >= CHECK_EVERY_US))
        return POOLER_LEAD;
    if (role->own && pooler->resume_due)
        return POOLER_RESUME;
    if (pooler->sampled)
        return POOLER_CHECK;
    if (role->own && pooler->hurried && !pooler->failed && now_us - pooler->led_at_us >= CHECK_EVERY_US)
        return POOLER_RESTORE;
    if (role->own && pooler->shared && !pooler->failed && (pooler->sweeps > 0 || rested_us >= CHECK_EVERY_US))
        return POOLER_CONNECT;
    return rested_us >= CHECK_EVERY_US ? POOLER_CHECK : POOLER_REST;
}

void pooler_observe_begin(struct pooler *pooler, const struct pooler_role *role, enum pooler_task task, int64_t now_us)
{
    pooler->task = task;
    pooler->resume_due = pooler->hurried = false;
    /* Without a file of its own, a process does not show whether it was led. So each one of a sweep is. */
    pooler->sampled = task == POOLER_CONNECT && pooler->connected && (role->config[0] || pooler->sweeps == 0);
    if (task == POOLER_CONNECT && pooler->sweeps > 0)
        pooler->sweeps--;
    if (task == POOLER_RESTORE && pooler->shared && role->config[0])
        pooler->sweeps = SWEEPS;
    if (task == POOLER_LEAD) {
        if (role->config[0] || pooler->paused_for != 0 || !token_is(pooler->swept_under, role->lead_under))
            pooler->sweeps = SWEEPS;
        pooler->swept_under = role->lead_under;
        pooler->leading_under = role->lead_under;
        pooler->marked_at_us = 0;
    }
    if (task != POOLER_PAUSE)
        return;
    pooler->paused_for = role->pause_for;
    pooler->paused_at_us = now_us;
    pooler->marked_at_us = 0;
    pooler->led_under = (struct token){ 0 };
}

void pooler_observe_end(struct pooler *pooler, bool connected, bool done, int64_t now_us)
{
    enum pooler_task task = pooler->task;

    pooler->task = POOLER_REST;
    pooler->connected = connected;
    pooler->failed = !done;
    pooler->ended_at_us = now_us;
    /* A PgBouncer that was restarted has another configuration, and does not know of its pause. */
    if (task == POOLER_CONNECT && !pooler->sampled)
        pooler->led_under = (struct token){ 0 };
    /* A pause that was not complete in time lasts, although its connection is closed. */
    if (task == POOLER_PAUSE && !connected)
        pooler->ended_at_us = 0;
    if (task == POOLER_LEAD && done) {
        pooler->paused_for = 0;
        pooler->led_at_us = now_us;
        pooler->led_under = pooler->leading_under;
    }
}

void pooler_observe_settings(struct pooler *pooler, bool shared, bool hurried)
{
    pooler->shared = shared;
    pooler->hurried = hurried;
    if (!shared)
        pooler->sweeps = 0;
}

void pooler_observe_outage(struct pooler *pooler)
{
    pooler->led_under = pooler->swept_under = (struct token){ 0 };
}

void pooler_observe_loss(struct pooler *pooler)
{
    pooler->connected = false;
    pooler->ended_at_us = 0;
}

void pooler_observe_config(struct pooler *pooler, const struct pooler_role *role, const char *config,
                           enum pooler_mark mark, int64_t now_us)
{
    bool led = role->config[0] && strcmp(role->config, config) == 0;

    if (role->own && role->config[0] && !led)
        pooler->led_under = (struct token){ 0 };
    /* The new primary has led it to itself, and resumed it. */
    if (!role->own && role->lead_under.no != 0 && (led || mark == POOLER_MARK_SETTLED))
        pooler->paused_for = 0;
    pooler->resume_due = role->own && mark == POOLER_MARK_PAUSING;
    if (!pooler->resume_due)
        pooler->marked_at_us = 0;
    else if (pooler->marked_at_us == 0)
        pooler->marked_at_us = now_us;
}

bool pooler_mark_is_stale(const struct pooler *pooler, int64_t now_us)
{
    return pooler->marked_at_us != 0 && now_us - pooler->marked_at_us >= MARK_KEPT_US;
}

bool pooler_is_ready(const struct pooler *pooler, const struct pooler_role *role)
{
    return !pooler->connected || (pooler->task != POOLER_PAUSE && pooler->paused_for == role->pause_for);
}
