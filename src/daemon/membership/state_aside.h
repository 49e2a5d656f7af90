/*
 * state_aside.h - sets the state of a membership aside, so that the node can join again (`register --force`).
 *
 * The Raft log is in use while the daemon runs. So the wish is a file in the state directory, and the next start moves
 * the files into "left-TIME" there. Key, addresses and saved WAL stay.
 */
#ifndef RAFTMGR_DAEMON_STATE_ASIDE_H
#define RAFTMGR_DAEMON_STATE_ASIDE_H

#include "base/err.h"

/* The next start sets the Raft log aside; with_identity: the files "member" and "start" too. Durable. */
int state_aside_ask(const char *directory, bool with_identity, struct err *err);
/* At a start, with the directory locked. */
int state_aside_carry_out(const char *directory, struct err *err);
/* A start has ended; lost: it has found the log or the identity damaged. True: rmctl has asked for this node to join
 * again, so the next start sets them aside. */
bool state_aside_after_start(const char *directory, bool lost);

#endif
