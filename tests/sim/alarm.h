/*
 * alarm.h - the checker ALARM, of the second line of defence (G3.16).
 *
 * Without a planted bug no node may say that it keeps lost commits: it would stay away for nothing. Where a planted
 * bug makes an election lose a commit, the run goes on without faults. In the end a node must still have that commit,
 * and must have said so.
 */
#ifndef RAFTMGR_TESTS_SIM_ALARM_H
#define RAFTMGR_TESTS_SIM_ALARM_H

#include "core/words/event.h"
#include "wal.h"

struct host;
struct pg_status;

struct alarm {
    struct wal lost;     /* the commit that G3 has missed on a new primary; end 0: none */
    bool aftermath;      /* the run goes on after that, and only this checker reports */
    uint32_t raised;     /* the hosts that have said so, by bit */
    struct wal shown[2]; /* the last acknowledged commit at the primary's newest status query, and at the one before */
    bool set_back;       /* a standby has lost that commit */
};

void alarm_check_event(const struct host *host, enum event event);
/* G3 is about to fail, since the new primary lacks this commit. */
void alarm_note_loss(struct world *world, struct wal commit);
/* Notes which commits a primary has acknowledged before this status query. */
void alarm_note_status(const struct host *host, const struct pg_status *seen);
/*
 * Once in a run, a fenced standby loses a commit that the primary's daemon could know of, and its high-water mark.
 * The primary's host loses power, so it has the last copy and remembers only what is on its disk.
 */
void alarm_set_standby_back(struct host *host);
/* After the end of a run. If all is well, the run stays failed for G3. */
void alarm_check_aftermath(struct world *world);

#endif
