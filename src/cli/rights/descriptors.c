/* descriptors.c - see descriptors.h. */
#include "cli/rights/descriptors.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/path.h"

/* A device is /dev/null, or a terminal, which terminal.h replaces. */
static bool descriptors_input_has_data(void)
{
    struct stat found;

    return fstat(STDIN_FILENO, &found) == 0 && !S_ISCHR(found.st_mode);
}

int descriptors_hide(struct err *err)
{
    bool has_any = descriptors_input_has_data();

    /* A descriptor of ours must not get the number of a standard stream that the caller has closed. */
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
        if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", fd == STDIN_FILENO ? O_WRONLY : O_RDONLY) < 0)
            return err_set_errno(err, errno, "could not open /dev/null");
    AUTO(folder) descriptors = folder_of("/proc/self/fd");
    if (!descriptors.handle)
        return 1;
    while (folder_next(&descriptors)) {
        int fd = (int)strtol(descriptors.name, NULL, 10);
        if (fd > STDERR_FILENO && fd != dirfd(descriptors.handle) && fcntl(fd, F_SETFD, FD_CLOEXEC) == 0)
            has_any = true;
    }
    return has_any;
}

void descriptors_withhold_input(void)
{
    if (!descriptors_input_has_data())
        return;
    AUTO_FD null = open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (null < 0 || dup2(null, STDIN_FILENO) < 0)
        (void)close(STDIN_FILENO);
}

bool descriptors_have_path(const char *path)
{
    return path_is_within(path, "/dev/fd") || path_is_within(path, "/proc/self/fd") || strcmp(path, "/dev/stdin") == 0;
}
