/* rewind_programs.c - runs pg_rewind and the server in single-user mode, and reads what they say. See rewind.h. */
#include <stdlib.h>

#include "core/wal/history.h"
#include "core/words/units.h"
#include "pg/connections/environment.h"
#include "pg/connections/programs.h"
#include "pg/files/data_sync.h"
#include "pg/files/limit_file.h"
#include "pg/files/rewound.h"
#include "pg/files/settings_file.h"
#include "pg/files/signal_files.h"
#include "pg/files/start_file.h"
#include "worker/rewind/rewind.h"

#define CONFIG_FILE_MAJOR 15       /* the first version whose pg_rewind has --config-file */
#define SAID_BYTES_MAX (16U << 20) /* restore_command may say much */
#define WORDS_MOST 24

static bool rewind_hear(void *ctx, const char *line)
{
    struct rewind *rewind = ctx;

    if (rejoin_hear(rewind->task, line) || rewind->said.length + strlen(line) + 2 > SAID_BYTES_MAX)
        return true;
    rewind->said.length--;
    buf_add(&rewind->said, line);
    buf_put(&rewind->said, "\n", 2);
    assert(!rewind->said.failed);
    return true;
}

/* A dry run would copy all files too, only to throw them away. So it is ended when it has compared the two servers. */
static bool rewind_hear_dry_run(void *ctx, const char *line)
{
    return rewind_hear(ctx, line) && !strstr(line, "need to copy");
}

/* Runs one of PostgreSQL's programs: argv[0] is its name. rewind->said gets what `line` hears. */
static int rewind_run_program(struct rewind *rewind, const char **argv, struct program how, struct err *err)
{
    char program[PROGRAM_PATH_SIZE];
    AUTO(environment) environment = { 0 };
    int status = 0;

    environment_of_program(&environment, settings_file_environment_path(rewind->config).text);
    environment_put(&environment, "LC_ALL=C");
    if (strcmp(argv[0], "pg_rewind") == 0 && rewind->password[0])
        environment_put(&environment, rewind->password);
    buf_release(&rewind->said);
    buf_init(&rewind->said, SAID_BYTES_MAX);
    buf_put_u8(&rewind->said, 0);
    argv[0] = programs_path(rewind->config->bindir, argv[0], program);
    how.argv = argv;
    how.env = (const char *const *)environment.pairs;
    how.merged = how.line != NULL;
    how.tied = true;
    how.ctx = rewind;
    how.ret_status = &status;
    int failed = program_run(&how, err) < 0 ? rejoin_explain(ERR_REJOIN, status, err) : 0;
    argv[0] = NULL;
    return failed;
}

/* PostgreSQL reads the setting itself, so included files and ALTER SYSTEM count too. */
int rewind_ask_restore_command(struct rewind *rewind, struct err *err)
{
    const struct pg_config *config = rewind->config;
    AUTO(buf) value = { .max = SAID_BYTES_MAX };
    struct err unknown;

    /* An old pg_rewind reads postgresql.conf of the data directory, and fails if the value there is empty. */
    bool is_old = programs_major(config->data_directory) < CONFIG_FILE_MAJOR;
    const struct path file =
        is_old && !settings_file_config_is_apart(config) ? settings_file_main_path(config) : start_file_or_main(config);
    const struct path option = text_of("config_file=%s", file.text);
    const char *argv[] = { "postgres", "-D", config->data_directory, "-c", option.text, "-C", "restore_command", NULL };
    rewind->has_archive =
        rewind_run_program(rewind, argv, (struct program){ .output = &value, .log = PROGRAM_SILENT }, &unknown) == 0 &&
        strcspn((const char *)value.bytes, "\r\n") > 0;
    return rewind->has_archive && is_old ? settings_file_add_stand_in(config, file.text, err) : 0;
}

/* pg_rewind names a segment by its path in the target. A file of the source has a relative one. */
static bool rewind_misses_segment(const char *errors)
{
    const char *at = strstr(errors, "could not open file \"/");
    const char *folder = at ? strstr(at, "/pg_wal/") : NULL;

    return folder && folder < at + strcspn(at, "\n") && strstr(folder, "No such file");
}

static bool rewind_misses_wal(const struct rewind *rewind)
{
    const char *errors = (const char *)rewind->said.bytes;

    if (rewind->what->conf.upstream == UPSTREAM_SOURCE && strstr(errors, "could not restore file"))
        return true;
    return strstr(errors, "could not find previous WAL record") || rewind_misses_segment(errors) ||
           strstr(errors, "could not read WAL record") || strstr(errors, "could not find common ancestor");
}

/* Gives the error of the last program the way out, if there is one. */
static int rewind_describe_failure(const struct rewind *rewind, struct err *err)
{
    const char *said = (const char *)rewind->said.bytes;
    const struct err was = *err;

    /* pg_rewind needs the extended protocol, so it cannot take a walsender's place. */
    if (strstr(said, "remaining connection slots are reserved") || strstr(said, "too many clients"))
        return err_set(err, ERR_DB_CONN,
                       "the primary has no free connection for pg_rewind, which is tried again. End sessions there, or "
                       "set rejoin = clone on this node. From PostgreSQL 16 on, reserved_connections prevents this");
    if (strstr(said, "connection to server") || strstr(said, "could not connect to server"))
        return err_set(err, ERR_DB_CONN, "%s", was.text);
    return err_set(err, ERR_REJOIN, "%s%s", rewind_misses_wal(rewind) ? "the WAL that it needs was removed. " : "",
                   was.text);
}

/* --- single-user mode --- */

/* standby.signal is removed until the recovery ends. Meanwhile the latch prevents any other start of the server. */
int rewind_run_alone(struct rewind *rewind, bool promotes, const char *const *options, struct err *err)
{
    const char *data_directory = rewind->config->data_directory;

    const struct path option = text_of("config_file=%s", start_file_or_main(rewind->config).text);
    const char *argv[WORDS_MOST] = {
        "postgres", "--single", "-D", data_directory, "-c", option.text, "--logging_collector=off"
    };
    size_t used = 7;
    /* Its checkpoints must not remove WAL that pg_rewind reads. A server that was just promoted has no slot for that.
     */
    argv[used++] = "--wal_keep_size=" WAL_KEEP_ALL;
    for (; *options; options++) {
        assert(used + 2 < WORDS_MOST);
        argv[used++] = *options;
    }
    argv[used] = "template1";
    rewind->wrote_checkpoint = true;
    rejoin_say(rewind->task, REJOIN_CHANGES); /* the server will have WAL that no other server has */
    rejoin_say(rewind->task, REJOIN_UNLOCKS);
    rejoin_waits(rewind->task, COPY_WAITS_RECOVERY);
    int failed = signal_files_remove_standby(data_directory, err);
    if (!failed && promotes)
        failed = signal_files_make_recovery(data_directory, err);
    if (!failed && rewind_run_program(rewind, argv, (struct program){ .line = rewind_hear }, err) < 0)
        failed = rewind_describe_failure(rewind, err);
    int unlocked = signal_files_make_standby(data_directory, err);
    if (!unlocked)
        rejoin_say(rewind->task, REJOIN_LOCKED);
    return unlocked ? unlocked : failed;
}

/*
 * A server that died soon after its promotion has no checkpoint on its new timeline. pg_rewind then uses the checkpoint
 * of the older timeline. It looks for WAL that does not exist, or finds that no rewind is needed. A recovery in
 * single-user mode writes the missing checkpoint; no client can connect to it.
 */
int rewind_write_checkpoint(struct rewind *rewind, struct err *err)
{
    static const char *const none[] = { NULL };

    assert(!rewind->again && !rewind->wrote_checkpoint);
    rewind->lacks_checkpoint = false;
    return rewind_run_alone(rewind, false, none, err);
}

/* --- pg_rewind --- */

static int rewind_run_pg_rewind(struct rewind *rewind, bool dry_run, struct err *err)
{
    const char *data_directory = rewind->config->data_directory;
    const char *argv[WORDS_MOST] = { "pg_rewind",
                                     "--target-pgdata",
                                     data_directory,
                                     "--source-server",
                                     (const char *)rewind->conninfo.bytes,
                                     "--no-ensure-shutdown",
                                     "--progress" };
    size_t used = 7;

    const struct path config_file = start_file_or_main(rewind->config);
    if (dry_run)
        argv[used++] = "--dry-run";
    bool syncs_here = !dry_run && data_sync_prefers_syncfs(data_directory);
    if (syncs_here)
        argv[used++] = "--no-sync";
    if (rewind->has_archive)
        argv[used++] = "--restore-target-wal";
    if (rewind->has_archive && programs_major(data_directory) >= CONFIG_FILE_MAJOR) {
        argv[used++] = "--config-file";
        argv[used] = config_file.text;
    }
    int failed =
        rewind_run_program(rewind, argv, (struct program){ .line = dry_run ? rewind_hear_dry_run : rewind_hear }, err);
    return failed || !syncs_here ? failed : data_sync_file_systems(data_directory, err);
}

static uint32_t rewind_number_behind(const char *text, const char *name)
{
    const char *at = strstr(text, name);
    return at ? (uint32_t)strtoul(at + strlen(name), NULL, 10) : 0;
}

/* A dry run that ends at a link has named the fork. Links are moved aside only once the directory is marked. The last
 * two texts are those of PostgreSQL 13. */
static bool rewind_met_link(const char *errors)
{
    return strstr(errors, "is of different type in source and target") || strstr(errors, "\" is not a regular file") ||
           strstr(errors, "\" is not a directory");
}

/*
 * A delayed standby may have received more than the new primary has, and not applied that yet. pg_rewind would find
 * nothing to do. The server has written its minimum recovery point when it was shut down: no page is newer.
 */
bool rewind_is_unapplied(struct lsn fork, const struct control *control)
{
    return control->state == CONTROL_SHUT_DOWN_IN_RECOVERY && control->minimum.at != 0 &&
           lsn_cmp(control->minimum, fork) <= 0 && control->backup_start.at == 0 && control->backup_end.at == 0;
}

/*
 * pg_rewind takes the server's timeline from pg_control. If the server has received later timelines without applying
 * them, pg_rewind names the end of that old timeline as the fork. The WAL up to the real fork has to stay, because the
 * primary may have removed it.
 */
static void rewind_find_later_fork(struct rewind *rewind)
{
    const char *data_directory = rewind->config->data_directory;
    const struct timeline newest = history_promoted(data_directory, rewind->shared_timeline);
    struct history history;

    if (rewind->what->twin != TWIN_NO || history_read(data_directory, newest, &history, NULL) < 0)
        return;
    /* The primary's current timeline is not among the rows of its history, and never counts as common here. */
    const struct fork fork = history_fork((struct lineage){ &history, newest, { 0 } },
                                          (struct lineage){ &rewind->what->source_history, { UINT32_MAX }, { 0 } });
    if (lsn_cmp(fork.at, rewind->fork_at) <= 0)
        return;
    rewind->fork_at = fork.at;
    rewind->shared_timeline = fork.timeline;
}

/* pg_rewind looks only at the WAL that a standby has applied. What it has received beyond the fork must go all the
 * same. */
static int rewind_not_required(struct rewind *rewind, struct err *err)
{
    struct control control;

    rewind->fork = REWIND_FORK_NONE;
    if (rewind->again) /* files are missing since the undo */
        return rewind_whole(rewind, err);
    if (rewind->wrote_checkpoint) /* the recovery in single-user mode has written WAL that no other server has */
        return err_set(err, ERR_REJOIN, "pg_rewind cannot tell this server's WAL from the primary's");
    int failed = control_read(rewind->config->data_directory, &control, err);
    if (!failed && rewind_is_unapplied(rewind->fork_at, &control)) {
        rewind->fork = REWIND_FORK_UNAPPLIED;
        rewind_find_later_fork(rewind);
    }
    return failed;
}

/*
 * A checkpoint in single-user mode gives the server WAL of its own, after which a standby cluster cannot promote it. So
 * it gets one only if its last checkpoint precedes the fork, which means that it has all WAL for the rewind.
 */
static bool rewind_checkpoint_may_help(const struct rewind *rewind)
{
    struct control control;

    return rewind->what->conf.upstream != UPSTREAM_SOURCE ||
           (control_read(rewind->config->data_directory, &control, NULL) == 0 &&
            lsn_cmp(control.checkpoint, rewind->what->fork) < 0);
}

int rewind_check_possible(struct rewind *rewind, struct err *err)
{
    if (rewind_run_pg_rewind(rewind, true, err) == 0 || rewind_met_link((const char *)rewind->said.bytes))
        return 0;
    return rewind_misses_wal(rewind) && rewind_checkpoint_may_help(rewind) ? 0 : rewind_describe_failure(rewind, err);
}

int rewind_find_fork(struct rewind *rewind, struct err *err)
{
    assert(rewind->fork == REWIND_FORK_UNKNOWN);
    int failed = rewind_run_pg_rewind(rewind, true, err);
    const char *said = (const char *)rewind->said.bytes;

    if (failed && !rewind->wrote_checkpoint && !rewind->again && strstr(said, "could not find previous WAL record") &&
        rewind_checkpoint_may_help(rewind)) {
        rewind->lacks_checkpoint = true;
        return 0;
    }
    if (failed && rewind->again && rewind_misses_wal(rewind))
        return rewind_whole(rewind, err);
    if (failed && !rewind_met_link(said))
        return rewind_describe_failure(rewind, err);
    rewind->fork_at = lsn_behind(said, "servers diverged at WAL location ");
    rewind->shared_timeline.no = rewind_number_behind(said, " on timeline ");
    if (history_leaves_before(&rewind->what->source_history, rewind->shared_timeline, rewind->fork_at) ||
        history_leaves_before(&rewind->task->order.history, rewind->shared_timeline, rewind->fork_at))
        return err_set(err, ERR_REJOIN,
                       "a restore to a point in time has parted the servers earlier than pg_rewind can see");
    if (strstr(said, "no rewind required"))
        return rewind_not_required(rewind, err);
    rewind->checkpoint_at = lsn_behind(said, "rewinding from last common checkpoint at ");
    const char *line = strstr(said, "rewinding from last common checkpoint");
    rewind->checkpoint_timeline.no = line ? rewind_number_behind(line, " on timeline ") : 0;
    rewind->copied_bytes = (uint64_t)rewind_number_behind(said, "need to copy") << 20;
    rewind->source_bytes = (uint64_t)rewind_number_behind(said, "total source directory size is") << 20;
    if (rewind->fork_at.at == 0)
        return err_set(err, ERR_REJOIN, "pg_rewind did not say where the histories part");
    rewind->fork = REWIND_FORK_FOUND;
    return rewind->again && !rewind_again_is_safe(rewind, rewind->fork_at) ? rewind_whole(rewind, err) : 0;
}

int rewind_copy(struct rewind *rewind, struct err *err)
{
    assert(rewind->fork == REWIND_FORK_FOUND && rewind->fork_at.at != 0);
    int failed = rewound_mark_fork(rewind->config->data_directory, rewind->fork_at, err);
    if (!failed && rewind_run_pg_rewind(rewind, false, &rewind->failure) < 0)
        (void)rewind_describe_failure(rewind, &rewind->failure);
    return failed; /* this node's files are put back in any case */
}
