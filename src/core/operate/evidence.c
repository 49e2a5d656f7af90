/* evidence.c - see evidence.h. */
#include "core/operate/evidence.h"

#define SERVES_NO_STANDBY (HINDERED(DISK) | HINDERED(NETWORK) | HINDERED(SESSION) | HINDERED(STALL))

bool evidence_is_heard(const struct sight *sight, const struct member *member)
{
    for (uint32_t i = 0; i < sight->cluster->member_count; i++) {
        const struct report *report = sight_recent(sight, &sight->cluster->members[i]);
        if (!report)
            continue;
        const struct contact_row row = contact_report_find(&report->contact, member->node_id);
        if (report->node_id == member->node_id || (row.node_id != 0 && !row.silent))
            return true;
    }
    return false;
}

const char *evidence_is_current(const struct sight *sight, const struct member *reporter)
{
    const struct report *report = sight_recent(sight, reporter);

    if (report && report->contact.held_up)
        return "its raftmgrd no longer waits for a disk";
    return report && report->token.no < sight->cluster->token.no ? "the node has learned of the last failover" : NULL;
}

/* Returns NULL unless a new replication connection from the standby to that node is known to fail. */
static const char *evidence_reaches(const struct sight *sight, const struct report *own, const struct member *upstream)
{
    const struct report *above = sight_recent(sight, upstream);
    const bool is_primary = upstream && upstream->node_id == sight->cluster->primary.node_id;

    if (!upstream || cluster_follows(sight->cluster))
        return NULL;
    if (!above || (above->pg_state != PG_PRIMARY && above->pg_state != PG_STANDBY) || above->contact.held_up ||
        above->trouble == TROUBLE_HUNG || above->service.hindered & SERVES_NO_STANDBY & ~above->service.spared)
        return "its upstream works";
    if (assessment_link_is_lossy(sight->members, own->node_id, upstream->node_id))
        return "the link to its upstream no longer loses packets";
    if ((is_primary && own->service.shut_out) || problems_upstream(&own->problems, upstream->node_id) ||
        (own->upstream == upstream->node_id && problems_named(&own->problems, PROBLEM_RECONNECT_WOULD_FAIL)))
        return "its upstream accepts its connections";
    return NULL;
}

/*
 * A standby reconnects by itself after any error, and after a timeout. So a broken stream needs a restart only if the
 * process that would reconnect is stopped. A standby that cannot connect would even lose the stream that it still has.
 */
const char *evidence_for_restart(const struct sight *sight, enum problem_name problem, const struct member *member)
{
    const struct report *own = sight_recent(sight, member);
    const bool of_stream = problem == PROBLEM_STANDBY_RECONNECTING || problem == PROBLEM_STANDBY_UNSEEN;

    if (of_stream && !problems_named(&own->problems, PROBLEM_STANDBY_PROCESS_STOPPED))
        return "the cause is known to be in this server";
    if (own->service.hindered & HINDERED(DISK) || problems_named(&own->problems, PROBLEM_VOLUME_MISSING))
        return "its disks work";
    /* After an update, the earlier configuration is enough to load the new libraries. */
    if (problems_find(&own->problems, PROBLEM_KIND_SETTINGS) ||
        (problems_find(&own->problems, PROBLEM_KIND_SETTINGS_KEPT) && problem != PROBLEM_LIBRARY_BROKEN && !of_stream))
        return "the error in its configuration is corrected";
    if (problem == PROBLEM_RESTART_PENDING && problems_named(&own->problems, PROBLEM_LIBRARY_MISSING))
        return "each library that it would preload is installed";
    /* A library that cannot be loaded may itself be why the connections fail. */
    if (own->pg_state != PG_STANDBY || problem == PROBLEM_LIBRARY_BROKEN)
        return NULL;
    return evidence_reaches(sight, own, cluster_member(sight->cluster, own->upstream));
}

/* For a command that gives up a copy of the data: the errors of the primary's clients show no damage in its own. */
static const char *evidence_spares_last_copy(const struct sight *sight)
{
    const struct report *primary = sight_recent(sight, cluster_member(sight->cluster, sight->cluster->primary.node_id));

    return primary && !cluster_follows(sight->cluster) && problems_named(&primary->problems, PROBLEM_DATA_SUSPECT)
               ? "the cause of the primary's errors from its data files is repaired"
               : NULL;
}

const char *evidence_for_cleanup(const struct sight *sight, const struct member *member)
{
    const char *damage = evidence_spares_last_copy(sight);

    return !damage && problems_named(&sight_recent(sight, member)->problems, PROBLEM_CLEANUP_WOULD_FAIL)
               ? "raftmgrd can remove all of it"
               : damage;
}

const char *evidence_for_rebuild(const struct sight *sight, const struct member *member)
{
    const struct member *primary = cluster_member(sight->cluster, sight->cluster->primary.node_id);
    const struct report *source = cluster_follows(sight->cluster) ? NULL : sight_recent(sight, primary);

    if (source && problems_named(&source->problems, PROBLEM_COPY_WOULD_FAIL))
        return "all files of the primary can be read";
    const char *damage = evidence_spares_last_copy(sight);
    return damage ? damage : evidence_reaches(sight, sight_recent(sight, member), primary);
}

const char *evidence_for_switchover(const struct sight *sight, const struct member *to)
{
    const struct report *primary = sight_recent(sight, cluster_member(sight->cluster, sight->cluster->primary.node_id));
    const struct report *target = sight_recent(sight, to);

    if (assessment_loses_packets(sight->members, to->node_id))
        return "the standby no longer loses packets";
    if (!primary)
        return NULL;
    if (primary->service.hindered & target->service.hindered)
        return "a standby is free of the primary's fault";
    /* A primary with a faulty network reaches no standby, so its failed connections say nothing about this one. */
    if (contact_report_find(&primary->contact, to->node_id).port == PORT_BLOCKED &&
        !(primary->service.hindered & HINDERED(NETWORK)) && !target->service.shut_out &&
        !assessment_loses_packets(sight->members, primary->node_id))
        return "clients can reach the standby";
    return NULL;
}

const char *evidence_for_promotion(const struct sight *sight)
{
    const struct member *primary = cluster_member(sight->cluster, sight->cluster->primary.node_id);
    const struct report *report = sight_recent(sight, primary);

    if (report ? report->contact.held_up : primary && evidence_is_heard(sight, primary))
        return "the primary is known to serve no clients";
    return evidence_excludes_loss(sight);
}

/* This node's own links count too: a host that answers now and then is not lost, although no report arrives. */
const char *evidence_excludes_loss(const struct sight *sight)
{
    const struct report *own = sight_recent(sight, cluster_member(sight->cluster, sight->node->node_id));
    uint32_t lossy = 0;

    for (uint32_t i = 0; own && i < own->reach.count; i++)
        lossy += own->reach.rows[i].link == LINK_LOSSY;
    return lossy >= 2 || assessment_loses_packets(sight->members, sight->cluster->primary.node_id)
               ? "the network no longer loses packets"
               : NULL;
}
