/*
 * detach_host.c - see detach_host.h.
 *
 * A raftmgrd that starts later must not vote in the old cluster with a part of what it knew. It refuses to start if
 * "member" is missing and the Raft log is there, so this file goes first.
 */
#include "cli/setup/detach_host.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/file.h"
#include "base/our_file.h"
#include "base/tree.h"
#include "cli/await.h"
#include "cli/rights/rights.h"
#include "cli/say.h"
#include "pg/files/unfinished.h"

#define CGROUP_BYTES_MAX 16384

int detach_check_standbys(const struct status *status, int32_t node_id, char *hint, struct err *err)
{
    if (!status_member_by_id(status, node_id)->is_primary)
        return 0;
    EACH (member, status->members) {
        if (!member->is_standby || !member->reachable || member->streaming)
            continue;
        (void)snprintf(hint, HINT_SIZE,
                       "wait until \"rmctl status\" shows it as running. If you give it up, stop raftmgrd there");
        return err_set(err, ERR_REFUSED, "standby \"%s\" does not stream: it needs raftmgr until then",
                       member->node_name);
    }
    return 0;
}

int detach_find_postmaster(const char *data_directory, pid_t *ret, struct err *err)
{
    AUTO(buf) text = { 0 };

    const struct path path = path_of("%s/postmaster.pid", data_directory);
    int failed = file_read_text(path.text, PATH_SIZE, &text, err);
    if (failed)
        return failed;
    *ret = (pid_t)strtol((const char *)text.bytes, NULL, 10);
    return *ret > 1 ? 0 : err_set(err, ERR_CORRUPT, "'%s' does not name a process", path.text);
}

bool detach_is_started_by_daemon(pid_t postmaster)
{
    AUTO(buf) text = { 0 };

    return file_read_text(path_of("/proc/%d/cgroup", (int)postmaster).text, CGROUP_BYTES_MAX, &text, NULL) == 0 &&
           (strstr((const char *)text.bytes, "/raftmgrd.service") || strstr((const char *)text.bytes, "/raftmgrd@"));
}

static bool detach_is_of_cluster(const void *ctx, const char *name)
{
    const struct our_file_row *row = our_file_find(OUR_IN_STATE, name);

    (void)ctx;
    return row ? row->leaving != LEAVING_NEVER : name[0] != '.';
}

int detach_forget_cluster(const char *state_directory, struct err *err)
{
    const struct path aside = our_file_numbered(OUR_FILE_DETACHED, state_directory, time(NULL));

    int failed = file_make_directory(aside.text, 0700, err);
    if (!failed)
        failed = file_rename(our_file_path(OUR_FILE_MEMBER, state_directory).text,
                             our_file_path(OUR_FILE_MEMBER, aside.text).text, FILE_SYNC | FILE_IF_THERE, err);
    if (!failed)
        failed = tree_move(state_directory, aside.text, 0, detach_is_of_cluster, NULL, err);
    if (!failed)
        say(SAY_NOTICE, "this node has left its cluster: the old state is in '%s'", aside.text);
    return failed;
}

void detach_set_config_aside(const char *config_path)
{
    const struct path aside = path_of("%s.detached", config_path);
    if (file_rename(config_path, aside.text, 0, NULL) == 0)
        say(SAY_NOTICE, "'%s' is renamed to '%s'", config_path, aside.text);
    else
        say(SAY_HINT, "remove '%s' before this node moves to raftmgr again", config_path);
}

int run_node_forget(struct cli *cli, struct err *err)
{
    struct pg_config config = { 0 };
    int failed = cli_load_settings(cli, err);

    if (!failed)
        failed = rights_check_owner(cli->settings.state_directory, err);
    if (!failed)
        failed = await_lock(cli, 0, err);
    if (failed)
        return failed;
    pg_config_take(&config, &cli->settings);
    data_directory_follow_links(config.data_directory);
    char what[UNFINISHED_WHAT_SIZE];
    struct token token;
    if (!cli->options.force && unfinished_read(&config, what, &token))
        return err_set(
            err, ERR_REFUSED,
            "only the state knows of an unfinished %s: clone first, or give --force if you have replaced the data",
            what);
    return detach_forget_cluster(cli->settings.state_directory, err);
}
