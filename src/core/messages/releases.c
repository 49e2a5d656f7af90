/* releases.c - see releases.h. */
#include "core/messages/releases.h"

#include "core/log/cluster.h"

const struct release release_this = { FORMAT_OPERABLE, FORMAT_NEWEST, RAFTMGR_VERSION };

const struct known_release *releases_find(const struct releases *releases, uint64_t raft_id)
{
    for (uint32_t i = 0; i < MEMBERS_MAX; i++)
        if (releases->others[i].raft_id == raft_id && releases->others[i].release.format_max != 0)
            return &releases->others[i];
    return NULL;
}

/* The row of this member. A new one takes the place of a node that is no member. */
static struct known_release *releases_place(struct releases *releases, const struct cluster *cluster, uint64_t raft_id)
{
    struct known_release *unused = NULL;

    for (struct known_release *known = releases->others; known < releases->others + MEMBERS_MAX; known++) {
        if (known->raft_id == raft_id)
            return known;
        if (!unused && !cluster_member_by_raft(cluster, known->raft_id))
            unused = known;
    }
    if (unused)
        *unused = (struct known_release){ .raft_id = raft_id };
    return unused;
}

void releases_observe(struct releases *releases, const struct cluster *cluster, uint64_t raft_id, uint64_t start_no,
                      const struct release *release)
{
    struct known_release *known = releases_place(releases, cluster, raft_id);

    if (!known || start_no < known->start_no)
        return;
    if (start_no > known->start_no)
        *known = (struct known_release){ .raft_id = raft_id, .start_no = start_no };
    if (release)
        known->release = *release;
}

uint32_t releases_format_for(const struct releases *releases, const struct cluster *cluster, uint64_t raft_id)
{
    const struct known_release *known = releases_find(releases, raft_id);
    uint32_t format = known ? known->release.format_max : 0;

    if (format < cluster->format)
        format = cluster->format;
    if (format < FORMAT_OPERABLE)
        format = FORMAT_OPERABLE;
    return format < releases->own.format_max ? format : releases->own.format_max;
}

int release_refuse(const struct release *release, const char *what, uint32_t format, const char *detail,
                   struct err *err)
{
    if (format > release->format_max)
        return err_set(err, ERR_STALE,
                       "%s has format %" PRIu32 ", and this program is older (version %s, up to format %" PRIu32
                       "): upgrade this node to the version of the other members",
                       what, format, release->version, release->format_max);
    return err_set(err, ERR_STALE,
                   "%s is not valid in its format %" PRIu32 ", so no release of raftmgr has written it: go back to the "
                   "program that did, or move raft, member and start out of the state directory and register this "
                   "node with --force (%s)",
                   what, format, detail);
}
