/*
 * private.c - the options of the servers that pg_upgrade and the rehearsal start.
 *
 * They read the operator's configuration, since extensions may need it. What would let them serve clients, archive,
 * wait for a standby or change a table is overridden on the command line, which also wins over ALTER SYSTEM. A table
 * that changed now would differ from its file on the standbys.
 */
#include "worker/upgrade/parts.h"

#include <fcntl.h>

#include "base/file.h"
#include "pg/connections/environment.h"
#include "pg/files/settings_file.h"
#include "pg/files/start_file.h"
#include "worker/candidate.h"

#define ARCHIVE_LIBRARY_MAJOR 15
#define LOGIN_TRIGGERS_MAJOR 17
#define WITHOUT_KEYS " -c ssl=off"
#define LOG_TAIL_BYTES 8192

static const char common_options[] =
    " -c listen_addresses= -c external_pid_file= -c synchronous_standby_names= -c max_worker_processes=0"
    " -c logging_collector=off -c log_destination=stderr -c lc_messages=C -c log_statement=none"
    " -c shared_buffers=128MB -c huge_pages=off -c wal_log_hints=on";

int private_options(const struct upgrade *upgrade, bool old, struct path *ret, struct err *err)
{
    const struct work *work = upgrade->work;
    const struct path hba = path_of("%s/pg_hba.conf", upgrade->places.config.text);
    struct words unused = { .count = 0 };
    const char *data = old ? upgrade->old_data : upgrade->places.data.text;
    unsigned major = old ? upgrade->old_major : upgrade->places.major;
    const struct path config =
        old ? start_file_or_main(&work->config) : path_of("%s/postgresql.conf", upgrade->places.config.text);
    /* With archive_mode off, the old server would remove WAL that is not archived yet. */
    const char *archive = !old                             ? "-c archive_mode=off"
                          : major >= ARCHIVE_LIBRARY_MAJOR ? "-c archive_command= -c archive_library="
                                                           : "-c archive_command=";

    const char *const paths[] = { config.text, data, hba.text };
    for (size_t i = 0; i < ARRAY_LEN(paths); i++)
        if (strpbrk(paths[i], "'\"$`\\\n"))
            return err_set(err, ERR_CONFIG, "pg_upgrade cannot work with quotes, $ or \\ in the path %s", paths[i]);
    *ret = text_of("-c config_file='%s' -c data_directory='%s' -c hba_file='%s' %s%s%s" WITHOUT_KEYS, config.text, data,
                   hba.text, archive, common_options, major >= LOGIN_TRIGGERS_MAJOR ? " -c event_triggers=off" : "");
    int failed = file_make_directory(candidate_socket_directory(work).text, 0700, err);
    return failed ? failed
                  : candidate_write_config(work, &upgrade->places, &(struct parameters){ { 0 } }, &unused, err);
}

static int private_explain_start(unsigned major, const char *log, struct err *err)
{
    char text[LOG_TAIL_BYTES];
    char *reason = file_read_start(AT_FDCWD, log, text, sizeof text) > 0 ? strstr(text, "FATAL:  ") : NULL;

    if (!reason)
        return err_wrap(err, "PostgreSQL %u does not start", major);
    reason += strlen("FATAL:  ");
    return err_set(err, ERR_CONFIG,
                   "PostgreSQL %u does not start with this node's configuration: %.*s; install what it lacks, or "
                   "correct the setting",
                   major, (int)strcspn(reason, "\n"), reason);
}

int private_start(const struct upgrade *upgrade, enum private_server which, struct local_login *ret, struct err *err)
{
    bool old = which == PRIVATE_OLD;
    const struct path program = path_of("%s/pg_ctl", old ? upgrade->old_bindir : upgrade->places.bindir.text);
    const struct path log = path_of("%s/upgrade-server.log", upgrade->work->home.text);
    struct path options;

    *ret = (struct local_login){ .sockets = candidate_socket_directory(upgrade->work), .port = UPGRADE_PORT };
    (void)text_copy(ret->user, sizeof ret->user, upgrade->plan.superuser);
    int failed = private_options(upgrade, old, &options, err);
    if (failed)
        return failed;
    if (which == PRIVATE_NEW_WITH_KEYS)
        options.text[strlen(options.text) - strlen(WITHOUT_KEYS)] = '\0';
    options = text_of("-b -p " UPGRADE_PORT " -k '%s' -c max_slot_wal_keep_size=-1 %s%s", ret->sockets.text,
                      old ? "" : "-c synchronous_commit=off -c fsync=off -c full_page_writes=off ", options.text);
    const char *const argv[] = {
        program.text, "start",  "--wait", "--pgdata",   old ? upgrade->old_data : upgrade->places.data.text,
        "--log",      log.text, "-o",     options.text, NULL
    };
    (void)file_drop(log.text, NULL);
    if (private_run(upgrade->work, argv, NULL, err) == 0)
        return 0;
    return private_explain_start(old ? upgrade->old_major : upgrade->places.major, log.text, err);
}

int private_stop(const struct upgrade *upgrade, enum private_server which, struct err *err)
{
    struct places places = upgrade->places;

    places.data = which == PRIVATE_OLD ? path_of("%s", upgrade->old_data) : places.data;
    return candidate_stop(upgrade->work, &places, err);
}

int private_run(const struct work *work, const char *const *argv, struct buf *output, struct err *err)
{
    AUTO(environment) environment = { 0 };

    environment_of_program(&environment, settings_file_environment_path(&work->config).text);
    environment_put(&environment, "LC_ALL=C");
    environment_put(&environment, "PGAPPNAME=raftmgr-worker");
    environment_put(&environment, "PGOPTIONS=-c statement_timeout=0 -c default_transaction_read_only=off");
    environment_put(&environment, "PGHOST="); /* pg_upgrade refuses another host */
    environment_put(&environment, "PGHOSTADDR=");
    const struct program run = { .argv = argv, .env = (const char *const *)environment.pairs, .output = output };
    return work_run(work, &run, err);
}
