/*
 * change.h - a major upgrade or a restore: a change that makes the next generation of the cluster's data (G9).
 *
 * Each node that takes part prepares a candidate beside its data directory. The primary stops, SEAL fences it, and the
 * election is held back. COMMIT gives the members their candidates. CANCEL leaves them their directories. After both,
 * an ordinary election follows. Members, keys, settings, tokens and the numbers of timelines go on.
 *
 * The agreed state also says what each node still has to do, so no node needs to remember it. rules_change.c and
 * rules_generation.c have the rules, core/leader/change.c and core/node/roles/change.c decide.
 */
#ifndef RAFTMGR_CORE_LOG_CHANGE_H
#define RAFTMGR_CORE_LOG_CHANGE_H

#include "core/types.h"

#define CHANGE_NOTES_SIZE 2048
#define CHANGE_FINDINGS_SIZE 4096
#define FINDING_REFUSES '!' /* the first letter of a finding */
#define FINDING_WARNS '+'
#define CHANGE_WARNING "Warning: " /* begins a note that `restore --commit` repeats */
#define PAST_BRANCHES_MAX 8        /* earlier generations that are remembered */

enum change_kind { CHANGE_UPGRADE = 0, CHANGE_RESTORE = 1 };

enum target_kind { TARGET_LATEST = 0, TARGET_TIME = 1, TARGET_LSN = 2, TARGET_NAME = 3 };

/* What the operator has asked for. */
struct change_wish {
    enum change_kind kind;
    char bindir[TEXT_SIZE]; /* the programs of the next generation; "": each node finds them */

    uint32_t major; /* an upgrade: to this version */
    bool dry_run;
    bool hold;         /* it waits for the operator before COMMIT */
    bool force;        /* it goes on although some things are lost: see core/data/losses.def */
    uint32_t accepted; /* format 4: and these, as bits by enum loss */
    bool update_extensions;
    uint32_t max_pause_ms; /* it is called off when writes have paused for so long; 0: no limit was named */

    enum target_kind target_kind; /* a restore: to this point, */
    int64_t target_us;            /* of the wall clock, */
    struct lsn target_lsn;
    char target_name[NAME_SIZE]; /* or of pg_create_restore_point() */
    struct timeline timeline;    /* on this timeline; 0: as the branches say */
    bool from_delayed;           /* from the maker's own delayed server */
    char backup[TEXT_SIZE];      /* from this backup: a path on the maker's host, or a label; "": any that fits */

    bool drill;   /* format 4: a restore that only proves the backup and the archive, and then removes its copy */
    bool amcheck; /* it also runs pg_amcheck */
};

/* The maker's candidate, frozen. Each other candidate is built from its parcel. */
struct made {
    uint64_t id; /* by chance; it names the parcel. 0: nothing is made */
    uint64_t system_identifier;
    uint32_t major;
    struct wal_point base;         /* where its WAL ends: timeline of the last record, and its end */
    struct timeline timeline_seen; /* the highest one in the archive; 0: not known */
};

/* How an earlier generation has ended. A restore to a time before that follows its timeline. */
struct past_branch {
    uint64_t system_identifier;
    struct timeline timeline; /* of its last primary */
    int64_t ended_us;         /* wall clock; 0: this is the present generation */
    struct lsn end;           /* format 4: its WAL goes at least so far; 0: not known */
};

struct generation {
    uint32_t no;        /* 0: the data with which the cluster was founded; nothing else is set then */
    uint64_t change_at; /* of the change that has made it */
    struct change_wish wish;
    struct made made;
    struct wal_point seal;           /* where the generation before it has ended; 0: not known */
    struct token token;              /* under which its first primary is elected */
    struct timeline timeline_before; /* timelines up to this one were given out before it */
    bool chores;                     /* no primary has done WORK_CHORES yet */
    uint32_t branch_count;
    struct past_branch branches[PAST_BRANCHES_MAX]; /* oldest first */
};

/* An upgrade goes CHECKING, STOPPING, MAKING, BUILDING. A restore goes FETCHING, HELD, MAKING, BUILDING, STOPPING. */
enum change_phase {
    PHASE_NONE = 0,
    PHASE_CHECKING = 1,
    PHASE_FETCHING = 2,
    PHASE_HELD = 3, /* the restored copy waits for the operator */
    PHASE_MAKING = 4,
    PHASE_BUILDING = 5,
    PHASE_STOPPING = 6,
    PHASE_COMMITTED = 7, /* this and the next two say how it has ended */
    PHASE_CANCELED = 8,
    PHASE_REHEARSED = 9,
};

/* The newest change. */
struct change {
    uint64_t at;       /* cluster version when it was opened; 0: there was none */
    uint64_t phase_at; /* and when it entered this phase. A command names it, so none counts for a later phase */
    enum change_phase phase;
    struct change_wish wish;
    int32_t maker;
    uint32_t part_count;   /* so many members take part */
    struct token token;    /* an upgrade: of the primary that was checked. From SEAL on: of the fence */
    bool sealed;           /* the old writer is over, and no election is accepted */
    struct wal_point seal; /* the old primary's end of WAL after a clean stop; 0: not known */
    struct made made;
    uint32_t pause_ms;                   /* an upgrade: for how long the rehearsal expects writes to pause */
    int64_t last_commit_us;              /* a restore: wall clock of the last commit that the copy has; 0: not known */
    int64_t since_us;                    /* wall clock, for people */
    char failure[TEXT_SIZE];             /* why it was called off, or is held again */
    char notes[CHANGE_NOTES_SIZE];       /* of the maker, for people: one on each line; MAKE's after an empty one */
    char findings[CHANGE_FINDINGS_SIZE]; /* format 4, an upgrade: lines with all refusals, and all other notes */
};

/* Format 4: what the drills have shown. One that an operator calls off shows nothing. */
struct drills {
    int64_t ended_us;        /* wall clock, of the newest one; 0: there was none */
    int32_t node_id;         /* where it ran */
    char failure[TEXT_SIZE]; /* why it has failed; "": it has passed */
    int64_t proved_us;       /* when the newest one ended that has passed; 0: none has */
    int64_t took_us;
    struct lsn reached;
};

/* What a member has done for the open change, or has to undo of an earlier one. */
enum part_work {
    PART_NONE = 0,
    PART_ASKED = 1,
    PART_CHECKED = 2,
    PART_BUILT = 3,
    PART_FAILED = 4,
    PART_DISCARD = 5, /* its candidate has to go */
    PART_UNDO = 6,    /* likewise, and its server must not start before: the two may share files */
};

/* Whether a member's data directory is of the present generation. */
enum part_data {
    DATA_PRESENT = 0,
    DATA_UNSETTLED = 1, /* it is, and WORK_SETTLE is due */
    DATA_TO_SWITCH = 2, /* it is not: its candidate has to take its place */
    DATA_LATE = 3,      /* a delayed standby first replays up to the seal, and builds its candidate then */
    DATA_LEFT = 4,      /* it has no candidate: its data is set aside, and it is cloned */
};

enum part_old { OLD_NONE = 0, OLD_KEPT = 1, OLD_TO_REMOVE = 2 }; /* the data of earlier generations */

struct part {
    enum part_work work;
    enum part_data data;
    enum part_old old;
    bool parcel;             /* it has the parcel of the present generation */
    char failure[TEXT_SIZE]; /* PART_FAILED: why, for people */
};

static inline bool change_is_open(const struct change *change)
{
    return change->phase != PHASE_NONE && change->phase < PHASE_COMMITTED;
}

static inline bool wish_is_drill(const struct change_wish *wish)
{
    return wish->kind == CHANGE_RESTORE && wish->drill && !wish->dry_run;
}

static inline bool part_takes_part(const struct part *part)
{
    return part->work >= PART_ASKED && part->work <= PART_FAILED;
}

/* The member's directory is of an earlier generation. Its WAL does not count, and it follows no primary. */
static inline bool part_is_behind(const struct part *part)
{
    return part->data >= DATA_TO_SWITCH;
}

static inline const char *change_kind_name(enum change_kind kind)
{
    return kind == CHANGE_UPGRADE ? "upgrade" : "restore";
}

#endif
