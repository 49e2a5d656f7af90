/* invited.c - see invited.h. The other side is cli/setup/redeem.c. */
#include "daemon/membership/invited.h"

#include "base/clock.h"
#include "base/text.h"
#include "core/trust/join_right.h"
#include "daemon/common/event_log.h"
#include "pg/connections/passwords.h"

#include <jansson.h>
#include <stdlib.h>

#define TIME_SIZE 48
#define MINUTE_US 60000000

/* Otherwise its state may be one from before a withdrawal. */
static bool invited_is_in_touch(const struct manager *manager)
{
    const struct manager_snapshot seen = manager_snapshot(manager);
    const struct member *leader = cluster_member_by_raft(seen.cluster, seen.raft->leader_id);
    const struct report *report = leader ? manager_recent_report(manager, leader, clock_boot_us()) : NULL;

    return seen.node->hello && (seen.raft->leader || (report && report->leads));
}

void invited_explain_end(const struct settings *settings, const struct permit *permit, int64_t wall_us, bool repeated,
                         char ret_text[TEXT_SIZE])
{
    (void)text_print(ret_text, TEXT_SIZE,
                     "%s: its end is %.19s UTC, and node '%s' has %s%.*s. If that clock is right, get a new one by "
                     "\"rmctl member invite\"",
                     join_right_reason(RIGHT_EXPIRED), clock_wall_text(permit->until_us).text, settings->node_name,
                     repeated ? "almost " : "", repeated ? 16 : 19,
                     clock_wall_text(repeated ? wall_us + MINUTE_US : wall_us).text);
}

void invited_explain_holder(const struct member *holder, const char *name, bool runs, char ret_text[TEXT_SIZE])
{
    (void)text_print(ret_text, TEXT_SIZE,
                     "node id %d belongs to member '%s' already%s: set another node_id and restart raftmgrd, or give "
                     "rmctl init --node-id%s",
                     holder->node_id, holder->name, runs ? ", which is running" : "",
                     text_is_same(holder->name, name) ? ". To replace that member, stop it first" : "");
}

static int invited_check(const struct settings *settings, const struct manager *manager, const struct key *pass,
                         const json_t *question, struct err *err)
{
    const struct cluster *cluster = manager_snapshot(manager).cluster;
    const struct permit *permit = cluster_permit(cluster, pass);
    const char *name = json_string_value(json_object_get(question, "name"));
    const struct member *holder =
        cluster_member(cluster, (int32_t)json_integer_value(json_object_get(question, "node_id")));
    int64_t wall_us = clock_wall_us();
    enum join_right right = join_right_of_permit(permit && !permit->left_behind ? permit : NULL, wall_us);
    char reason[TEXT_SIZE];

    if (!invited_is_in_touch(manager))
        return err_set(err, ERR_REFUSED, "the member that has invited is not in touch with its cluster: try again");
    if (permit && right == RIGHT_EXPIRED)
        invited_explain_end(settings, permit, wall_us, false, reason);
    else if (!permit || right != RIGHT_GRANTED)
        (void)text_copy(reason, sizeof reason, join_right_reason(right));
    else if (permit->witness && json_is_true(json_object_get(question, "password")))
        (void)text_copy(reason, sizeof reason, join_right_reason(RIGHT_ONLY_WITNESS));
    else if (holder && holder->start_no != 0 && holder->node_id != permit->node_id && name &&
             !text_is_same(holder->name, name))
        invited_explain_holder(holder, name, false, reason);
    else
        return 0;
    return err_set(err, ERR_REFUSED, "%s", reason);
}

bool invited_answer(const struct settings *settings, const struct manager *manager, struct refusals *refusals,
                    struct net_reply *reply, struct cursor request)
{
    json_t *question = json_loadb((const char *)request.bytes, request.length, 0, NULL);
    const char *what = json_string_value(json_object_get(question, "request"));
    bool meant = what && strcmp(what, "redeem") == 0;
    bool wants_password = json_is_true(json_object_get(question, "password"));
    const struct key *pass = &net_reply_proof(reply)->pass;
    const struct permit *permit = cluster_permit(manager_snapshot(manager).cluster, pass);
    char passwords[PASSFILE_SIZE] = "";
    struct err err = { 0 };

    int failed = meant ? invited_check(settings, manager, pass, question, &err) : 0;
    json_decref(question);
    if (!meant)
        return false;
    if (!failed && wants_password)
        failed = passwords_read(settings, passwords, &err);
    if (failed)
        refusals_note(refusals, 0, err.text, clock_boot_us());
    else
        event_log(EVENT_JOIN_INVITED, "invitation=%s password=%s", key_id(pass).text, passwords[0] ? "yes" : "no");
    json_auto_t *answer =
        failed ? json_pack("{s:s}", "error", err.text)
               : json_pack("{s:s, s:b}", "passfile", passwords, "replaces", permit && permit->node_id != 0);
    char *text = json_dumps(answer, JSON_COMPACT);
    net_reply_send(reply, (const uint8_t *)(text ? text : "{}"), text ? strlen(text) : 2);
    explicit_bzero(passwords, sizeof passwords);
    free(text);
    return true;
}
