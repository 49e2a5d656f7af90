/*
 * rewind_whole.c - a base backup in the place of pg_rewind. See rewind.h.
 *
 * pg_rewind copies all of the source's pg_wal, and the server then replays all WAL since the last common checkpoint. A
 * base backup copies the data, and needs only the WAL from its own beginning on. So it is faster where a busy server
 * has more WAL than data, but only rejoin = clone allows that choice. With rejoin = rewind it is no more than the way
 * out of a pg_rewind that has made the data useless, and cannot be repeated.
 *
 * Either way the old data is given up, as pg_rewind would. The diverged WAL, the node's own files and its logs stay.
 */
#include "core/wal/wal_status.h"
#include "pg/clone/clone.h"
#include "pg/connections/client.h"
#include "pg/files/rewound.h"
#include "worker/rewind/rewind.h"

#define ASK_LIMIT_MS 10000

/*
 * With less than 512 MB of WAL there is little to gain. To replay WAL takes at least twice as long as to copy it. The
 * node is to have the source's WAL if that waits for the archive or for somebody who is away (G7.10, G8.1).
 * pg_basebackup needs two walsenders.
 */
#define PAYS_SQL                                                                                                       \
    "SET search_path = pg_catalog;"                                                                                    \
    "SELECT CASE WHEN wal < 512 * 1048576 THEN false ELSE"                                                             \
    " (SELECT sum(pg_database_size(oid)) FROM pg_database) < wal + 2 * (pg_current_wal_lsn() - redo)"                  \
    " AND NOT EXISTS (SELECT FROM pg_ls_archive_statusdir() WHERE name LIKE '%%.ready' AND"                            \
    "  (modification < now() - interval '10 s' OR substr(name, 9, 16) COLLATE \"C\" < substr(pg_walfile_name(fork), "  \
    "9)))"                                                                                                             \
    " AND NOT EXISTS (SELECT FROM pg_replication_slots WHERE NOT active AND restart_lsn IS NOT NULL"                   \
    "  AND slot_name NOT IN ('" REWIND_SLOT "', '%s'))"                                                                \
    " AND (SELECT count(*) + 2 FROM pg_stat_replication) <= current_setting('max_wal_senders')::int END"               \
    " FROM (SELECT sum(size), '%" PRIX32 "/%" PRIX32 "'::pg_lsn, '%" PRIX32 "/%" PRIX32 "'::pg_lsn"                    \
    " FROM pg_ls_waldir()) AS given(wal, redo, fork)"

/*
 * An operator's own way to clone may be slow, or may be meant for rare use. If the note names a base backup and the
 * data is whole, the clone has refused to begin.
 */
bool rewind_whole_may_pay(const struct rewind *rewind)
{
    const struct clone_config *how = &rewind->config->clone;
    struct rewound_note note;

    if (rewind->what->unarchived.from.at < rewind->what->unarchived.to.at)
        return false; /* a base backup would discard pg_wal */
    (void)rewound_read(rewind->config, &note);
    return rewind->what->may_copy && !rewind->again && rewind->fork == REWIND_FORK_UNKNOWN &&
           rewind->what->fork.at != 0 && rewind->what->twin == TWIN_NO && !note.whole && !clone_is_restore(how) &&
           !how->basebackup_options[0];
}

PGconn *rewind_connect(const struct rewind *rewind, struct err *err)
{
    static const char *const keys[] = { "dbname", "password", NULL };
    const char *password = strchr(rewind->password, '=');
    const char *const values[] = { (const char *)rewind->conninfo.bytes, password ? password + 1 : NULL, NULL };

    rejoin_waits(rewind->task, COPY_WAITS_SOURCE);
    return client_connect(keys, values, "the source", err);
}

/* Without an answer, pg_rewind does the work, or names the cause. */
int rewind_whole_ask(struct rewind *rewind, struct err *err)
{
    const struct lsn fork = rewind->what->fork;
    char sql[sizeof PAYS_SQL + NAME_SIZE + 32];
    struct control control;

    int failed = control_read(rewind->config->data_directory, &control, err);
    if (failed)
        return failed;
    uint64_t redo = control.redo.at < fork.at ? control.redo.at : fork.at;
    (void)snprintf(sql, sizeof sql, PAYS_SQL, rewind->what->conf.slot, (uint32_t)(redo >> 32), (uint32_t)redo,
                   (uint32_t)(fork.at >> 32), (uint32_t)fork.at);
    AUTO_CONNECTION source = rewind_connect(rewind, NULL);
    AUTO_ROWS rows = source ? client_ask_within(source, sql, ASK_LIMIT_MS, "", NULL) : NULL;
    rewind->whole_pays = rows && strcmp(PQgetvalue(rows, 0, 0), "t") == 0;
    if (rewind->whole_pays)
        rewind->fork_at = fork;
    return 0;
}

int rewind_whole(struct rewind *rewind, struct err *err)
{
    struct rewound_note note;

    (void)rewound_read(rewind->config, &note);
    note.whole = rewind->whole = true;
    return rewound_write(rewind->config, &note, err);
}
