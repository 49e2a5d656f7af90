/*
 * reader.h - readers with open connections. Each server that becomes writable has one, who stays connected for as long
 * as its backend lives. No route, address or refused login keeps such a client away.
 *
 * A read is stale if it misses a commit that a successor has acknowledged. Earlier reads cannot be, so they are not
 * played: the reader begins at that acknowledgement. A frozen host answers the waiting query first when it thaws.
 */
#ifndef RAFTMGR_TESTS_SIM_READER_H
#define RAFTMGR_TESTS_SIM_READER_H

#include "agenda.h"
#include "server.h"

/* The present primary has acknowledged this commit. */
void reader_note_commit(const struct host *primary, struct wal commit);
void reader_read(struct host *host, const struct moment *moment);

#endif
