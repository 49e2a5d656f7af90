/* keeping.h - a node asks last_copy_find() about its own data, and returns to that data after a failed clone (G3.25).
 */
#ifndef RAFTMGR_CORE_NODE_KEEPING_H
#define RAFTMGR_CORE_NODE_KEEPING_H

#include "core/assess/last_copy.h"

/* A clone has failed on a damaged page of its source. Another copy would fail in the same way. */
struct damaged_source {
    struct token under; /* 0: there was none */
    int64_t at_us;
    char text[TEXT_SIZE];
};

struct node_turn;
struct node_view;

/* Returns whether there is evidence against giving this up, which no operator has overruled by ordering a rebuild. */
bool node_is_last_copy(const struct node_turn *turn, enum give_up what);
/* Returns true, and says why, if the node must not begin this rewind or clone by itself. */
bool node_refuses_copy(struct node_turn *turn, enum act_kind kind);
/* Plans the return to the data that an unfinished clone has set aside, if that clone will not be completed. */
void node_take_data_back(struct node_turn *turn);

/* Part of node_observe_result(). */
void keeping_observe_result(struct node_view *view, const struct pg_result *result, int64_t now_us);
/* Lists the warning against a restart, and the damaged source of the last clone. */
void keeping_list_problems(const struct node_view *view, const struct cluster *cluster, struct problems *problems);

#endif
