/*
 * failure_note.h - tells the operator that this daemon cannot start, or that an earlier one has crashed.
 *
 * The service manager starts the daemon again within a second, so otherwise only the log would show either.
 */
#ifndef RAFTMGR_DAEMON_FAILURE_NOTE_H
#define RAFTMGR_DAEMON_FAILURE_NOTE_H

#include "core/settings/settings.h"
#include "member/manager.h"

/* Leaves the error for rmctl, unless another daemon serves this node. */
void failure_note_leave(const struct settings *settings, const struct err *err);
/* The daemon has started. Removes the last error, and notes a recent crash in this member's report. */
void failure_note_begin(const struct settings *settings, struct manager *manager);
/* Ends the note when the crash is no longer recent. */
void failure_note_turn(struct manager *manager);
/* The wall clock of the last crash or hang since the host's boot, or 0. */
int64_t failure_note_crashed_us(void);

#endif
