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
#include <unistd.h>

/* The change of the IDs usually does this, but the caller's securebits can prevent it. */
static bool user_drop_capabilities(void)
{
    struct __user_cap_header_struct header = { .version = _LINUX_CAPABILITY_VERSION_3 };
    struct __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3] = { { 0 } };

    return prctl(PR_GET_KEEPCAPS, 0, 0, 0, 0) > 0 || syscall(SYS_capset, &header, none) == 0;
}

int user_become_in_group(uid_t user, gid_t group, struct err *err)
{
    const struct passwd *entry = getpwuid(user);

    assert(user != 0);
    if (entry && (setenv("HOME", entry->pw_dir, 1) < 0 || setenv("USER", entry->pw_name, 1) < 0 ||
                  setenv("LOGNAME", entry->pw_name, 1) < 0))
        return err_set_errno(err, errno, "could not set the environment of user %u", (unsigned)user);
    /* Leaves root's session keyring, which may hold tickets. Where the call is forbidden, nobody can read that. */
    if (syscall(SYS_keyctl, KEYCTL_JOIN_SESSION_KEYRING, NULL) < 0 && (errno == EDQUOT || errno == ENOMEM))
        return err_set_errno(err, errno, "could not leave root's keyring");
    /* Without the last call, fs.suid_dumpable = 1 would let the user's other processes debug this one. */
    if ((entry ? initgroups(entry->pw_name, group) : setgroups(0, NULL)) < 0 || setresgid(group, group, group) < 0 ||
        setresuid(user, user, user) < 0 || !user_drop_capabilities() || prctl(PR_SET_DUMPABLE, 0, 0, 0, 0) < 0)
        return err_set_errno(err, errno, "could not become user %u", (unsigned)user);
    return 0;
}

int user_become(uid_t user, struct err *err)
{
    const struct passwd *entry = getpwuid(user);

    return user_become_in_group(user, entry ? entry->pw_gid : (gid_t)user, err);
}
