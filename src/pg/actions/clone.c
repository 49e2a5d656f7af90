/*
 * clone.c - ACT_CLONE: copies another node into the data directory, without blocking the loop.
 *
 * An existing data directory is renamed, or deleted if an operator has said so, and only when the source has answered
 * and there is room for the copy. Before that, the action writes a mark into the state directory. Until the copy is
 * finished and the mark is gone, the node counts as having no data. Only an unfinished copy that raftmgr made is
 * removed (unfinished.h), so that failed attempts do not pile up. A copy from a backup that does not fit the cluster is
 * removed too, and the action begins again with a copy of the source.
 */
#include "pg/clone/clone.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/file.h"
#include "base/path.h"
#include "core/history.h"
#include "pg/actions/procedures.h"
#include "pg/actions/rewind.h"
#include "pg/clone/clone_files.h"
#include "pg/clone/clone_job.h"
#include "pg/connections/programs.h"
#include "pg/connections/refusal.h"
#include "pg/files/aside.h"
#include "pg/files/clone_paths.h"
#include "pg/files/rewound.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"
#include "pg/files/unfinished.h"
#include "pg/files/volumes.h"

#define ASK_LIMIT_US (600 * INT64_C(1000000)) /* the source reads the size of each file */
/* The rows of CLONE_SIZES_SQL, and "=OID DIRECTORY" for each tablespace. */
#define OIDS_SQL CLONE_SIZES_SQL " UNION ALL SELECT '=' || oid || ' ' || pg_tablespace_location(oid) FROM pg_tablespace"

struct clone {
    struct pg_config config; /* the node's, with the way in which this copy is made */
    struct clone_lineage lineage;
    bool unfit; /* the backup is of no use */
    struct clone_options options;
    struct clone_command command;
    struct clone_places places;
    struct clone_files files;
    struct buf source;  /* conninfo of the source, for ordinary connections */
    struct err refusal; /* why the source has refused such a connection; `source` is for a walsender then */
    char password[CONNINFO_ENV_SIZE];
    char remains[CLONE_REMAINS_MAX][PATH_SIZE]; /* an unfinished copy is moved here before it is removed */
    struct clone_job job;
    char links[SETTING_TEXT_SIZE]; /* see volumes_read_links() */
};

static void clone_release(void *state)
{
    struct clone *clone = state;
    buf_release(&clone->source);
    clone_lineage_release(&clone->lineage);
}

static bool clone_is_of_backup(const struct action *action)
{
    const struct clone *clone = action->state;
    return clone_is_restore(&clone->config.clone);
}

/* The WAL and the tablespaces stay where this node has them, unless a setting says otherwise. */
static int clone_recall_links(struct action *action, struct err *err)
{
    struct clone *clone = action->state;
    const struct pg_config *config = action->config;
    char what[UNFINISHED_WHAT_SIZE];
    struct token token;

    if (clone_is_of_backup(action))
        return 0;
    bool unmoved = !action->what.strange && !unfinished_read(config, what, &token);
    int failed = unmoved ? volumes_note_links(config, err) : 0;
    volumes_read_links(config, clone->links);
    if (!config->clone.waldir[0])
        (void)volumes_find_link(clone->links, 0, clone->options.how.waldir);
    return failed;
}

/* Takes the rows that name an OID, or the others. */
static int clone_take_rows(struct clone *clone, const char *rows, bool oids, struct err *err)
{
    char *mapping = clone->options.how.tablespace_mapping;
    char row[PATH_SIZE + 32];
    char own[PATH_SIZE];
    char *path;
    int failed = 0;

    for (const char *at = rows; *at && !failed; at += strcspn(at, "\n"), at += *at == '\n') {
        (void)snprintf(row, sizeof row, "%.*s", (int)strcspn(at, "\n"), at);
        if (!oids && row[0] != '=')
            failed = clone_places_add(&clone->places, row, mapping, err);
        else if (oids && row[0] == '=' && volumes_find_link(clone->links, strtoul(row + 1, &path, 10), own) &&
                 path[0] && path[1] == '/')
            failed = clone_places_keep(mapping, path + 1, own, err);
    }
    return failed;
}

static int clone_prepare(struct action *action, struct err *err)
{
    struct clone *clone = action->state;
    const struct pg_config *config = &clone->config;
    struct clone_options *options = &clone->options;

    clone->config = *action->config;
    if (action->what.no_backup)
        clone_forget_restore(&clone->config.clone);
    (void)text_copy(options->source_conninfo, sizeof options->source_conninfo, action->what.source_conninfo);
    clone_options_take(options, config);
    (void)text_copy(options->bindir, sizeof options->bindir, action->probe->bindir);
    if (!action->what.from_standby) /* the slot on a standby is moved by its raftmgrd, which needs it to be unused */
        (void)text_copy(options->slot, sizeof options->slot, action->what.conf.slot);
    options->fast_checkpoint = true;
    buf_init(&clone->source, SETTINGS_CONNINFO_MAX);
    int failed = clone_recall_links(action, err);
    clone_places_init(&clone->places, config->data_directory, options->how.waldir);
    clone->places.discard = action->what.discard;
    clone->places.moves_foreign = action->what.moves_foreign;
    clone->places.forgets_mounts = action->what.forgets_mounts;
    return failed ? failed
                  : conninfo_for_program(options->source_conninfo, "", config->passfile, &clone->source,
                                         clone->password, err);
}

static int clone_ask_source(struct action *action, const char *sql,
                            int (*then)(struct action *action, const struct child_end *end, struct err *err))
{
    const struct clone *clone = action->state;
    char program[PROGRAM_PATH_SIZE];
    const char *const argv[] = { action_program(action, "psql", program),
                                 "--no-psqlrc",
                                 "--no-password",
                                 "--tuples-only",
                                 "--no-align",
                                 "--command",
                                 sql,
                                 "--dbname",
                                 (const char *)clone->source.bytes,
                                 NULL };

    action->copy_wait = COPY_WAITS_SOURCE;
    action->run_limit_us = ASK_LIMIT_US;
    return action_run(action, argv, clone->password[0] ? clone->password : NULL, then);
}

/* Clients may hold all ordinary connections. A walsender has a place of its own, and runs SQL too. */
static int clone_use_walsender(struct clone *clone, struct err *err)
{
    AUTO(buf) ordinary = clone->source;

    buf_init(&clone->source, SETTINGS_CONNINFO_MAX);
    int failed = conninfo_change((const char *)ordinary.bytes, &(struct conninfo_pair){ "replication", "database" }, 1,
                                 &clone->source, err);
    buf_put_u8(&clone->source, 0);
    return failed;
}

static int clone_have_sizes(struct action *action, const struct child_end *end, struct err *err)
{
    struct clone *clone = action->state;
    int failed = 0;

    if (end->problem[0] && clone->refusal.code)
        return err_set(err, clone->refusal.code, "%s", clone->refusal.text);
    if (end->problem[0]) {
        (void)err_set(&clone->refusal, ERR_DB_CONN, "the source does not answer: %s", end->problem);
        if (!refusal_is_of_server(end->errors))
            return err_set(err, clone->refusal.code, "%s", clone->refusal.text);
        failed = clone_use_walsender(clone, err);
        return failed ? failed : clone_ask_source(action, OIDS_SQL, clone_have_sizes);
    }
    failed = clone_take_rows(clone, end->output, true, err);
    if (!failed)
        failed = clone_take_rows(clone, end->output, false, err);
    if (!failed)
        failed = clone_command_make(&clone->command, &clone->options, err);
    clone_places_recall(&clone->places, action->config);
    return failed ? failed : clone_places_check(&clone->places, &clone->config, err);
}

/* A clone that cannot begin leaves the old data where it is. */
static int clone_ask_sizes(struct action *action, struct err *err)
{
    (void)err;
    return clone_ask_source(action, OIDS_SQL, clone_have_sizes);
}

static int clone_have_addresses(struct action *action, const struct child_end *end, struct err *err)
{
    struct clone *clone = action->state;
    struct clone_files *files = &clone->files;
    const char *bar = end->problem[0] ? NULL : strchr(end->output, '|');

    if (!bar)
        return err_set(err, ERR_DB_CONN, "the source does not name its addresses: %s", end->problem);
    (void)snprintf(files->port, sizeof files->port, "%.*s", (int)(bar - end->output), end->output);
    (void)snprintf(files->listen, sizeof files->listen, "%.*s", (int)strcspn(bar + 1, "\n"), bar + 1);
    return 0;
}

static int clone_ask_addresses(struct action *action, struct err *err)
{
    (void)err;
    return clone_ask_source(action,
                            "SELECT pg_catalog.current_setting('port'), pg_catalog.current_setting('listen_addresses')",
                            clone_have_addresses);
}

/* A history may be longer than the output that is kept of a program, so the answer comes in a file. */
static struct path clone_answer_path(const struct action *action)
{
    return path_of("%s/clone-answer-%" PRId32, action->config->runtime_directory, action->config->node_id);
}

static int clone_ask_walsender(struct action *action, const char *command, program_fn then, struct err *err)
{
    static const struct conninfo_pair pairs[] = { { "replication", "true" }, { "dbname", "replication" } };
    const struct clone_options *options = &((const struct clone *)action->state)->options;
    const struct path answer = clone_answer_path(action);
    char program[PROGRAM_PATH_SIZE];
    char password[CONNINFO_ENV_SIZE];
    AUTO(buf) ordinary = { .max = SETTINGS_CONNINFO_MAX };
    AUTO(buf) conninfo = { .max = SETTINGS_CONNINFO_MAX };

    int failed = conninfo_for_program(options->source_conninfo, options->replication_user, options->passfile, &ordinary,
                                      password, err);
    if (!failed)
        failed = conninfo_change((const char *)ordinary.bytes, pairs, ARRAY_LEN(pairs), &conninfo, err);
    buf_put_u8(&conninfo, 0);
    if (failed)
        return failed;
    /* clang-format off */
    const char *const argv[] = {
        action_program(action, "psql", program), "--no-psqlrc", "--no-password", "--tuples-only", "--no-align",
        "--output", answer.text, "--command", command, "--dbname", (const char *)conninfo.bytes, NULL
    };
    /* clang-format on */
    action->copy_wait = COPY_WAITS_SOURCE;
    action->run_limit_us = ASK_LIMIT_US;
    return action_run(action, argv, password[0] ? password : NULL, then);
}

/* The first answer is "SYSTEM|TIMELINE|...", and the second "NAME|HISTORY". */
static int clone_have_lineage(struct action *action, const struct child_end *end, struct err *err)
{
    struct clone_lineage *lineage = &((struct clone *)action->state)->lineage;
    AUTO(buf) answer = { 0 };

    if (end->problem[0])
        return err_set(err, ERR_DB_CONN, "the source does not name its history: %s", end->problem);
    int failed = file_read_text(clone_answer_path(action).text, HISTORY_BYTES_MAX, &answer, err);
    const char *bar = failed ? NULL : strchr((const char *)answer.bytes, '|');
    (void)unlink(clone_answer_path(action).text);
    if (!bar)
        return failed ? failed : err_set(err, ERR_DB_QUERY, "the source does not name its history");
    if (lineage->timeline.no != 0) {
        buf_init(&lineage->history, HISTORY_BYTES_MAX);
        buf_put(&lineage->history, bar + 1, strlen(bar));
        return lineage->history.failed ? err_set(err, ERR_MEMORY, "out of memory") : 0;
    }
    lineage->system_identifier = strtoull((const char *)answer.bytes, NULL, 10);
    lineage->timeline.no = (uint32_t)strtoul(bar + 1, NULL, 10);
    if (lineage->timeline.no <= 1)
        return 0;
    return clone_ask_walsender(action, path_of("TIMELINE_HISTORY %" PRIu32, lineage->timeline.no).text,
                               clone_have_lineage, err);
}

static int clone_ask_lineage(struct action *action, struct err *err)
{
    return clone_ask_walsender(action, "IDENTIFY_SYSTEM", clone_have_lineage, err);
}

static int clone_removed(struct action *action, const struct child_end *end, struct err *err)
{
    const struct clone *clone = action->state;

    return end->problem[0] ? err_set(err, ERR_SYSTEM, "could not remove '%s': %s", clone->remains[0], end->problem) : 0;
}

static int clone_remove_remains(struct action *action, struct err *err)
{
    struct clone *clone = action->state;
    const char *argv[CLONE_REMAINS_MAX + 4] = { "rm", "-rf", "--" };
    unsigned count = clone_places_remains(&clone->places, clone->remains);

    (void)err;
    if (count == 0)
        return 0;
    for (unsigned i = 0; i < count; i++)
        argv[i + 3] = clone->remains[i];
    return action_run(action, argv, NULL, clone_removed);
}

/* --- room for the copy --- */

/* If the copy does not start either, it must not be made again and again, each beside the last. */
static int clone_refuse_again(const struct action *action, const char *suffix, struct err *err)
{
    char aside[PATH_SIZE];

    if (!clone_paths_aside(action->config->data_directory, suffix, aside) || !file_exists(aside))
        return 0;
    return err_set(err, ERR_REJOIN,
                   "a clone from this primary has not helped (see '%.100s'): for another one, " RUN_REINIT, aside);
}

static int clone_check_directory(const struct action *action, enum clone_directory found, bool marked, struct err *err)
{
    const char *data_directory = action->config->data_directory;

    if (found == CLONE_DIRECTORY_RUNNING)
        return err_set(err, ERR_REFUSED, "PostgreSQL processes are left in '%s'", data_directory);
    /* An operator who orders a clone may know that the directory is damaged. */
    if (found == CLONE_DIRECTORY_OTHER && !marked && action->what.order == 0)
        return err_set(err, ERR_REFUSED, "'%.100s' is not empty and no data directory: to set it aside, " RUN_REINIT,
                       data_directory);
    return 0;
}

/* A node that has lost its postgresql.conf with its data keeps the source's. It cannot listen where the source does. */
static int clone_adapt_config(void *ctx, struct err *err)
{
    struct clone *clone = ctx;
    const struct pg_config *config = clone->job.config;
    struct host_settings own;

    if (settings_file_config_is_apart(config))
        return 0;
    (void)text_copy(clone->files.target, sizeof clone->files.target, config->data_directory);
    clone->files.no_lookups = true;
    clone_files_host_settings(&clone->files, config, false, &own);
    return clone_files_own(&clone->files, config, &own, err);
}

/* A clone in the place of pg_rewind keeps the logs, as that does. An earlier try may have moved some of them. */
static int clone_move_logs_aside(const struct action *action, struct err *err)
{
    const struct pg_config *config = action->config;
    char what[UNFINISHED_WHAT_SIZE];
    struct token token;

    if (unfinished_read(config, what, &token) && strcmp(what, "rewind") != 0)
        return 0;
    aside_put_back(config->data_directory);
    int failed = preserve_files_begin(config, "rewind", action->what.token, true, &token, err);
    return failed ? failed : preserve_files_clear_way(config, token, err);
}

static int clone_make_room(struct action *action, struct err *err)
{
    struct clone *clone = action->state;
    const struct pg_config *config = &clone->config;
    enum clone_directory found;
    struct token token;
    char suffix[32];
    char what[UNFINISHED_WHAT_SIZE];
    bool marked = unfinished_read(config, what, &token);

    (void)snprintf(suffix, sizeof suffix, "%" PRIu64, action->what.token.no);
    int failed = clone_directory(config->data_directory, &found, err);
    if (!failed)
        failed = clone_check_directory(action, found, marked, err);
    if (!failed && action->what.once && !marked)
        failed = clone_refuse_again(action, suffix, err);
    if (failed)
        return failed;
    action->changed = true;
    failed = action->what.kind == ACT_REWIND ? clone_move_logs_aside(action, err) : 0;
    if (failed)
        return failed;
    clone->job = (struct clone_job){ .config = config,
                                     .places = &clone->places,
                                     .token = action->what.token,
                                     .saves_own = !action->what.strange,
                                     .wants_own = true,
                                     .configure = clone_adapt_config,
                                     .ctx = clone };
    return clone_job_make_room(&clone->job, suffix, err);
}

static int clone_begin(struct action *action, struct err *err)
{
    const struct clone *clone = action->state;

    return clone_job_begin(&clone->job, err);
}

/* --- the copy --- */

static int clone_copied(struct action *action, const struct child_end *end, struct err *err)
{
    struct clone *clone = action->state;
    char copy[PATH_SIZE];

    int failed = end->problem[0] ? err_set(err, ERR_BACKUP, "%s", end->problem) : 0;
    action->result.from_backup = clone_is_of_backup(action);
    if (!clone_is_of_backup(action))
        return failed;
    (void)clone_paths_copy(action->config->data_directory, copy);
    if (!failed)
        failed = clone_check_copy(copy, 0, err);
    if (!failed)
        failed = clone_fit(copy, &clone->lineage, err);
    clone->unfit = failed == -ERR_STALE || (failed == -ERR_BACKUP && action->what.last_try);
    return clone->unfit ? 0 : failed;
}

static bool clone_is_unfit(const struct action *action)
{
    const struct clone *clone = action->state;
    return clone->unfit;
}

static int clone_drop_backup(struct action *action, struct err *err)
{
    const struct clone *clone = action->state;

    int failed = clone_places_discard(&clone->places, action->config, err);
    return failed ? failed : clone_remove_remains(action, err);
}

static int clone_begin_again(struct action *action, struct err *err)
{
    (void)err;
    action->what.no_backup = true;
    action_go_over(action, &clone_procedure);
    return 0;
}

static int clone_copy(struct action *action, struct err *err)
{
    const struct clone *clone = action->state;
    const struct clone_command *command = &clone->command;

    (void)err;
    action->while_silent = true; /* no time limit while the program reports progress */
    (void)action_run(action, command->words.items, command->environment[0] ? command->environment : NULL, clone_copied);
    if (clone_is_of_backup(action)) /* Barman reports none */
        child_watch_growth(action->child, action->config->data_directory);
    return STEP_WAITS;
}

static int clone_make_standby(struct action *action, struct err *err)
{
    struct clone *clone = action->state;
    int failed = clone_job_end(&clone->job, &action->what.conf, err);

    preserve_wal_remove(action->config);
    if (failed)
        return failed;
    rewound_forget(action->config);
    (void)volumes_note(action->config, NULL); /* the daemon does so again while the server runs */
    return 0;
}

static const struct step clone_steps[] = {
    { "preparing the copy", clone_prepare, ALWAYS },
    { "removing an unfinished copy", clone_remove_remains, ALWAYS },
    { "asking the source for its size", clone_ask_sizes, ALWAYS },
    { "asking the source for its addresses", clone_ask_addresses, ALWAYS },
    { "asking the source for its history", clone_ask_lineage, clone_is_of_backup },
    { "making room for the copy", clone_make_room, ALWAYS },
    { "removing the data that is not kept", clone_remove_remains, ALWAYS },
    { "marking the copy as unfinished", clone_begin, ALWAYS },
    { "copying", clone_copy, ALWAYS },
    { "removing a backup that does not fit the cluster, or cannot be had", clone_drop_backup, clone_is_unfit },
    { "going on with a copy of the source", clone_begin_again, clone_is_unfit },
    { "making a standby of the copy", clone_make_standby, ALWAYS },
};

const struct procedure clone_procedure = { clone_steps, ARRAY_LEN(clone_steps), sizeof(struct clone), clone_release };

static const struct step check_clone_steps[] = {
    { "preparing the copy", clone_prepare, ALWAYS },
    { "asking the source for its size", clone_ask_sizes, ALWAYS },
};

const struct procedure check_clone_procedure = { check_clone_steps, ARRAY_LEN(check_clone_steps), sizeof(struct clone),
                                                 clone_release };
