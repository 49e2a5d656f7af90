/*
 * founding.c - founds a cluster. See founding.h.
 *
 * The identity is durable before the Raft log exists. Then FOUND is proposed until it is in the log, also after a
 * restart of the daemon.
 */
#include "daemon/membership/founding.h"

#include "base/rand.h"

#define FOUND_EVERY_US 500000

/* A data directory of another cluster is never taken over. A directory with this node's own cluster id is accepted: an
 * earlier founding has written the files and then stopped. */
static int founding_check_directory(const struct founding *founding, struct err *err)
{
    uint64_t cluster_id = 0;
    struct directory_id directory;
    int failed = identity_read_directory(founding->identity, &cluster_id, &directory, err);

    if (founding->identity->removed)
        return err_set(
            err, ERR_REFUSED,
            "this node was removed from a cluster: to found another one, move raft, member and start out of '%s', "
            "and restart raftmgrd",
            founding->identity->settings->state_directory);
    if (failed || cluster_id == 0 || cluster_id == founding->identity->cluster_id)
        return failed;
    return err_set(err, ERR_REFUSED,
                   "the data directory belongs to cluster %016" PRIx64
                   " already: set join to its members and run 'rmctl "
                   "standby register --force'; or, if that cluster is gone for good, remove raftmgr.id from the data "
                   "directory",
                   cluster_id);
}

int founding_begin(struct founding *founding, struct err *err)
{
    struct identity identity = *founding->identity;
    int failed = founding_check_directory(founding, err);

    if (!failed && identity.cluster_id == 0) {
        if (founding->pg_status->system_identifier == 0)
            return err_set(err, ERR_REFUSED, "could not found the cluster: the system identifier is not known yet");
        identity.cluster_id = rand_identity();
        identity.raft_id = 1;
        identity.epoch = 0;
        identity.system_identifier = founding->pg_status->system_identifier;
        identity.founder = true;
        failed = identity_save(founding->identity, &identity, err);
    }
    return failed ? err_wrap(err, "could not found the cluster") : 0;
}

void founding_turn(struct founding *founding, int64_t now_us)
{
    struct command command = { .kind = COMMAND_FOUND };
    struct command_found *found = &command.found;
    struct member self;
    uint64_t cluster_id;

    if (!founding->identity->founder || manager_snapshot(founding->manager).cluster->cluster_id != 0 ||
        !manager_snapshot(founding->manager).raft->leader || founding->pg_status->state != PG_PRIMARY ||
        founding->pg_status->timeline.no == 0 ||
        founding->pg_status->system_identifier != founding->identity->system_identifier ||
        now_us - founding->proposed_at_us < FOUND_EVERY_US)
        return;
    founding->proposed_at_us = now_us;
    identity_describe(founding->identity, &self);
    *found = (struct command_found){
        .cluster_id = founding->identity->cluster_id,
        .system_identifier = founding->identity->system_identifier,
        .timeline = founding->pg_status->timeline,
        .policy = founding->identity->settings->policy,
        .node_id = self.node_id,
    };
    (void)text_copy(found->name, sizeof found->name, self.name);
    member_profile(&self, &found->profile);
    if (identity_read_directory(founding->identity, &cluster_id, &found->directory, NULL) < 0)
        return;
    (void)manager_submit(founding->manager, &command, now_us, NULL);
}
