/*
 * founding.c - founds a cluster. See founding.h.
 *
 * The identity is durable before the Raft log exists. Then FOUND is proposed until it is in the log, also after a
 * restart of the daemon. It carries what an earlier cluster has left, so no state of the new one is without that.
 */
#include "daemon/membership/founding.h"

#include "base/ini.h"
#include "base/rand.h"

#define FOUND_EVERY_US 500000
#define ARCHIVE_LIBRARY_MAJOR 15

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
                   " already: set join to its members and run \"rmctl standby register --force\"; or, if that cluster "
                   "is permanently gone, remove raftmgr.id from the data directory",
                   cluster_id);
}

static int founding_note_setting(void *context, const struct ini_entry *entry, struct err *err)
{
    const struct setting *row = settings_find(entry->name);

    (void)err;
    if (row)
        (void)shared_set(context, row->name, NULL);
    return 0;
}

/* The founder's file wins. If the settings do not fit together then, it alone counts. */
static struct policy founding_find_policy(const struct founding *founding, const struct inheritance *found)
{
    const struct policy *own = &founding->identity->settings->policy;
    struct shared_parameters unset = found->settings;
    struct shared_parameter row;
    struct settings whole = { .policy = *own };

    if (!unset.text[0] || ini_load(founding->config_path, founding_note_setting, &unset, NULL) < 0)
        return *own;
    for (const char *at = shared_next(unset.text, &row); at; at = shared_next(at, &row)) {
        const struct setting *setting = settings_find(row.name);
        if (setting && setting->scope == SCOPE_CLUSTER)
            (void)settings_put(&whole, setting, row.value, NULL);
    }
    return settings_policy_check(&whole.policy, NULL) == 0 ? whole.policy : *own;
}

/* A copy must never write to the archive of its source, whichever file of the copy names that. */
static int founding_leave_archive(const struct founding *founding, struct inheritance *found, struct err *err)
{
    const bool has_library = founding->pg_status->programs_major >= ARCHIVE_LIBRARY_MAJOR;

    if (shared_set(&found->shared, "archive_mode", "off") && shared_set(&found->shared, "archive_command", "") &&
        shared_set(&found->shared, "archive_library", has_library ? "" : NULL))
        return 0;
    return err_set(err, ERR_TOO_BIG, "there is no room for the parameters that turn archiving off");
}

int founding_inherit(const struct founding *founding, struct inheritance *ret, struct err *err)
{
    int failed = pg_read_inheritance(founding->pg, founding->identity->cluster_id, ret, err);

    if (!failed)
        ret->policy = founding_find_policy(founding, ret);
    if (!failed && founding->link.tag[0])
        failed = founding_leave_archive(founding, ret, err);
    return failed;
}

int founding_begin(struct founding *founding, const struct source_link *link, struct err *err)
{
    struct identity identity = *founding->identity;
    int failed = founding_check_directory(founding, err);

    founding->link = link ? *link : (struct source_link){ 0 };
    if (!failed && identity.cluster_id == 0) {
        if (founding->pg_status->system_identifier == 0)
            return err_set(err, ERR_REFUSED, "could not create the cluster: the system identifier is not known yet");
        identity.cluster_id = rand_identity();
        identity.raft_id = 1;
        identity.epoch = 0;
        identity.system_identifier = founding->pg_status->system_identifier;
        identity.founder = true;
        failed = identity_save(founding->identity, &identity, err);
    }
    return failed ? err_wrap(err, "could not create the cluster") : 0;
}

void founding_turn(struct founding *founding, int64_t now_us)
{
    struct inheritance inheritance;
    struct member self;
    uint64_t cluster_id;

    if (!founding->identity->founder || manager_snapshot(founding->manager).cluster->cluster_id != 0 ||
        !manager_snapshot(founding->manager).raft->leader ||
        (founding->pg_status->state != PG_PRIMARY && !founding->link.tag[0]) || founding->pg_status->timeline.no == 0 ||
        founding->pg_status->system_identifier != founding->identity->system_identifier ||
        now_us - founding->proposed_at_us < FOUND_EVERY_US)
        return;
    struct command command = { .kind = COMMAND_FOUND }; /* too large to be cleared in every turn */
    struct command_found *found = &command.found;
    founding->proposed_at_us = now_us;
    if (founding_inherit(founding, &inheritance, NULL) < 0 || pg_keep_inheritance(founding->pg, &inheritance, NULL) < 0)
        return;
    identity_describe(founding->identity, &self);
    *found = (struct command_found){
        .cluster_id = founding->identity->cluster_id,
        .system_identifier = founding->identity->system_identifier,
        .timeline = founding->pg_status->timeline,
        .policy = inheritance.policy,
        .link = founding->link,
        .node_id = self.node_id,
    };
    (void)text_copy(found->name, sizeof found->name, self.name);
    found->shared = shared_lend(&inheritance.shared);
    found->common = inheritance.common;
    for (enum common_setting which = 0; which < COMMON_COUNT; which++)
        if (!inheritance_takes(which) || common_of_file(founding->identity->settings).named >> which & 1)
            (void)common_set(&found->common, which, "", NULL);
    member_profile(&self, &found->profile);
    if (identity_read_directory(founding->identity, &cluster_id, &found->directory, NULL) < 0)
        return;
    (void)manager_submit(founding->manager, &command, now_us, NULL);
}
