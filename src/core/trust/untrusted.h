/* untrusted.h - what counts in the messages of an untrusted witness, and what it is not told (G10.2). */
#ifndef RAFTMGR_CORE_TRUST_UNTRUSTED_H
#define RAFTMGR_CORE_TRUST_UNTRUSTED_H

#include "core/log/cluster.h"
#include "core/messages/report.h"

/*
 * Copies what a voter without data can know. False: the message is an attempt at more, and ret_attempt names it for
 * people.
 */
bool untrusted_take(const struct member *sender, const struct message *message, struct message *ret_taken,
                    char ret_attempt[NAME_SIZE]);
/* Takes out the values of settings, and the digests by which they could be guessed. */
void untrusted_withhold(struct report *report);

#endif
