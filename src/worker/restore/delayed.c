/*
 * delayed.c - this node's delayed standby as a source. Its replay is paused first, and stays so until the change ends.
 *
 * pg_basebackup copies it. The candidate then reads the WAL that the standby has received from where it lies.
 */
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/state_file.h"
#include "core/words/units.h"
#include "pg/connections/conninfo.h"
#include "pg/connections/postmaster.h"
#include "pg/connections/programs.h"
#include "worker/restore/parts.h"

#define REPLAYED_SQL                                                                                                   \
    "SELECT pg_last_wal_replay_lsn(), (extract(epoch FROM pg_last_xact_replay_timestamp()) * 1000000)::int8"           \
    " WHERE pg_is_in_recovery()"
#define SIZE_SQL "SELECT sum(pg_database_size(oid)) FROM pg_database WHERE datallowconn"

/* It is there while a pause is this change's, and not the operator's. */
static struct path delayed_mark(const struct work *work)
{
    return path_of("%s/replay-paused", work->home.text);
}

/* The operator may have given raftmgr's role the right to pause. */
static PGconn *delayed_connect(const struct work *work, struct err *err)
{
    PGconn *session = session_of_superuser(work, NULL, err);

    return session ? session : session_of_role(work, work->config.conninfo, err);
}

static int delayed_pause(struct work *work, PGconn *session, struct err *err)
{
    char answer[TEXT_SIZE];

    if (session_ask(session, "SELECT pg_is_wal_replay_paused()", answer)[0] != 'f')
        return 0;
    int failed = state_file_write(delayed_mark(work).text, "", NULL, err);
    if (failed || session_ask(session, "SELECT true FROM pg_wal_replay_pause()", answer)[0])
        return failed;
    work_note(work, "The delayed standby keeps replaying: no superuser can log in at its socket to pause it.");
    return file_remove(delayed_mark(work).text, err);
}

static int delayed_list(struct restore *restore, struct err *err)
{
    struct work *work = restore->work;
    const struct change_wish *wish = &work->order.wish;
    struct backup backup = { .name = "the delayed standby", .major = programs_major(work->config.data_directory) };
    struct control control;
    char text[TEXT_SIZE];

    if (!wish->from_delayed)
        return -ERR_NOT_FOUND;
    AUTO_CONNECTION session = delayed_connect(work, err);
    int failed = !session ? -ERR_DB_CONN : wish->dry_run ? 0 : delayed_pause(work, session, err);
    AUTO_ROWS rows = failed ? NULL : client_query(session, REPLAYED_SQL, 0, NULL, "the delayed standby refused", err);
    if (!rows || control_read(work->config.data_directory, &control, err) < 0)
        return -(int)(err->code = ERR_REFUSED);
    if (PQntuples(rows) == 0)
        return err_set(err, ERR_REFUSED, "this node is not a standby: restore from a backup, without --from");
    backup.end = lsn_behind(PQgetvalue(rows, 0, 0), "");
    backup.ended_us = strtoll(PQgetvalue(rows, 0, 1), NULL, 10);
    backup.begun_us = backup.ended_us;
    backup.system_identifier = control.system_identifier;
    backup.bytes = strtoull(session_ask(session, SIZE_SQL, text), NULL, 10);
    (void)text_copy(text, sizeof text, clock_wall_text(backup.ended_us).text);
    if ((wish->target_kind == TARGET_TIME && wish->target_us < backup.ended_us) ||
        (wish->target_kind == TARGET_LSN && wish->target_lsn.at < backup.end.at))
        return err_set(err, ERR_REFUSED,
                       "the delayed standby has passed the target, and is at %s (" LSN_FORMAT
                       "): restore from a backup, without --from",
                       backup.ended_us ? text : "a later position", LSN_PARTS(backup.end));
    source_add(restore, &backup);
    return 0;
}

/* For pg_basebackup, an "=" in a path needs a backslash. */
static void delayed_append_path(struct path *mapping, const char *path)
{
    for (; *path; path++)
        (void)text_append(mapping->text, sizeof mapping->text, *path == '=' ? "\\=" : (char[]){ *path, '\0' });
}

static int delayed_map_tablespaces(struct restore *restore, struct words *words, struct err *err)
{
    AUTO(folder) links = { 0 };

    int failed = folder_open(&links, path_of("%s/pg_tblspc", restore->work->config.data_directory).text, err);
    while (!failed && folder_next(&links)) {
        const struct path theirs = file_read_link(links.path.text);
        struct path mapping = { "--tablespace-mapping=" };
        struct path own;
        if (!theirs.text[0])
            continue;
        failed = places_tablespace(restore->work, &restore->places, (uint32_t)strtoul(links.name, NULL, 10),
                                   theirs.text, &own, err);
        delayed_append_path(&mapping, theirs.text);
        (void)text_append(mapping.text, sizeof mapping.text, "=");
        delayed_append_path(&mapping, failed ? "" : own.text);
        failed = failed ? failed : words_add(words, mapping.text, err);
    }
    return failed;
}

static int delayed_unpack(struct restore *restore, struct err *err)
{
    const struct pg_config *config = &restore->work->config;
    const struct path program = path_of("%s/pg_basebackup", restore->places.bindir.text);
    char password[CONNINFO_ENV_SIZE];
    struct words words = { .count = 0 };
    AUTO(buf) conninfo = { .max = SETTINGS_CONNINFO_MAX };

    int failed =
        conninfo_for_program(config->conninfo, config->replication_user, config->passfile, &conninfo, password, err);
    buf_put_u8(&conninfo, 0);
    if (!failed && password[0])
        (void)setenv("PGPASSWORD", strchr(password, '=') + 1, 1);
    const char *const fixed[] = { program.text, "-D", restore->places.data.text,    "-Xnone", "-cfast", "--no-sync",
                                  "-w",         "-d", (const char *)conninfo.bytes, NULL };
    if (!failed)
        failed = source_add_words(&words, fixed, err);
    if (!failed)
        failed = delayed_map_tablespaces(restore, &words, err);
    return failed ? failed : source_run(restore, words.items, NULL, err);
}

const struct source source_delayed = { "the delayed standby", delayed_list, NULL, delayed_unpack, NULL, NULL };

/* A server that does not run has lost its pause. */
int restore_undo(struct work *work, struct err *err)
{
    struct postmaster_file server;
    char answer[TEXT_SIZE];

    if (!file_exists(delayed_mark(work).text))
        return 0;
    if (postmaster_read(work->config.data_directory, &server) && server.status == POSTMASTER_READY &&
        file_exists(path_of("/proc/%d", (int)server.pid).text)) {
        AUTO_CONNECTION session = delayed_connect(work, err);
        if (!session)
            return err_wrap(err, "could not resume the replay of the delayed standby");
        (void)session_ask(session, "SELECT pg_wal_replay_resume() WHERE pg_is_in_recovery()", answer);
    }
    return file_remove(delayed_mark(work).text, err);
}
