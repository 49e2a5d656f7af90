/* upgrade_check.c - see upgrade_check.h. */
#include "daemon/upgrade_check.h"

#include "base/memory.h"
#include "base/our_file.h"
#include "consensus/consensus.h"
#include "core/leader/border.h"
#include "core/log/apply.h"
#include "core/log/codec.h"

#include <errno.h>
#include <unistd.h>

#define READINGS 3 /* a running daemon renames and removes segments */

struct upgrade_reading {
    struct cluster cluster;
    struct applied_entry applied;
    int failed;
    struct err err;
};

static void upgrade_check_take(void *ctx, const uint8_t *bytes, size_t length, bool state)
{
    struct upgrade_reading *reading = ctx;

    if (!reading->failed)
        reading->failed = state
                              ? cluster_decode(bytes, length, &reading->cluster, &reading->err)
                              : cluster_apply_entry(&reading->cluster, bytes, length, &reading->applied, &reading->err);
}

static int upgrade_check_read(const char *directory, struct upgrade_reading *reading, struct err *err)
{
    memset(reading, 0, sizeof *reading);
    int failed = consensus_peek(directory, upgrade_check_take, reading, &reading->err);
    if (failed || reading->failed)
        return err_set(err, ERR_CORRUPT, "could not read the Raft log in '%s': %s", directory, reading->err.text);
    return 0;
}

int upgrade_check_host(const struct settings *settings, struct err *err)
{
    const struct path directory = our_file_path(OUR_FILE_RAFT, settings->state_directory);
    char step[ERR_TEXT_MAX / 2];

    if (access(directory.text, R_OK | X_OK) < 0)
        return errno == ENOENT ? 0 : err_set_errno(err, errno, "could not read '%s'", directory.text);
    struct upgrade_reading *reading = memory_new(sizeof *reading);
    int failed = upgrade_check_read(directory.text, reading, err);
    for (int i = 1; failed && i < READINGS; i++)
        failed = upgrade_check_read(directory.text, reading, err);
    if (!failed && !border_is_prepared(&reading->cluster)) {
        border_describe_step(&reading->cluster, step, sizeof step);
        failed = err_set(err, ERR_REFUSED, "do not upgrade this host yet: %s", step);
    }
    free(reading);
    return failed;
}
