/*
 * identity.c - keeps this node's identity on disk. See identity.h.
 *
 * The files are state files (base/state_file.h) with "name value" lines. The start number is on disk before it is used
 * (R10, R35). The data directory's identity is in the data directory itself, so that it moves together with the data.
 */
#include "daemon/membership/identity.h"

#include "base/file.h"
#include "base/our_file.h"
#include "base/path.h"
#include "base/state_file.h"
#include "base/text.h"
#include "base/tree.h"
#include "consensus/consensus.h"
#include "daemon/common/event_log.h"
#include "daemon/membership/state_aside.h"
#include "pg/files/data_directory.h"
#include "pg/files/id_file.h"
#include "pg/files/restored.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#define IDENTITY_BYTES_MAX 4096
#define SAVE_AGAIN_US 10000000

int identity_make_directory(const char *path, mode_t mode, const char *what, struct err *err)
{
    if (file_make_directory(path, mode | FILE_NEW | FILE_SYNC, NULL) == 0 || errno == EEXIST)
        return 0;
    return err_set_errno(err, errno, "could not create %s '%s'%s", what, path,
                         errno == EACCES || errno == ENOENT ? " (create it for the user that runs raftmgrd)" : "");
}

static int lock_state(struct identity *identity, struct err *err)
{
    const char *directory = identity->settings->state_directory;

    int failed = identity_make_directory(directory, 0700, "state_directory", err);
    if (failed)
        return failed;
    const struct path path = path_of("%s/lock", directory);
    identity->lock_fd = open(path.text, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (identity->lock_fd < 0)
        return err_set_errno(err, errno, "could not open '%s'%s", path.text,
                             errno == EACCES ? " (state_directory must belong to the user that runs raftmgrd)" : "");
    if (flock(identity->lock_fd, LOCK_EX | LOCK_NB) < 0)
        return err_set(err, ERR_REFUSED, "another raftmgrd uses state_directory '%s': stop it first", directory);
    return 0;
}

static int identity_lost(const struct identity *identity, const char *path, const char *how, struct err *err)
{
    return consensus_set_lost(err, our_file_path(OUR_FILE_RAFT, identity->settings->state_directory).text, "'%s' is %s",
                              path, how);
}

/* Reads the number of starts, adds one, and writes it durably. If a member's number is missing, this is an error,
 * because the node would use old numbers again. */
static int count_start(struct identity *identity, struct err *err)
{
    AUTO(buf) text = { 0 };
    uint64_t start_no = 0;

    const struct path path = our_file_path(OUR_FILE_START, identity->settings->state_directory);
    int failed = state_file_read(path.text, &text, err);
    if (failed == -ERR_NOT_FOUND && identity->raft_id == 0)
        start_no = 0;
    else if (failed == -ERR_NOT_FOUND)
        return identity_lost(identity, path.text, "missing", err);
    else if (failed && failed != -ERR_CORRUPT)
        return failed;
    else if (failed || !state_file_number(&text, "start", &start_no))
        return identity_lost(identity, path.text, "damaged", err);
    identity->start_no = start_no + 1;
    failed = state_file_write_checked(path.text, label_of("start %" PRIx64 "\n", identity->start_no).text, err);
    return failed ? err_wrap(err, "could not write the number of this start") : 0;
}

static void read_stays(const struct buf *text, struct identity *identity)
{
    struct stays *stays = &identity->stays;
    uint64_t number = 0;
    char name[NAME_SIZE];

    identity->spared = state_file_number(text, "spared", &number) && number != 0;
    for (uint32_t i = 0; state_file_number(text, "stays", &number) && i < number && i < MEMBERS_MAX; i++) {
        (void)snprintf(name, sizeof name, "stays_%" PRIu32, i);
        stays->count += state_file_number(text, name, &stays->raft_ids[stays->count]);
    }
}

static int read_member(struct identity *identity, struct err *err)
{
    AUTO(buf) text = { 0 };
    uint64_t epoch = 0;
    uint64_t founder = 0;
    uint64_t begun = 0;
    uint64_t removed = 0;
    uint64_t alone = 0;
    uint64_t http_is_new = 0;
    uint64_t timing[2] = { 0 };
    struct identity read = *identity;

    const struct path path = our_file_path(OUR_FILE_MEMBER, identity->settings->state_directory);
    int failed = state_file_read(path.text, &text, err);
    if (failed == -ERR_NOT_FOUND)
        return consensus_exists(our_file_path(OUR_FILE_RAFT, identity->settings->state_directory).text)
                   ? identity_lost(identity, path.text, "missing", err)
                   : 0;
    if (failed)
        return failed == -ERR_CORRUPT ? identity_lost(identity, path.text, "damaged", err) : failed;
    if (!state_file_number(&text, "cluster", &read.cluster_id) || !state_file_number(&text, "raft_id", &read.raft_id) ||
        !state_file_number(&text, "epoch", &epoch) || !state_file_number(&text, "system", &read.system_identifier) ||
        !state_file_number(&text, "founder", &founder) || !state_file_number(&text, "begun", &begun) ||
        read.cluster_id == 0 || read.raft_id == 0 || epoch > UINT32_MAX)
        return identity_lost(identity, path.text, "damaged", err);
    read.epoch = (uint32_t)epoch;
    read.founder = founder != 0;
    read.begun = begun != 0;
    read.alone = state_file_number(&text, "alone", &alone) && alone != 0;
    read.removed = state_file_number(&text, "removed", &removed) && removed != 0;
    read.http_is_new = state_file_number(&text, "http_is_new", &http_is_new) && http_is_new != 0;
    if (state_file_number(&text, "raft_election_timeout_ms", &timing[0]) &&
        state_file_number(&text, "raft_heartbeat_ms", &timing[1])) {
        read.raft_election_timeout_ms = (unsigned)timing[0];
        read.raft_heartbeat_ms = (unsigned)timing[1];
    }
    read_stays(&text, &read);
    *identity = read;
    return 0;
}

/* Refuses the start before anything is changed. Some readers of these files could only take them for missing. */
static int check_versions(const struct settings *settings, struct err *err)
{
    const struct path wal = path_of("%s/pg_wal", settings->data_directory);
    const char *const directories[] = {
        [OUR_IN_STATE] = settings->state_directory,
        [OUR_IN_RUNTIME] = settings->runtime_directory,
        [OUR_IN_DATA] = settings->data_directory,
        [OUR_IN_WAL] = settings->data_directory[0] ? wal.text : "",
    };
    int failed = 0;

    for (enum our_file file = 0; file < OUR_FILE_COUNT && !failed; file++) {
        const struct our_file_row *row = our_file_row(file);
        if (row->too_new == TOO_NEW_CHECKED && directories[row->place][0])
            failed = state_file_check(our_file_numbered(file, directories[row->place], settings->node_id).text, err);
    }
    return failed;
}

int identity_open(struct identity *identity, struct err *err)
{
    int failed = lock_state(identity, err);

    if (!failed)
        failed = check_versions(identity->settings, err);
    if (!failed)
        failed = state_aside_carry_out(identity->settings->state_directory, err);
    if (!failed)
        failed = read_member(identity, err);
    if (!failed)
        failed = count_start(identity, err);
    return failed;
}

int identity_save(struct identity *identity, const struct identity *next, struct err *err)
{
    char text[IDENTITY_BYTES_MAX];

    (void)snprintf(text, sizeof text,
                   "cluster %" PRIx64 "\nraft_id %" PRIx64 "\nepoch %" PRIx32 "\nsystem %" PRIx64
                   "\nfounder %x\nbegun %x\nraft_election_timeout_ms %x\nraft_heartbeat_ms %x\nremoved %x\nalone %x\n",
                   next->cluster_id, next->raft_id, next->epoch, next->system_identifier, next->founder ? 1u : 0u,
                   next->begun ? 1u : 0u, next->raft_election_timeout_ms, next->raft_heartbeat_ms,
                   next->removed ? 1u : 0u, next->alone ? 1u : 0u);
    size_t used = strlen(text);
    used += text_print(text + used, sizeof text - used, "spared %x\nstays %" PRIx32 "\n", next->spared ? 1U : 0U,
                       next->stays.count);
    used += text_print(text + used, sizeof text - used, "http_is_new %x\n", next->http_is_new ? 1U : 0U);
    for (uint32_t i = 0; i < next->stays.count; i++)
        used +=
            text_print(text + used, sizeof text - used, "stays_%" PRIu32 " %" PRIx64 "\n", i, next->stays.raft_ids[i]);
    int failed =
        state_file_write_checked(our_file_path(OUR_FILE_MEMBER, identity->settings->state_directory).text, text, err);
    if (!failed)
        *identity = *next;
    return failed;
}

int identity_forget_log(const struct identity *identity, struct err *err)
{
    assert(identity->removed);
    return tree_remove(our_file_path(OUR_FILE_RAFT, identity->settings->state_directory).text,
                       TREE_INSIDE | TREE_ALL | FILE_SYNC, err);
}

bool identity_try_save(struct identity *identity, const struct identity *next, int64_t now_us)
{
    struct err err = { 0 };

    if (identity->failed_at_us != 0 && now_us - identity->failed_at_us < SAVE_AGAIN_US)
        return false;
    bool saved = identity_save(identity, next, &err) == 0;
    identity->failed_at_us = saved ? 0 : now_us;
    if (!saved)
        event_log(EVENT_STATE_FAILED, "error=%s", log_quoted(err.text).text);
    return saved;
}

/* If the log is lost from here on, this node must not found the cluster again, and its raft id is used up. The agreed
 * Raft timings are saved too, because the log is opened with them before it can be read. */
void identity_save_agreed(struct identity *identity, const struct policy *policy, int64_t now_us)
{
    struct identity next = *identity;
    bool known = next.begun && next.raft_election_timeout_ms == policy->raft_election_timeout_ms &&
                 next.raft_heartbeat_ms == policy->raft_heartbeat_ms;

    if (known)
        return;
    next.begun = true;
    next.founder = false;
    next.raft_election_timeout_ms = policy->raft_election_timeout_ms;
    next.raft_heartbeat_ms = policy->raft_heartbeat_ms;
    (void)identity_try_save(identity, &next, now_us);
}

int identity_read_directory(const struct identity *identity, uint64_t *ret_cluster_id,
                            struct directory_id *ret_directory, struct err *err)
{
    AUTO(buf) text = { 0 };
    uint64_t cluster_id = 0;
    uint64_t node_id = 0;
    struct directory_id directory = { 0 };

    int failed = state_file_read(our_file_path(OUR_FILE_ID, identity->settings->data_directory).text, &text, err);
    if (failed && failed != -ERR_NOT_FOUND)
        return failed;
    /* The file may have come with a copy of another node's directory. Then it does not describe this one. */
    if (!failed && state_file_number(&text, "cluster", &cluster_id) && state_file_number(&text, "node", &node_id) &&
        (node_id != (uint64_t)identity->settings->node_id || !state_file_number(&text, "directory", &directory.no)))
        directory.no = 0;
    *ret_cluster_id = cluster_id;
    *ret_directory = directory;
    return 0;
}

void identity_add_to_status(const struct identity *identity, struct pg_status *status)
{
    uint64_t cluster_id = 0;

    status->identity_read =
        status->state == PG_STOPPED && identity_read_directory(identity, &cluster_id, &status->identity, NULL) == 0;
    if (status->identity_read && ((cluster_id != 0 && cluster_id != identity->cluster_id) ||
                                  restored_has_old_identity(identity->settings->data_directory)))
        status->identity.no = 0;
}

/* A clone or rewind brings the file of its source. None of its fields describes this data directory. */
static bool is_of_other_node(const struct identity *identity, const char *path)
{
    AUTO(buf) text = { 0 };
    uint64_t node_id = 0;

    int failed = state_file_read(path, &text, NULL);
    return (!failed || failed == -ERR_STALE) && state_file_number(&text, "node", &node_id) &&
           node_id != (uint64_t)identity->settings->node_id;
}

int identity_save_directory(const struct identity *identity, struct directory_id directory, struct err *err)
{
    const struct path path = our_file_path(OUR_FILE_ID, identity->settings->data_directory);
    if (directory.no == 0) {
        const char *data = identity->settings->data_directory; /* a link whose target may be missing during a clone */
        int failed = file_drop(path.text, err);
        return failed || !file_is_directory(data) ? failed : file_sync_dir(data, err);
    }
    if (is_of_other_node(identity, path.text))
        (void)file_drop(path.text, NULL);
    return id_file_write(identity->settings->data_directory, identity->cluster_id, identity->settings->node_id,
                         directory, err);
}

void identity_describe(const struct identity *identity, struct member *ret_member)
{
    const struct settings *settings = identity->settings;

    memset(ret_member, 0, sizeof *ret_member);
    ret_member->node_id = settings->node_id;
    ret_member->raft_id = identity->raft_id;
    ret_member->start_no = identity->start_no;
    ret_member->kind = settings->node_kind == NODE_WITNESS ? NODE_WITNESS : NODE_DATA;
    ret_member->priority = ret_member->kind == NODE_WITNESS ? 0 : settings->priority;
    ret_member->manual = settings->failover == FAILOVER_MANUAL;
    if (ret_member->kind == NODE_DATA)
        ret_member->replication = (struct replication){ .nosync = settings->nosync,
                                                        .noloadbalance = settings->noloadbalance,
                                                        .apply_delay_ms = settings->recovery_min_apply_delay,
                                                        .upstream = settings->upstream_node_id };
    ret_member->replication.vote = settings->vote;
    (void)text_copy(ret_member->name, sizeof ret_member->name, settings->node_name);
    (void)text_copy(ret_member->address, sizeof ret_member->address, settings->peer_advertise);
    (void)text_copy(ret_member->conninfo, sizeof ret_member->conninfo, settings->conninfo);
    (void)text_copy(ret_member->location, sizeof ret_member->location, settings->location);
    (void)text_copy(ret_member->replication_user, sizeof ret_member->replication_user, settings->replication_user);
    (void)text_copy(ret_member->config_file, sizeof ret_member->config_file, identity->config_path);
}
