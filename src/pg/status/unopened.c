/* unopened.c - see unopened.h. */
#include "pg/status/unopened.h"

#include "base/clock.h"
#include "pg/connections/postmaster.h"
#include "pg/files/signal_files.h"

#define UNOPENED_US INT64_C(1000000) /* an ordinary standby opens within milliseconds after it is consistent */

/* The server wants more WAL than pg_wal has: it streams, or it has no upstream and its startup process sleeps. */
static bool unopened_has_read_all(const struct probe *probe, const struct control *control)
{
    const pid_t postmaster = probe->postmaster.pid;

    if (control->state == CONTROL_ARCHIVE_RECOVERY && postmaster_signal_receivers(postmaster, 0) > 0)
        return true;
    return probe->status.conf.upstream == 0 && postmaster_startup_sleeps(postmaster);
}

bool unopened_observe(struct probe *probe, const struct control *control)
{
    struct postmaster_process *postmaster = &probe->postmaster;
    const int64_t now_us = clock_boot_us();
    /* A standby that cannot read its checkpoint record has not written the control file yet. */
    const bool standby =
        control->state == CONTROL_ARCHIVE_RECOVERY || control->state == CONTROL_SHUT_DOWN_IN_RECOVERY ||
        (control->state == CONTROL_SHUT_DOWN && signal_files_has_standby(probe->config->data_directory));

    if (!standby || control->backup_start.at != 0 || probe->status.needs_wal)
        return false;
    if (postmaster->unopened)
        return true;
    if (!unopened_has_read_all(probe, control))
        postmaster->read_all_us = 0;
    else if (postmaster->read_all_us == 0)
        postmaster->read_all_us = now_us;
    else
        postmaster->unopened = now_us - postmaster->read_all_us >= UNOPENED_US;
    return postmaster->unopened;
}
