/* protections.h - what the members tell each other about the logins to their servers (core/trust/protection.h). */
#ifndef RAFTMGR_MEMBER_PROTECTIONS_H
#define RAFTMGR_MEMBER_PROTECTIONS_H

#include "core/trust/protection.h"
#include "member/manager.h"

/* What to demand of this member's server from now on. */
[[nodiscard]] enum protection manager_judge_protection(const struct manager *manager, int32_t node_id,
                                                       enum protection recorded, int64_t now_us);

/* own: what this node's server offers, for its report. others: what this node demands, for its standby's settings. */
void manager_protections(struct manager *manager, enum protection own, const struct protections *others);

#endif
