/*
 * data_use.c - finds out whether a server in another container uses the data directory.
 *
 * The process in postmaster.pid cannot be seen from here, and the official image takes no lock. But Linux grants a
 * write lease only on a file that no other process has open, and the launchers of a server keep shared catalogs open.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>

#include "base/file.h"
#include "container/tasks.h"

static int data_use_check_file(const char *path, struct err *err)
{
    AUTO_FD fd = open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0 && errno == ENOENT)
        return 0;
    if (fd >= 0 && fcntl(fd, F_SETLEASE, F_WRLCK) == 0)
        return 0; /* the lease ends with the descriptor */
    if (errno == EAGAIN)
        return err_set(err, ERR_REFUSED, "another process has '%s' open", path);
    return err_set_errno(err, errno, "cannot find out whether another process has '%s' open", path);
}

int data_use_check(const struct container_node *node, struct err *err)
{
    static const char *const directories[] = { "global", "pg_wal" };
    int failed = 0;

    (void)signal(SIGIO, SIG_IGN); /* it reports that somebody opens a leased file */
    for (size_t i = 0; !failed && i < ARRAY_LEN(directories); i++)
        for (AUTO(folder) files = folder_of(path_in(node->data.text, directories[i]).text);
             !failed && folder_next(&files);)
            if (files.type == DT_REG)
                failed = data_use_check_file(files.path.text, err);
    return failed;
}
