/*
 * feedback.c - see feedback.h.
 *
 * A slot keeps the last xmin that it was sent, and pg_receivewal sends none. So VACUUM on the primary would remove
 * nothing for as long as pg_receivewal uses a delayed standby's slot. The message releases the rows of tables. It keeps
 * the catalog rows that the standby's own slots need, if the standby has hot_standby_feedback on.
 */
#include "pg/actions/feedback.h"

#include <stdlib.h>

#include "base/path.h"
#include "pg/connections/conninfo.h"

#define FEEDBACK_BYTES 25 /* 'h'; a time; xmin and catalog_xmin, each with its epoch */
#define FEEDBACK_CATALOG 17
#define RESOLVE_EVERY_MS 10

/* The oldest catalog_xmin with its epoch. It lies within 2^31 of the newest transaction ID. */
#define NEEDED_SQL                                                                                                     \
    "SELECT coalesce(min(x + (catalog_xmin::text::bigint - x)::bit(32)::int), 0)"                                      \
    " FROM pg_replication_slots, txid_snapshot_xmax(txid_current_snapshot()) AS x"                                     \
    " WHERE wal_status <> 'lost' AND current_setting('hot_standby_feedback')::bool"

struct conn_message feedback_message(uint64_t catalog_xmin)
{
    const uint64_t id_and_epoch = catalog_xmin << 32 | catalog_xmin >> 32;
    struct conn_message message = { FEEDBACK_BYTES, { 'h' } };

    for (unsigned i = 0; i < sizeof id_and_epoch; i++)
        message.bytes[FEEDBACK_CATALOG + i] = (uint8_t)(id_and_epoch >> (56 - 8 * i));
    return message;
}

/* Receiving WAL matters more than this message, and the next action sends it again. */
static int feedback_end(struct action *action, const char *problem)
{
    if (problem[0])
        action_name_step(action, text_of("going on without releasing the rows: %s", problem).text);
    conn_drop(action->conn);
    action->conn = NULL;
    return 0;
}

static int feedback_sent(struct action *action, const struct conn_answer *answer, struct err *err)
{
    (void)err;
    return feedback_end(action, answer->problem);
}

/* The stream begins at the upstream's end of WAL, so that nothing has to be sent. It confirms no position. */
static int feedback_stream(struct action *action, const struct conn_answer *answer, struct err *err)
{
    const struct feedback *feedback = action->state;
    const struct conn_message message = feedback_message(feedback->catalog_xmin);

    if (answer->problem[0] || PQntuples(answer->rows) != 1 || PQnfields(answer->rows) < 3)
        return feedback_sent(action, answer, err);
    conn_set_messages(action->conn, &message, 1);
    const struct path command =
        text_of("START_REPLICATION SLOT \"%s\" PHYSICAL %.20s", action->what.conf.slot, PQgetvalue(answer->rows, 0, 2));
    return action_query(action, command.text, feedback_sent);
}

static int feedback_connect(struct action *action, struct err *err);

static int feedback_connected(struct action *action, const struct conn_answer *answer, struct err *err)
{
    struct feedback *feedback = action->state;

    if (!answer->problem[0])
        return action_query(action, "IDENTIFY_SYSTEM", feedback_stream);
    if (++feedback->attempts >= feedback->upstream.known_count)
        return feedback_end(action, answer->problem);
    server_address_renew(&feedback->upstream);
    return feedback_connect(action, err);
}

static int feedback_connect(struct action *action, struct err *err)
{
    struct feedback *feedback = action->state;

    (void)err;
    if (feedback->upstream.target.unresolved && feedback->upstream.request)
        return action_later(action, RESOLVE_EVERY_MS, feedback_connect);
    feedback->upstream.target.physical = true;
    return action_connect_to(action, &feedback->upstream.target, feedback_connected);
}

static int feedback_found(struct action *action, const struct conn_answer *answer, struct err *err)
{
    const struct pg_config *config = action->config;
    struct feedback *feedback = action->state;
    AUTO(buf) conninfo = { .max = CONNINFO_SIZE };
    struct err failure = { 0 };

    if (answer->problem[0])
        return feedback_end(action, answer->problem);
    feedback->catalog_xmin = strtoull(PQgetvalue(answer->rows, 0, 0), NULL, 10);
    feedback->upstream.pool = action->probe->pool;
    /* As for a WAL receiver, the password file's line for this connection names the database "replication". */
    const struct conninfo_pair pairs[] = { { "dbname", "replication" }, { "user", config->replication_user } };
    if (conninfo_change(action->what.conf.upstream_conninfo, pairs, config->replication_user[0] ? 2 : 1, &conninfo,
                        &failure) != 0)
        return feedback_end(action, failure.text);
    const struct path text = text_of("%.*s", (int)conninfo.length, (const char *)conninfo.bytes);
    if (server_address_begin(&feedback->upstream, text.text, config->passfile, &failure) != 0)
        return feedback_end(action, failure.text);
    return feedback_connect(action, err);
}

static int feedback_find(struct action *action, const struct conn_answer *answer, struct err *err)
{
    (void)err;
    return answer->problem[0] ? feedback_end(action, answer->problem)
                              : action_query(action, NEEDED_SQL, feedback_found);
}

int feedback_send(struct action *action, struct err *err)
{
    (void)err;
    return action_connect(action, feedback_find);
}

void feedback_release(struct feedback *feedback)
{
    server_address_end(&feedback->upstream);
}
