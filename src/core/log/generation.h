/* generation.h - lookups in the agreed state about a change and the generation that it makes. See change.h. */
#ifndef RAFTMGR_CORE_LOG_GENERATION_H
#define RAFTMGR_CORE_LOG_GENERATION_H

#include "core/log/cluster.h"
#include "core/wal/wal_held.h"

/* The identity that this member's candidate gets when the change with this `at` is committed. */
struct directory_id change_directory(const struct cluster *cluster, uint64_t change_at, const struct member *member);
/* COMMIT waits for this member's candidate. A delayed standby builds that of an upgrade later. */
bool change_needs(const struct cluster *cluster, const struct member *member);
/* A member that takes part, and has not come so far yet; NULL: none. */
const struct member *change_find_unchecked(const struct cluster *cluster);
const struct member *change_find_unbuilt(const struct cluster *cluster);
uint32_t change_count_parts(const struct cluster *cluster);
/* A change has taken this member's data directory out of service, until the member reports the end of a task. */
bool change_has_data_of(const struct cluster *cluster, const struct member *member);
/* A drill, or the dry run of a restore. Only the maker takes part, and it ends with FETCH. */
bool change_only_tries(const struct cluster *cluster, const struct change_wish *wish);
/* This order calls such a change off: nobody has to wait for a drill. */
bool change_gives_way(const struct cluster *cluster, const struct change_wish *wish);
/* What the restored copy lacks, or may lack, up to the end of that line. NULL: nothing. */
const char *change_shortfall(const struct change *change);
/* The change waits for `--commit`. */
bool change_is_held(const struct cluster *cluster);
/* The open switchover only stops the primary, for SEAL. */
bool change_stops_primary(const struct cluster *cluster);
/* The node that the waiting election prefers, because a change has ended; 0: it is another election. */
int32_t change_prefers(const struct cluster *cluster);

/* The present generation, as a later restore will see it. */
struct past_branch generation_branch(const struct cluster *cluster);
/* This WAL is of an earlier generation, and goes beyond the base. It must never rank (G9.5). */
bool generation_disowns(const struct cluster *cluster, const struct member *member, struct wal_point end);
/*
 * The present generation comes from a restore, and the data in this directory of the member is from before it. So may
 * be data whose timeline is not known. Unlike generation_disowns(), this holds also where `wal` shows too little.
 */
bool generation_gave_up(const struct cluster *cluster, const struct member *member, struct directory_id directory,
                        const struct history *history, struct wal_held wal);
/* The member's directory is its candidate, and its WAL, which ends on this timeline, has none of the generation yet. */
bool generation_awaits_timeline(const struct cluster *cluster, const struct member *member, struct timeline own);
/* The elected node begins the first timeline of the generation. The numbers that it skips are of earlier ones. */
bool generation_begins(const struct cluster *cluster);
/* Returns whether the present token is the first one after the upgrade of the primary that had `token`. */
bool generation_upgrades(const struct cluster *cluster, struct token token);

#endif
