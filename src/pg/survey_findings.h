/*
 * survey_findings.h - gathers the evidence of damage (core/problems/findings.h), and keeps it in the state directory.
 *
 * The file names the data that it is about by the creation time of global/. A rewind keeps that directory, as it keeps
 * damaged pages, and a clone makes a new one. The file stays while other data is in place without any finding, because
 * a rebuild that fails puts the old data back.
 */
#ifndef RAFTMGR_PG_SURVEY_FINDINGS_H
#define RAFTMGR_PG_SURVEY_FINDINGS_H

#include <libpq-fe.h>

#include "core/problems/traits.h"
#include "core/server/pg_status.h"
#include "pg/files/config.h"

/*
 * The OID 0 stands for the shared catalogs. The counters outlive a repair, so a daemon that meets them for the first
 * time leaves old failures out.
 */
#define FINDINGS_SQL                                                                                                   \
    "SELECT oid, name, CASE WHEN failed > now() - interval '7 days' THEN pg_stat_get_db_checksum_failures(oid) END"    \
    ", (extract(epoch FROM failed) * 1e6)::bigint"                                                                     \
    ", (extract(epoch FROM pg_stat_get_db_stat_reset_time(reset)) * 1e6)::bigint"                                      \
    ", (extract(epoch FROM now()) * 1e6)::bigint FROM (SELECT oid, datname::text, oid FROM pg_database UNION ALL"      \
    " SELECT 0, '', oid FROM pg_database WHERE datname = current_database()) AS d(oid, name, reset)"                   \
    ", pg_stat_get_db_checksum_last_failure(oid) AS failed"

struct damage_record {
    uint64_t data; /* volume_stamps_identify_data() */
    struct findings findings;
    char lost_databases[TRAITS_NAMES_SIZE];
};

struct damage_keeper {
    struct damage_record known; /* of the data that is in place */
    struct damage_record saved; /* what the file has */
    bool identified;            /* `known` is about the data of the present server */
    int64_t next_save_us;
    struct damage_look *look; /* background jobs; NULL: none is under way */
    struct damage_save *save;
};

/* Reads the file. One that is damaged counts as missing. */
void damage_keeper_open(struct damage_keeper *keeper, const struct pg_config *config);
/* Saves what is new, unless the disk takes too long. */
void damage_keeper_close(struct damage_keeper *keeper, const struct pg_config *config);
/* The server has started or ended, or the data has gone, so other data may be in place. */
void damage_keeper_note_change(struct damage_keeper *keeper);
/* Takes the errors of clients, and saves what is new. It waits for no disk. Returns true if a finding has begun. */
bool damage_keeper_turn(struct damage_keeper *keeper, const struct pg_config *config, const struct pg_status *status);
/* Takes the answer to FINDINGS_SQL from a server with this version number. */
void damage_keeper_take(struct damage_keeper *keeper, const PGresult *rows, uint32_t version);

#endif
