/*
 * publisher.h - copies the agreed state into the repmgr schema of the database.
 *
 * Only the primary's daemon writes. The tables show the state of the last publication, also if a person has changed
 * them since. With the setting monitoring_history, the progress of the standbys is added at intervals.
 */
#ifndef RAFTMGR_DAEMON_PUBLISHER_H
#define RAFTMGR_DAEMON_PUBLISHER_H

#include "core/settings/settings.h"
#include "daemon/common/crank.h"
#include "member/manager.h"
#include "pg/pg.h"

struct publisher {
    struct pg *pg; /* NULL on a witness, which publishes nothing */
    struct manager *manager;
    const struct settings *settings;
    struct crank *crank;
    int64_t next_at_us;
    int64_t verify_at_us;   /* when to publish again without a change */
    int64_t progress_at_us; /* when to add to monitoring_history */
    bool busy;
    unsigned refusals; /* publications in a row that the server has refused */
    struct pg_schema published;
    char problem[TEXT_SIZE]; /* why the last publication failed; "": it succeeded */
};

/* Call after every turn of the manager. */
void publisher_turn(struct publisher *publisher, int64_t now_us);

/* The result of the last pg_schema(). The callback schema_done calls this. */
void publisher_done(struct publisher *publisher, int code, const char *text);

/* The last publication is in the database, and no other one is in progress. */
bool publisher_is_current(const struct publisher *publisher);

/* Publishes everything again, soon. */
void publisher_write_again(struct publisher *publisher);

#endif
