/* host.h - what happens on one host. struct host is in world.h. */
#ifndef RAFTMGR_TESTS_SIM_HOST_H
#define RAFTMGR_TESTS_SIM_HOST_H

#include "core/joining/admit.h"
#include "core/node/state/view.h"
#include "wal.h"

struct host;
struct moment;

/* host.c: the daemon, its ports, the guard */
void host_turn(struct host *host);
/* What its daemon answers to a connection of the caller, which has this raft id. */
struct admit_answer host_admit(const struct host *host, const struct host *caller, uint64_t raft_id, bool stream);
void host_daemon_start(struct host *host);
void host_daemon_crash(struct host *host);
void host_power_off(struct host *host);
/* Nothing runs on the host until then. PostgreSQL is the first to go on, and guard and daemon follow late_us later. */
void host_freeze(struct host *host, int64_t until_us, int64_t late_us);
/* Data directory and state directory are gone; when the host is up again its daemon asks to be admitted anew. */
void host_lose_disks(struct host *host);
/* The initial state of a host. */
void host_init(struct host *host, struct world *world, uint32_t index);
void host_look(struct host *host);
void host_moment(struct host *host, const struct moment *moment);
void guard_moment(struct host *host, const struct moment *moment);
void guard_order(struct host *host, enum guard_wish mode, int64_t kill_at_us, int64_t fast_us);
void guard_die(struct host *host);

/* The WAL in its data directory, mounted or not; and that which it has of the present generation. */
struct wal host_wal_on_disk(const struct host *host);
struct wal host_wal(const struct host *host);
/* After a boot its data directory is not mounted, and the data of another PostgreSQL system lies there. */
void host_other_system(struct host *host, bool comes_back);

#endif
