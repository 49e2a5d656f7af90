/* upstream_history.c - see upstream_history.h. The commands are those of "Streaming Replication Protocol". */
#include "pg/status/upstream_history.h"

#include <stdlib.h>

#include "base/text.h"
#include "pg/connections/conninfo.h"

#define ANSWER_MS 10000
#define UNDEFINED_FILE "58P01"

static void upstream_history_end(struct upstream_history *history, bool gone)
{
    history->gone = gone;
    conn_drop(history->conn);
    history->conn = NULL;
}

static void upstream_history_answered(void *ctx, const struct conn_answer *answer)
{
    upstream_history_end(ctx, strcmp(answer->sqlstate, UNDEFINED_FILE) == 0);
}

/* Nobody needs the file of a timeline that the upstream has not reached, nor one of another cluster. */
static void upstream_history_identified(void *ctx, const struct conn_answer *answer)
{
    struct upstream_history *history = ctx;
    const PGresult *rows = answer->rows;

    if (!rows || PQntuples(rows) != 1 || PQnfields(rows) < 2 ||
        strtoull(PQgetvalue(rows, 0, 0), NULL, 10) != history->system_identifier ||
        strtoul(PQgetvalue(rows, 0, 1), NULL, 10) < history->wanted.no)
        upstream_history_end(history, false);
    else
        conn_query(history->conn, label_of("TIMELINE_HISTORY %" PRIu32, history->wanted.no).text, ANSWER_MS,
                   upstream_history_answered, history);
}

static void upstream_history_opened(void *ctx, const struct conn_answer *answer)
{
    struct upstream_history *history = ctx;

    if (answer->problem[0]) {
        upstream_history_end(history, false);
        server_address_renew(&history->address);
    } else {
        conn_query(history->conn, "IDENTIFY_SYSTEM", ANSWER_MS, upstream_history_identified, history);
    }
}

/* As for a WAL receiver, the password file's line for this connection names the database "replication". */
static bool upstream_history_begin(struct upstream_history *history, const char *conninfo, const char *passfile)
{
    static const struct conninfo_pair database = { "dbname", "replication" };
    AUTO(buf) changed = { .max = CONNINFO_SIZE };

    if (!text_copy(history->conninfo, sizeof history->conninfo, conninfo) ||
        conninfo_change(conninfo, &database, 1, &changed, NULL) < 0)
        return false;
    buf_put_u8(&changed, 0);
    return !changed.failed && server_address_begin(&history->address, (const char *)changed.bytes, passfile, NULL) >= 0;
}

void upstream_history_ask(struct upstream_history *history, struct pool *pool, const char *conninfo,
                          const char *passfile, uint64_t system_identifier, struct timeline wanted)
{
    if (strcmp(history->conninfo, conninfo) != 0) {
        upstream_history_forget(history);
        history->address.pool = pool;
        if (!upstream_history_begin(history, conninfo, passfile))
            upstream_history_forget(history);
    }
    if (history->conn || !history->conninfo[0])
        return;
    history->wanted = wanted;
    history->system_identifier = system_identifier;
    history->address.target.physical = true;
    history->conn = conn_open(pool, &history->address.target, ANSWER_MS, upstream_history_opened, history);
}

void upstream_history_forget(struct upstream_history *history)
{
    if (!history->address.pool)
        return;
    conn_drop(history->conn);
    server_address_end(&history->address);
    *history = (struct upstream_history){ 0 };
}
