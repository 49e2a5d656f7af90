/*
 * identity_keeper.h - records who this member is (pg/files/identity_file.h), and reports what raftmgr.conf says
 * instead.
 *
 * The Raft log is the authority. So a member that has joined under an earlier release gets the right record, even if
 * its raftmgr.conf is already wrong.
 */
#ifndef RAFTMGR_DAEMON_MEMBERSHIP_IDENTITY_KEEPER_H
#define RAFTMGR_DAEMON_MEMBERSHIP_IDENTITY_KEEPER_H

#include "daemon/membership/identity.h"
#include "member/manager.h"

/* Names the settings of this raftmgr.conf that are overridden, in the log and in status. */
void identity_keeper_report(const char *config_path, struct manager *manager);

/*
 * Returns whether this host has another member's state directory, as one that was made from its image, and says what it
 * waits for. Its daemon must not speak with that identity: the others would take it for the member at a new address.
 */
bool identity_keeper_finds_copy(const struct settings *settings, char ret_problem[TEXT_SIZE]);

/* Call it in each turn, before the member acts. It writes the record once the log knows this member. Returns true if
 * the daemon runs with another identity than the log's, and has to start again. */
bool identity_keeper_turn(const struct identity *identity, struct manager *manager, int64_t now_us);

/*
 * Removes the record, so that this host can join as the node that raftmgr.conf describes. The caller then executes the
 * daemon again, which writes no record. Any later start records the identity that the log has by then.
 */
int identity_keeper_give_up(const char *state_directory, struct err *err);
/* These pass that on to the next daemon. Call them before any thread is started, and just before it is executed. */
void identity_keeper_begin(void);
void identity_keeper_end(void);

#endif
