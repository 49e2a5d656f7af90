/* join.c - asks for admission to a cluster. See join.h; admission.c answers on the other side. */
#include "daemon/membership/join.h"

#include "base/clock.h"
#include "base/fixed_words.h"
#include "base/path.h"
#include "base/rand.h"
#include "base/shell.h"
#include "base/text.h"
#include "daemon/common/event_log.h"
#include "daemon/membership/join_message.h"

#include <stdlib.h>

#define ASK_EVERY_MS 500
#define ASK_TIMEOUT_MS 6000

static void join_set_problem(struct join *join, const char *text, bool unreached)
{
    join->unreached = unreached;
    if (strcmp(join->problem, text) == 0)
        return;
    (void)text_copy(join->problem, sizeof join->problem, text);
    event_log(EVENT_JOIN_REFUSED, "reason=%s", log_quoted(text).text);
    crank_wake(join->crank);
}

void join_refuse(struct join *join, const char *text)
{
    join_set_problem(join, text, false);
}

/*
 * One member is enough to admit this node, so the reported problem is that of a whole pass through `join`. A member's
 * refusal takes precedence over a failed connection. The very first problem is reported at once.
 */
static void join_note_answer(struct join *join, const char *text, bool refused)
{
    if (join->returns)
        return; /* the next call brings another try */
    if (!join->worst_problem[0] || (refused && !join->refused)) {
        (void)text_copy(join->worst_problem, sizeof join->worst_problem, text);
        join->refused = refused;
    }
    if (!join->problem[0])
        join_set_problem(join, text, !refused);
}

static void join_finish_pass(struct join *join)
{
    if (join->worst_problem[0])
        join_set_problem(join, join->worst_problem, !join->refused);
    join->worst_problem[0] = '\0';
    join->refused = false;
    join->next = join->identity->settings->join;
}

static void join_take_answer(void *ctx, const struct join_answer *answer)
{
    struct join *join = ctx;
    struct identity identity = *join->identity;
    struct err err = { 0 };

    if (answer->error && answer->returned && join->returns) {
        manager_left_behind(join->manager, false);
        (void)text_copy(join->returned, sizeof join->returned, answer->returned);
        join->returned_version = answer->returned_version;
        join_refuse(join, answer->error);
    } else if (answer->error) {
        join_note_answer(join, answer->error, true);
    } else if (answer->leader) {
        (void)text_copy(join->leader, sizeof join->leader, answer->leader);
    } else if (keys_take_admission(join->keys, answer->chain, answer->keyring, &err) < 0) {
        join_note_answer(join, err.text, true);
    } else {
        identity.cluster_id = answer->cluster_id;
        identity.raft_id = answer->raft_id;
        identity.epoch = answer->epoch;
        identity.system_identifier = answer->system_identifier;
        identity.founder = identity.begun = identity.removed = identity.alone = identity.spared = false;
        join->problem[0] = '\0';
        join->admitted(join->ctx, &identity);
    }
}

/* Says how a member that has neither its key nor the secret gets its place back. */
static struct path join_advise_replacement(const struct settings *settings, const char *cause)
{
    return text_of("%s: run \"rmctl member invite --replace %s\" on a member, and then \"rmctl %s register --force "
                   "--join\" here",
                   cause, shell_word(settings->node_name).text,
                   settings->node_kind == NODE_WITNESS ? "witness" : "standby");
}

static void join_receive_answer(void *ctx, int status, const uint8_t *bytes, size_t length, const struct err *err)
{
    struct join *join = ctx;
    char text[TEXT_SIZE * 2];

    join->asking = false;
    if (join->stopped)
        return;
    if (status == 0) {
        join_message_take(bytes, length, join_take_answer, join);
        return;
    }
    if (fixed_words_join_unknown(err->text) && !join->identity->removed && keys_used_invitation(join->keys)) {
        join_note_answer(join, join_advise_replacement(join->identity->settings, JOIN_UNKNOWN).text, true);
        return;
    }
    (void)text_print(text, sizeof text, "could not ask '%s': %s", join->asked, err->text);
    join_note_answer(join, text, false);
}

/* Why this node cannot ask for admission yet; NULL: it can. */
static const char *join_find_obstacle(const struct join *join)
{
    if (join->identity->settings->node_kind == NODE_WITNESS)
        return NULL;
    switch (join->pg_status->state) {
    case PG_UNKNOWN:
        return "the state of PostgreSQL is not known yet";
    case PG_ABSENT:
        return "there is no complete PostgreSQL data directory: run \"rmctl standby clone\" first";
    case PG_PRIMARY:
        return "the PostgreSQL of this node is a primary, but a new node must be a standby: stop the server, and run "
               "\"rmctl standby clone\"";
    default:
        return join->pg_status->system_identifier == 0 ? "the system identifier is not known yet" : NULL;
    }
}

static void join_ask_member(uv_timer_t *timer)
{
    struct join *join = timer->data;
    struct member self;
    struct join_return back = { .take_back = join->take_back };
    char address[ADDRESS_SIZE];

    if (join->asking || (join->until_us != 0 && clock_boot_us() > join->until_us))
        return;
    if (join->returns && (!join->leader[0] || (join->pg_status->state != PG_ABSENT &&
                                               !returning_describe(manager_snapshot(join->manager).node, &back.seen))))
        return;
    const char *reason = join_find_obstacle(join);
    if (reason) {
        if (join->pg_status->state != PG_UNKNOWN)
            join_refuse(join, reason);
        return;
    }
    if (join->leader[0]) {
        (void)text_copy(address, sizeof address, join->leader);
        join->leader[0] = '\0';
    } else if (!settings_next_address(&join->next, address, sizeof address)) {
        join_finish_pass(join);
        if (!settings_next_address(&join->next, address, sizeof address))
            return;
    }
    (void)keys_load_secret(join->keys, NULL); /* the one of the start may still do */
    identity_describe(join->identity, &self);
    char *text = join_message_ask(&self, join->pg_status->system_identifier, join->asker, join->force,
                                  join->returns ? &back : NULL);
    if (!text) {
        join_refuse(join, "a setting of this node is not valid UTF-8");
        return;
    }
    join->asking = true;
    (void)text_copy(join->asked, sizeof join->asked, address);
    net_request(*join->net, address, (const uint8_t *)text, strlen(text), ASK_TIMEOUT_MS, join_receive_answer, join);
    free(text);
}

static void join_open(struct join *join)
{
    struct err err = { 0 };

    /* Only before the first request: the log records the key with which the node has asked. */
    if (join->started)
        return;
    if (keys_renew_for_join(join->keys, &err) < 0)
        join_refuse(join, err.text);
    join->started = true;
    join->asker = rand_identity();
    join->next = join->identity->settings->join;
    uv_timer_init(join->loop, &join->timer);
    join->timer.data = join;
    uv_timer_start(&join->timer, join_ask_member, 0, ASK_EVERY_MS);
}

void join_return(struct join *join, const char *caller)
{
    join->returns = join->returns || !join->started;
    if (!join->returns)
        return;
    join_open(join);
    manager_left_behind(join->manager, manager_snapshot(join->manager).node->stays);
    if (!join->leader[0])
        (void)text_copy(join->leader, sizeof join->leader, caller);
}

void join_explain_lost_state(struct join *join, bool knows_members)
{
    const struct settings *settings = join->identity->settings;
    struct directory_id directory = { 0 };
    uint64_t cluster_id = 0;

    if (settings->node_kind != NODE_DATA ||
        identity_read_directory(join->identity, &cluster_id, &directory, NULL) < 0 || directory.no == 0)
        return;
    if (knows_members)
        (void)text_copy(join->problem, sizeof join->problem,
                        "a new admission, because its state is lost: run \"rmctl standby register --force\"");
    else
        (void)text_copy(join->problem, sizeof join->problem,
                        join_advise_replacement(settings, "a new admission, because its state is lost").text);
}

void join_start(struct join *join, bool force)
{
    join_open(join);
    join->returns = false;
    if (join->until_us == 0)
        join->problem[0] = '\0';
    join->force = join->force || force;
}

void join_stop(struct join *join)
{
    if (!join->started || join->stopped)
        return;
    join->stopped = true;
    uv_close((uv_handle_t *)&join->timer, NULL);
}
