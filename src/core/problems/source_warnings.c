/* source_warnings.c - see source_warnings.h. */
#include "core/problems/source_warnings.h"

void source_list_warnings(const struct source_look *look, struct problems *problems)
{
    if (look->answer != ANSWER_GIVEN || !look->conninfo[0])
        return;
    if (look->counts_us)
        problems_add(problems, PROBLEM_SOURCE_COUNTS_US,
                     "synchronous_standby_names at the source matches this cluster, so its commits may wait for this "
                     "cluster or rely on it. List the source's own standbys there by name. With Patroni's "
                     "synchronous_mode_strict, bring one of them back");
    if (look->unlimited)
        problems_add(problems, PROBLEM_SOURCE_UNLIMITED,
                     "the source has no limit on the WAL that slots keep, so its disk fills while a node of this "
                     "cluster is down. Set max_slot_wal_keep_size there");
    if (!look->can_rewind)
        problems_add(problems, PROBLEM_SOURCE_NO_HINTS,
                     "the source has neither data checksums nor wal_log_hints, so a node that is ahead after its "
                     "failover needs a new clone. Set wal_log_hints = on there");
    if (look->adds_checksums)
        problems_add(problems, PROBLEM_CHECKSUMS_DIFFER,
                     "the source has data checksums and this node has none, so it needs a new clone instead of a "
                     "rewind if it is ahead after the source's failover. Enable them here with pg_checksums");
}
