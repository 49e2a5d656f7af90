/*
 * rejoin.h - the setting `rejoin`: which nodes it leaves without a repair, and the operator who has them cloned.
 *
 * Both go by the model's data and WAL. A daemon that gives up a node which it could repair gets no help and no excuse.
 */
#ifndef RAFTMGR_TESTS_SIM_REJOIN_H
#define RAFTMGR_TESTS_SIM_REJOIN_H

#include "core/node/decide.h"

struct host;
struct world;

/* Gives most of the runs that would clone by themselves the default, and an operator. */
void rejoin_draw(struct world *world);
/* What the host's daemon runs with. */
enum rejoin rejoin_of(const struct host *host);
/* A node that needs a clone gets one in this run, by its daemon or by the operator. */
bool rejoin_gets_clones(const struct world *world);
/* The node needs a repair that `rejoin` does not allow. */
bool rejoin_is_stranded(const struct host *host);
/* `rmctl standby clone` on a member. False: it fails. */
bool rejoin_clone_by_hand(struct host *host);
/* The host is about to be registered, which needs a data directory. */
void rejoin_prepare_join(struct host *host);
/* A rewind or a clone has ended. */
void rejoin_note_copy(struct host *host);
void rejoin_moment(struct world *world);

#endif
