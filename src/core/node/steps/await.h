/* await.h - what a standby waits for before it follows. */
#ifndef RAFTMGR_CORE_NODE_STEPS_AWAIT_H
#define RAFTMGR_CORE_NODE_STEPS_AWAIT_H

#include "core/node/state/turn.h"

/* Notes that the plan lacks an answer about its WAL. Returns false once it has waited for so long. */
bool node_awaits_answer(struct node_turn *turn, int64_t patience_us);
/* The primary has not confirmed this standby's last record yet, so the standby neither follows nor is rewound. */
bool node_awaits_comparison(struct node_turn *turn);
/* The elected node has not shown yet that its WAL is sound, so this standby does not connect to it. */
bool node_awaits_replay(struct node_turn *turn);

#endif
