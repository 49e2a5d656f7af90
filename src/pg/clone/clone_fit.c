/*
 * clone_fit.c - checks a copy, and compares one from a backup with the cluster. See clone.h.
 *
 * The newest backup may be from before an upgrade, or from the part of a timeline that a restore has given up. And it
 * lacks the history file of its timeline, without which its WAL would count as foreign.
 */
#include <stdlib.h>

#include "base/program.h"
#include "core/wal/history.h"
#include "pg/clone/clone_connection.h"
#include "pg/connections/environment.h"
#include "pg/connections/programs.h"
#include "pg/files/archive_reader.h"
#include "pg/files/clone_paths.h"
#include "pg/files/data_directory.h"
#include "pg/files/settings_file.h"
#include "pg/files/wal.h"

static int clone_fit_run(const char *const *argv, const char *environment_file, bool discreet, struct err *err)
{
    AUTO(environment) environment = { 0 };

    environment_of_program(&environment, environment_file);
    if (program_run(
            &(struct program){
                .argv = argv, .env = (const char *const *)environment.pairs, .merged = true, .discreet = discreet },
            err) == 0)
        return 0;
    err->code = ERR_BACKUP;
    return -ERR_BACKUP;
}

int clone_verify(const struct clone_options *options, struct err *err)
{
    const struct path copy = clone_paths_copy(options->data_directory);
    char bindir[PATH_SIZE];
    char program[PROGRAM_PATH_SIZE];
    const char *const argv[] = { program, copy.text, NULL };

    int failed = programs_find(options->bindir, options->data_directory, bindir, err);
    if (failed)
        return failed;
    (void)programs_path(bindir, "pg_verifybackup", program);
    return clone_fit_run(argv, options->environment_file, false, err);
}

int clone_check_copy(const char *data_directory, uint64_t system_identifier, struct err *err)
{
    struct control control;
    struct err why;

    if (programs_major(data_directory) == 0 || control_read(data_directory, &control, &why) < 0)
        return err_set(err, ERR_BACKUP, "'%s' holds no complete data directory of PostgreSQL", data_directory);
    if (system_identifier == 0 || control.system_identifier == system_identifier)
        return 0;
    return err_set(err, ERR_BACKUP, "'%s' holds the data of another PostgreSQL system (%" PRIu64 ", not %" PRIu64 ")",
                   data_directory, control.system_identifier, system_identifier);
}

int clone_fetch_history(const struct pg_config *config, struct err *err)
{
    static struct archive_file file;
    struct archive_reader reader;
    struct control control;

    int failed = control_read(config->data_directory, &control, err);
    if (failed || control.timeline.no == 1 || history_exists(config->data_directory, control.timeline))
        return failed;
    const struct path path = history_path(config->data_directory, control.timeline);
    archive_reader_open(&reader, config, "", "");
    archive_reader_find(&reader, path_name(path.text), path.text, &file);
    if (!file.restore[0])
        return err_set(err, ERR_BACKUP, "raftmgr.conf has no restore_command");
    const char *const argv[] = { "sh",         "-c", "cd \"$1\" && eval \"$2\"", "sh", config->data_directory,
                                 file.restore, NULL };
    return clone_fit_run(argv, settings_file_environment_path(config).text, true, err);
}

/* PostgreSQL makes a history file from that of the parent, an empty line, and the parent's row. */
static int clone_fit_write_history(const char *copy, struct timeline own, const struct clone_lineage *source,
                                   struct err *err)
{
    const char *text = source->history.bytes ? (const char *)source->history.bytes : "";
    const char *end = text;

    for (const char *row = text; *row; row += strcspn(row, "\n"), row += *row == '\n') {
        unsigned long parent = *row == '\n' ? 0 : strtoul(row, NULL, 10);
        if (parent != 0 && parent < own.no)
            end = row + strcspn(row, "\n") + (strchr(row, '\n') != NULL);
    }
    if (end == text || history_exists(copy, own))
        return 0;
    return data_directory_write(copy, history_path(copy, own).text, text, (size_t)(end - text), err);
}

static int clone_fit_point(const char *copy, struct timeline own, struct lsn at, const struct clone_lineage *source,
                           struct err *err)
{
    const char *text = source->history.bytes ? (const char *)source->history.bytes : "";
    struct history history;

    int failed = history_parse(text, strlen(text), source->timeline, &history, err);
    if (failed)
        return failed;
    AUTO(buf) storage = { 0 };
    history_reach_back(&history, history_parse_whole(text, strlen(text), &storage), own);
    if (!history_contains(&history, source->timeline, own, at))
        return err_set(err, ERR_STALE,
                       "the backup is from %" PRIX32 "/%" PRIX32 " on timeline %" PRIu32
                       ", which is not part of the cluster's history",
                       (uint32_t)(at.at >> 32), (uint32_t)at.at, own.no);
    return clone_fit_write_history(copy, own, source, err);
}

int clone_fit(const char *copy, const struct clone_lineage *source, struct err *err)
{
    struct control control;

    int failed = control_read(copy, &control, err);
    if (failed)
        return failed;
    if (control.system_identifier != source->system_identifier)
        return err_set(err, ERR_STALE, "the backup is of another PostgreSQL system (%" PRIu64 ", not %" PRIu64 ")",
                       control.system_identifier, source->system_identifier);
    /* pgBackRest spoils the checkpoint's position, so that no server starts without backup_label. */
    failed = clone_fit_point(copy, control.timeline, (struct lsn){ lsn_max(control.redo, control.checkpoint).at + 1 },
                             source, err);
    if (!failed && control.minimum.at != 0 && control.minimum_timeline.no != 0)
        failed = clone_fit_point(copy, control.minimum_timeline, control.minimum, source, err);
    return failed;
}

void clone_lineage_release(struct clone_lineage *lineage)
{
    buf_release(&lineage->history);
}

int clone_read_lineage(const struct clone_options *options, struct clone_lineage *ret, struct err *err)
{
    AUTO_CONNECTION connection = clone_connect(options, CLONE_LOGIN_REPLICATION, err);
    AUTO_ROWS system = connection ? PQexec(connection, "IDENTIFY_SYSTEM") : NULL;

    if (!connection)
        return -ERR_DB_CONN;
    if (PQntuples(system) != 1)
        return client_set_error(err, ERR_DB_QUERY, "the source does not name its timeline", PQerrorMessage(connection));
    ret->system_identifier = strtoull(PQgetvalue(system, 0, 0), NULL, 10);
    ret->timeline.no = (uint32_t)strtoul(PQgetvalue(system, 0, 1), NULL, 10);
    if (ret->timeline.no == 1)
        return 0;
    AUTO_ROWS file = PQexec(connection, text_of("TIMELINE_HISTORY %" PRIu32, ret->timeline.no).text);
    if (PQntuples(file) != 1)
        return client_set_error(err, ERR_DB_QUERY, "the source does not send its history", PQerrorMessage(connection));
    buf_init(&ret->history, HISTORY_BYTES_MAX);
    buf_put(&ret->history, PQgetvalue(file, 0, 1), (size_t)PQgetlength(file, 0, 1) + 1);
    return ret->history.failed ? err_set(err, ERR_TOO_BIG, "the history of the source is too long") : 0;
}
