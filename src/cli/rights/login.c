/* login.c - see login.h. */
#include "cli/rights/login.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/file.h"
#include "cli/rights/rights.h"

#define LINES_BYTES_MAX 65536

/* Keeps the lines in a file in memory, which lasts as long as this process. */
int login_prepare(const struct settings *settings, struct err *err)
{
    AUTO(buf) lines = { .max = LINES_BYTES_MAX };

    if (settings->node_kind == NODE_DATA)
        return rights_check_owner(settings->data_directory, err);
    if (geteuid() == 0 || root_ask(ROOT_PASSWORDS, NULL, NULL, &lines, NULL) < 0 || lines.length == 0)
        return 0;
    const struct path file = path_of("/proc/self/fd/%d", memfd_create("pgpass", MFD_CLOEXEC));
    int failed = file_set_mode(file.text, 0600, err);
    if (!failed)
        failed = file_write(file.text, lines.bytes, lines.length, 0, err);
    if (!failed)
        (void)setenv("PGPASSFILE", file.text, 1);
    return failed;
}
