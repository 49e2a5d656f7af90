/* clone_job.c - see clone_job.h. */
#include "pg/clone/clone_job.h"

#include <unistd.h>

#include "base/file.h"
#include "base/path.h"
#include "pg/clone/clone.h"
#include "pg/files/preserve_files.h"
#include "pg/files/settings_file.h"
#include "pg/files/unfinished.h"

static int clone_job_mark(struct clone_job *job, struct err *err)
{
    char what[UNFINISHED_WHAT_SIZE];
    struct token earlier;
    bool forgets = !job->saves_own && !unfinished_read(job->config, what, &earlier);

    int failed = forgets ? preserve_files_forget(job->config, job->token, err) : 0;
    return failed ? failed : preserve_files_begin(job->config, "clone", job->token, job->saves_own, &job->token, err);
}

int clone_job_make_room(struct clone_job *job, const char *suffix, struct err *err)
{
    const struct pg_config *config = job->config;
    int failed = job->unmarked ? 0 : clone_job_mark(job, err);

    job->aside[0] = '\0';
    if (!failed && unfinished_is_our_clone(config))
        failed = clone_places_discard(job->places, config, err);
    /* A command of the user's own goes on with what its last attempt has left. */
    if (failed || (clone_is_restore(&config->clone) && unfinished_has_place(config)))
        return failed;
    if (job->places->discard)
        failed = clone_places_give_up(job->places, err);
    return failed ? failed : clone_places_set_aside(job->places, suffix, job->aside, err);
}

/* The directories that could not be renamed are empty only now. */
int clone_job_begin(const struct clone_job *job, struct err *err)
{
    int failed = file_make_parents(job->config->data_directory, 0700, err); /* as pg_basebackup would */

    return failed || job->unmarked ? failed : clone_places_begin(job->places, job->config, job->token, err);
}

int clone_job_end(struct clone_job *job, const struct pg_conf *conf, struct err *err)
{
    const struct pg_config *config = job->config;
    bool keeps_own = job->wants_own && !job->in_place && !job->unmarked;

    job->has_own_config =
        keeps_own && !settings_file_config_is_apart(config) && preserve_files_has_main_conf(config, job->token);
    int failed = job->in_place ? 0 : clone_places_install(job->places, config, err);
    if (!failed) /* the source's; that of this node comes back if a rewind has moved it aside */
        (void)unlink(path_of("%s/raftmgr-server.log", config->data_directory).text);
    if (!failed && keeps_own)
        failed = preserve_files_restore(config, job->token, err);
    if (!failed && !job->has_own_config)
        failed = job->configure(job->ctx, err);
    if (!failed)
        failed = clone_finish(config, conf, err);
    return failed ? failed : clone_places_end(config, err);
}
