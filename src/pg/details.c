/*
 * details.c - asks the server for what operators want to see, over a connection of its own. See pg.h.
 *
 * The size has a statement of its own, because it takes long where there are many files. Without it the rest is known.
 */
#include "core/server/server_details.h"

#include <stdlib.h>

#include "pg/adapter.h"

#define DETAILS_US INT64_C(9000000)
/* Longer than the server's own limits below, so that no statement goes on after its connection was closed. */
#define QUERY_US 2500000
#define SIZE_US 3500000

/* raftmgr's own slots are not those of a standby. */
#define DETAILS_SQL                                                                                                    \
    "SET LOCAL statement_timeout = '2s'; "                                                                             \
    "SELECT current_setting('data_directory'), current_setting('archive_mode'), current_setting('archive_command')"    \
    ", (SELECT count(*) FROM pg_ls_archive_statusdir() WHERE name !~ '[.]done$')"                                      \
    ", (SELECT count(*) FROM pg_stat_get_wal_senders() WHERE state IS NOT NULL)"                                       \
    ", current_setting('max_wal_senders'), current_setting('max_replication_slots')"                                   \
    ", current_setting('fsync'), current_setting('full_page_writes')"                                                  \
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
    COLUMN_FSYNC,
    COLUMN_FULL_PAGE_WRITES,
    COLUMN_REPLAY_AGE,
    COLUMN_SLOTS,
};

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
    details->fsync_off = strcmp(PQgetvalue(rows, 0, COLUMN_FSYNC), "off") == 0;
    details->full_page_writes_off = strcmp(PQgetvalue(rows, 0, COLUMN_FULL_PAGE_WRITES), "off") == 0;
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

static int details_have_size(struct action *action, const struct conn_answer *answer, struct err *err)
{
    struct pg *pg = action->ctx;

    (void)err;
    if (!answer->problem[0])
        pg->details.size_bytes = strtoll(PQgetvalue(answer->rows, 0, 0), NULL, 10);
    return 0;
}

static int details_answered(struct action *action, const struct conn_answer *answer, struct err *err)
{
    struct pg *pg = action->ctx;
    const bool *with_size = action->state;

    if (answer->problem[0])
        return err_set(err, ERR_DB_QUERY, "%s", answer->problem);
    details_parse(answer->rows, &pg->details);
    details_add_watched(&pg->probe, &pg->details);
    if (pg->details.more_slots)
        return err_set(err, ERR_TOO_BIG, "the server has more physical slots than the 1024 that raftmgr can show");
    return *with_size ? action_query_within(action, SIZE_SQL, SIZE_US, details_have_size) : 0;
}

static int details_ask(struct action *action, struct err *err)
{
    (void)err;
    return action_query_within(action, DETAILS_SQL, QUERY_US, details_answered);
}

static void details_ended(void *ctx, const struct pg_result *result)
{
    struct pg *pg = ctx;

    (void)text_copy(pg->details.problem, sizeof pg->details.problem, result->text);
    pg->callbacks.details_done(pg->callbacks.ctx, &pg->details);
}

void pg_details(struct pg *pg, bool with_size)
{
    static const struct step steps[] = { { "connecting", action_connect_once, ALWAYS },
                                         { "asking", details_ask, ALWAYS } };
    static const struct procedure procedure = { steps, ARRAY_LEN(steps), sizeof with_size, NULL };

    pg->details = (struct server_details){ .size_bytes = -1 };
    *(bool *)pg_begin_aside(pg, ASIDE_DETAILS, &procedure, DETAILS_US, details_ended) = with_size;
}
