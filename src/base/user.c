/* user.c - see user.h. */
#include "base/user.h"

#include <errno.h>
#include <grp.h>
#include <linux/capability.h>
#include <linux/keyctl.h>
#include <pwd.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define NO_GROUP 65534

/* The change of the IDs usually does this, but the caller's securebits can prevent it. */
static bool user_drop_capabilities(void)
{
    struct __user_cap_header_struct header = { .version = _LINUX_CAPABILITY_VERSION_3 };
    struct __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3] = { { 0 } };

    return prctl(PR_GET_KEEPCAPS, 0, 0, 0, 0) > 0 || syscall(SYS_capset, &header, none) == 0;
}

struct user_ids {
    uid_t user;
    gid_t group;
    const char *name; /* NULL: no further groups */
};

/* Without the last call, fs.suid_dumpable = 1 would let the user's other processes debug this one. */
static bool user_take_ids(const struct user_ids *ids)
{
    const uid_t user = ids->user;
    const gid_t group = ids->group;

    return (ids->name ? initgroups(ids->name, group) : setgroups(0, NULL)) == 0 &&
           setresgid(group, group, group) == 0 && setresuid(user, user, user) == 0 && user_drop_capabilities() &&
           prctl(PR_SET_DUMPABLE, 0, 0, 0, 0) == 0;
}

/* Leaves root's session keyring, which may hold tickets. Where the call is forbidden, nobody can read that. */
static bool user_leave_keyring(const struct user_ids *ids)
{
    (void)ids;
    return syscall(SYS_keyctl, KEYCTL_JOIN_SESSION_KEYRING, NULL) >= 0 || (errno != EDQUOT && errno != ENOMEM);
}

/*
 * systemd's SystemCallFilter kills a process for a forbidden call. So under such a filter, a child tries first. It
 * keeps root's IDs, because the user could otherwise kill it, and so make a command stay root.
 */
static bool user_step_is_fatal(bool (*step)(const struct user_ids *ids))
{
    pid_t child = prctl(PR_GET_SECCOMP, 0, 0, 0, 0) > 0 ? fork() : -1;
    int status = 0;

    if (child == 0) {
        (void)prctl(PR_SET_DUMPABLE, 0, 0, 0, 0);
        _exit(!step(&(struct user_ids){ (uid_t)-1, (gid_t)-1, NULL }));
    }
    return child > 0 && TEMP_FAILURE_RETRY(waitpid(child, &status, 0)) == child && WIFSIGNALED(status);
}

static int user_change(const struct user_ids *ids, struct err *err)
{
    assert(ids->user != 0);
    bool is_forbidden = user_step_is_fatal(user_take_ids);
    bool has_left = is_forbidden || user_step_is_fatal(user_leave_keyring) || user_leave_keyring(ids);

    errno = EPERM;
    if (is_forbidden || !user_take_ids(ids))
        return err_set_errno(err, errno, "could not become user %u", (unsigned)ids->user);
    /* In a user namespace, root has the small quota of keys of any user, and shares it with other containers. */
    if (!has_left && !user_leave_keyring(ids))
        return err_set_errno(err, errno, "could not leave root's keyring");
    return 0;
}

int user_become_in_group(uid_t user, gid_t group, struct err *err)
{
    const struct passwd *entry = getpwuid(user);

    if (entry && (setenv("HOME", entry->pw_dir, 1) < 0 || setenv("USER", entry->pw_name, 1) < 0 ||
                  setenv("LOGNAME", entry->pw_name, 1) < 0))
        return err_set_errno(err, errno, "could not set the environment of user %u", (unsigned)user);
    return user_change(&(struct user_ids){ user, group, entry ? entry->pw_name : NULL }, err);
}

int user_become(uid_t user, struct err *err)
{
    const struct passwd *entry = getpwuid(user);

    return user_become_in_group(user, entry ? entry->pw_gid : (gid_t)user, err);
}

int user_become_without_groups(uid_t user, struct err *err)
{
    return user_change(&(struct user_ids){ user, NO_GROUP, NULL }, err);
}
