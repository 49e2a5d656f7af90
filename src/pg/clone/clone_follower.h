/* clone_follower.h - what a clone for a standby cluster asks of the source, or of a member. These calls block. */
#ifndef RAFTMGR_PG_CLONE_CLONE_FOLLOWER_H
#define RAFTMGR_PG_CLONE_CLONE_FOLLOWER_H

#include "core/wal/source.h"
#include "pg/clone/clone.h"
#include "pg/connections/rights.h"

struct clone_origin {
    struct source_look look; /* of the source's best host */
    struct rights rights;    /* of the user that has logged in there */
    bool rules_apart;        /* its pg_hba.conf is not the one in its data directory */
};

/* Finds the host to copy. ERR_DB_CONN; ERR_CONFIG: its hosts are different systems, or it lacks this node's role. */
int clone_follower_ask_source(const struct pg_config *config, const char *conninfo, struct clone_origin *ret,
                              struct err *err);

/* Both connection strings name a common host and port. */
bool clone_follower_names_source(const char *conninfo, const char *source);

/*
 * Returns whether the standby that is copied belongs to a standby cluster. One without an upstream cannot tell, so
 * `likely` decides. If it streams, options->primary_conninfo and options->slot then name this node's slot at the
 * source. Otherwise they are empty.
 */
bool clone_follower_ask_member(struct clone_options *options, int32_t node_id, bool likely);

#endif
