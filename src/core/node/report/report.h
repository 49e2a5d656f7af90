/* report.h - what a node tells the other members, and people. No rule depends on this folder. */
#ifndef RAFTMGR_CORE_NODE_REPORT_REPORT_H
#define RAFTMGR_CORE_NODE_REPORT_REPORT_H

#include "core/node/report/no_stream.h"
#include "core/node/report/waiting.h"
#include "core/node/report/wal_report.h"

/* --- keeping.c --- */
/* Lists the warning against a restart, and the damaged source of the last clone. */
void keeping_list_problems(const struct node_view *view, const struct cluster *cluster, struct problems *problems);

/* --- logical_problems.c --- */
void logical_list_problems(const struct cluster *cluster, const struct node_view *view, struct problems *problems);
/* Completes the report of any server with the facts that depend on the member's memory. */
void logical_report(const struct node_view *view, struct wal_report *report);

/* --- service.c --- */
/* One problem for each hindrance that no other one explains. */
void service_list_problems(const struct node_view *view, const struct cluster *cluster, struct problems *problems);

/* --- source.c --- */
void source_make_report(const struct node_view *view, const struct cluster *cluster, enum source_state state,
                        int64_t now_us, struct source_report *ret);

#endif
