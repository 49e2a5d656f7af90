/* damage.h - descriptions of damaged WAL, for people. */
#ifndef RAFTMGR_CORE_NODE_FACTS_DAMAGE_H
#define RAFTMGR_CORE_NODE_FACTS_DAMAGE_H

#include "core/node/state/view.h"

/* Says how the WAL is damaged, for people. Returns false if no damage is known. */
bool high_water_describe(const struct node_view *view, char ret_text[TEXT_SIZE]);
/* Says how the WAL of the running primary is damaged, for people. Returns false if no damage is known. */
bool comparison_describe(const struct node_view *view, char ret_text[TEXT_SIZE]);

#endif
