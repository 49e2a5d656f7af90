/* override.h - an operator who gives overrides while a failover waits, and their intended meaning: override.c. */
#ifndef RAFTMGR_TESTS_SIM_OVERRIDE_H
#define RAFTMGR_TESTS_SIM_OVERRIDE_H

#include "core/log/command.h"
#include "server.h"

struct host;

#define WORDS_MAX 64

/* The intended meaning of an override: override.c. */
struct meant {
    char text[16]; /* of the command, and unique */
    uint64_t token;
    uint32_t timeline; /* of the primary that was replaced */
    struct wal kept;
    int32_t keeper;      /* the node that had this WAL */
    uint32_t asked;      /* WRITE_OFF: hosts that the requirements still ask for; all that they hold is kept */
    bool undoes_restore; /* rmctl has warned of that */
};

struct override_said {
    uint32_t step, behind, said_count;
    int64_t next_us, waits_us;
    uint32_t meant_count;
    struct meant meant[WORDS_MAX];
    struct meant said[WORDS_MAX];
};

void override_moment(struct world *world);
/* An operator agrees to what the leader shows: WRITE_OFF of this member, or ACCEPT_LOSS, where it does not matter.
 * False, here and below: it is refused. */
bool words_say(struct host *leader, enum command_kind kind, const struct member *member);
/* An operator says that the host of the replaced primary is off. */
bool words_say_off(struct host *leader);
/* Such an override on any host; WRITE_OFF is for one of the missing members. */
bool override_give_up_data(struct host *host, enum command_kind kind);
void override_committed(struct world *world, const struct command *command); /* it has taken effect */
/* The newest override about data that took effect under this token; NULL: there is none. */
const struct meant *override_under(const struct world *world, uint64_t token);
/* An override has given this commit up. */
bool override_give_up(const struct world *world, struct wal commit);
/* A host that has this commit and that the override still asked for; NULL: there is none. */
const struct host *override_keep(const struct world *world, const struct meant *word, struct wal commit);
/* An earlier override has given the commit up for good: no host that it still asked for has the commit. */
bool override_gave_up_before(const struct world *world, const struct meant *word, struct wal commit);

#endif
