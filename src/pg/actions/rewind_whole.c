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
#include "core/wal_status.h"
#include "pg/actions/procedures.h"
#include "pg/actions/rewind.h"
#include "pg/clone/clone.h"
#include "pg/connections/programs.h"
#include "pg/files/rewound.h"

#define ASK_LIMIT_US (10 * INT64_C(1000000))

/*
 * With less than 512 MB of WAL there is little to gain. To replay WAL takes at least twice as long as to copy it. The
 * node is to have the source's WAL if that waits for the archive or for somebody who is away (G7.10, G8.1).
 * pg_basebackup needs two walsenders.
 */
#define PAYS_SQL                                                                                                       \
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
bool rewind_whole_may_pay(const struct action *action)
{
    const struct rewind *rewind = action->state;
    const struct clone_config *how = &action->config->clone;
    struct rewound_note note;

    (void)rewound_read(action->config, &note);
    return action->what.may_copy && !rewind->again && rewind->fork == REWIND_FORK_UNKNOWN &&
           action->what.fork.at != 0 && action->what.twin == TWIN_NO && !note.whole && !clone_is_restore(how) &&
           !how->basebackup_options[0];
}

/* Without an answer, pg_rewind does the work, or names the cause. */
static int rewind_whole_answered(struct action *action, const struct child_end *end, struct err *err)
{
    struct rewind *rewind = action->state;

    (void)err;
    rewind->whole_pays = !end->problem[0] && strcmp(end->output, "t\n") == 0;
    if (rewind->whole_pays)
        rewind->fork_at = action->what.fork;
    return 0;
}

int rewind_whole_ask(struct action *action, struct err *err)
{
    const struct rewind *rewind = action->state;
    const struct lsn fork = action->what.fork;
    char program[PROGRAM_PATH_SIZE];
    char sql[sizeof PAYS_SQL + NAME_SIZE + 32];
    const char *const argv[] = { action_program(action, "psql", program),
                                 "--no-psqlrc",
                                 "--no-password",
                                 "--quiet",
                                 "--tuples-only",
                                 "--no-align",
                                 "--command=SET search_path = pg_catalog",
                                 "--command",
                                 sql,
                                 "--dbname",
                                 (const char *)rewind->conninfo.bytes,
                                 NULL };
    struct control control;

    int failed = control_read(action->config->data_directory, &control, err);
    if (failed)
        return failed;
    uint64_t redo = control.redo.at < fork.at ? control.redo.at : fork.at;
    (void)snprintf(sql, sizeof sql, PAYS_SQL, action->what.conf.slot, (uint32_t)(redo >> 32), (uint32_t)redo,
                   (uint32_t)(fork.at >> 32), (uint32_t)fork.at);
    action->copy_wait = COPY_WAITS_SOURCE;
    action->run_limit_us = ASK_LIMIT_US;
    return action_run(action, argv, rewind->password[0] ? rewind->password : NULL, rewind_whole_answered);
}

bool rewind_whole_pays(const struct action *action)
{
    const struct rewind *rewind = action->state;
    return rewind->whole_pays;
}

int rewind_whole(struct action *action, struct err *err)
{
    struct rewound_note note;

    (void)rewound_read(action->config, &note);
    note.whole = true;
    int failed = rewound_write(action->config, &note, err);
    if (failed)
        return failed;
    action->what.discard = true;
    action->what.once = false;
    action_go_over(action, &clone_procedure);
    return 0;
}
