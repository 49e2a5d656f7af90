/*
 * detach_host.c - see detach_host.h.
 *
 * A raftmgrd that starts later must not vote in the old cluster with a part of what it knew. It refuses to start if
 * "member" is missing and the Raft log is there, so this file goes first.
 */
#include "cli/setup/detach_host.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/file.h"
#include "cli/await.h"
#include "cli/host/system.h"
#include "cli/say.h"
#include "pg/files/unfinished.h"

#define ASIDE "detached-" /* and the time */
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
    char path[PATH_SIZE + 16];
    AUTO(buf) text = { 0 };

    (void)snprintf(path, sizeof path, "%s/postmaster.pid", data_directory);
    int failed = file_read_text(path, PATH_SIZE, &text, err);
    if (failed)
        return failed;
    *ret = (pid_t)strtol((const char *)text.bytes, NULL, 10);
    return *ret > 1 ? 0 : err_set(err, ERR_CORRUPT, "'%s' does not name a process", path);
}

bool detach_is_started_by_daemon(pid_t postmaster)
{
    char path[32];
    AUTO(buf) text = { 0 };

    (void)snprintf(path, sizeof path, "/proc/%d/cgroup", (int)postmaster);
    return file_read_text(path, CGROUP_BYTES_MAX, &text, NULL) == 0 &&
           (strstr((const char *)text.bytes, "/raftmgrd.service") || strstr((const char *)text.bytes, "/raftmgrd@"));
}

static int detach_move(const char *from, const char *to, const char *name, struct err *err)
{
    char old[PATH_SIZE + NAME_MAX + 2];
    char new[PATH_SIZE + NAME_MAX + 64];

    (void)snprintf(old, sizeof old, "%s/%s", from, name);
    (void)snprintf(new, sizeof new, "%s/%s", to, name);
    return rename(old, new) == 0 || errno == ENOENT ? 0 : err_set_errno(err, errno, "could not move '%s'", old);
}

/* raftmgr.conf may still have the paths from before an upgrade, and the old data may still be there. */
static bool detach_is_of_host(const char *name)
{
    return strcmp(name, "lock") == 0 || strcmp(name, "generation") == 0 || strcmp(name, "change") == 0 ||
           strncmp(name, ASIDE, strlen(ASIDE)) == 0;
}

int detach_forget_cluster(const char *state_directory, struct err *err)
{
    char aside[PATH_SIZE + 32];

    (void)snprintf(aside, sizeof aside, "%s/" ASIDE "%lld", state_directory, (long long)time(NULL));
    int failed = file_make_directory(aside, 0700, err);
    if (!failed)
        failed = detach_move(state_directory, aside, "member", err);
    if (!failed)
        failed = file_sync_dir(state_directory, err);
    DIR *files = failed ? NULL : opendir(state_directory);
    if (!files)
        return failed ? failed : err_set_errno(err, errno, "could not open '%s'", state_directory);
    for (const struct dirent *file = readdir(files); file && !failed; file = readdir(files))
        if (file->d_name[0] != '.' && !detach_is_of_host(file->d_name))
            failed = detach_move(state_directory, aside, file->d_name, err);
    (void)closedir(files);
    if (!failed)
        failed = file_sync_dir(state_directory, err);
    if (!failed)
        say(SAY_NOTICE, "this node has left its cluster: the old state is in '%s'", aside);
    return failed;
}

void detach_set_config_aside(const char *config_path)
{
    char aside[PATH_SIZE + 16];

    (void)snprintf(aside, sizeof aside, "%s.detached", config_path);
    if (rename(config_path, aside) == 0)
        say(SAY_NOTICE, "'%s' is renamed to '%s'", config_path, aside);
    else
        say(SAY_HINT, "remove '%s' before this node moves to raftmgr again", config_path);
}

int run_node_forget(struct cli *cli, struct err *err)
{
    struct pg_config config = { 0 };
    int failed = cli_load_settings(cli, err);

    if (!failed && geteuid() == 0)
        failed = system_become_owner(cli->settings.state_directory, err);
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
