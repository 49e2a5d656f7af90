/*
 * claim.c - takes a server out of the distribution's unit, and gives it back.
 *
 * An upgrade of PostgreSQL's package stops its active units, which would be a failover. So the unit is stopped now,
 * with settings under which that ends no process. They lie in /run, and are removed at once.
 */
#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/text.h"
#include "cli/host/system.h"
#include "cli/host/units.h"
#include "cli/rights/apart.h"
#include "cli/root/parts.h"
#include "cli/say.h"

/* With PIDFile, systemd would remove the file by which Debian's tools know that the server runs. */
static const char harmless_stop[] =
    "[Service]\nExecStop=\nExecStopPost=\nPIDFile=\nKillMode=none\nRuntimeDirectoryPreserve=yes\n";

static int claim_stop_unit(const char *unit, struct err *err)
{
    char path[PATH_SIZE];

    const struct path directory = path_of("/run/systemd/system/%s.d", unit);
    (void)text_print(path, sizeof path, "%s/zz-raftmgr.conf", directory.text); /* the last one wins */
    int failed = file_make_directory(directory.text, 0755, err);
    if (!failed)
        failed = file_replace(path, harmless_stop, strlen(harmless_stop), 0644, err);
    if (!failed)
        failed = system_control("daemon-reload", NULL, err);
    if (!failed)
        failed = system_control("stop", unit, err);
    (void)file_drop(path, NULL);
    (void)file_drop_directory(directory.text, NULL);
    (void)system_control("daemon-reload", NULL, NULL);
    return failed;
}

static int claim_check_owner(const char *directory, uid_t user, struct err *err)
{
    struct stat found;

    if (stat(directory, &found) < 0)
        return errno == ENOENT ? 0 : err_set_errno(err, errno, "could not look at '%s'", directory);
    if (found.st_uid != user)
        return err_set(err, ERR_REFUSED, "'%s' does not belong to the node's user", directory);
    return 0;
}

static int claim_check_as_user(void *context, struct buf *ret, struct err *err)
{
    (void)ret;
    return claim_check_owner(context, geteuid(), err);
}

/* Refuses a directory that is not the user's, because its unit would be that of another user's server. */
static int claim_check_directory(const struct root_call *call, const char *directory, struct err *err)
{
    if (directory[0] != '/' || !text_is_line(directory))
        return root_refuse(err);
    /* Root looks itself where it can, because a path such as /proc/self means something else to another process. NFS
     * with root_squash may keep it out. */
    if (access(directory, F_OK) < 0 && errno == EACCES)
        return apart_run(call->facts->user, claim_check_as_user, (void *)directory, NULL, err);
    return claim_check_owner(directory, call->facts->user, err);
}

int root_claim(const struct root_call *call, struct err *err)
{
    const char *directory = call->words[0];
    uid_t user = call->facts->user;
    struct server_unit unit;

    int failed = claim_check_directory(call, directory, err);
    if (failed)
        return failed;
    bool active = units_find(directory, user, &unit) ? unit.active : units_find_around(directory, user, unit.name);
    if (unit.name[0])
        failed = root_check_unit(call, unit.name, err);
    if (!failed)
        failed = units_take(&unit, directory, err);
    if (!failed && active)
        failed = claim_stop_unit(unit.name, err);
    if (!failed)
        failed = units_protect(directory, user, err);
    if (!failed && active)
        say(SAY_INFO, "PostgreSQL keeps running outside of %s, so an upgrade of its package does not stop it",
            unit.name);
    return failed;
}

int root_give_back(const struct root_call *call, struct err *err)
{
    int failed = claim_check_directory(call, call->words[0], err);

    if (!failed)
        units_give_back(call->words[0], call->facts->user);
    return failed;
}
