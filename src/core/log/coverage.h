/*
 * coverage.h - is every acknowledged commit on the data directories that have reported?
 *
 * The log holds a requirement {S, k}: each acknowledged commit is on k directories of the set S. Let R be the set of
 * directories that are fenced for good and have reported their end of WAL. Every acknowledged commit is in R if
 * |S \ R| < k. It is also in R if the replaced primary itself has reported, because it flushes before it acknowledges.
 *
 * During a change the log holds two requirements. Then R must meet {union of S, least k}, not each requirement alone.
 * The reason: walsenders read the new settings one by one. A walsender decides by its own copy of S whether it is
 * synchronous, and by its own copy of k how many of these are enough. So a member of the new S can complete the k of
 * the old requirement (R1 to R3, R23).
 *
 * If R meets the requirements, its most advanced directory holds every acknowledged commit. The most advanced one has
 * the greatest (timeline of the last record, LSN on disk). This order is valid for two reasons: each timeline number is
 * given out once (R9), and WAL that does not come from these promotions does not rank (cluster_owns_wal(), decision
 * 0013).
 */
#ifndef RAFTMGR_CORE_LOG_COVERAGE_H
#define RAFTMGR_CORE_LOG_COVERAGE_H

#include "core/log/cluster.h"

/* The directories in reported[] (R) meet the requirements. They always do if the replaced primary's own is in R. */
bool requirements_met(const struct cluster *cluster, const struct directory_id *reported, uint32_t reported_count);

/*
 * The requirement {S', k'} that ELECT puts in place of the old ones. S' has all directories that the old requirements
 * name, and the old primary's, less the winner's. k' is at most the least k. Unless durability is strict, k' is also at
 * most the number of directories that answer (`answering`, without the winner's).
 */
void elect_requirement(const struct cluster *cluster, struct directory_id winner, const struct directory_id *answering,
                       uint32_t answering_count, struct requirement *ret_requirement);

/* This requirement protects all acknowledged commits, as ELECT must (R31). cluster_check() checks that it is sound. */
bool elect_requirement_allowed(const struct cluster *cluster, struct directory_id winner,
                               const struct requirement *requirement);

/* From format 5 on: this directory has won the last election, and now ends before the position that it had then. */
bool elect_falls_short(const struct cluster *cluster, struct directory_id directory, struct wal_point end);

/*
 * The open failover may need the data of this member, so it may join again after it has lost its Raft log. Its vote
 * ends with that, which may happen once in a failover, and only after the old lease has ended (R11).
 */
bool cluster_readmits_in_failover(const struct cluster *cluster, const struct member *member);

#endif
