/* unfit.h - how an operator accepts a primary that may give wrong results (core/assess/fitness.h). */
#ifndef RAFTMGR_CONTROL_UNFIT_H
#define RAFTMGR_CONTROL_UNFIT_H

#include "control/confirm.h"
#include "control/request.h"

/* Tells the client what this node would get wrong. Does nothing if it is fit. The report may be NULL. */
void unfit_warn(struct request *request, const struct member *member, const struct report *report);
/* Adds that to the digest of a confirmation code, which stays the same for a fit node. */
uint64_t unfit_add_to_code(uint64_t sum, const struct report *report);
/* Makes the code that accepts this node and its present flaws, in place of the present primary. */
void unfit_make_code(const struct cluster *cluster, const struct report *report, char ret_code[CONFIRM_SIZE]);

#endif
