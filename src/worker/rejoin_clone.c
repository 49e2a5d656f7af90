/*
 * rejoin_clone.c - the daemon's clone: what it asks and checks before clone_job_run(). See rejoin.h.
 *
 * An existing data directory is renamed, or deleted if an operator has said so, and only when the source has answered
 * and there is room for the copy. A copy from a backup that does not fit the cluster is removed, and the task begins
 * again with a copy of the source.
 */
#include <stdlib.h>

#include "base/file.h"
#include "base/our_file.h"
#include "base/text.h"
#include "pg/actions/open_copy.h"
#include "pg/clone/clone_connection.h"
#include "pg/clone/clone_files.h"
#include "pg/clone/clone_job.h"
#include "pg/connections/conninfo.h"
#include "pg/files/aside.h"
#include "pg/files/clone_paths.h"
#include "pg/files/preserve_files.h"
#include "pg/files/rewound.h"
#include "pg/files/settings_file.h"
#include "pg/files/unfinished.h"
#include "pg/files/volumes.h"
#include "worker/former_data.h"
#include "worker/rewind/rewind.h"

#define ASK_LIMIT_MS 600000 /* the source reads the size of each file */
#define GROWTH_BYTES (1U << 20)
#define CHECKSUM_ERROR "checksum error occurred" /* pg_basebackup's own message, which is in English */

struct clone {
    struct rejoin_task *task;
    const struct pg_action *what;
    struct pg_config config; /* the node's, with the way in which this copy is made */
    struct clone_lineage lineage;
    struct clone_options options;
    struct clone_places places;
    struct clone_files files;
    struct clone_job job;
    char links[SETTING_TEXT_SIZE]; /* see volumes_read_links() */
    uint64_t free_bytes;           /* for the copy, at the last look */
    int status;                    /* of the program that copies */
    struct path log;               /* for the error of a clone_command */
    bool source_damaged;
    char damaged_file[TEXT_SIZE / 2]; /* the first one that the source has warned of */
};

static void clone_release(struct clone *clone)
{
    clone_lineage_release(&clone->lineage);
}

/* The WAL and the tablespaces stay where this node has them, unless a setting says otherwise. */
static int clone_recall_links(struct clone *clone, struct err *err)
{
    const struct pg_config *config = &clone->config;
    char what[UNFINISHED_WHAT_SIZE];
    struct token token;

    bool unmoved = !clone->what->strange && !unfinished_read(config, what, &token);
    int failed = unmoved ? volumes_note_links(config, err) : 0;
    volumes_read_links(config, clone->links);
    if (!config->clone.waldir[0])
        (void)volumes_find_link(clone->links, 0, clone->options.how.waldir);
    return failed;
}

static int clone_prepare(struct clone *clone, struct err *err)
{
    const struct pg_action *what = clone->what;
    struct clone_options *options = &clone->options;

    rejoin_step(clone->task, "preparing the copy");
    if (what->no_backup)
        clone_forget_restore(&clone->config.clone);
    (void)text_copy(options->source_conninfo, sizeof options->source_conninfo, what->source_conninfo);
    conninfo_take_own(options->source_conninfo, "", "passfile"); /* that is a file of the source's host */
    clone_options_take(options, &clone->config);
    if (!what->from_standby) /* the slot on a standby is moved by its raftmgrd, which needs it to be unused */
        (void)text_copy(options->slot, sizeof options->slot, what->conf.slot);
    if (what->conf.upstream < 0) /* the source may have a member with this node's name */
        (void)text_copy(options->node_name, sizeof options->node_name, what->conf.name);
    options->fast_checkpoint = true;
    int failed = clone_is_restore(&options->how) ? 0 : clone_recall_links(clone, err);
    clone_places_init(&clone->places, clone->config.data_directory, options->how.waldir);
    clone->places.discard = what->discard;
    clone->places.moves_foreign = what->moves_foreign;
    clone->places.forgets_mounts = what->forgets_mounts;
    return failed;
}

/* NULL: ERR_DB_CONN, and the error begins with the complaint. */
static PGresult *clone_ask(struct clone *clone, const char *step, const char *sql, const char *complaint,
                           struct err *err)
{
    rejoin_step(clone->task, step);
    rejoin_waits(clone->task, COPY_WAITS_SOURCE);
    AUTO_CONNECTION source = clone_connect(&clone->options, CLONE_LOGIN_USER, err);
    PGresult *rows = source ? client_ask_within(source, sql, ASK_LIMIT_MS, complaint, err) : NULL;
    if (!source)
        (void)err_wrap(err, "%s", complaint);
    if (!rows)
        err->code = ERR_DB_CONN;
    return rows;
}

/* A clone that cannot begin leaves the old data where it is. */
static int clone_ask_sizes(struct clone *clone, struct err *err)
{
    char *mapping = clone->options.how.tablespace_mapping;
    char own[PATH_SIZE];
    struct clone_command command;
    AUTO_ROWS rows =
        clone_ask(clone, "asking the source for its size", CLONE_SIZES_SQL, "the source does not answer", err);
    int failed = rows ? 0 : -ERR_DB_CONN;

    for (int i = 0; i < PQntuples(rows) && !failed; i++)
        if (PQgetvalue(rows, i, 2)[0] == '/' &&
            volumes_find_link(clone->links, strtoul(PQgetvalue(rows, i, 1), NULL, 10), own))
            failed = clone_places_keep(mapping, PQgetvalue(rows, i, 2), own, err);
    for (int i = 0; i < PQntuples(rows) && !failed; i++)
        failed = clone_places_add(&clone->places, PQgetvalue(rows, i, 0), mapping, err);
    if (!failed)
        failed = clone_command_make(&command, &clone->options, err);
    clone_places_recall(&clone->places, &clone->config);
    return failed ? failed : clone_places_check(&clone->places, &clone->config, err);
}

static int clone_ask_addresses(struct clone *clone, struct err *err)
{
    AUTO_ROWS rows = clone_ask(clone, "asking the source for its addresses",
                               "SELECT current_setting('port'), current_setting('listen_addresses')",
                               "the source does not name its addresses", err);

    if (!rows)
        return -ERR_DB_CONN;
    (void)text_copy(clone->files.port, sizeof clone->files.port, PQgetvalue(rows, 0, 0));
    (void)text_copy(clone->files.listen, sizeof clone->files.listen, PQgetvalue(rows, 0, 1));
    return 0;
}

static int clone_ask_lineage(struct clone *clone, struct err *err)
{
    rejoin_step(clone->task, "asking the source for its history");
    rejoin_waits(clone->task, COPY_WAITS_SOURCE);
    if (clone_read_lineage(&clone->options, &clone->lineage, err) == 0)
        return 0;
    err->code = ERR_DB_CONN;
    return err_wrap(err, "the source does not name its history");
}

/* --- room for the copy --- */

static int clone_check_directory(const struct clone *clone, const char *suffix, struct err *err)
{
    const char *data_directory = clone->config.data_directory;
    const struct path aside = clone_paths_aside(data_directory, suffix);
    enum clone_directory found;
    struct token token;
    char what[UNFINISHED_WHAT_SIZE];
    bool marked = unfinished_read(&clone->config, what, &token);

    int failed = clone_directory(data_directory, &found, err);
    if (failed)
        return failed;
    if (found == CLONE_DIRECTORY_RUNNING)
        return err_set(err, ERR_REFUSED, "PostgreSQL processes are left in '%s'", data_directory);
    /* An operator who orders a clone may know that the directory is damaged. */
    if (found == CLONE_DIRECTORY_OTHER && !marked && clone->what->order == 0)
        return err_set(err, ERR_REFUSED, "'%s' is not empty and no data directory: to set it aside, " RUN_REINIT,
                       path_brief(data_directory, 100).text);
    /* If the copy does not start either, it must not be made again and again, each beside the last. */
    if (clone->what->once && !marked && file_exists(aside.text))
        return err_set(err, ERR_REJOIN,
                       "a clone from this primary has not helped (see '%s'): for another one, " RUN_REINIT,
                       path_brief(aside.text, 100).text);
    return 0;
}

/* The data directory has what an earlier try has copied. */
static bool clone_has_begun(const struct clone *clone)
{
    const struct pg_config *config = &clone->config;

    return unfinished_is_our_clone(config) || (clone_is_restore(&config->clone) && unfinished_has_place(config));
}

/* Data that is kept needs no gate, but what the source lacks of it is easier to find now than at its cleanup. */
static int clone_compare(struct clone *clone, enum compare_scope scope, struct err *err)
{
    struct rejoin_task *task = clone->task;
    struct clone_options options = clone->options;

    if (clone_has_begun(clone) || !compare_has_pages(clone->config.data_directory))
        return 0;
    rejoin_step(task, "comparing its data with the source");
    (void)text_copy(options.primary_conninfo, sizeof options.primary_conninfo, clone->what->primary_conninfo);
    conninfo_take_own(options.primary_conninfo, "", "passfile");
    AUTO_CONNECTION source = clone_connect(&options, CLONE_LOGIN_PRIMARY, clone->what->discard ? err : NULL);
    if (!source)
        return clone->what->discard ? err_wrap(err, "its data cannot be compared") : 0;
    if (clone->what->discard)
        return give_up_data(&task->giving_up, rejoin_compare_order(task, source, scope), err);
    give_up_note_doubts(&task->giving_up, &clone->config, rejoin_compare_order(task, source, scope));
    return 0;
}

/* Most losses show in the sizes of files, and so the server need not be stopped to find them. */
static int clone_compare_beforehand(struct clone *clone, struct err *err)
{
    const struct pg_action *what = clone->what;

    if (!what->discard || (what->accepted_loss != 0 && !what->compares_pages))
        return 0;
    int failed = clone_compare(clone, what->compares_pages ? COMPARE_ALL : COMPARE_SIZES, err);
    if (failed == -ERR_REFUSED && !what->compares_pages) /* so that one code covers all that is lost */
        return clone_compare(clone, COMPARE_ALL, err);
    if (!failed && !what->compares_pages)
        clone->task->giving_up.loss.state = LOSS_UNEXAMINED;
    return failed;
}

/* A clone in the place of pg_rewind keeps the logs, as that does. An earlier try may have moved some of them. */
static int clone_move_logs_aside(const struct clone *clone, struct err *err)
{
    const struct pg_config *config = &clone->config;
    char what[UNFINISHED_WHAT_SIZE];
    struct token token;

    if (unfinished_read(config, what, &token) && strcmp(what, "rewind") != 0)
        return 0;
    aside_put_back(config->data_directory);
    int failed = preserve_files_begin(config, "rewind", clone->what->token, true, &token, err);
    return failed ? failed : preserve_files_clear_way(config, token, err);
}

/* --- what the job calls --- */

static int clone_tell(void *ctx, enum clone_stage stage, struct err *err)
{
    static const char *const steps[] = {
        [CLONE_REMOVES] = "removing the data that is not kept",
        [CLONE_MARKS] = "marking the copy as unfinished",
        [CLONE_COPIES] = "copying",
        [CLONE_DROPS] = "removing a backup that does not fit the cluster, or cannot be had",
        [CLONE_FINISHES] = "making a standby of the copy",
    };
    struct clone *clone = ctx;

    (void)err;
    rejoin_step(clone->task, steps[stage]);
    clone->free_bytes = file_room(clone->config.data_directory, 0);
    return 0;
}

/* Takes the path of a relation's file from a warning of the source, which may be in any language. */
static void clone_note_file(struct clone *clone, const char *line)
{
    static const char *const folders[] = { "base/", "global/", "PG_" };

    for (size_t i = 0; i < ARRAY_LEN(folders) && !clone->damaged_file[0]; i++) {
        const char *path = strstr(line, folders[i]);
        const size_t length = strlen(folders[i]);
        if (path && strspn(path + length, "0123456789") > 0)
            (void)text_print(clone->damaged_file, sizeof clone->damaged_file, "%.*s",
                             (int)(length + strspn(path + length, "0123456789/._fsmvint")), path);
    }
}

static bool clone_hear(void *ctx, const char *line)
{
    struct clone *clone = ctx;

    if (!rejoin_hear(clone->task, line))
        clone_note_file(clone, line);
    clone->source_damaged = clone->source_damaged || strstr(line, CHECKSUM_ERROR);
    return true;
}

static int clone_blame_source(const struct clone *clone, struct err *err)
{
    const char *name = clone->what->source_name;

    rejoin_say(clone->task, REJOIN_DAMAGED);
    return err_set(
        err, ERR_BACKUP, "the source%s%s has a page with a wrong checksum in %s. Repair or replace the source first",
        name[0] ? " " : "", name, clone->damaged_file[0] ? clone->damaged_file : "a file that its log names");
}

/* Barman reports no progress. So a file system that gets fuller is a sign of life too. */
static void clone_watch_growth(void *ctx)
{
    struct clone *clone = ctx;
    uint64_t free_bytes = file_room(clone->config.data_directory, clone->free_bytes);

    if (free_bytes + GROWTH_BYTES > clone->free_bytes && free_bytes <= clone->free_bytes)
        return;
    if (free_bytes < clone->free_bytes)
        rejoin_say(clone->task, REJOIN_GROWS);
    clone->free_bytes = free_bytes;
}

static int clone_judge(void *ctx, int failed, struct err *err)
{
    struct clone *clone = ctx;
    const struct path copy = clone_paths_copy(clone->config.data_directory);
    bool restores = clone_is_restore(&clone->options.how);

    rejoin_say(clone->task, REJOIN_BACKUP "%d", restores);
    if (failed == -ERR_BACKUP && clone->source_damaged)
        return clone_blame_source(clone, err);
    if (failed == -ERR_BACKUP)
        failed = rejoin_explain(ERR_BACKUP, clone->status, err);
    if (!failed && restores)
        failed = clone_check_copy(copy.text, 0, err);
    if (!failed && restores)
        failed = clone_fit(copy.text, &clone->lineage, err);
    clone->job.unfit = restores && (failed == -ERR_STALE || (failed == -ERR_BACKUP && clone->what->last_try));
    return failed;
}

/* A node that has lost its postgresql.conf with its data keeps the source's. It cannot listen where the source does. */
static int clone_adapt_config(void *ctx, struct err *err)
{
    struct clone *clone = ctx;
    const struct pg_config *config = &clone->config;
    struct host_settings own;

    if (settings_file_config_is_apart(config))
        return 0;
    if (clone->job.foreign)
        return open_copy(config, err);
    (void)text_copy(clone->files.target, sizeof clone->files.target, config->data_directory);
    clone->files.no_lookups = true;
    clone_files_host_settings(&clone->files, config, false, &own);
    return clone_files_own(&clone->files, config, &own, err);
}

/* --- the task --- */

static int clone_copy(struct clone *clone, struct err *err)
{
    const struct pg_action *what = clone->what;
    const struct path suffix = text_of("%" PRIu64, what->token.no);

    rejoin_step(clone->task, "freeing disk space for the copy");
    int failed = clone_check_directory(clone, suffix.text, err);
    if (!failed)
        failed = clone_compare(clone, COMPARE_ALL, err);
    if (!failed)
        failed = former_data_note(&clone->config, what, err);
    if (failed)
        return failed;
    rejoin_say(clone->task, REJOIN_CHANGES);
    failed = what->kind == ACT_REWIND ? clone_move_logs_aside(clone, err) : 0;
    clone->log = our_file_path(OUR_FILE_COMMAND_LOG, clone->config.runtime_directory);
    clone->job = (struct clone_job){
        .config = &clone->config,
        .options = &clone->options,
        .places = &clone->places,
        .conf = what->conf,
        .token = what->token,
        .suffix = suffix.text,
        .saves_own = !what->strange,
        .wants_own = true,
        .foreign = what->conf.upstream < 0,
        .program = { .line = clone_hear,
                     .tick = clone_is_restore(&clone->options.how) ? clone_watch_growth : NULL,
                     .log = clone->options.how.command[0] ? clone->log.text : NULL,
                     .discreet = clone->options.how.command[0] != '\0',
                     .english = true,
                     .tied = true,
                     .ctx = clone,
                     .ret_status = &clone->status },
        .tell = clone_tell,
        .judge = clone_judge,
        .configure = clone_adapt_config,
    };
    if (!failed)
        failed = clone_job_run(&clone->job, err);
    if (clone->job.stage == CLONE_FINISHES)
        preserve_wal_remove(&clone->config);
    if (failed || clone->job.unfit)
        return failed;
    rewound_forget(&clone->config);
    return 0;
}

static int clone_try(struct rejoin_task *task, bool *ret_unfit, struct err *err)
{
    AUTO(clone) clone = { .task = task, .what = &task->order.what, .config = task->order.config };
    bool only_checks = clone.what->kind == ACT_CHECK_CLONE;

    int failed = clone_prepare(&clone, err);
    if (!failed && !only_checks) {
        rejoin_step(task, "removing an unfinished copy");
        failed = clone_places_remove_remains(&clone.places, NULL, err);
    }
    if (!failed)
        failed = clone_ask_sizes(&clone, err);
    if (failed || only_checks)
        return failed ? failed : clone_compare_beforehand(&clone, err);
    failed = clone_ask_addresses(&clone, err);
    if (!failed && clone_is_restore(&clone.options.how))
        failed = clone_ask_lineage(&clone, err);
    if (!failed)
        failed = clone_copy(&clone, err);
    *ret_unfit = clone.job.unfit;
    return failed;
}

int rejoin_clone(struct rejoin_task *task, struct err *err)
{
    bool unfit = false;

    int failed = clone_try(task, &unfit, err);
    if (failed || !unfit)
        return failed;
    assert(!task->order.what.no_backup);
    rejoin_step(task, "continuing with a copy of the source");
    task->order.what.no_backup = true;
    return clone_try(task, &unfit, err);
}
