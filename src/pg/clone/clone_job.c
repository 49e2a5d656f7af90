/* clone_job.c - see clone_job.h. */
#include "pg/clone/clone_job.h"

#include "base/file.h"
#include "base/our_file.h"
#include "pg/connections/environment.h"
#include "pg/files/auto_conf.h"
#include "pg/files/foreign_copy.h"
#include "pg/files/preserve_files.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"
#include "pg/files/signal_files.h"
#include "pg/files/unfinished.h"
#include "pg/files/volume_stamps.h"
#include "pg/files/volumes.h"

static int clone_job_mark(struct clone_job *job, struct err *err)
{
    char what[UNFINISHED_WHAT_SIZE];
    struct token earlier;
    bool forgets = !job->saves_own && !unfinished_read(job->config, what, &earlier);

    int failed = forgets ? preserve_files_forget(job->config, job->token, err) : 0;
    return failed ? failed : preserve_files_begin(job->config, "clone", job->token, job->saves_own, &job->token, err);
}

static int clone_job_make_room(struct clone_job *job, struct err *err)
{
    const struct pg_config *config = job->config;
    int failed = job->unmarked ? 0 : clone_job_mark(job, err);

    if (!failed && unfinished_is_our_clone(config))
        failed = clone_places_discard(job->places, config, err);
    /* A command of the user's own goes on with what its last attempt has left. */
    if (failed || (clone_is_restore(&config->clone) && unfinished_has_place(config)))
        return failed;
    if (job->places->discard)
        failed = clone_places_give_up(job->places, err);
    return failed ? failed : clone_places_set_aside(job->places, job->suffix, &job->aside, err);
}

/* The directories that could not be renamed are empty only now. */
static int clone_job_begin(const struct clone_job *job, struct err *err)
{
    int failed = file_make_parents(job->config->data_directory, 0700, err); /* as pg_basebackup would */

    return failed || job->unmarked ? failed : clone_places_begin(job->places, job->config, job->token, err);
}

static int clone_job_copy(const struct clone_job *job, struct err *err)
{
    struct clone_command command;
    struct program program = job->program;
    AUTO(environment) environment = { 0 };

    int failed = clone_command_make(&command, job->options, err);
    if (failed)
        return failed;
    environment_of_program(&environment, job->options->environment_file);
    if (program.english)
        environment_put(&environment, "LC_ALL=C");
    if (command.environment[0])
        environment_put(&environment, command.environment);
    if (job->options->mark[0])
        environment_put(&environment, job->options->mark);
    program.argv = command.words.items;
    program.env = (const char *const *)environment.pairs;
    program.merged = true;
    if (program_run(&program, err) == 0)
        return 0;
    err->code = ERR_BACKUP;
    return -ERR_BACKUP;
}

/* Writes standby.signal, the settings file and the include line. Removes raftmgr's own files and settings that came
 * with the copy from the source. */
static int clone_job_make_standby(const struct pg_config *config, const struct pg_conf *conf, struct err *err)
{
    static const char *const foreign[] = { "raftmgr.pg_hba.conf", "promote" };
    uint64_t written;

    int failed = signal_files_make_standby(config->data_directory, err);
    for (size_t i = 0; i < ARRAY_LEN(foreign); i++) /* usually they do not exist */
        (void)file_drop(path_of("%s/%s", config->data_directory, foreign[i]).text, NULL);
    if (!failed)
        failed = settings_file_strip_auto_conf(config, err);
    if (!failed)
        failed = settings_file_write(config, conf, &written, err);
    data_directory_adapt_modes(config->data_directory);
    return failed;
}

static int clone_job_finish(struct clone_job *job, struct err *err)
{
    const struct pg_config *config = job->config;
    bool keeps_own = job->wants_own && !job->in_place && !job->unmarked;

    job->has_own_config =
        keeps_own && !settings_file_config_is_apart(config) && preserve_files_has_main_conf(config, job->token);
    int failed = job->in_place ? 0 : clone_places_install(job->places, config, err);
    if (!failed) /* the source's; that of this node comes back if a rewind has moved it aside */
        (void)file_drop(our_file_path(OUR_FILE_SERVER_LOG, config->data_directory).text, NULL);
    if (!failed && job->foreign) /* only raftmgrd names an upstream, and its cluster has parameters of its own */
        failed = foreign_copy_clean(config, job->conf.upstream == 0, err);
    /* The restore_command of the source's ALTER SYSTEM would win over the one in this node's raftmgr.conf. */
    if (!failed && !job->in_place && config->restore_command[0])
        failed =
            auto_conf_edit(config->data_directory, &(struct auto_conf_edit){ .matches = settings_text_owns_any }, err);
    if (!failed && keeps_own)
        failed = preserve_files_restore(config, job->token, err);
    if (!failed && !job->has_own_config)
        failed = job->configure(job->program.ctx, err);
    if (!failed)
        failed = clone_job_make_standby(config, &job->conf, err);
    if (!failed)
        failed = volume_stamps_forget(config->data_directory, err);
    if (!failed && !job->unmarked)
        (void)volumes_note(config, NULL); /* the daemon does so again while the server runs */
    return failed ? failed : clone_places_end(config, err);
}

/* Goes on to a stage, unless the job has failed. */
static int clone_job_enter(struct clone_job *job, int failed, enum clone_stage stage, struct err *err)
{
    assert(stage > job->stage);
    if (failed)
        return failed;
    job->stage = stage;
    return job->tell(job->program.ctx, stage, err);
}

/* From the old data to a copy that has passed its checks. */
static int clone_job_replace(struct clone_job *job, struct err *err)
{
    int failed = clone_job_make_room(job, err);

    if ((failed = clone_job_enter(job, failed, CLONE_REMOVES, err)) == 0)
        failed = clone_places_remove_remains(job->places, job->removes, err);
    if ((failed = clone_job_enter(job, failed, CLONE_MARKS, err)) == 0)
        failed = clone_job_begin(job, err);
    if ((failed = clone_job_enter(job, failed, CLONE_COPIES, err)) == 0)
        failed = job->judge(job->program.ctx, clone_job_copy(job, err), err);
    return failed;
}

int clone_job_run(struct clone_job *job, struct err *err)
{
    assert(job->stage == CLONE_MAKES_ROOM && !job->unfit && err);
    assert(strcmp(job->places->data_directory, job->config->data_directory) == 0);
    int failed = job->in_place ? 0 : clone_job_replace(job, err);
    if (!job->unfit) {
        failed = clone_job_enter(job, failed, CLONE_FINISHES, err);
        return failed ? failed : clone_job_finish(job, err);
    }
    assert(clone_is_restore(&job->options->how));
    failed = clone_job_enter(job, 0, CLONE_DROPS, err);
    if (!failed)
        failed = clone_places_discard(job->places, job->config, err);
    return failed ? failed : clone_places_remove_remains(job->places, job->removes, err);
}
