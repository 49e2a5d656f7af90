/*
 * sharer.h - the parameters of PostgreSQL that all nodes share: keeps them in this node's configuration, and has
 * PostgreSQL try new values before an operator's change is proposed. The same for the rules of pg_hba.conf.
 * It also hands the manager what the nodes compare.
 */
#ifndef RAFTMGR_DAEMON_SHARER_H
#define RAFTMGR_DAEMON_SHARER_H

#include "core/settings/settings.h"
#include "daemon/common/crank.h"
#include "member/manager.h"
#include "pg/pg.h"

struct sharer {
    struct pg *pg; /* NULL on a witness */
    const struct settings *settings;
    struct manager *manager;
    struct crank *crank;
    int64_t written_at_us;
    int64_t read_at_us; /* when the rules of pg_hba.conf were last read */
    uint64_t trials;    /* the round of a switchover for which they were read */
    uint64_t version;   /* of the parameters that were written last */
    bool looked;        /* `replaced` is filled */
    struct inheritance replaced;
    char problem[TEXT_SIZE];
    char overridden[NAME_SIZE]; /* the parameter whose override was logged; "": none */
    int64_t overridden_at_us;
    struct shared_parameter tried; /* the newest value that PostgreSQL has tried or is trying */
    bool trying;
    char refusal[TEXT_SIZE];  /* why it was refused; "": it is accepted */
    struct value_check check; /* what a witness asks, or what a data node has answered */
    int64_t asked_until_us;
    struct traits traits;
};

/* Call after every turn of the manager. */
void sharer_turn(struct sharer *sharer, int64_t now_us);

/* What the files had before this daemon first wrote the cluster's parameters and rules into them. */
const struct inheritance *sharer_replaced(struct sharer *sharer);

/* Why PostgreSQL refuses this value; "": it accepts it. NULL: it is being asked; try again after the next turn. */
const char *sharer_try(struct sharer *sharer, const struct shared_parameter *row);
/* The same for pg_try_rows(), on a data node. rows->version tells one question from another. */
const char *sharer_try_rows(struct sharer *sharer, const struct shared_parameters *rows, bool rules,
                            char ret_suspect[NAME_SIZE]);

/* The result of the last pg_try_parameter(). The callback tried_parameter calls this. */
void sharer_tried(struct sharer *sharer, const char *refusal);

#endif
