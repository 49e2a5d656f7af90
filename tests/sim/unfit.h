/*
 * unfit.h - standbys that get another C library, lose a database, or hide their indexes from raftmgrd (G6.24).
 *
 * The model answers the look of core/problems/collations.h, and keeps its result as the state directory would. Nobody
 * rebuilds the indexes. The checker UNFIT judges each election by the model's own facts.
 */
#ifndef RAFTMGR_SIM_UNFIT_H
#define RAFTMGR_SIM_UNFIT_H

#include "core/problems/collations.h"
#include "core/problems/shortfalls.h"
#include "profile.h"
#include "unit/seeded.h"

struct host;

struct unfit_host {
    bool gets_library; /* at the next start of its server as a standby */
    bool has_library;
    bool is_opaque; /* its other library sorts as before, but raftmgrd cannot enter its database to see that */
    int64_t started_us, looks_at_us;
    struct collations collations;
    struct shortfalls shortfalls;
    struct traits traits;
};

struct unfit {
    bool on;
    bool
        accepted; /* a node with the other library has been elected, which makes its equals no worse than the primary */
    struct rand rand;
    int64_t waits_since_us;
    struct unfit_host hosts[HOSTS_MAX];
};

void unfit_draw(struct world *world);
void unfit_moment(struct world *world);
/* In place of daemon/keepers/fitness_keeper.c. */
void unfit_before_turn(struct host *host);
/* Call it before the command is applied to the reference. */
void unfit_check_command(struct world *world, const struct command *command);
bool unfit_has_any(const struct world *world);

#endif
