/* invited.c - see invited.h. The other side is cli/setup/redeem.c. */
#include "daemon/membership/invited.h"

#include "base/clock.h"
#include "core/join_right.h"
#include "daemon/common/event_log.h"
#include "pg/connections/passwords.h"

#include <jansson.h>
#include <stdlib.h>

/* Otherwise its state may be one from before a withdrawal. */
static bool invited_is_in_touch(const struct manager *manager)
{
    const struct manager_snapshot seen = manager_snapshot(manager);
    const struct member *leader = cluster_member_by_raft(seen.cluster, seen.raft->leader_id);
    const struct report *report = leader ? manager_recent_report(manager, leader, clock_boot_us()) : NULL;

    return seen.node->hello && (seen.raft->leader || (report && report->leads));
}

static int invited_check(const struct manager *manager, const struct key *pass, bool wants_password, struct err *err)
{
    const struct permit *permit = cluster_permit(manager_snapshot(manager).cluster, pass);
    enum join_right right = join_right_of_permit(permit && !permit->left_behind ? permit : NULL, clock_wall_us());

    if (!invited_is_in_touch(manager))
        return err_set(err, ERR_REFUSED, "the member that has invited is not in touch with its cluster: try again");
    if (right == RIGHT_GRANTED && wants_password && permit->witness)
        right = RIGHT_ONLY_WITNESS;
    return right == RIGHT_GRANTED ? 0 : err_set(err, ERR_REFUSED, "%s", join_right_reason(right));
}

bool invited_answer(const struct settings *settings, const struct manager *manager, struct refusals *refusals,
                    struct net_reply *reply, struct cursor request)
{
    json_t *question = json_loadb((const char *)request.bytes, request.length, 0, NULL);
    const char *what = json_string_value(json_object_get(question, "request"));
    bool meant = what && strcmp(what, "redeem") == 0;
    bool wants_password = json_is_true(json_object_get(question, "password"));
    const struct key *pass = &net_reply_proof(reply)->pass;
    char passwords[PASSFILE_SIZE] = "";
    char id[KEY_ID_SIZE];
    struct err err = { 0 };

    json_decref(question);
    if (!meant)
        return false;
    int failed = invited_check(manager, pass, wants_password, &err);
    if (!failed && wants_password)
        failed = passwords_read(settings, passwords, &err);
    if (failed)
        refusals_note(refusals, 0, err.text, clock_boot_us());
    else
        event_log(EVENT_JOIN_INVITED, "invitation=%s password=%s", key_id(pass, id), passwords[0] ? "yes" : "no");
    json_t *answer = failed ? json_pack("{s:s}", "error", err.text) : json_pack("{s:s}", "passfile", passwords);
    char *text = json_dumps(answer, JSON_COMPACT);
    net_reply_send(reply, (const uint8_t *)(text ? text : "{}"), text ? strlen(text) : 2);
    explicit_bzero(passwords, sizeof passwords);
    json_decref(answer);
    free(text);
    return true;
}
