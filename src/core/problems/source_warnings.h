/* source_warnings.h - the warnings about a source's settings, which status, the clone and `cluster follow` share. */
#ifndef RAFTMGR_CORE_PROBLEMS_SOURCE_WARNINGS_H
#define RAFTMGR_CORE_PROBLEMS_SOURCE_WARNINGS_H

#include "core/problems/problems.h"
#include "core/wal/source.h"

/* Warns of the source's settings by which following could harm it, or could fail later. */
void source_list_warnings(const struct source_look *look, struct problems *problems);

#endif
