/* sentence.c - see sentence.h. */
#include "daemon/common/sentence.h"

#include <stdlib.h>

#include "base/text.h"
#include "core/words/why.h"

/*
 * {key} is the value of that key. {@} is this node, {#key} the member with that raft id, {?key} the text of that
 * reason, and {!key} the words for that action. The first row of an event counts whose pairs have the text `with`. An
 * event without a row gets the beginning of its meaning.
 */
static const struct {
    enum event event;
    const char *with;
    const char *pattern;
} rows[] = {
    { EVENT_DAEMON_START, "", "raftmgrd {version} has started on {@}" },
    { EVENT_DAEMON_STOP, "", "raftmgrd on {@} is stopping" },
    { EVENT_DAEMON_RESTART, "planned=yes", "the membership of {@} has changed, so its raftmgrd starts again" },
    { EVENT_HOST_STOP, "", "{@} is shutting down: a primary hands its role over, and PostgreSQL stops" },
    { EVENT_RAFT_ROLE, "leader=0", "{@} knows no Raft leader" },
    { EVENT_RAFT_ROLE, "", "{#leader} is the Raft leader" },
    { EVENT_RAFT_MEMBER, "error=", "a change of the Raft group has failed, and is tried again" },
    { EVENT_RAFT_MEMBER, "role=none", "{#raft_id} leaves the Raft group" },
    { EVENT_RAFT_MEMBER, "", "{#raft_id} becomes a {role} in the Raft group" },
    { EVENT_PEER_UP, "", "{@} is connected to {#raft_id}" },
    { EVENT_PEER_DOWN, "", "{@} has no connection to {#raft_id}" },
    { EVENT_PEER_UNREADABLE, "", "{@} cannot read the messages of {#raft_id}: compare their versions of raftmgr" },
    { EVENT_RELAY_ENDED, "", "{@} has sent {sent} bytes to {#raft_id}, and received {received}" },
    { EVENT_JOIN_ADMITTED, "", "the cluster has admitted {@}" },
    { EVENT_JOIN_REFUSED, "", "the cluster has not admitted {@}" },
    { EVENT_COMMAND_APPLIED, "command=hello", "raftmgrd on {#by} has started, and takes part in the cluster" },
    { EVENT_COMMAND_APPLIED, "command=directory", "the cluster knows the data directory of {#by} now" },
    { EVENT_COMMAND_APPLIED, "command=voter", "{about} has gained or lost its vote" },
    { EVENT_COMMAND_APPLIED, "command=add", "a change of the synchronous standbys begins" },
    { EVENT_COMMAND_APPLIED, "command=end", "the change of the synchronous standbys is complete" },
    { EVENT_COMMAND_APPLIED, "command=part", "{#by} has ended a task of the restore or upgrade" },
    { EVENT_COMMAND_APPLIED, "command=slots", "{#by} has updated the cluster's list of logical slots" },
    { EVENT_COMMAND_APPLIED, "command=pause",
      "the guard of {#by} is armed again, which completes the end of the pause" },
    { EVENT_COMMAND_APPLIED, "", "the cluster has agreed on a command '{command}' of {#by}" },
    { EVENT_NODE_WHY, "", "{@}: {?why}" },
    { EVENT_LEADER_WHY, "", "{@} as Raft leader: {?why}" },
    { EVENT_PG_STATE, "to=primary", "PostgreSQL on {@} runs as a primary, on timeline {timeline}" },
    { EVENT_PG_STATE, "to=standby", "PostgreSQL on {@} runs as a standby" },
    { EVENT_PG_STATE, "to=absent", "{@} has no complete data directory at present" },
    { EVENT_PG_STATE, "to=orphans", "the postmaster on {@} has ended, and has left processes behind" },
    { EVENT_PG_STATE, "", "PostgreSQL on {@} is {to}" },
    { EVENT_PG_ACTION, "", "{@} begins {!action}" },
    { EVENT_PG_STEP_DONE, "", "{@} has spent {ms} ms {step}" },
    { EVENT_PG_DONE, "", "{@} has completed {!action}, in {ms} ms" },
    { EVENT_PG_FAILED, "", "{!action} on {@} has failed, and is tried again" },
    { EVENT_PG_HELD_UP, "", "{!action} on {@} was held up: {by}" },
    { EVENT_PG_OVERRIDDEN, "", "another program has changed {setting} on {@}, and raftmgrd restores it" },
    { EVENT_PG_RESTORED, "", "{setting} on {@} has raftmgr's value again" },
    { EVENT_PG_CONFIG_ERROR, "error=\"\"", "the configuration of PostgreSQL on {@} has no error any more" },
    { EVENT_PG_CONFIG_ERROR, "", "the configuration of PostgreSQL on {@} has an error" },
    { EVENT_PG_PARAMETERS, "error=\"\"", "{@} has applied the cluster's parameters" },
    { EVENT_PG_PARAMETERS, "", "{@} could not apply the cluster's parameters" },
    { EVENT_WALSENDER_CONFLICT, "", "another program uses the name of {node}, and its connection is ended" },
    { EVENT_BACKUP_BEGIN, "", "{@} begins to send a base backup to {name} at {address}" },
    { EVENT_BACKUP_END, "", "{@} has stopped sending a base backup to {name} at {address}" },
    { EVENT_LEASE_GAINED, "", "{@} holds the lease, and may accept writes" },
    { EVENT_LEASE_RELEASED, "", "{@} has given the lease up for a switchover" },
    { EVENT_LEASE_LOST, "", "the lease of {@} has expired or was revoked, so it accepts no writes" },
    { EVENT_GUARD_MODE, "mode=primary", "the guard on {@} is armed" },
    { EVENT_GUARD_MODE, "mode=paused", "the guard on {@} stands by, because failover is paused" },
    { EVENT_GUARD_MODE, "", "the guard on {@} is not armed, because the server is not the primary" },
    { EVENT_GUARD_RENEWED, "error=\"\"", "the installed guard has replaced the running one on {@}" },
    { EVENT_GUARD_RENEWED, "", "the installed guard could not replace the running one on {@}" },
    { EVENT_HOOK_FAILED, "", "the operator's command for {event} has failed on {@}" },
    { EVENT_HOOK_DONE, "", "the command {event} has succeeded on {@}" },
    { EVENT_POOLER_MOVED, "", "PgBouncer {pooler} points its clients at {node} now" },
    { EVENT_WORK_BEGIN, "", "{node} begins the task {task} of an upgrade or a restore" },
    { EVENT_WORK_DONE, "", "{node} has ended the task {task} after {ms} ms" },
    { EVENT_WORK_FAILED, "", "the task {task} has failed on {node}: {error}" },
};

static const char *const actions[][2] = {
    { "adopt", "the takeover of its running server" },
    { "start as standby", "the start of PostgreSQL as a standby" },
    { "start in place", "the start of PostgreSQL as the primary" },
    { "stop", "the shutdown of PostgreSQL" },
    { "stop at once", "the immediate shutdown of PostgreSQL" },
    { "configure", "a change of PostgreSQL's settings" },
    { "detach", "the disconnection from the old primary" },
    { "promote", "the promotion" },
    { "rewind", "the rewind" },
    { "clone", "the clone" },
    { "slots", "the update of its replication slots" },
    { "checkpoint", "a checkpoint" },
};

/* The value of a key, without quotes. False: the pairs do not have that key. */
static bool sentence_find(const char *pairs, const char *key, size_t length, char value[TEXT_SIZE])
{
    for (const char *at = pairs; *at; at += strspn(at, " ")) {
        bool found = strncmp(at, key, length) == 0 && at[length] == '=';
        size_t used = 0;
        at += strcspn(at, "=");
        at += *at == '=';
        char end = *at == '"' ? '"' : ' ';
        for (at += end == '"'; *at && *at != end; at++) {
            at += *at == '\\' && at[1];
            if (used < TEXT_SIZE - 1)
                value[used++] = *at;
        }
        at += *at == '"';
        value[used] = '\0';
        if (found)
            return true;
    }
    value[0] = '\0';
    return false;
}

/* mark: what stands before the key in a pattern, or its first letter. */
static void sentence_add_value(const char *key, size_t length, const char *pairs, const struct cluster *cluster,
                               char *text)
{
    char mark = key[0];
    bool marked = strchr("#?!", mark) != NULL;
    bool is_node = strncmp(key, "node}", length + 1) == 0 || strncmp(key, "about}", length + 1) == 0;
    char value[TEXT_SIZE];
    const char *words = value;

    (void)sentence_find(pairs, key + marked, length - marked, value);
    uint64_t number = strtoull(value, NULL, 10);
    const struct member *member = !cluster      ? NULL
                                  : mark == '#' ? cluster_member_by_raft(cluster, number)
                                  : is_node     ? cluster_member(cluster, (int32_t)number)
                                                : NULL;
    for (enum why why = 0; mark == '?' && why < WHY_COUNT; why++)
        words = strcmp(why_name(why), value) == 0 ? why_text(why) : words;
    for (size_t i = 0; mark == '!' && i < ARRAY_LEN(actions); i++)
        words = strcmp(actions[i][0], value) == 0 ? actions[i][1] : words;
    if (!value[0] && strncmp(key, "address}", length + 1) == 0)
        words = "the Unix socket";
    const char *before = member                          ? ""
                         : mark == '#'                   ? "the member with raft id "
                         : is_node                       ? "node "
                         : mark == '!' && words == value ? "the action: "
                                                         : "";
    text_add(text, SENTENCE_SIZE, "", "%s%s", before, member ? member->name : words);
}

bool sentence_make(enum event event, const char *pairs, const struct cluster *cluster, const char *self,
                   char ret_text[SENTENCE_SIZE])
{
    const char *pattern = NULL;
    char value[TEXT_SIZE];

    if (event_level(event) == LOG_DEBUG || event == EVENT_CONFIG_NOTICE ||
        sentence_find(pairs, "msg", strlen("msg"), value))
        return false;
    for (size_t i = 0; i < ARRAY_LEN(rows) && !pattern; i++)
        pattern = rows[i].event == event && strstr(pairs, rows[i].with) ? rows[i].pattern : NULL;
    ret_text[0] = '\0';
    if (!pattern)
        (void)text_print(ret_text, SENTENCE_SIZE, "%s: %.*s", self, (int)strcspn(event_meaning(event), ".;:`"),
                         event_meaning(event));
    while (pattern && *pattern) {
        size_t length = strcspn(pattern + (*pattern == '{'), "{}");
        if (*pattern != '{')
            text_add(ret_text, SENTENCE_SIZE, "", "%.*s", (int)length, pattern);
        else if (pattern[1] == '@')
            (void)text_append(ret_text, SENTENCE_SIZE, self);
        else
            sentence_add_value(pattern + 1, length, pairs, cluster, ret_text);
        pattern += length + (*pattern == '{' ? 2 : 0);
    }
    return true;
}
