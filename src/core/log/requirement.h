/*
 * requirement.h - a durability requirement {S, k}: each acknowledged commit is on k directories of the set S (G3). How
 * requirements change: rules_requirements.c.
 */
#ifndef RAFTMGR_CORE_LOG_REQUIREMENT_H
#define RAFTMGR_CORE_LOG_REQUIREMENT_H

#include "core/types.h"

#define DIRECTORIES_MAX (2 * MEMBERS_MAX) /* of one requirement: a merged one may name retired directories too */

/* An acknowledged commit was on the disks of k of these directories (G3). */
struct requirement {
    uint64_t version;
    struct token token;
    uint32_t k;
    uint32_t count;
    struct directory_id directories[DIRECTORIES_MAX];
};

bool requirement_names(const struct requirement *requirement, struct directory_id directory);
/* Each directory that it names has an identity, and none is named twice. */
bool requirement_distinct(const struct requirement *requirement);
/* It is distinct, and k is at most the number of its directories. */
bool requirement_sound(const struct requirement *requirement);
/* Makes `into` {union of S, least k}. What it has no room for takes k down to 0, which promises nothing. */
void requirement_merge(struct requirement *into, const struct requirement *other);
/* Both have the same k and the same set, in any order. Both must be sound. */
bool requirement_same(const struct requirement *left, const struct requirement *right);

#endif
