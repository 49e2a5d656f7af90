/* view.h - what a member sees and remembers of its own node: the input of node_decide(), beside the agreed state. */
#ifndef RAFTMGR_CORE_NODE_STATE_VIEW_H
#define RAFTMGR_CORE_NODE_STATE_VIEW_H

#include "core/assess/sync_set.h"
#include "core/lease/lease.h"
#include "core/log/command.h"
#include "core/node/state/catch_up.h"
#include "core/node/state/change.h"
#include "core/node/state/comparison.h"
#include "core/node/state/confirmed.h"
#include "core/node/state/high_water.h"
#include "core/node/state/keeping.h"
#include "core/node/state/leave.h"
#include "core/node/state/listening.h"
#include "core/node/state/logical.h"
#include "core/node/state/repair.h"
#include "core/node/state/service.h"
#include "core/node/state/slow_archive.h"
#include "core/node/state/source_watch.h"
#include "core/node/state/staleness.h"
#include "core/node/state/stall.h"
#include "core/node/state/walsenders.h"
#include "core/settings/settings.h"
#include "core/trust/protection.h"
#include "core/words/why.h"

enum guard_wish { WISH_STANDBY, WISH_PRIMARY, WISH_PAUSED, WISH_LEAVE };

/* The newest proposals of a member itself. They are repeated when the state has not changed for a while. */
struct proposed {
    enum command_kind kind; /* of the first one */
    int64_t at_us;          /* 0: never */
    uint64_t version;       /* cluster version at that time */
    uint32_t refused;       /* how often in a row that kind was refused */
};

/* An operator has ordered a restart of the server. */
enum restart_step {
    RESTART_NONE,
    RESTART_CHECKPOINT, /* a primary writes a checkpoint first, so that its shutdown is short */
    RESTART_PREPARE,    /* then raftmgrd prepares its clients, until node_observe_prepared() */
    RESTART_STOP,
    RESTART_START, /* the server has stopped for this, and does not run yet: that is no failure */
};

/* What one member sees and remembers: node/memory.h has the events that change it. node_decide() only reads it. */
struct node_view {
    /* The member. */
    int32_t node_id;
    uint64_t raft_id;
    uint64_t start_no;
    enum node_kind kind;
    bool hello;       /* own HELLO applied */
    bool removed;     /* the cluster has removed this member: its server is stopped and stays so */
    bool left_behind; /* by a forced promotion: it finds the end of its WAL, to ask for its return */
    bool stays;       /* it has answered at that promotion, so its standby goes on */
    enum rejoin rejoin;
    struct trail_mark trail; /* as on its disk */
    struct proposed proposed;

    /* Its server and its data directory. */
    struct pg_status pg;           /* newest status query */
    struct directory_id directory; /* identity found in the data directory; 0: none, or an unfinished clone or rewind */
    bool foreign_shown;            /* its history shows the foreign WAL, so pg_rewind can find the fork */
    bool directory_known;          /* the log names it */
    uint64_t directory_at;         /* cluster version when the log learned of it during this start; 0: it knew before */
    uint64_t directory_told_at;    /* the last directory_at that an active primary was seen to have applied */
    bool mark_unsaved;             /* DIRECTORY_UNPERMITTED is not durable yet */
    struct directory_id reworked;  /* the identity that the newest rewind or clone removed; 0: none of this cluster's */
    uint64_t stopped_at;           /* cluster version when PostgreSQL was last seen not running; own HELLO's at first */
    bool stop_watched;             /* it ended while this daemon watched it run */
    int64_t primary_since_us;      /* since when it runs as the current token's primary; 0: it does not */
    bool pg_started_standby;       /* the running server has been seen as a standby */
    bool pg_stays_standby;         /* likewise, and this daemon has not begun to promote it */

    /* The lease and the guard (G1). */
    struct lease_holder lease;
    struct leave leave;
    int64_t grants_end_us;   /* when all grants of this voter have ended (lease_voter_over_at()) */
    int64_t holder_guard_us; /* when the lease holder's guard stops its server (lease_voter_guard_at()) */
    bool guard_alive;
    bool pause_noted;           /* on this host, since its boot: see unguarded_wants_note() */
    enum guard_wish guard_mode; /* what the guard's page says */
    int64_t guard_kill_at_us;
    int64_t guard_fast_us;  /* of the newest order: see the plan */
    int64_t guard_grace_us; /* likewise */

    /* Actions, and how they have ended. */
    enum act_kind acting; /* the newest action, until a status query shows its effect; ACT_NONE */
    int64_t acted_at_us;  /* when it ended; 0: it runs */
    enum act_kind unseen; /* the action before a kill or a detach, until a status shows its effect; ACT_NONE */
    struct pg_conf acting_conf;
    bool acting_cancelled;
    int64_t acting_since_us;
    enum why acting_why;       /* why it was begun */
    uint64_t acting_order;     /* for which order of an operator; 0: none */
    struct token acting_token; /* under which it was begun, */
    uint64_t acting_in;        /* and in which operation: its `at` */
    int64_t failed_at_us;      /* newest failed action, for pacing retries; 0: none */
    enum act_kind failed_kind;
    uint32_t failed_count; /* in a row */
    struct order_memory order;
    struct damaged_source damaged_source;
    struct sole_copies sole;
    struct work_memory work;
    struct repair repair; /* of a server that ends in recovery */

    /* A failover or a switchover. */
    struct fence_report fence; /* what has been reported under the newest fence or switchover */
    bool want_primary_data;    /* the leader asks the replaced primary for its end of WAL */
    int32_t fetch_from; /* the leader asks this fenced standby to copy WAL from that fenced node; 0: it does not */
    struct token closed_under;   /* no session has confirmed the server's settings in time under this token */
    struct token seen_elected;   /* of the newest election that this daemon has applied */
    struct token unpromoted;     /* it has seen this node elected under this token, and has seen no promotion since */
    struct token promote_failed; /* the promotion under this token failed: do not try again */
    struct timeline taken;       /* the archive has this timeline of another server, so no promotion may take it */
    struct wal_point rival;      /* the earliest point of a timeline from which another node was elected */
    int64_t elected_since_us;    /* when this daemon saw the election of the last operation; 0: it has not */
    int64_t operation_since_us;  /* when this node first saw the open operation, */
    uint64_t operation_seen;     /* which has this `at` */
    uint64_t checkpointed_for;   /* operation.at of the switchover whose checkpoint is done */

    /* Its WAL, and who confirms it (G3). */
    struct high_water high_water;
    bool high_water_unsaved;
    struct wal_memory wal;
    struct mark_evidence evidence;
    struct comparison_memory comparison;
    struct confirmed confirmed;
    struct sync_progress sync;
    struct token lapsed_under;   /* as this primary, it may have acknowledged commits without its standbys (lapse.c) */
    bool in_place;               /* started in place, and k of S have not flushed the recovered end of WAL yet */
    bool open_anyway;            /* the running server could not be closed to clients */
    struct token diverged_under; /* its WAL is not on the history of this token's primary, */
    struct lsn diverged_at;      /* from here on; 0: not known */
    struct token rewound_under, unchanged_under; /* a rewind or clone replaced the data; pg_rewind changed nothing */
    bool from_backup;                            /* that data came from a backup */
    struct token wal_gone_under;                 /* this token's primary has removed WAL that the standby needs */
    uint64_t streamed_after; /* the server has streamed since the end of the rebuild with this `at` */

    /* Stops that an operator or the host has asked for. */
    enum restart_step restart;
    bool host_stops;         /* the host shuts down: the server is stopped, and not started again */
    bool has_readers;        /* a proxy may just have sent a session to this standby, so a planned stop waits */
    bool holds_clients;      /* a pooler or pre_demote may make clients wait before the primary stops */
    bool prepares_stop;      /* raftmgrd has work to do before the primary stops: it pauses clients */
    uint64_t prepared_for;   /* operation.at of the switchover for which that is done */
    uint64_t refused_for;    /* likewise, for which it has failed, so that this node refuses the switchover */
    char refusal[TEXT_SIZE]; /* why */
    uint64_t preparing_for;  /* likewise, for which it has begun */
    int64_t preparing_since_us;

    /* Other members, and the streams from and to them. */
    const struct report *primary;              /* newest report of the present primary; NULL: no current one */
    const struct report *reports[MEMBERS_MAX]; /* of the others, by index in cluster->members; NULL: no current one */
    struct lsn cascaded[MEMBERS_MAX]; /* what the members that stream from a standby have, by their own reports and by
                                         index in cluster->members; 0: others */
    int64_t silent_since_us;          /* since when a cascaded server receives nothing; 0: it does */
    int64_t direct_until_us;          /* until then it streams from the primary */
    struct protections protections;   /* that its logins demand of their servers */
    struct catch_up catch_up;
    struct slow_archive slow_archive;
    struct source_memory source;
    struct logical_memory logical;
    struct walsender_reply replies[MEMBERS_MAX];
    struct waiting_commit waiting_commit;
    bool keeps_wal;    /* the last start or ACT_SLOTS has told the server to remove no WAL */
    bool slots_failed; /* the last ACT_SLOTS has failed */

    /* The rest serves only the care and the reports. `make safety-core` fails if a rule of G1 to G3 uses it. */
    struct listening_memory listening;
    struct service service;
    struct stall_memory stall;
    struct staleness staleness;
    bool cut_off;           /* this node has known no Raft leader for failure_timeout */
    bool stopped_for_lease; /* it was the primary, and its lease had ended or was about to end */
    int64_t guard_due_us;   /* when the guard may last have been stopping the running server; 0: it was not */
    int failed_code;        /* of the newest failed action */
    /* An order to restart ends then. From RESTART_STOP on, the server should serve again by then. */
    int64_t restart_until_us;
    struct token checkpointed_under;        /* a checkpoint has been written since the promotion under this token */
    struct connection_id foreign_walsender; /* sync_set_foreign() of the newest status query; pid 0: none */
    bool foreign_walsender_again;           /* the status query before showed it too */
    struct walsender_status foreign_last;   /* the newest one that two queries showed, */
    int64_t foreign_last_us;                /* and when; 0: never */
    int64_t slots_at_us;                    /* last time slots were brought in line; 0: never */
    uint64_t slots_for;                     /* node_slots() they were made for */
    uint64_t acting_slots;                  /* node_slots() when the newest action began */
};

#endif
