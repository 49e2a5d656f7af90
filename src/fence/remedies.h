/* remedies.h - the parts of the module that keep a failover from harming sequences and logical replication. */
#ifndef RAFTMGR_FENCE_REMEDIES_H
#define RAFTMGR_FENCE_REMEDIES_H

#include <postgres.h>

#if PG_VERSION_NUM >= 190000
#define FENCE_SLOT_COUNT (max_replication_slots + max_repack_replication_slots)
#else
#define FENCE_SLOT_COUNT max_replication_slots
#endif

/* --- copies.c --- */

void fence_copies_begin(void);

/* --- sequence.c --- */

void fence_sequence_begin(void);

/*
 * Before a commit: makes it wait for the standbys if they lack a sequence value that it may have drawn.
 * has_changed: it has run a statement such as INSERT, which fills an identity column without calling nextval().
 */
void fence_sequence_secure(bool has_changed);

/* --- slots.c --- */

void fence_slots_begin(void);

/* Makes failover slots of those that should be. saves: this process may wait for the disk. A checkpoint saves too. */
void fence_slots_convert(bool saves);

/* --- subscriber.c --- */

/* Called at each commit. The worker of a subscription commits once before it connects to its publisher. */
void fence_subscriber_attach(void);

#endif
