/*
 * witness_trust.h - which witnesses an operator has chosen to trust. Each other one joins as an untrusted member.
 *
 * The choices are one row of the shared parameters, which no server gets. It is a list with commas: the node id of a
 * member, "+NAME" for a witness that has yet to join, and "#ID" for an invitation that admits trusted witnesses.
 */
#ifndef RAFTMGR_CORE_TRUST_WITNESS_TRUST_H
#define RAFTMGR_CORE_TRUST_WITNESS_TRUST_H

#include "base/err.h"
#include "core/log/command.h"

#define WITNESS_TRUST_PARAMETER SHARED_OWN_PREFIX "trusted_witnesses"

/* One of the three is set. */
struct trust_choice {
    int32_t node_id;
    const char *name;
    const struct key *invitation;
};

bool trust_is_listed(const struct cluster *cluster, struct trust_choice choice);
/* This member is a trusted witness that stays in the cluster. NULL is none. */
bool trust_is_held(const struct member *member);
/* It is one, and an operator has said so. */
bool trust_is_chosen(const struct cluster *cluster, const struct member *member);
/* An operator has chosen to trust the witness that asks for this admission. */
bool trust_awaits(const struct cluster *cluster, const struct command_join *join);

/* The command that lists a choice, or takes it back. It also drops the choices that have ended. ERR_REFUSED. */
int trust_make_command(const struct cluster *cluster, struct trust_choice choice, bool trusted, struct command *ret,
                       struct err *err);
/* The command that follows this JOIN, and moves the choice to the member. False: none is needed. */
bool trust_follow_join(const struct cluster *cluster, const struct command_join *join, struct command *ret);

#endif
