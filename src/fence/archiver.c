/*
 * archiver.c - a primary without a lease archives nothing (G1.13).
 *
 * Another node may have been promoted. Later WAL of this server would then form a second history in the archive.
 * PostgreSQL has no hook in the archiver, but the archiver handles a pending SIGHUP before each file. So the guard
 * sends it that signal when the lease ends, and it waits here, inside the reload. This works with archive_command and
 * archive_library alike, changes no setting, and needs no other process to end the wait.
 */
#include "fence/parts.h"

#include <miscadmin.h>
#include <storage/ipc.h>

void fence_archiver_await_lease(void)
{
    int64 since_us = fence_now_us();

    while (MyBackendType == B_ARCHIVER && fence_lease_is_awaited()) {
        /* A shutdown waits for the archiver. The files stay marked as ready for the next start. */
        if (!fence_postmaster_lives() || fence_server_shuts_down())
            proc_exit(0);
        fence_lease_sleep(since_us);
    }
}
