/*
 * alarm.h - the checker ALARM, of the second line of defence (G3.16).
 *
 * Without a planted bug no node may say that it keeps lost commits: it would stay away for nothing. Where a planted
 * bug makes an election lose a commit, the run goes on without faults. In the end a node must still have that commit,
 * and must have said so.
 */
#ifndef RAFTMGR_TESTS_SIM_ALARM_H
#define RAFTMGR_TESTS_SIM_ALARM_H

#include "core/event.h"
#include "wal.h"

struct host;

struct alarm {
    struct wal lost; /* the commit that G3 has missed on a new primary; end 0: none */
    bool aftermath;  /* the run goes on after that, and only this checker reports */
    uint32_t raised; /* the hosts that have said so, by bit */
};

void alarm_check_event(const struct host *host, enum event event);
/* G3 is about to fail, since the new primary lacks this commit. */
void alarm_note_loss(struct world *world, struct wal commit);
/* After the end of a run. If all is well, the run stays failed for G3. */
void alarm_check_aftermath(struct world *world);

#endif
