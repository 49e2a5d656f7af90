/* trust_choice.h - records that an operator trusts a witness, for the requests that take this choice. */
#ifndef RAFTMGR_CONTROL_TRUST_CHOICE_H
#define RAFTMGR_CONTROL_TRUST_CHOICE_H

#include "control/request.h"
#include "core/trust/witness_trust.h"

/* True: the agreed state has the choice, or lacks it if `trusted` is false. Otherwise the request waits or is refused.
 */
bool trust_choice_step(struct request *request, struct trust_choice choice, bool trusted);

#endif
