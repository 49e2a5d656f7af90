/* reading.c - what root reads for the command. Each answer is about the user's own node, or tells only addresses. */
#include <fcntl.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/path_user.h"
#include "cli/host/neighbours.h"
#include "cli/host/system.h"
#include "cli/report/journal.h"
#include "cli/report/threads.h"
#include "cli/rights/apart.h"
#include "cli/rights/entry.h"
#include "cli/root/parts.h"
#include "pg/actions/prepare.h"

#define PASSWORDS_BYTES_MAX (1U << 20)
#define FIELD "*(@([!:\\\\]|\\\\?))" /* of a password file, in which a backslash protects a colon */

static int reading_describe_neighbour(void *context, struct buf *ret, struct err *err)
{
    (void)err;
    neighbours_describe(context, ret);
    return 0;
}

/* Reads the other cluster's files as that cluster's user. */
int root_neighbour(const struct root_call *call, struct err *err)
{
    const char *name = call->words[0];
    uid_t user = 0;

    if (host_cluster_check_name(name, NULL) < 0)
        return root_refuse(err);
    int failed = entry_find_user(host_cluster_config(name).text, NODE_USER_BY_SOCKET, &user, err);
    return failed ? failed : apart_run(user, reading_describe_neighbour, (void *)name, call->answer, err);
}

/* The kernel gives root the entries of a process that may have secrets, for example after a change of its user. */
static bool reading_is_users(const struct root_call *call, pid_t pid)
{
    struct stat entry;

    return pid > 0 && lstat(path_of("/proc/%d/environ", (int)pid).text, &entry) == 0 &&
           entry.st_uid == call->facts->user;
}

/* Checks before and after, because the process may run a privileged program meanwhile. */
int root_process(const struct root_call *call, struct err *err)
{
    pid_t pid = root_read_number(call->words[0]);
    const char *name = call->words[1];

    if (fnmatch("@(cwd|environ|fd/+([0-9]))", name, FNM_EXTMATCH) == 0 && reading_is_users(call, pid) &&
        system_process_read(pid, name, call->answer) && reading_is_users(call, pid))
        return 0;
    buf_release(call->answer);
    return root_refuse(err);
}

/* Returns the file that root's own libpq would use. */
static struct path reading_find_file(const char *variable, const char *usual)
{
    const char *named = getenv(variable);
    const char *home = getenv("HOME");

    return named ? path_of("%s", named) : path_of("%s/%s", home ? home : "/root", usual);
}

/* Passes on the lines for raftmgr's role or database. The passwords of other roles stay with root. */
int root_passwords(const struct root_call *call, struct err *err)
{
    static const char wanted[] = FIELD ":" FIELD ":@(" PREPARE_ROLE ":" FIELD "|" FIELD ":" PREPARE_ROLE "):*";
    const struct path path = reading_find_file("PGPASSFILE", ".pgpass");
    const struct path authority = reading_find_file("PGSSLROOTCERT", ".postgresql/root.crt");
    AUTO(buf) text = { 0 };

    if (strcmp(call->words[0], "root.crt") == 0)
        return path_user_find(authority.text) == 0 ? file_read(authority.text, call->answer, err) : root_refuse(err);
    if (path_user_find(path.text) != 0)
        return root_refuse(err); /* that user could have put a link there */
    int failed = file_read_text(path.text, PASSWORDS_BYTES_MAX, &text, err);
    for (char *rest = failed ? NULL : (char *)text.bytes, *line; (line = strsep(&rest, "\n"));)
        if (fnmatch(wanted, line, FNM_EXTMATCH) == 0)
            buf_print(call->answer, "%s\n", line);
    return failed;
}

int root_journal(const struct root_call *call, struct err *err)
{
    struct path unit;

    int failed = root_find_daemon_unit(call, &unit, err);
    return failed ? failed : journal_read(unit.text, call->answer, err);
}

int root_threads(const struct root_call *call, struct err *err)
{
    pid_t pid = root_read_number(call->words[0]);

    return root_user_has_process(call, pid) ? threads_read(pid, call->answer, err) : root_refuse(err);
}
