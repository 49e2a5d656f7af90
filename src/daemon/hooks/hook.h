/*
 * hook.h - event_notification_command: repmgr's placeholders, run by the Raft leader for each record that it applies.
 */
#ifndef RAFTMGR_HOOK_H
#define RAFTMGR_HOOK_H

#include <uv.h>

#include "core/settings/settings.h"
#include "daemon/common/crank.h"
#include "daemon/hooks/shell_variables.h"
#include "member/manager.h"

#define HOOK_COMMAND_SIZE 4096

/* Environment variables of the command, for %d, %c and %a. Their texts come from other nodes and are not trusted. */
#define HOOK_DETAILS "RAFTMGR_DETAILS"
#define HOOK_CONNINFO "RAFTMGR_CONNINFO"
#define HOOK_NAME "RAFTMGR_NAME"

struct hook;

/* settings and cluster are borrowed, and may change. */
struct hook *hook_new(uv_loop_t *loop, const struct settings *settings, const struct cluster *cluster,
                      struct crank *crank);

/* Call after every turn of the manager. leads: this member is the Raft leader. */
void hook_turn(struct hook *hook, bool leads);
/* Call after that. Warns once if this node has missed events, and another node has a command for them. */
void hook_compare(struct hook *hook, struct manager *manager, int64_t now_us);

/* Frees the hook. A running command continues. Accepts NULL. */
void hook_close(struct hook *hook);

/* True when event_notifications (a comma separated list; "": all) names the event. */
bool hook_wanted(const char *event_notifications, const char *event);

/*
 * Writes the command for one record. %n: node id; %e: event; %s: 1 or 0; %t: time; %d: details; %%: a percent sign.
 * %p, %c and %a: id, conninfo and name of the upstream node in a registration. In a failover or switchover, %p is the
 * former primary, and %c and %a are empty. %d, %c and %a become references to their environment variables, quoted for
 * their place in the command (core/settings/shell_quotes.h), so that the shell never splits or interprets their texts.
 * Other characters after % stay as they are. False when the command does not fit.
 */
bool hook_expand(const char *command, const struct cluster *cluster, const struct record *record, char *ret_text,
                 size_t size);

/* Adds the variables for one record. */
void hook_variables(const struct cluster *cluster, const struct record *record, struct shell_variables *variables);

#endif
