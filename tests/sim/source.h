/*
 * source.h - the source of a standby cluster, the operator of that cluster, and the checker G11.
 *
 * The source is one more host, without a daemon. It stands for whichever of the source's machines is the primary, so a
 * failover gives it another address. The checker judges by the model's WAL, and calls none of the product's rules.
 */
#ifndef RAFTMGR_SIM_SOURCE_H
#define RAFTMGR_SIM_SOURCE_H

#include "core/operate/promotion.h"
#include "profile.h"
#include "server.h"

#define SOURCE_INDEX (HOSTS_MAX - 1)
#define FORCED_SKIP 100 /* timelines that a forced promotion leaves out */
#define SOURCE_LINK ((struct source_link){ .conninfo = "host=source", .tag = "sim" })

/* How a branch of the source's WAL has begun. */
enum opening { AFTER_RESTART, AFTER_FAILOVER, AFTER_SNAPSHOT, AFTER_TARGET, AFTER_BACKUP };

/* What the source and the checker remember of one data node. */
struct follower_fake {
    struct source_question question;
    uint64_t look_no;
    struct wal shown;              /* the source's WAL at its last answer */
    struct directory_id consented; /* the operator has confirmed the rewind of this data */
    struct wal consented_wal;      /* or of this WAL: an interrupted rewind gives the same data a new identity */
    int64_t promoted_us;           /* since when its daemon could see a promotion by hand; 0: there is none */
};

/* One run of `rmctl cluster promote`. */
struct promote_fake {
    int64_t until_us; /* the command is interrupted then */
    int64_t proposed_us;
    struct promotion_wish wish;
    struct token token; /* of the last TAKE_OVER that it has proposed, */
    uint32_t given_up;  /* and the hosts whose WAL it has named as lost, by bit */
};

struct source_fake {
    bool on;
    bool founds;  /* the cluster is created as a standby cluster */
    bool retired; /* the source has no primary, and is promoted only after the cluster's next demotion */
    bool calm;    /* all nodes have followed again, so the last promotion may give up nothing */
    uint32_t machine, timeline_max;
    int64_t started_us;   /* of the source's servers */
    int64_t returns_us;   /* when the source has a primary again, */
    enum opening returns; /* and how */
    int64_t hidden_us;    /* until when some node may not have seen a primary there */
    int64_t event_us, operator_us, repair_us, held_us;
    struct wal kept; /* what each primary since the last promotion must have; end 0: nothing */
    enum opening openings[BRANCHES_MAX];
    struct follower_fake followers[HOSTS_MAX];
    struct promote_fake promote;
};

/* source.c */
void source_draw(struct world *world);
void source_moment(struct host *host, const struct moment *moment);
/* Stops the source's primary cleanly, and starts it again after this time. Returns its shutdown checkpoint. */
struct lsn source_stop(struct world *world, int64_t for_us);
/* The cluster has been demoted with this WAL. A retired source has followed it, and is promoted now. */
void source_succeed(struct world *world, struct wal wal);
/* Returns whether the server tries to connect to the source now, which uses up the attempt of `connects_once`. */
bool source_take_attempt(struct host *host);
/* How the source has left this position of another history. */
enum opening source_opening(const struct world *world, struct wal wal, uint64_t fork);

/* source_look.c: ports.look_at_source(), and its answer. */
void source_begin_look(void *ctx, const struct source_question *question);
void source_end_look(struct host *host, const struct moment *moment);

/* source_operator.c */
void source_operate(struct world *world);
/* Plays the run until its faults have ended, following has resumed, and the cluster has been promoted. */
void source_run(struct world *world);

/* check_source.c */
bool source_node_is_consistent(const struct host *host);
bool source_feeds_all(const struct world *world);
void check_source_command(struct world *world, const struct command *command);
void check_source_writer(const struct host *host);
void check_source_kept(const struct host *host);
void check_source_promoted(struct world *world);
void check_source_attach(const struct host *host);
/* A rewind or a clone is about to change this node's data. */
void check_source_copy(const struct host *host);

#endif
