/* state_aside.c - see state_aside.h. The file holds "log" or "all"; rmctl's is empty. */
#include "daemon/membership/state_aside.h"

#include <errno.h>
#include <time.h>

#include "base/file.h"
#include "core/control_protocol.h"
#include "core/types.h"

#define ASIDE_PATH_SIZE (PATH_SIZE + 64)
#define WISH_BYTES_MAX 16

static const char *state_aside_path(const char *directory, char *path)
{
    (void)snprintf(path, ASIDE_PATH_SIZE, "%s/" JOIN_ANEW_FILE, directory);
    return path;
}

int state_aside_ask(const char *directory, bool with_identity, struct err *err)
{
    char path[ASIDE_PATH_SIZE];

    return file_replace(state_aside_path(directory, path), with_identity ? "all" : "log", strlen("all"), 0600, err);
}

int state_aside_carry_out(const char *directory, struct err *err)
{
    static const char *const names[] = { "raft", "member", "start" };
    char path[ASIDE_PATH_SIZE];
    char aside[ASIDE_PATH_SIZE];
    char new[ASIDE_PATH_SIZE + 16];
    AUTO(buf) wish = { 0 };

    if (file_read_text(state_aside_path(directory, path), WISH_BYTES_MAX, &wish, NULL) < 0 || !wish.bytes[0])
        return 0;
    size_t count = strcmp((const char *)wish.bytes, "all") == 0 ? ARRAY_LEN(names) : 1;
    long long number = time(NULL);
    do
        (void)snprintf(aside, sizeof aside, "%s/left-%lld", directory, number++);
    while (file_exists(aside));
    int failed = file_make_directory(aside, 0700, err);
    for (size_t i = 0; i < count && !failed; i++) {
        (void)snprintf(path, sizeof path, "%s/%s", directory, names[i]);
        (void)snprintf(new, sizeof new, "%s/%s", aside, names[i]);
        if (rename(path, new) < 0 && errno != ENOENT)
            failed = err_set_errno(err, errno, "could not move '%s'", path);
    }
    if (!failed)
        failed = file_sync_dir(directory, err);
    return failed ? failed : file_remove(state_aside_path(directory, path), err);
}

bool state_aside_after_start(const char *directory, bool lost)
{
    char path[ASIDE_PATH_SIZE];

    if (!file_exists(state_aside_path(directory, path)))
        return false;
    if (!lost)
        (void)file_remove(path, NULL);
    return lost && state_aside_ask(directory, true, NULL) == 0;
}
