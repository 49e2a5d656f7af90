/* login.c - see login.h. */
#include "cli/rights/login.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/file.h"
#include "cli/rights/rights.h"

#define FILE_BYTES_MAX (1U << 20)

/* Keeps root's answer in a file in memory, which lasts as long as this process. */
static int login_borrow(const char *file, const char *variable, struct err *err)
{
    AUTO(buf) text = { .max = FILE_BYTES_MAX };

    if (root_ask(ROOT_PASSWORDS, ROOT_WORDS_OF(file), NULL, &text, NULL) < 0 || text.length == 0)
        return 0;
    const struct path path = path_of("/proc/self/fd/%d", memfd_create(file, MFD_CLOEXEC));
    int failed = file_set_mode(path.text, 0600, err);
    if (!failed)
        failed = file_write(path.text, text.bytes, text.length, 0, err);
    if (!failed)
        (void)setenv(variable, path.text, 1);
    return failed;
}

int login_prepare(const struct settings *settings, struct err *err)
{
    if (settings->node_kind == NODE_DATA)
        return rights_check_owner(settings->data_directory, err);
    if (rights_are_stuck())
        return err_set(err, ERR_REFUSED, "root cannot become the witness's user here: run rmctl as that user");
    int failed = geteuid() == 0 ? 0 : login_borrow("pgpass", "PGPASSFILE", err);
    return failed || geteuid() == 0 ? failed : login_borrow("root.crt", "PGSSLROOTCERT", err);
}
