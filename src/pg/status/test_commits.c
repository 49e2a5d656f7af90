/* test_commits.c - see test_commits.h. */
#include "pg/status/test_commits.h"

#include <stdlib.h>

#include "base/text.h"
#include "fence/protocol.h"
#include "pg/status/status_query.h"

#define IDS_LOOKED_AT "64"
#define ABORTS_APART_US INT64_C(10000000)
#define WORKER_RUNS_SQL                                                                                                \
    "EXISTS (SELECT FROM pg_stat_get_activity(NULL) WHERE datid IS NOT NULL"                                           \
    " AND backend_type NOT IN ('client backend', 'walsender', 'parallel worker'))"
#define CLIENT_SQL CLIENT_ACTIVE_SQL("pg_stat_get_activity(NULL)", "3 s")
#define MODULE_XID_SQL "current_setting('" FENCE_CLIENT_XID_SETTING "', true)"

enum { COLUMN_MESSAGE, COLUMN_OWN, COLUMN_OTHER, COLUMN_MODULE, COLUMN_CLIENT, COLUMN_ABORTED, COLUMNS };

void test_commits_ask(struct test_commits *commits, int64_t now_us, char ret_sql[TEST_COMMIT_SQL_SIZE])
{
    char own[TEST_COMMITS_KEPT * 21] = "";
    const char *client = CLIENT_SQL " OR NOT " WORKER_RUNS_SQL;

    if (commits->has_module)
        client = "false";
    else if (commits->no_logins)
        client = CLIENT_SQL;
    /* The statement before has got no answer, so its ID is not known. */
    if (commits->asked_at_us != 0)
        commits->count = 0;
    commits->asked_at_us = now_us;
    for (uint32_t i = 0; i < commits->count; i++)
        text_add(own, sizeof own, "", "%s%" PRIu64, i > 0 ? "," : "", commits->own[i]);
    (void)text_print(ret_sql, TEST_COMMIT_SQL_SIZE,
                     "SELECT pg_logical_emit_message(true, 'raftmgr', ''), x, done, " MODULE_XID_SQL ", %s, aborted"
                     " FROM txid_current() x, LATERAL (SELECT max(id) FILTER (WHERE s = 'committed') AS done,"
                     " max(id) FILTER (WHERE s = 'aborted') AS aborted FROM generate_series("
                     "greatest(%" PRIu64 ", x - " IDS_LOOKED_AT
                     "), x - 1) id, txid_status(id) s WHERE id <> ALL ('{%s}')) o",
                     client, commits->count > 0 ? commits->own[commits->count - 1] : (uint64_t)INT64_MAX, own);
}

/* A single abort may be an ordinary ROLLBACK, so only one that soon follows another counts. */
static void test_commits_note_abort(struct test_commits *commits, uint64_t id, int64_t now_us)
{
    if (id <= commits->newest_aborted)
        return;
    if (commits->newest_aborted != 0 && now_us - commits->aborted_at_us < ABORTS_APART_US)
        commits->failing_at_us = now_us;
    commits->newest_aborted = id;
    commits->aborted_at_us = now_us;
}

void test_commits_take(struct test_commits *commits, const PGresult *rows, int64_t *committed_at_us)
{
    int64_t asked_at_us = commits->asked_at_us;

    commits->asked_at_us = 0;
    if (!rows || PQntuples(rows) != 1 || PQnfields(rows) != COLUMNS)
        return;
    uint64_t other = strtoull(PQgetvalue(rows, 0, COLUMN_OTHER), NULL, 10);
    uint64_t by_module = strtoull(PQgetvalue(rows, 0, COLUMN_MODULE), NULL, 10);
    bool is_new = other > commits->newest_other && commits->count > 0;
    commits->has_module = !PQgetisnull(rows, 0, COLUMN_MODULE);
    if (commits->has_module ? by_module != commits->by_module && commits->count > 0
                            : is_new && PQgetvalue(rows, 0, COLUMN_CLIENT)[0] == 't')
        *committed_at_us = commits->known_at_us;
    if (is_new)
        commits->newest_other = other;
    test_commits_note_abort(commits, strtoull(PQgetvalue(rows, 0, COLUMN_ABORTED), NULL, 10), asked_at_us);
    commits->by_module = by_module;
    commits->known_at_us = asked_at_us;
    if (commits->others_write)
        return;
    memmove(&commits->own[1], &commits->own[0], sizeof commits->own - sizeof commits->own[0]);
    commits->own[0] = strtoull(PQgetvalue(rows, 0, COLUMN_OWN), NULL, 10);
    commits->count += commits->count < TEST_COMMITS_KEPT;
}

void test_commits_beside(struct test_commits *commits, bool writes)
{
    commits->others_write = writes;
    commits->count = 0;
}
