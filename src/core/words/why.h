/*
 * why.h - reasons of plans: why.def as numbers, names and texts.
 */
#ifndef RAFTMGR_WHY_H
#define RAFTMGR_WHY_H

enum why {
#define WHY(name, wait, text, meaning) WHY_##name,
#include "core/words/why.def"
    WHY_COUNT
};

const char *why_name(enum why why);    /* "PRIMARY_NO_LEASE" */
const char *why_text(enum why why);    /* "the primary's lease has ended: PostgreSQL is being stopped" */
const char *why_meaning(enum why why); /* what it means for an operator, in Markdown */

#endif
