/*
 * high_water_file.h - keeps the high-water mark (core/node/state/high_water.h) in the file "high-water" of the state
 * directory.
 *
 * The mark rises several times a second, so a thread writes it, and the daemon's loop never waits for that disk.
 */
#ifndef RAFTMGR_DAEMON_HIGH_WATER_FILE_H
#define RAFTMGR_DAEMON_HIGH_WATER_FILE_H

#include "base/err.h"
#include "core/node/state/high_water.h"

/* A file that is missing or damaged gives no mark. */
struct high_water high_water_file_read(const char *state_directory);
/* Writes the mark durably. */
int high_water_file_write(const char *state_directory, const struct high_water *mark, struct err *err);
/* Hands the mark to the thread. Fills *err with the result of the last write that has ended. */
void high_water_file_save(const char *state_directory, const struct high_water *mark, struct err *err);

#endif
