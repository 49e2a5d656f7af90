/*
 * command.h - one entry of the log. Each kind of command has its own struct. A new command: see CONTRIBUTING.md.
 *
 * A command names the state that its decision was based on: the token, the operation's member, or the version of the
 * data that it changes. cluster_apply() refuses it if this state has changed since, so it does nothing late or twice.
 */
#ifndef RAFTMGR_CORE_LOG_COMMAND_H
#define RAFTMGR_CORE_LOG_COMMAND_H

#include "core/log/cluster.h"
#include "core/log/command_change.h"
#include "core/log/command_members.h"
#include "core/log/command_operators.h"

enum command_kind {
#define COMMAND(number, kind, name, fields, rule) COMMAND_##kind = (number),
#include "core/log/commands.def"
#undef COMMAND
    COMMAND_COUNT /* one above the last number */
};

struct command_policy {
    struct policy policy;
    uint64_t policy_version; /* of the settings that it changes */
    char change[TEXT_SIZE];  /* for people */
};

/* All leases that were longer than this have ended. */
struct command_lease_max {
    uint32_t lease_max_ms;
    uint64_t policy_version; /* of the settings at the time of the decision */
};

/* Replaces the primary of this token: opens a failover, or tries once more. */
struct command_fence {
    struct token token;
    char reason[TEXT_SIZE];
};

/* Gives the next token to a new primary. */
struct command_elect {
    int32_t node_id;
    struct directory_id directory;
    struct token token;             /* failover: the fence's; switchover: the next one */
    uint64_t requirement_version;   /* of the requirements at the time of the decision */
    struct timeline timeline;       /* of the last record that the winner must hold before it promotes, */
    struct lsn position;            /* and where that record ends */
    uint64_t stopped_start_no;      /* switchover: the old primary's start number when it reported its stop (R27) */
    struct requirement requirement; /* k, count and directories: what the new primary's commits require */
};

/* The winner has promoted its server. */
struct command_promoted {
    struct token token;
    struct timeline timeline;
    struct lsn begin; /* where the timeline begins, */
    uint64_t stamp;   /* and with which record (struct history_row) */
};

/* The primary may be started in place, once. */
struct command_restart {
    int32_t node_id;
    struct directory_id directory;
    struct token token;
    uint64_t permitted_at; /* of the last permission, which this one replaces */
    uint64_t start_no;     /* of the primary's daemon when it reported that its server is down */
    char reason[TEXT_SIZE];
};

/* Opens a switchover to this member. */
struct command_switchover {
    int32_t node_id;
    struct token token;
    uint32_t timeout_ms;
    char reason[TEXT_SIZE]; /* format 3, for people: "its host shuts down"; "": an operator has asked for it */
};

/* The old primary's node refuses to stop its server for this switchover. The server goes on as the primary. */
struct command_call_off {
    uint64_t switchover_at; /* operation.at */
    char reason[TEXT_SIZE];
};

/* A new durability requirement beside the old one. */
struct command_add {
    struct token token;
    struct requirement requirement; /* k, count and directories */
};

/* The newest requirement is in force everywhere, so the older one ends. */
struct command_end {
    struct token token;
    uint64_t requirement_version;
};

/* A server has a timeline that the log did not give out. Its number is taken out of use. */
struct command_reserve {
    struct timeline timeline;
    struct token token; /* or the archive has it, and the winner under this token needs another one; 0: no */
};

struct command_pause {
    enum pause_state state;
    uint64_t pause_version; /* of the pause that it changes */
    struct token token;     /* PAUSE_OFF: of the primary, whose guard is armed again */
};

struct command {
    enum command_kind kind;
    uint64_t raft_id;  /* the proposer's */
    uint64_t start_no; /* the proposer's; if its daemon has restarted since, only FOUND and HELLO are accepted */
    int64_t wall_us;   /* the proposer's wall clock: for people, and for the end of an invitation */
    union {
        struct command_found found;
        struct command_hello hello;
        struct command_join join;
        struct command_register registration;
        struct command_voter voter;
        struct command_directory directory;
        struct command_policy policy;
        struct command_lease_max lease_max;
        struct command_fence fence;
        struct command_elect elect;
        struct command_promoted promoted;
        struct command_restart restart;
        struct command_switchover switchover;
        struct command_add add;
        struct command_end end;
        struct command_reserve reserve;
        struct command_pause pause;
        struct command_override override; /* WRITE_OFF, ACCEPT_LOSS */
        struct command_host_off host_off;
        struct command_remove remove;
        struct command_begin_anew begin_anew;
        struct command_member_set member_set;
        struct command_cleanup cleanup;
        struct command_parameter parameter;
        struct command_restart_order restart_order;
        struct command_call_off call_off;
        struct command_connection connection;
        struct command_nominate nominate;
        struct directory_id keep; /* the proposer's */
        struct token lapse;       /* of the primary that proposes this */
        struct command_key key;
        struct command_permit permit;
        struct command_schedule schedule;
        struct command_reinit reinit;
        struct command_settings settings;
        struct member_values file_values; /* of the proposer's file; `which` does not count */
        struct command_password password;
        struct command_change change;
        struct command_advance advance;
        struct command_part part;
        struct command_distrust distrust;
        struct log_key log_key;
        struct command_return returned;
        struct command_follow follow;
        struct command_take_over take_over;
        struct slot_list slots; /* `version` is that of the list which it replaces */
        struct command_forget_slot forget_slot;
        uint64_t take_back; /* the version of the list that the operator has seen */
    };
    uint32_t format; /* in which it is written. FOUND and FORMAT: also the cluster's from now on */
};

/* The result of a command. Only APPLY_OK has changed the state. */
enum apply_result {
    APPLY_OK,
    APPLY_NOTHING, /* the state is as wanted already: the command came twice or too late, which is harmless */
    APPLY_REFUSED, /* it does not fit the state, or not any more */
    APPLY_UNSOUND, /* refused, since its result would break an invariant (check.h): forged, or a mistake in a rule */
};

/* "elect", for example; "unknown" for a number that belongs to no command. */
const char *command_name(enum command_kind kind);
/* The oldest format that has this command. */
uint32_t command_since(enum command_kind kind);
/* An untrusted witness may send it: it is about that witness alone. */
bool command_is_harmless(const struct command *command, const struct member *sender);
/* The node id of the member that the command is about, for people; 0: the whole cluster, or the proposer. */
int32_t command_about(const struct command *command);

#endif
