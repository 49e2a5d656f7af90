/*
 * test_format_stored.c - the files that each release has stored open whole: the identity, the Raft log with its
 * snapshot, and the state that they lead to. The daemons of those releases wrote the files in tests/golden/format, and
 * said what is expected (tests/upgrade/store).
 */
#include "base/clock.h"
#include "base/file.h"
#include "base/state_file.h"
#include "base/text.h"
#include "consensus/consensus.h"
#include "core/leader/border.h"
#include "core/log/apply.h"
#include "core/log/check.h"
#include "core/log/codec.h"
#include "core/log/format0.h"
#include "core/words/units.h"
#include "daemon/high_water_file.h"
#include "daemon/membership/distrust.h"
#include "daemon/membership/identity.h"
#include "daemon/membership/key_files.h"
#include "daemon/upgrade_check.h"
#include "pg/files/generation_file.h"
#include "pg/files/volume_stamps.h"
#include "pg/files/wal_records.h"
#include "unit.h"
#include "worker/kept.h"

#include <dirent.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define FILE_BYTES_MAX (16u << 20)
#define LINES_BYTES 32768
#define ADDRESS "127.0.0.1:7654" /* of a lone voter, which calls nobody */

static struct settings settings;
static struct cluster cluster;
static char lines[LINES_BYTES];

static void copy_files(const char *from, const char *to)
{
    DIR *directory = opendir(from);

    CU_ASSERT_PTR_NOT_NULL(directory);
    CU_ASSERT_EQUAL(mkdir(to, 0700), 0);
    for (const struct dirent *entry; directory && (entry = readdir(directory));) {
        char source[2 * PATH_SIZE], target[2 * PATH_SIZE];
        AUTO(buf) bytes;
        buf_init(&bytes, FILE_BYTES_MAX);
        (void)text_print(source, sizeof source, "%s/%s", from, entry->d_name);
        (void)text_print(target, sizeof target, "%s/%s", to, entry->d_name);
        if (file_read(source, &bytes, NULL) == 0) /* no directory */
            CU_ASSERT_EQUAL(file_replace(target, bytes.bytes, bytes.length, 0600, NULL), 0);
    }
    if (directory)
        (void)closedir(directory);
}

static int apply(void *ctx, const uint8_t *bytes, size_t length, struct err *err)
{
    static struct applied_entry applied;

    return cluster_apply_entry(ctx, bytes, length, &applied, err);
}

static int restore(void *ctx, const uint8_t *bytes, size_t length, struct err *err)
{
    return cluster_decode(bytes, length, ctx, err);
}

static int snapshot(void *ctx, struct buf *ret_state)
{
    cluster_encode(ctx, ret_state);
    return 0;
}

static void changed(void *ctx)
{
    (void)ctx;
}

/* As the only voter, the member commits its whole log at once, and applies it. */
static void apply_log(const char *directory, const struct identity *identity)
{
    const struct consensus_config config = { .directory = directory,
                                             .id = identity->raft_id,
                                             .address = ADDRESS,
                                             .election_timeout_ms = identity->raft_election_timeout_ms,
                                             .heartbeat_ms = identity->raft_heartbeat_ms };
    const struct consensus_callbacks callbacks = {
        .ctx = &cluster, .apply = apply, .restore = restore, .snapshot = snapshot, .changed = changed
    };
    struct consensus_status status = { .role = CONSENSUS_FOLLOWER };
    struct consensus *consensus = NULL;
    int64_t deadline_us = clock_boot_us() + 30000000;
    struct err err = { 0 };
    uv_loop_t loop;

    memset(&cluster, 0, sizeof cluster);
    CU_ASSERT_EQUAL_FATAL(consensus_recover(directory, identity->raft_id, ADDRESS, &err), 0);
    (void)uv_loop_init(&loop);
    CU_ASSERT_EQUAL_FATAL(consensus_open(&consensus, &loop, &config, &callbacks, &err), 0);
    while (status.role != CONSENSUS_LEADER && status.role != CONSENSUS_DOWN && clock_boot_us() < deadline_us) {
        (void)uv_run(&loop, UV_RUN_ONCE);
        consensus_status(consensus, &status);
    }
    CU_ASSERT_STRING_EQUAL(status.problem, "");
    CU_ASSERT_EQUAL(status.role, CONSENSUS_LEADER);
    consensus_close(consensus, NULL, NULL);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    (void)uv_loop_close(&loop);
}

static PRINTF_LIKE(1, 2) void put(const char *format, ...)
{
    size_t used = strlen(lines);
    va_list args;

    va_start(args, format);
    (void)text_vprint(lines + used, sizeof lines - used, format, args);
    va_end(args);
}

static void put_members(void)
{
    for (const struct member *member = cluster.members; member < cluster.members + cluster.member_count; member++) {
        char slot[NAME_SIZE] = "-";
        if (member->kind == NODE_DATA)
            (void)text_copy(slot, NAME_SIZE, member_slot(member).text);
        put("member %d %s %s at %s priority %d registered %d voter %d %s slot %s start %" PRIu64 "\n", member->node_id,
            member->name, member->kind == NODE_DATA ? "data" : "witness", member->location, member->priority,
            member->registered, member->voter, member->address, slot, member->start_no);
    }
    /* Status shows no requirements while there is no primary. */
    for (uint32_t i = cluster_follows(&cluster) ? 0 : cluster.requirement_count; i > 0; i--) {
        const struct requirement *requirement = &cluster.requirements[i - 1];
        put("requirement %" PRIu64 " token %" PRIu64 " k %" PRIu32 " of", requirement->version, requirement->token.no,
            requirement->k);
        for (uint32_t j = 0; j < requirement->count; j++) {
            const struct member *member = cluster_member_by_directory(&cluster, requirement->directories[j]);
            if (member)
                put(" %d", member->node_id);
        }
        put("\n");
    }
}

static void put_trust_and_change(void)
{
    const struct change *change = &cluster.change;
    const struct drills *drills = &cluster.drills;

    for (uint32_t i = 0; i < cluster.member_count; i++)
        if (cluster.members[i].keys.untrusted)
            put("untrusted %d\n", cluster.members[i].node_id);
    for (uint32_t i = 0; i < cluster.member_count; i++)
        if (cluster.members[i].replication.noloadbalance)
            put("drained %d\n", cluster.members[i].node_id);
    if (change->at != 0)
        put("change %" PRIu64 " %s held %d maker %d generation %" PRIu32 "\n", change->at,
            change->wish.kind == CHANGE_RESTORE ? "restore" : "upgrade", change->phase == PHASE_HELD, change->maker,
            cluster.generation.no);
    if (drills->ended_us != 0)
        put("drill on %d passed %d in %" PRId64 " ms to " LSN_FORMAT "\n", drills->node_id, !drills->failure[0],
            drills->took_us / 1000, LSN_PARTS(drills->reached));
}

static int compare_slots(const void *left, const void *right)
{
    return strcmp(((const struct listed_slot *)left)->name, ((const struct listed_slot *)right)->name);
}

static void put_logical_slots(void)
{
    struct slot_list list = cluster.slots;

    qsort(list.slots, list.count, sizeof list.slots[0], compare_slots);
    for (const struct listed_slot *slot = list.slots; slot < list.slots + list.count; slot++)
        put("logical slot %s failover %d lost %d\n", slot->name, slot->failover, slot->fate == FATE_LOST);
}

/* The settings that the release had. */
static void put_settings(const char *expected)
{
    struct shared_parameter row;

    for (const char *at = expected; (at = strstr(at, "\nsetting ")); at++) {
        char name[NAME_SIZE] = "", value[SETTING_TEXT_SIZE] = "";
        (void)sscanf(at, "\nsetting %63s", name);
        CU_ASSERT_EQUAL(settings_policy_get(&cluster.policy, name, value, sizeof value), 0);
        put("setting %s %s\n", name, value);
    }
    for (const char *at = cluster.shared.text; (at = shared_next(at, &row));)
        put("parameter %s %s\n", row.name, row.value);
}

static void put_events(void)
{
    for (uint64_t i = cluster.record_count; i > 0 && cluster.record_count - i < RECORDS_MAX; i--) {
        const struct record *record = &cluster.records[(i - 1) % RECORDS_MAX];
        put("event %.19s %d %s%s%s\n", clock_wall_text(record->wall_us).text, record->node_id,
            record_name(record->kind), record->text[0] ? " " : "", record->text);
    }
}

static void check_lines(const struct identity *identity, const char *expected)
{
    lines[0] = '\0';
    put("node %d start %" PRIu64 "\n", settings.node_id, identity->start_no - 1);
    put("cluster %016" PRIx64 " system %" PRIu64 " epoch %" PRIu32 "\n", cluster.cluster_id, cluster.system_identifier,
        cluster.epoch);
    put("paused %d\n", cluster.pause != PAUSE_OFF);
    if (cluster_follows(&cluster))
        put("source %s after %s slot %s\n", cluster.following.link.conninfo,
            lsn_to_text(cluster.following.demoted_at).text, source_slot(cluster.following.link.tag, 1).text);
    else
        put("primary %d token %" PRIu64 " timeline %" PRIu32 "\n", cluster.primary.node_id, cluster.primary.token.no,
            cluster.primary.timeline.no);
    put_members();
    put_trust_and_change();
    put_logical_slots();
    put_settings(expected);
    put_events();
    if (strcmp(lines, expected) != 0)
        printf("\nexpected:\n%s\nfound:\n%s\n", expected, lines);
    CU_ASSERT_STRING_EQUAL(lines, expected);
}

/* The member's own files agree with the state. */
static void check_identity(const struct identity *identity)
{
    const struct member *self = cluster_member(&cluster, settings.node_id);
    struct directory_id directory = { 0 };
    uint64_t cluster_id = 0;

    if (self && self->kind == NODE_DATA) {
        CU_ASSERT_EQUAL(identity_read_directory(identity, &cluster_id, &directory, NULL), 0);
        CU_ASSERT(cluster_id == cluster.cluster_id && directory_is(self->directory, directory));
    }
    CU_ASSERT_EQUAL(identity->cluster_id, cluster.cluster_id);
    CU_ASSERT_EQUAL(identity->system_identifier, cluster.system_identifier);
    CU_ASSERT(self && self->raft_id == identity->raft_id);
    CU_ASSERT(identity->begun && !identity->removed && !identity->alone);
}

/* So do the notes of a data node that has an archive, has been restored, and knows an untrusted witness. */
static void check_notes(const struct identity *identity, const char *stored)
{
    static struct generation_file generation;
    static struct work work;
    struct layout *layout = NULL;
    const struct trail_mark mark = distrust_read_mark(identity);
    const struct archive_record archive = wal_records_read_archive(settings.state_directory);

    CU_ASSERT(mark.cluster_id == cluster.cluster_id && mark.count > 0 && trail_judge(&cluster, &mark) == TRAIL_PASSED);
    CU_ASSERT(archive.mark.timeline.no == cluster.primary.timeline.no && archive.mark.wal.at > 0 && !archive.own);
    CU_ASSERT_EQUAL(generation_file_read(settings.state_directory, &generation, NULL), 0);
    CU_ASSERT(generation.no == 1 && generation.made == cluster.generation.made.id && generation.has_data);
    work.home = path_of("%s/state/change", stored);
    CU_ASSERT(
        kept_has(&work, path_of("%s.before-%" PRIu64, generation.data_before, cluster.generation.change_at).text));
    if (cluster.change.phase == PHASE_HELD)
        CU_ASSERT(layout_read(&work, &layout, NULL) == 0 && layout->change == cluster.change.at);
}

/* A damaged mark or record counts as missing, so only its content shows that it was read. */
static void check_wal_marks(void)
{
    const struct member *self = cluster_member(&cluster, settings.node_id);
    const struct high_water mark = high_water_file_read(settings.state_directory);
    struct volume_scan scan = { .node_id = settings.node_id };

    CU_ASSERT(self && directory_is(mark.directory, self->directory));
    CU_ASSERT(mark.end.timeline.no == cluster.primary.timeline.no && mark.end.lsn.at > cluster.primary.position.at);
    (void)text_copy(scan.data_directory, sizeof scan.data_directory, settings.data_directory);
    volume_stamps_scan(&scan);
    CU_ASSERT(scan.valid && scan.count == 1 && scan.volumes[0].oid == 0 && scan.volumes[0].record.count > 0);
    volume_scan_release(&scan);
}

static void check_committed(const char *stored)
{
    AUTO(buf) text = { 0 };
    uint64_t index = 0;

    CU_ASSERT_EQUAL(state_file_read(path_of("%s/state/raft/committed", stored).text, &text, NULL), 0);
    CU_ASSERT(state_file_number(&text, "index", &index) && index > 0);
}

/* What the last election has recorded. Status does not show it, so expected.txt lacks it. */
static void check_election(void)
{
    const struct known_timeline *newest = &cluster.known_timelines[cluster.known_timeline_count - 1];
    const struct member *winner = cluster_member(&cluster, cluster.primary.node_id);

    CU_ASSERT(newest->floor.at > 0 && newest->floor.at <= newest->begin.at);
    CU_ASSERT(winner && directory_is(winner->preserved.directory, winner->directory));
    CU_ASSERT(winner && winner->preserved.newest.no == newest->parent.no && winner->preserved.confirmed != 0);
}

static void check_keyring(void)
{
    static struct keyring ring;

    key_files_read_ring(&settings, &ring);
    CU_ASSERT(ring.cluster_id == cluster.cluster_id && ring.count == cluster.member_count);
}

static void take_peeked(void *ctx, const uint8_t *bytes, size_t length, bool state)
{
    CU_ASSERT_EQUAL((state ? restore : apply)(ctx, bytes, length, NULL), 0);
}

/* The check before an upgrade reads the files without libraft, and must reach the same state. */
static void check_peek(const char *stored)
{
    static struct cluster peeked;
    static struct settings in_place;

    memset(&peeked, 0, sizeof peeked);
    CU_ASSERT_EQUAL(consensus_peek(path_of("%s/state/raft", stored).text, take_peeked, &peeked, NULL), 0);
    CU_ASSERT(peeked.version == cluster.version && peeked.record_count == cluster.record_count);
    (void)text_print(in_place.state_directory, sizeof in_place.state_directory, "%s/state", stored);
    CU_ASSERT_EQUAL(upgrade_check_host(&in_place, NULL), border_is_prepared(&cluster) ? 0 : -(int)ERR_REFUSED);
}

static void open_stored(uint32_t format, const char *name)
{
    static unsigned opened;
    struct identity identity = { .settings = &settings, .config_path = "raftmgr.conf" };
    char stored[PATH_SIZE / 2], from[PATH_SIZE], to[PATH_SIZE + 8];
    AUTO(buf) expected = { 0 };

    (void)text_print(stored, sizeof stored, "tests/golden/format/%" PRIu32 "/%s", format, name);
    (void)text_print(from, sizeof from, "%s/expected.txt", stored);
    CU_ASSERT_EQUAL_FATAL(file_read_text(from, LINES_BYTES, &expected, NULL), 0);
    settings.node_id = (int32_t)strtol((const char *)expected.bytes + strlen("node "), NULL, 10);
    (void)text_print(settings.data_directory, sizeof settings.data_directory, "%s/data", stored);
    (void)text_print(to, sizeof to, "stored-%u", ++opened);
    (void)unit_path(settings.state_directory, sizeof settings.state_directory, to);
    (void)text_print(from, sizeof from, "%s/state", stored);
    copy_files(from, settings.state_directory);
    (void)text_print(from, sizeof from, "%s/state/raft", stored);
    (void)text_print(to, sizeof to, "%s/raft", settings.state_directory);
    copy_files(from, to);

    CU_ASSERT_EQUAL_FATAL(identity_open(&identity, NULL), 0);
    apply_log(to, &identity);
    CU_ASSERT_PTR_NULL(cluster_check(&cluster));
    CU_ASSERT_EQUAL(cluster.origin, format == 0 ? ORIGIN_FORMAT0_OPEN : ORIGIN_LATER);
    CU_ASSERT_EQUAL(cluster.format, format == 0 ? 1 : format);
    check_lines(&identity, (const char *)expected.bytes);
    check_identity(&identity);
    check_peek(stored);
    if (format >= 2)
        check_keyring();
    if (format >= 3 && file_exists(settings.data_directory) && !cluster_follows(&cluster))
        check_notes(&identity, stored);
    if (format >= 5)
        check_committed(stored);
    if (format >= 5 && !cluster_follows(&cluster)) {
        check_election();
        if (file_exists(settings.data_directory))
            check_wal_marks();
    }
    (void)close(identity.lock_fd);
}

static void open_both(uint32_t format)
{
    open_stored(format, "log");
    open_stored(format, "snapshot");
}

static void format_0_opens(void)
{
    open_both(0);
}

static void format_1_opens(void)
{
    open_both(1);
}

static void format_2_opens(void)
{
    open_both(2);
}

static void open_with_witness(uint32_t format)
{
    open_both(format);
    open_stored(format, "witness-log");
    open_stored(format, "witness-snapshot");
}

static void format_3_opens(void)
{
    open_with_witness(3);
}

static void format_4_opens(void)
{
    open_with_witness(4);
}

static void format_5_opens(void)
{
    open_with_witness(5);
}

static void open_with_standby_cluster(uint32_t format)
{
    open_with_witness(format);
    open_stored(format, "standby-log");
    open_stored(format, "standby-snapshot");
}

static void format_6_opens(void)
{
    open_with_standby_cluster(6);
}

static void format_7_opens(void)
{
    open_with_standby_cluster(7);
}

static void format_8_opens(void)
{
    open_with_witness(8);
    CU_ASSERT(cluster.slots.count > FEW_SLOTS);
}

static enum apply_result apply_today(enum command_kind kind, uint32_t format)
{
    static struct applied_entry applied;
    const struct member *proposer = &cluster.members[0];
    struct command command = {
        .kind = kind, .format = format, .raft_id = proposer->raft_id, .start_no = proposer->start_no + 1
    };
    AUTO(buf) bytes;

    buf_init(&bytes, COMMAND_BYTES_MAX);
    if (kind == COMMAND_HELLO)
        member_profile(proposer, &command.hello.profile);
    command_encode(&command, &bytes);
    CU_ASSERT_EQUAL(cluster_apply_entry(&cluster, bytes.bytes, bytes.length, &applied, NULL), 0);
    return applied.result;
}

static enum origin origin_after_snapshot(void)
{
    static struct cluster restored;
    AUTO(buf) bytes;

    buf_init(&bytes, SNAPSHOT_BYTES_MAX);
    cluster_encode(&cluster, &bytes);
    CU_ASSERT_EQUAL(cluster_decode(bytes.bytes, bytes.length, &restored, NULL), 0);
    CU_ASSERT_EQUAL(restored.version, cluster.version);
    return restored.origin;
}

static void only_format_ends_format_0(void)
{
    static struct cluster before;

    open_stored(0, "log");
    before = cluster;
    CU_ASSERT_EQUAL(apply_today(COMMAND_HELLO, 1), APPLY_REFUSED);
    CU_ASSERT_EQUAL(apply_today(COMMAND_HELLO, 2), APPLY_REFUSED);
    CU_ASSERT_EQUAL(cluster.version, before.version + 2);
    CU_ASSERT_EQUAL(origin_after_snapshot(), ORIGIN_FORMAT0_OPEN);

    CU_ASSERT_EQUAL(apply_today(COMMAND_FORMAT, 2), APPLY_OK);
    CU_ASSERT_EQUAL(cluster.format, 2);
    CU_ASSERT_EQUAL(cluster.policy.lease_ttl_ms, before.policy.lease_ttl_ms);
    CU_ASSERT_EQUAL(settings_policy_check(&cluster.policy, NULL), 0);
    CU_ASSERT_EQUAL(origin_after_snapshot(), ORIGIN_FORMAT0_CLOSED);
    CU_ASSERT_EQUAL(apply_today(COMMAND_HELLO, 2), APPLY_OK);
    CU_ASSERT_NOT_EQUAL(apply_today(COMMAND_FORMAT, 2), APPLY_OK);
}

static void the_check_passes_only_a_missing_log(void)
{
    struct err err = { 0 };

    (void)unit_path(settings.state_directory, sizeof settings.state_directory, "checked");
    CU_ASSERT_EQUAL(upgrade_check_host(&settings, NULL), 0);
    CU_ASSERT_EQUAL(mkdir(settings.state_directory, 0700), 0);
    const struct path raft = path_of("%s/raft", settings.state_directory);
    copy_files("tests/golden/format/7/witness-log/state/raft", raft.text);
    CU_ASSERT_EQUAL(upgrade_check_host(&settings, &err), -(int)ERR_REFUSED);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "compatibility = 0.3.0"));
    CU_ASSERT_EQUAL(unlink(path_of("%s/0000000000000046-0000000000000161", raft.text).text), 0);
    CU_ASSERT_EQUAL(upgrade_check_host(&settings, &err), -(int)ERR_CORRUPT);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "lacks entry 46"));
}

static const struct unit_test tests[] = {
    { "the check before an upgrade passes a missing log, but no damaged one", the_check_passes_only_a_missing_log },
    { "the files of format 0 lead to the state that its daemon showed", format_0_opens },
    { "the files of format 1 lead to the state that its daemon showed", format_1_opens },
    { "the files of format 2 lead to the state that its daemon showed", format_2_opens },
    { "the files of format 3 lead to the state that its daemons showed", format_3_opens },
    { "the files of format 4 lead to the state that its daemons showed", format_4_opens },
    { "the files of format 5 lead to the state that its daemons showed", format_5_opens },
    { "the files of format 6 lead to the state that its daemons showed", format_6_opens },
    { "the files of format 7 lead to the state that its daemons showed", format_7_opens },
    { "the files of format 8 lead to the state that its daemons showed", format_8_opens },
    { "a log of format 0 takes no newer command before FORMAT, and all after it", only_format_ends_format_0 },
};

const struct unit_suite suite_format_stored = UNIT_SUITE("format_stored", tests);
