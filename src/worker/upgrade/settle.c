/* settle.c - the task SETTLE: what each node has left to do when the new version has a primary. */
#include "worker/upgrade/parts.h"

#include <stdlib.h>

#include "pg/connections/environment.h"
#include "pg/connections/programs.h"
#include "pg/files/generation_file.h"
#include "pg/files/settings_file.h"
#include "pg/files/wal.h"

#define HOOK_LIMIT "600s"

static int settle_run_hook(struct work *work, struct err *err)
{
    static struct generation_file generation;
    const char *const argv[] = { "timeout", "--kill-after=5s",           "--verbose", HOOK_LIMIT, "/bin/sh",
                                 "-c",      work->settings.post_upgrade, NULL };
    const char *data = work->config.data_directory;
    char bindir[PATH_SIZE];
    AUTO(environment) environment = { 0 };
    struct control control;

    int failed = generation_file_read(work->config.state_directory, &generation, err);
    if (!failed)
        failed = programs_find(work->config.bindir, data, bindir, err);
    if (failed)
        return failed;
    bool is_primary = control_read(data, &control, NULL) == 0 && control.state == CONTROL_IN_PRODUCTION;
    (void)setenv("RAFTMGR_NODE_ID", text_of("%" PRId32, work->config.node_id).text, 1);
    (void)setenv("RAFTMGR_NAME", work->config.node_name, 1);
    (void)setenv("RAFTMGR_ROLE", is_primary ? "primary" : "standby", 1);
    (void)setenv("RAFTMGR_OLD_MAJOR", generation.major_before ? text_of("%" PRIu64, generation.major_before).text : "",
                 1);
    (void)setenv("RAFTMGR_OLD_DATA_DIRECTORY", generation.data_before, 1);
    (void)setenv("RAFTMGR_NEW_MAJOR", text_of("%" PRIu32, work->order.wish.major).text, 1);
    (void)setenv("RAFTMGR_NEW_DATA_DIRECTORY", data, 1);
    (void)setenv("RAFTMGR_NEW_BINDIR", bindir, 1);
    work_progress("running post_upgrade");
    /* The hook may need the variables of the archive. */
    environment_of_program(&environment, settings_file_environment_path(&work->config).text);
    if (work_run(work,
                 &(struct program){ .argv = argv, .env = (const char *const *)environment.pairs, .discreet = true },
                 err) == 0)
        return 0;
    const struct err cause = *err;
    const char *words = strstr(cause.text, "failed: ");
    return err_set(err, ERR_COMMAND, "post_upgrade %s", words ? words : cause.text);
}

int upgrade_settle(struct work *work, struct err *err)
{
    int failed = upgrade_undo(work, err); /* it only drops its note by now */

    if (failed)
        return failed;
    int undropped = slots_drop_spare(work, err);
    failed = work->settings.post_upgrade[0] ? settle_run_hook(work, err) : 0;
    return failed ? failed : undropped;
}
