/*
 * takeover.h - the way back after a forced promotion (core/joining/returning.h): the requests of the nodes that were
 * left behind, and an operator who runs `rmctl member take-back`. Runs without it let each node join by `register
 * --force`.
 */
#ifndef RAFTMGR_TESTS_SIM_TAKEOVER_H
#define RAFTMGR_TESTS_SIM_TAKEOVER_H

#include "base/base.h"

struct host;
struct world;

bool takeover_is_played(const struct world *world);
/* This removed host needs no `register --force`. */
bool takeover_awaits(const struct host *host);
/* It asks, if a later epoch calls it. True: the Raft leader admits it. */
bool takeover_ask(struct host *host);
/* `rmctl member take-back` on this host, and again with its code. False: no host waits. */
bool takeover_take_back(struct host *through);
void takeover_moment(struct world *world);

#endif
