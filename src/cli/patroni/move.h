/*
 * move.h - what the parts of the move from Patroni share. docs/decisions/0029-the-move-from-patroni.md has the design.
 *
 * Root starts the command, which becomes Patroni's user as soon as it knows that user. Root's part is cli/root/move.c.
 */
#ifndef RAFTMGR_CLI_PATRONI_MOVE_H
#define RAFTMGR_CLI_PATRONI_MOVE_H

#include <fnmatch.h>

#include "cli/host/system.h"
#include "cli/move_record.h"
#include "cli/pick.h"
#include "cli/setup/invitation.h"

#define PLAN_KEY "raftmgr_move" /* in Patroni's dynamic configuration, where all hosts can read it */
#define PATRONI_PAGE "/usr/share/doc/raftmgr/reference/patroni.md"
#define MOVE_WAITS 1 /* a result besides success and errors: not yet, and `waiting` says why */

struct move {
    struct cli *cli;
    struct move_record record;  /* process.c and look.c fill it */
    bool has_begun;             /* the record is stored */
    struct patroni_answer seen; /* the last answer of ask.py. It contains passwords */
    struct patroni_server server;
    struct facts_store store;      /* of the record, the server and `next_unit` */
    struct facts_store seen_store; /* each answer replaces it */
    json_t *unit;                  /* the properties of Patroni's unit */
    struct {
        json_t *properties;             /* of raftmgrd's unit */
        json_t *variables;              /* of a server that it starts */
        struct reply_texts not_started; /* the units that only Patroni's unit starts */
        bool has_other_group;
    } next_unit;
    json_t *report;      /* what --dry-run --json prints */
    json_t *environment; /* of Patroni's process, if this command has seen it */
    pid_t patroni;       /* 0: it does not run */
    bool has_started_server;
    int64_t stopped_us; /* when a wait first found the server stopped; 0: it runs */
    bool has_warned_of_leader;
    bool tries_store;  /* process_ask() fails if neither a Patroni nor its store answers */
    bool reads_roles;  /* process_ask() reads from the store who is being promoted */
    bool names_voters; /* process_ask() gives Patroni's store the record's synchronous standbys */
    struct system_user owner;
    struct invitation invitation;
    char primary[NAME_SIZE]; /* on the way back; "": not known */
    char waiting[HINT_SIZE];
};

typedef int move_fn(struct move *move, struct err *err);

static inline bool move_is(const char *one, const char *other)
{
    return strcmp(one, other) == 0;
}

static inline bool move_matches(const char *pattern, const char *text)
{
    return fnmatch(pattern, text, FNM_EXTMATCH) == 0;
}

static inline bool move_is_self(const struct move *move, const char *name)
{
    return move_is(name, move->record.name);
}

/* This host was Patroni's leader when the move began. */
static inline bool move_leads(const struct move *move)
{
    return move_is_self(move, move->record.plan.leader);
}

/* move.c: gives a zeroed move empty facts, and frees all that it has gathered. */
void move_init(struct move *move);
void move_release(struct move *move);
/* Returns a copy for the record. */
const char *move_keep(struct move *move, const char *text);
/* These return an empty row, whose `given` is false, if there is none. */
const struct plan_member *move_member(const struct move *move, const char *name);
const struct patroni_probe *move_probe(const struct move *move, const char *name);
const struct patroni_member *move_member_in_role(const struct move *move, const char *role);
bool move_is_member_slot(const struct move *move, const char *slot);
/* Whether Patroni's dynamic configuration has the record's plan. */
bool move_plan_is_published(const struct move *move);
/* Tells root's part about the record's unit, and becomes `owner` for good. Does nothing the second time. */
void move_leave_root(struct move *move);
/* Notes what the command waits for, and returns MOVE_WAITS. */
int move_wait_for(struct move *move, const char *format, ...) PRINTF_LIKE(2, 3);
/* Repeats `attempt` while it waits. ERR_TIMEOUT. The second function waits for a person on another host, so it waits
 * longer on a terminal, and returns MOVE_WAITS at once with --no-wait. */
int move_await(struct move *move, move_fn *attempt, struct err *err);
int move_await_others(struct move *move, move_fn *attempt, struct err *err);
bool move_accepts(const struct move *move, const char *name);
/* Reads raftmgr.conf into cli->settings. */
int move_load_settings(struct move *move, struct err *err);
/* Whether raftmgrd has created or joined a cluster on this host, and so is in charge of the server. */
bool move_is_member(const struct move *move);

/* process.c: looks for the Patroni that runs with the record's file, and sets `patroni`, `environment` and the record's
 * facts about it. ERR_REFUSED: it runs as root, or not as the main process of a unit. */
int process_find(struct move *move, struct err *err);
bool process_holds_watchdog(const struct move *move);
/* Runs ask.py, and sets `seen`. patches: an array of changes to the dynamic configuration, which is released, or NULL.
 */
int process_ask(struct move *move, json_t *patches, struct err *err);
/* Replaces `seen` by this output of ask.py. ERR_REFUSED: it reports an error, or lacks a key. */
int process_take_answer(struct move *move, const json_t *answer, struct err *err);

/* unit.c: returns the properties of a unit as an object, with the names that its files set under "directives". */
json_t *unit_read(const char *unit);
/* Adds those names from the text of the files, which it destroys, to an array. */
void unit_list_directives(char *text, json_t *names);
bool unit_is_blocked(const struct move *move);
/* Keeps systemd from starting Patroni, and undoes that. */
int unit_block(struct move *move, struct err *err);
int unit_unblock(struct err *err);
/* Ends a blocked Patroni, and leaves its PostgreSQL running. */
int unit_stop(struct move *move, struct err *err);
int unit_start(struct err *err);

/* look.c: gathers all facts, and makes the record and the report in memory. It changes nothing. */
int look_at_host(struct move *move, struct err *err);

/* These only compute. plan.c: the members with their IDs, in the order of the move, and the cluster's durability. */
struct move_plan plan_make(struct move *move, const char *id);
/* settings.c, service.c, health.c and checks.c fill the report. */
void settings_classify(struct move *move);
void service_list_losses(struct move *move);
void health_list_losses(struct move *move);
void checks_find_refusals(struct move *move);
/* config.c: the settings of raftmgr.conf as an object, and a member's connection string. */
json_t *config_make(const struct move *move);
struct path config_conninfo(const struct move *move, const struct plan_member *member);
/* The same for a role of Patroni. */
struct path config_conninfo_of(const struct patroni_login *login, const struct plan_member *member);
/* The keywords for encryption in one of Patroni's logins, as they continue such a string. */
struct path config_encryption(const json_t *login);
/* Writes them as a file's text. ERR_CONFIG: raftmgrd would refuse it. */
int config_print(const json_t *config, struct buf *ret_text, struct settings *ret, struct err *err);
/* gates.c: whether a step is safe, by `seen`. Each returns 0, MOVE_WAITS or an error. */
int gate_plan_holds(struct move *move, struct err *err);
/* ERR_REFUSED if the Patroni of another member shows that it promotes its server. */
int gate_nobody_is_promoted(struct move *move, struct err *err);
int gate_replicas_have_stopped(struct move *move, struct err *err);
int gate_primary_has_returned(struct move *move, struct err *err);
int gate_server_is_noticed(struct move *move, struct err *err);
int gate_all_have_returned(struct move *move, struct err *err);
/* Whether a Patroni's server sends WAL to this member by another role than raftmgr's. */
bool gate_member_streams(const struct move *move, const char *name);
/* Whether neither a Patroni nor the kernel of this member's host has answered. */
bool gate_host_is_silent(const struct move *move, const char *name);

/* report.c */
enum fate { FATE_CARRIED, FATE_UNNEEDED, FATE_LOST };
json_t *report_new(void);
/* accept: the name by which the operator must accept a loss, or NULL. */
void report_setting(struct move *move, const char *source, const char *key, enum fate fate, const char *accept,
                    const char *text);
void report_effect(struct move *move, const char *sentence);
void report_refusal(struct move *move, const char *name, const char *format, ...) PRINTF_LIKE(3, 4);
/* Notes what the way back loses, or does not know. accept may be NULL. */
void report_loss(struct move *move, const char *accept, const char *format, ...) PRINTF_LIKE(3, 4);
/* Prints those notes. ERR_REFUSED if one is not accepted. */
int report_conclude_return(struct move *move, struct err *err);
void report_print(const struct move *move);
/* ERR_REFUSED if the report has a refusal, or a loss that is not accepted. */
int report_conclude(struct move *move, struct err *err);

/* lost.c: if the leader's host is silent before raftmgr has taken over, says once how to get a primary. */
void lost_mention_leader(struct move *move);
/* The same for a member whose return Patroni's resumption awaits. Returns false if its host answers. */
bool lost_mention_member(const struct move *move, const char *name);

/* server.c: runs `work` with Patroni's superuser in libpq's environment. */
int server_as_superuser(struct move *move, move_fn *work, struct err *err);
const char *server_superuser(const struct move *move);
bool server_is_standby(const struct move *move);
/* Starts PostgreSQL in the role that its files say, unless it runs or another member may have been promoted. */
int server_ensure(struct move *move, struct err *err);
/* ERR_REFUSED: another member is a primary, or that is not known. */
int server_check_sole_primary(struct move *move, struct err *err);
/* Reloads the server; lets raftmgr's role in; asks a member's server with that role. */
int server_reload(struct move *move, struct err *err);
int server_admit_role(struct move *move, struct err *err);
int server_ask_role(const struct move *move, const struct plan_member *member, bool *ret_standby, struct err *err);

/* prepare.c: the step MOVE_PREPARE, and the name that raftmgr.conf has until Patroni has stopped. */
int prepare_host(struct move *move, struct err *err);
struct path prepare_draft_path(const struct move *move);
/* Whether any user may read this file, by its mode and those of the directories above it. */
bool prepare_is_public(const char *file);
/* release.c: the step MOVE_RELEASE. */
int release_host(struct move *move, struct err *err);

/* forward.c and undo.c: continue at the recorded step. */
int forward_run(struct move *move, struct err *err);
int undo_run(struct move *move, struct err *err);

#endif
