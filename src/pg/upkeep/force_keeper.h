/*
 * force_keeper.h - keeps raftmgr's settings and the shared parameters in force, whatever other programs do to the
 * configuration files.
 *
 * The start file, or the pin in postgresql.auto.conf, has them win over any postgresql.conf. This file puts back what
 * such programs remove, and asks the server for the values that it runs with (core/settings/in_force.h).
 */
#ifndef RAFTMGR_PG_UPKEEP_FORCE_KEEPER_H
#define RAFTMGR_PG_UPKEEP_FORCE_KEEPER_H

#include "core/settings/in_force.h"
#include "pg/connections/conn.h"
#include "pg/files/auto_conf.h"

struct probe;

struct force_keeper {
    struct in_force found;
    struct shared_parameters shared; /* as they are in the file */
    struct shared_parameters loaded; /* as they were when the files last caused no difference */
    bool written;                    /* since the start of raftmgrd */
    int64_t included_ns;             /* the time of the postgresql.conf that had the include lines */
    int64_t loaded_s;                /* the reload after which synchronous_commit was looked up */
    int64_t asked_at_us;
    uint64_t asked_version;
    int64_t differs_since_us; /* by the files; 0: no value does */
    char sql[SHARED_TEXT_SIZE + 512];
};

/* What postgresql.auto.conf needs for the server that runs now. */
enum pin force_keeper_pin(struct probe *probe);

/* Call every second, and not during an action. *ret_changed: the shared parameters were written, and are being loaded.
 */
int force_keeper_write(struct probe *probe, const struct shared_parameters *shared, bool *ret_changed, struct err *err);

/* The comparison was about another postmaster. */
void force_keeper_forget(struct force_keeper *keeper);

/* True when the comparison is due: the query of force_keeper_ask(), whose answer goes to the last function. */
bool force_keeper_is_due(const struct probe *probe);
const char *force_keeper_ask(struct probe *probe);
void force_keeper_answered(struct probe *probe, const struct conn_answer *answer);

#endif
