/* versions.h - hosts run two releases, and an operator upgrades and downgrades them between the faults. */
#ifndef RAFTMGR_TESTS_SIM_VERSIONS_H
#define RAFTMGR_TESTS_SIM_VERSIONS_H

#include "core/log/command.h"
#include "core/messages/releases.h"
#include "core/messages/report.h"
#include "profile.h"
#include "unit/seeded.h"

#define VERSIONS_STARTS 1024

struct versions {
    struct rand rand;
    bool mixed;    /* the run begins with the older release; otherwise all hosts have this one */
    bool finishes; /* after the repairs, the operator upgrades the remaining hosts */
    int64_t next_at_us;
    bool older[HOSTS_MAX];   /* the release that is installed */
    bool stopped[HOSTS_MAX]; /* its daemon has met what it cannot read */
    uint32_t older_count;
    struct older_start {
        uint32_t epoch;
        uint64_t raft_id, start_no;
    } older_starts[VERSIONS_STARTS];
};

struct host;
struct world;

void versions_draw(struct world *world);
/* The program of the daemon that starts on this host now. */
struct release versions_start(struct host *host);
void versions_moment(struct world *world);
/* The daemon cannot read an entry or a snapshot. It does nothing more until the operator has upgraded it. */
void versions_stop(struct host *host, const char *error);
/* Gives the message as its receiver decodes it. False: it cannot. */
bool versions_carry(const struct host *to, struct message *message);
/* Checks an accepted command, and the format at the end of the run. */
void versions_committed(struct world *world, const struct command *command);
void versions_check_end(struct world *world);

#endif
