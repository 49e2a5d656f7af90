/*
 * decide.h - what the Raft leader proposes for the cluster, from what the members report. Pure, like the member's own
 * decisions in core/node/decide.h.
 */
#ifndef RAFTMGR_CORE_LEADER_DECIDE_H
#define RAFTMGR_CORE_LEADER_DECIDE_H

#include "core/assess/assess.h"
#include "core/assess/ranking.h"
#include "core/leader/alone.h"
#include "core/leader/border.h"
#include "core/leader/flaps.h"
#include "core/leader/silence.h"
#include "core/log/command.h"
#include "core/messages/report.h"
#include "core/words/wait.h"

#define LEADER_COMMANDS 4

/* The role of a server in the Raft group, as in libraft's configuration. */
enum raft_role { RAFT_ROLE_NONE, RAFT_ROLE_SPARE, RAFT_ROLE_LEARNER, RAFT_ROLE_VOTER };

struct raft_status {
    bool leader;        /* of the present term, with its barrier applied */
    uint64_t leader_id; /* 0: unknown */
    uint64_t term;
    uint64_t last_index; /* of this member's log */
    bool changing;       /* a membership change or transfer is under way */
    uint32_t server_count;
    struct raft_server_status {
        uint64_t raft_id;
        enum raft_role role;
        uint64_t stored; /* leader: the newest entry that this server has on disk */
    } servers[MEMBERS_MAX];
};

/* The newest requested change of the Raft group; raft id 0: none. Raft may have refused it. */
struct asked_change {
    uint64_t raft_id;
    enum raft_role role;
    int64_t at_us;
};

/*
 * The most advanced standby may not become primary. Another standby copies the missing WAL from it while both are
 * fenced, and then reports again (R28). Until then its report does not count.
 */
struct fetch {
    struct token token;
    int32_t node_id;
    int32_t from;
    struct timeline timeline;
    struct lsn position; /* the end of WAL that it has to reach */
    int64_t since_us;
    struct lsn reached; /* how far it has come, */
    int64_t reached_us; /* and since when */
    bool from_barred;   /* when the copy began, the settings of `from` did not let it be elected */
};

/* Elections that failed while this operation is open. Masks go by index in cluster->members. */
struct failures {
    uint32_t mask;  /* members that were elected and failed */
    uint32_t avoid; /* of these: avoided until the others have had their turn */
    uint32_t count;
    struct token token; /* of the newest failure */
    int64_t at_us;      /* when it was noticed */
};
_Static_assert(MEMBERS_MAX <= 32, "struct failures has a bit for each member");

/* What the leader knows and remembers: only leader/memory.h changes it. Soft state, lost when the daemon ends. */
struct leader_view {
    int32_t node_id;
    uint64_t raft_id;
    bool hello;
    bool imagines; /* it only asks what the Raft leader would decide */
    struct releases releases;
    struct border_memory border;
    struct raft_status raft;
    struct peer_report peers[MEMBERS_MAX]; /* by index in cluster->members, its own report included */
    int64_t leader_since_us;               /* 0: does not lead */
    int64_t leaderless_since_us;           /* since when this node knows no Raft leader; 0: it knows one */
    int64_t primary_seen_us; /* newest sign of a healthy primary at this node, such as a renewal; 0: never */
    int64_t away_until_us;   /* the primary's daemon has ended in good order, with a lease until then; 0: it has not */
    int64_t lost_since_us;   /* since when its standbys have lost its server meanwhile; 0: they have not */
    int64_t operation_since_us;   /* when the operation's present step was first seen */
    int64_t writer_over_since_us; /* since when the replaced primary surely writes nothing more; 0: it may write */
    uint32_t compared;            /* all that the plans have had in `compares` since one had nothing there, */
    int64_t compares_since_us;    /* and since when no member was added */
    struct token operation_token; /* this and the next two identify the step */
    enum primary_phase operation_phase;
    uint64_t operation_permitted_at;
    uint64_t phase_at;          /* of the newest upgrade or restore, */
    int64_t phase_since_us;     /* and when it was first seen */
    int64_t paused_since_us;    /* since when it has been seen to keep clients from writing; 0: it does not */
    struct lsn winner_replayed; /* how far the elected node has replayed its WAL, */
    int64_t winner_replayed_us; /* and when this position was last seen to grow */
    int64_t proposed_at_us;     /* newest decision proposed and not yet seen applied; 0: none */
    uint64_t proposed_version;  /* cluster version at that time */
    enum command_kind proposed_kind;
    struct underway underway;
    uint32_t open_adds;      /* proposals of ADD that Raft has not answered yet */
    uint32_t refused;        /* how often in a row that kind was refused */
    int64_t transfer_at_us;  /* last attempt to hand the leadership over */
    uint32_t transfers;      /* recent attempts, up to TRANSFERS_MAX: each one doubles the pause before the next */
    uint64_t policy_version; /* version of the settings in force */
    uint32_t failure_ms;     /* their failure_timeout */
    int64_t policy_since_us; /* since when that is in force; or the end of the last pause, if that came later */
    struct silence silence;
    struct asked_change asked;
    uint64_t primary_applied; /* newest version that the primary's daemon has applied */
    int64_t behind_since_us;  /* since when it lacks entries and applies none; 0: it does not */
    int64_t trouble_since_us; /* since when the primary is in trouble, failed starts included; 0: it is not */
    struct token trouble_token;
    int64_t down_since_us;        /* since when its server has not run as a primary; 0: it does */
    int64_t serves_since_us;      /* since when the primary runs, answers and has no trouble; 0: it does not */
    int64_t promoted_at_us;       /* when the primary was promoted; 0: not since this daemon started */
    int64_t requirement_since_us; /* when the synchronous set last changed, or its primary was promoted */
    int64_t reconnect_until_us;   /* the primary has started in place, and its standbys have until then to connect */
    int64_t shorter_since_us;     /* since when the primary renews by the shorter lease; 0: it does not */
    uint64_t places[MEMBERS_MAX]; /* raft ids of the members in the next arrays: a removal moves members */
    int64_t detached_since_us[MEMBERS_MAX]; /* since when the primary does not see this member stream; 0: it does */
    int64_t unseen_since_us[MEMBERS_MAX];   /* the same, although the member says that it streams */
    struct lsn flushed[MEMBERS_MAX];        /* what this member has confirmed to the primary */
    int64_t advanced_at_us[MEMBERS_MAX];    /* when that last grew while it was unseen; 0: it has not */
    int64_t absent_since_us[MEMBERS_MAX];   /* since when this member's daemon does not report; 0: it does */
    int64_t unfit_since_us[MEMBERS_MAX];    /* since when this member is not fit for a failover; 0: it is */
    int64_t changed_since_us[MEMBERS_MAX];  /* since when `disconnected` of this member is untrue; 0: it is true */
    int64_t disconnect_after_us;            /* child_nodes_check_interval; 0: no events about connections */
    struct alone alone;                     /* whether a node that holds the only vote may use it */
    struct fetch fetch;                     /* the copy of WAL under way; node 0: none */
    int32_t last_fetcher;                   /* the node that has copied WAL last, */
    int64_t last_fetch_us;                  /* until this moment */
    struct failures failures;
    struct lsn nominee_end; /* of the standby that an operator has chosen, once the old primary has reported its own, */
    int64_t nominee_since_us;   /* and since when it has not grown; 0: there is no such standby */
    int64_t unreached_since_us; /* since when this node, as Raft leader, has no report of the primary; 0: it has */
    int64_t led_at_us;          /* its last turn as Raft leader */
    struct flaps flaps[MEMBERS_MAX];
};

struct leader_plan {
    struct assessment members; /* the basis of the decision; members that do not lead have it too */
    enum why why;
    char waiting[TEXT_SIZE];
    struct wait wait; /* WAIT_NONE: the row of `why` applies */
    bool replaceable; /* a standby could be elected if a FENCE came now */
    uint32_t command_count;
    uint64_t raft_change;     /* raft id whose role in the Raft group should change; 0: none */
    enum raft_role raft_role; /* its new role; NONE: it is removed */
    char raft_address[ADDRESS_SIZE];
    uint64_t transfer_to; /* raft id; 0: keep the leadership */
    uint32_t compares;    /* during a failover: ranking_lacks_answer() */
    bool writer_over;     /* during a failover: the replaced primary surely writes nothing more */
    bool want_primary_data;
    struct fetch fetch;     /* the copy of WAL to remember and report; node 0: none */
    struct ranking ranking; /* while an operation is open: for status */
    bool ranked;
    int64_t wake_at_us;
    struct command commands[LEADER_COMMANDS]; /* not cleared beyond command_count */
};

void leader_decide(const struct cluster *cluster, const struct leader_view *view, int64_t now_us,
                   struct leader_plan *plan);

/*
 * The primary has applied the last change of the voters and renewed its lease under it, so the next change may come
 * (R11).
 */
bool leader_voters_settled(const struct cluster *cluster, const struct assessment *members);

#endif
