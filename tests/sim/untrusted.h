/*
 * untrusted.h - runs whose witnesses are untrusted. In half of them, these send what they may not.
 *
 * The messages meet the real rules. The part of src/consensus is a model, as in group.h: such a witness never asks for
 * votes, applies blanked entries, and hands the true ones back. Its votes and grants are honest.
 */
#ifndef RAFTMGR_TESTS_SIM_UNTRUSTED_H
#define RAFTMGR_TESTS_SIM_UNTRUSTED_H

#include "core/words/event.h"
#include "group.h"

bool untrusted_host(const struct host *host);
/* The invitation for this witness. False: it is being made. */
bool untrusted_invite(struct host *through, struct host *host, struct key *ret_permit);
/* Where an operator runs this command: an untrusted witness names the data nodes. */
struct host *untrusted_redirect(struct host *through, const struct command *command);
/* No admission is signed for it, so only a member that has its JOIN lets it in. */
bool untrusted_is_unknown(const struct host *host, const struct host *caller);
/* An entry or a snapshot of the world's store, as this host has it. Valid until the next call. */
struct cursor untrusted_read(const struct host *host, uint32_t at, uint32_t length, bool state);

/* Answers a request for a vote with the entries that the candidate lacks. */
void untrusted_hand_back(struct host *host, const struct raft_message *request);
/* The operator shares secrets, and the witnesses try something. */
void untrusted_moment(struct world *world);

/* The checker TRUST: this command has taken effect; this host has logged an event. */
void untrusted_check_command(const struct host *host, const struct command *command);
void untrusted_check_event(const struct host *host, enum event event);

#endif
