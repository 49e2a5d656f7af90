/*
 * details.c - asks the server for what operators want to see, over a connection of its own. See pg.h.
 *
 * The size has a statement of its own, because it takes long where there are many files. Without it the rest is known.
 */
#include "core/server_details.h"

#include <stdlib.h>

#include "pg/adapter.h"

#define CONNECT_MS 2000
/* Longer than the server's own limits below, so that no statement goes on after its connection was closed. */
#define QUERY_MS 2500
#define SIZE_MS 3500

/* raftmgr's own slots are not those of a standby. */
#define DETAILS_SQL                                                                                                    \
    "SET LOCAL statement_timeout = '2s'; "                                                                             \
    "SELECT current_setting('data_directory'), current_setting('archive_mode'), current_setting('archive_command')"    \
    ", (SELECT count(*) FROM pg_ls_archive_statusdir() WHERE name !~ '[.]done$')"                                      \
    ", (SELECT count(*) FROM pg_stat_get_wal_senders() WHERE state IS NOT NULL)"                                       \
    ", current_setting('max_wal_senders'), current_setting('max_replication_slots')"                                   \
    ", (extract(epoch FROM clock_timestamp() - pg_last_xact_replay_timestamp()) * 1000)::bigint"                       \
    ", (SELECT string_agg(concat_ws(' ', slot_name, active), E'\\n' ORDER BY slot_name !~ '^repmgr_', slot_name)"      \
    "  FROM pg_replication_slots WHERE slot_type = 'physical' AND slot_name !~ '^raftmgr_')"
#define SIZE_SQL "SET LOCAL statement_timeout = '3s'; SELECT sum(pg_database_size(oid))::bigint FROM pg_database"

enum {
    COLUMN_DIRECTORY,
    COLUMN_ARCHIVE_MODE,
    COLUMN_ARCHIVE_COMMAND,
    COLUMN_READY,
    COLUMN_WALSENDERS,
    COLUMN_WALSENDERS_MAX,
    COLUMN_SLOTS_MAX,
    COLUMN_REPLAY_AGE,
    COLUMN_SLOTS,
};

static void details_finish(struct pg *pg, const char *problem)
{
    struct details_run *run = &pg->details;

    conn_drop(run->conn);
    run->conn = NULL;
    run->running = false;
    (void)text_copy(run->details.problem, sizeof run->details.problem, problem);
    pg->callbacks.details_done(pg->callbacks.ctx, &run->details);
}

void details_parse_slots(const char *text, struct server_details *details)
{
    char active;

    while (details->slot_count < DETAILS_SLOTS_MAX &&
           sscanf(text, "%63s %c", details->slots[details->slot_count].name, &active) == 2) {
        details->slots[details->slot_count++].active = active == 't';
        text += strcspn(text, "\n");
        text += *text == '\n';
    }
    details->more_slots = *text != '\0';
}

static void details_parse(const PGresult *rows, struct server_details *details)
{
    const char *age = PQgetvalue(rows, 0, COLUMN_REPLAY_AGE);

    (void)text_copy(details->data_directory, sizeof details->data_directory, PQgetvalue(rows, 0, COLUMN_DIRECTORY));
    (void)text_copy(details->archive_mode, sizeof details->archive_mode, PQgetvalue(rows, 0, COLUMN_ARCHIVE_MODE));
    (void)text_copy(details->archive_command, sizeof details->archive_command,
                    PQgetvalue(rows, 0, COLUMN_ARCHIVE_COMMAND));
    details->archive_ready = atoi(PQgetvalue(rows, 0, COLUMN_READY));
    details->walsenders = atoi(PQgetvalue(rows, 0, COLUMN_WALSENDERS));
    details->walsenders_max = atoi(PQgetvalue(rows, 0, COLUMN_WALSENDERS_MAX));
    details->slots_max = atoi(PQgetvalue(rows, 0, COLUMN_SLOTS_MAX));
    details->replay_age_ms = *age ? strtoll(age, NULL, 10) : -1;
    details_parse_slots(PQgetvalue(rows, 0, COLUMN_SLOTS), details);
}

/* A standby's copies of the primary's slots wait for a failover, like those of the other nodes. */
static void details_add_watched(const struct probe *probe, struct server_details *details)
{
    for (uint32_t i = 0; i < details->slot_count; i++)
        details->slots[i].copy =
            probe->status.state == PG_STANDBY && wal_records_has_slot(&probe->wal_watch.shared, details->slots[i].name);
}

static void details_have_size(void *ctx, const struct conn_answer *answer)
{
    struct pg *pg = ctx;

    if (!answer->problem[0])
        pg->details.details.size_bytes = strtoll(PQgetvalue(answer->rows, 0, 0), NULL, 10);
    details_finish(pg, "");
}

static void details_answered(void *ctx, const struct conn_answer *answer)
{
    struct pg *pg = ctx;

    if (answer->problem[0]) {
        details_finish(pg, answer->problem);
        return;
    }
    details_parse(answer->rows, &pg->details.details);
    details_add_watched(&pg->probe, &pg->details.details);
    if (pg->details.details.more_slots)
        details_finish(pg, "the server has more physical slots than the 1024 that raftmgr can show");
    else if (pg->details.with_size)
        conn_query(pg->details.conn, SIZE_SQL, SIZE_MS, details_have_size, pg);
    else
        details_finish(pg, "");
}

static void details_opened(void *ctx, const struct conn_answer *answer)
{
    struct pg *pg = ctx;

    if (answer->problem[0])
        details_finish(pg, answer->problem);
    else
        conn_query(pg->details.conn, DETAILS_SQL, QUERY_MS, details_answered, pg);
}

void pg_details(struct pg *pg, bool with_size)
{
    assert(!pg->details.running);
    pg->details = (struct details_run){ .running = true, .with_size = with_size, .details = { .size_bytes = -1 } };
    server_address_guess(&pg->probe.address);
    pg->details.conn = conn_open(&pg->pool, &pg->probe.address.target, CONNECT_MS, details_opened, pg);
}

void details_end(struct pg *pg)
{
    conn_drop(pg->details.conn);
    pg->details.conn = NULL;
}
