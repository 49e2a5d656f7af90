/*
 * test_codec.c - decoding returns the encoded value, and accepts nothing else.
 *
 * Values are filled at random, field by field on zeroed storage, and compared as bytes. This finds a field that the
 * codec forgets. The sizes below find a field that the filler forgets, too. A decoder gets its bytes in storage of
 * exactly their length, so that the address sanitizer notices reads past the end.
 */
#include <stdlib.h>

#include "codec_redo.h"
#include "core/log/codec.h"
#include "fill_command.h"

#define VALUES 200
#define MUTATIONS 20000

/* --- filling messages --------------------------------------------------------------------------------------------- */

static void fill_history(struct history *history)
{
    memset(history, 0, sizeof *history);
    history->count = number_to(HISTORY_MAX);
    for (uint32_t i = 0; i < history->count; i++) {
        FILL2(&history->rows[i], timeline, end);
        FILL(&history->rows[i], stamp);
    }
}

static void fill_fence(struct fence_report *fence)
{
    memset(fence, 0, sizeof *fence);
    FILL4(fence, token, directory, timeline, end);
    fence->stopped = number_to(1);
    fence->clean = number_to(1);
    fence->data = number_to(1);
    fence->grants_over = number_to(1);
}

static void fill_report_flags(struct report *report)
{
    report->hello = number_to(1);
    report->leads = number_to(1);
    report->want_primary_data = number_to(1);
    report->pg_answering = number_to(1);
    report->pg_from_files = number_to(1);
    report->pg_was_primary = number_to(1);
    report->receiver_streaming = number_to(1);
    report->leaving = number_to(1);
    report->timeline_unknown = number_to(1);
    report->checkpointed = number_to(1);
    report->failover_slots = number_to(1);
    report->following = number_to(1);
    report->lease_valid = number_to(1);
    report->reported_lsn.known = number_to(1);
    report->guard_armed = number_to(1);
}

static void fill_release(struct release *release)
{
    release->format_min = number_to(UINT8_MAX);
    release->format_max = number_to(UINT8_MAX);
    fill_text(release->version, sizeof release->version);
}

static void fill_report_of_2(struct report *report)
{
    fill_release(&report->release);
    report->module = (enum module_state)number_to(MODULE_ON);
    fill_wal_report(&report->wal);
    FILL(report, logins.loaded);
    report->logins.known = number_to(1);
    report->logins.count = number_to(LOGIN_RULES_MAX);
    for (uint32_t i = 0; i < report->logins.count; i++)
        FILL(report, logins.digests[i]);
    report->traits.surveys = number_to(1);
    FILL(report, traits.round);
    report->traits.known = number_to(1);
    report->traits.count = number_to(TRAITS_MAX);
    for (uint32_t i = 0; i < report->traits.count; i++)
        FILL(report, traits.list[i]);
    FILL(report, check.asked);
    FILL(report, check.checker);
    FILL(report, check.answered);
    fill_text(report->check.row.name, sizeof report->check.row.name);
    fill_text(report->check.row.value, sizeof report->check.row.value);
    fill_text(report->check.refusal, sizeof report->check.refusal);
    FILL(report, problems.unlisted);
}

static void fill_report(struct report *report, uint32_t format)
{
    memset(report, 0, sizeof *report);
    FILL4(report, node_id, raft_id, start_no, applied);
    FILL4(report, token, directory, system_identifier, version_number);
    FILL4(report, timeline, end, replayed, upstream);
    FILL2(report, stored.timeline, stored.end);
    FILL4(report, replay_lag_us, lease_left_us, lease_length_us, lease_config);
    FILL2(report, requirement_settled, primary_seen_us);
    FILL4(&report->reported_lsn, token, start_no, round, lsn);
    FILL2(report, fetch_node, fetch_from);
    FILL(report, server_started_us);
    report->restart_need = (enum restart_need)number_to(RESTART_IN_PLACE);
    fill_report_flags(report);
    report->stored.reading = number_to(1);
    (void)text_copy(report->lost_slot, sizeof report->lost_slot, "a_slot");
    report->pg_state = (enum pg_state)number_to(PG_PRIMARY);
    report->trouble = (enum trouble)number_to(TROUBLE_NO_SPACE);
    report->acting = (enum act_kind)number_to(ACT_RECEIVE);
    fill_history(&report->history);
    report->walsender_count = number_to(MEMBERS_MAX);
    for (uint32_t i = 0; i < report->walsender_count; i++) {
        FILL2(&report->walsenders[i], node_id, flushed);
        report->walsenders[i].streaming = number_to(1);
        report->walsenders[i].hangs = number_to(1);
        report->walsenders[i].synchronous = number_to(1);
    }
    fill_fence(&report->fence);
    fill_text(report->waiting, sizeof report->waiting);
    report->problems.count = number_to(PROBLEMS_MAX);
    for (uint32_t i = 0; i < report->problems.count; i++) {
        report->problems.list[i].kind = number_to(PROBLEM_KINDS - 1);
        report->problems.list[i].node_id = (int32_t)number_to(MEMBERS_MAX);
        fill_text(report->problems.list[i].text, sizeof report->problems.list[i].text);
        report->problems.list[i].command_at = number_to(TEXT_SIZE - 1);
        report->problems.list[i].runs_here = number_to(1);
    }
    report->daemon_pid = (int32_t)number_to(1000000);
    FILL2(report, trials_wanted, trials_done);
    report->reach.count = number_to(MEMBERS_MAX);
    for (uint32_t i = 0; i < report->reach.count; i++) {
        FILL2(&report->reach.rows[i], node_id, reached);
        report->reach.rows[i].reached &= UINT16_MAX;
        report->reach.rows[i].link = (enum link_state)number_to(LINK_LOSSY);
        report->reach.rows[i].known = number_to(1);
    }
    fill_report_of_2(report);
    report->restarts = number_to(1);
    fill_common_and_warm(report);
    FILL2(&report->password, offered, current);
    FILL(&report->password, behind);
    report->password.checked = number_to(1);
    report->password.refused = number_to(1);
    fill_text(report->password.said, sizeof report->password.said);
    fill_text(report->work, sizeof report->work);
    report->held_stop.no = rand_next(&chance);
    report->held_stop.crashed = number_to(1);
    fill_text(report->held_stop.by, sizeof report->held_stop.by);
    report->copy =
        (struct copy_status){ .clones = number_to(1), .rewinds = number_to(1), .source = 2, .backup_count = 1 };
    report->copy.progress = (struct copy_progress){ COPY_WAITS_SOURCE, "copying", 1, 2, 3 };
    report->copy.backups[0] = (struct sent_backup){ 0, "a name", "an address", report->copy.progress };
    fill_service(&report->service, format);
    report->notifies = number_to(1);
    FILL2(report, archived_on, archived);
    FILL2(report, compared, differing.words[0]);
    report->differing.count = 1 + number_to(IN_FORCE_WORDS - 1);
    report->leaderless = number_to(1);
    report->host_stops = number_to(1);
    report->silence = (struct silence_report){ number_to(1), 1, 2, { 3, 4, { { 5 }, 6, 7, number_to(1), true } } };
    FILL(&report->wal, whole_from);
    FILL2(&report->wal.held, from, to);
    fill_wal_check(&report->wal_check);
    (void)text_copy(report->wait.name, sizeof report->wait.name, number_to(1) ? "primary_stalls" : "");
    FILL(&report->wait, left_ms);
    report->wait.clients_commit = number_to(1);
    report->wait.doubt = (enum primary_doubt)number_to(DOUBT_WRITING);
    report->fence.unserved = number_to(1);
    fill_contact(&report->contact);
    report->binaries = number_to(BINARIES_INCOMPATIBLE);
    fill_report_of_6(report);
    fill_comparison_of_7(&report->comparison);
    fill_logical_report(&report->wal);
    report->prepares_stop = number_to(1);
    report->watched = number_to(1);
    report->checks_put_off = number_to(1);
    report->stream_unproved = number_to(1);
    report->closed = number_to(1);
    report->common.http = number_to(15);
    if (format >= SLOTS_FORMAT)
        report->wal.more_logical = number_to(1);
    report->underway.adding = number_to(1);
    if (report->underway.adding)
        fill_requirement(&report->underway.requirement, DIRECTORIES_MAX);
    report->underway.voter_count = number_to(MEMBERS_MAX);
    fill_bytes(report->underway.voters, report->underway.voter_count * sizeof report->underway.voters[0]);
}

static void fill_message(struct message *message, enum message_kind kind)
{
    memset(message, 0, sizeof *message);
    message->kind = kind;
    message->format = FORMAT_OPERABLE + number_to(FORMAT_NEWEST - FORMAT_OPERABLE);
    if (kind == MESSAGE_REPORT) {
        fill_report(&message->report, message->format);
    } else if (kind == MESSAGE_LEASE_ASK) {
        FILL4(&message->ask, token, node_id, start_no, round);
        FILL2(&message->ask, length_us, lsn);
        message->ask.healthy = number_to(1);
    } else if (kind == MESSAGE_LEASE_REPLY) {
        FILL4(&message->reply, node_id, start_no, round, token);
        message->reply.granted = number_to(1);
    } else {
        message->forward = fill_borrowed(SHARED_TEXT_SIZE_OLD);
    }
}

/* --- one kind of encoding, as the tests below see it -------------------------------------------------------------- */

/* Decodes a copy of exactly `length` bytes and, where that was accepted, encodes the value again. */
typedef int (*redo_fn)(const uint8_t *bytes, size_t length, struct buf *again, struct err *err);

/* True where the bytes were accepted; they must then be the very bytes that the encoder writes for the value. */
static bool accepted(redo_fn redo, const uint8_t *bytes, size_t length)
{
    AUTO(buf) again = { .max = SNAPSHOT_BYTES_MAX };
    struct err err = { 0 };
    uint8_t *copy = malloc(length > 0 ? length : 1);

    assert(copy);
    if (length > 0)
        memcpy(copy, bytes, length);
    int result = redo(copy, length, &again, &err);
    free(copy);
    if (result < 0) {
        CU_ASSERT(result == -(int)ERR_CORRUPT && err.code == ERR_CORRUPT && err.text[0] != '\0');
        return false;
    }
    CU_ASSERT(!again.failed && again.length == length && memcmp(again.bytes, bytes, length) == 0);
    return true;
}

static void refuse_truncated(redo_fn redo, const struct buf *bytes)
{
    for (size_t length = 0; length < bytes->length; length++)
        CU_ASSERT(!accepted(redo, bytes->bytes, length));
}

static void refuse_longer(redo_fn redo, struct buf *bytes)
{
    buf_put_u8(bytes, 0);
    CU_ASSERT(!accepted(redo, bytes->bytes, bytes->length));
    bytes->length--;
}

/* From encodings with the greatest count of (zeroed) elements and with one fewer: forges one with one too many. */
static void refuse_count(redo_fn redo, const struct buf *fewer, const struct buf *full)
{
    AUTO(buf) forged = { .max = SNAPSHOT_BYTES_MAX };
    size_t at = 0;

    CU_ASSERT(accepted(redo, full->bytes, full->length));
    while (full->bytes[at] == fewer->bytes[at])
        at++;
    buf_put(&forged, full->bytes, at);
    buf_put_u8(&forged, (uint8_t)(full->bytes[at] + 1));
    for (size_t i = 0; i < full->length - fewer->length; i++)
        buf_put_u8(&forged, 0);
    buf_put(&forged, full->bytes + at + 1, full->length - at - 1);
    CU_ASSERT(!accepted(redo, forged.bytes, forged.length));
}

static void change_bytes(redo_fn redo, const struct buf *bytes)
{
    AUTO(buf) changed = { .max = SNAPSHOT_BYTES_MAX };

    buf_put(&changed, bytes->bytes, bytes->length);
    for (int i = 0; i < MUTATIONS / 20; i++) {
        size_t at = (size_t)rand_below(&chance, changed.length);
        uint8_t old = changed.bytes[at];
        changed.bytes[at] = (uint8_t)rand_next(&chance);
        (void)accepted(redo, changed.bytes, changed.length); /* it asks for the same bytes back where it is */
        if (rand_below(&chance, 4) != 0)
            changed.bytes[at] = old;
    }
}

static void survive_chance(redo_fn redo)
{
    uint8_t bytes[600];

    for (int i = 0; i < MUTATIONS; i++) {
        size_t length = (size_t)rand_below(&chance, sizeof bytes + 1);
        fill_bytes(bytes, length);
        if (length > 1) {
            bytes[0] = (uint8_t)(1 + i % 2); /* past the format, and often past the kind */
            bytes[1] = (uint8_t)rand_below(&chance, 24);
        }
        (void)accepted(redo, bytes, length);
    }
}

/* --- the tests ---------------------------------------------------------------------------------------------------- */

/* A borrowed text has come back if its bytes have, wherever they lie. */
static void expect_borrowed(struct borrowed *decoded, struct borrowed original)
{
    CU_ASSERT_FATAL(decoded->length == original.length);
    CU_ASSERT(original.length == 0 || memcmp(decoded->bytes, original.bytes, original.length) == 0);
    *decoded = original;
}

static void commands_come_back(void)
{
    rand_seed(&chance, 1);
    for (int i = 0; i < VALUES * COMMAND_COUNT; i++) {
        struct command command, decoded;
        AUTO(buf) bytes = { .max = COMMAND_BYTES_MAX };
        struct err err;

        fill_command(&command, (enum command_kind)(1 + i % (COMMAND_COUNT - 1)));
        command_encode(&command, &bytes);
        CU_ASSERT_FATAL(!bytes.failed);
        memset(&decoded, 0x55, sizeof decoded);
        CU_ASSERT_FATAL(command_decode(bytes.bytes, bytes.length, &decoded, &err) == 0);
        if (command.kind == COMMAND_FOUND)
            expect_borrowed(&decoded.found.shared, command.found.shared);
        if (command.kind == COMMAND_SETTINGS)
            expect_borrowed(&decoded.settings.shared, command.settings.shared);
        CU_ASSERT(memcmp(&decoded, &command, sizeof decoded) == 0);
        CU_ASSERT(accepted(redo_command, bytes.bytes, bytes.length));
    }
}

static void clusters_come_back(void)
{
    static struct cluster cluster, decoded;

    rand_seed(&chance, 2);
    for (int i = 0; i < VALUES; i++) {
        AUTO(buf) bytes = { .max = SNAPSHOT_BYTES_MAX };
        struct err err;

        fill_cluster(&cluster, MEMBERS_MAX);
        cluster_encode(&cluster, &bytes);
        CU_ASSERT_FATAL(!bytes.failed);
        memset(&decoded, 0x55, sizeof decoded);
        CU_ASSERT_FATAL(cluster_decode(bytes.bytes, bytes.length, &decoded, &err) == 0);
        CU_ASSERT(memcmp(&decoded, &cluster, sizeof decoded) == 0);
        CU_ASSERT(accepted(redo_cluster, bytes.bytes, bytes.length));
    }
}

static void messages_come_back(void)
{
    rand_seed(&chance, 3);
    for (int i = 0; i < 4 * VALUES; i++) {
        struct message message, decoded;
        AUTO(buf) bytes = { .max = MESSAGE_BYTES_MAX };
        struct err err;

        fill_message(&message, (enum message_kind)(1 + i % MESSAGE_FORWARD));
        message_encode(&message, &bytes);
        CU_ASSERT_FATAL(!bytes.failed);
        memset(&decoded, 0x55, sizeof decoded);
        CU_ASSERT_FATAL(message_decode(bytes.bytes, bytes.length, &decoded, &err) == 0);
        if (message.kind == MESSAGE_FORWARD)
            expect_borrowed(&decoded.forward, message.forward);
        CU_ASSERT(memcmp(&decoded, &message, offsetof(struct message, report.wal.slots)) == 0);
        CU_ASSERT(message.kind != MESSAGE_REPORT || report_is_same(&decoded.report, &message.report));
        CU_ASSERT(accepted(redo_message, bytes.bytes, bytes.length));
    }
}

static void damaged_commands_are_refused(void)
{
    rand_seed(&chance, 4);
    for (int kind = 1; kind < COMMAND_COUNT; kind++) {
        struct command command;
        AUTO(buf) bytes = { .max = COMMAND_BYTES_MAX };

        fill_command(&command, (enum command_kind)kind);
        command_encode(&command, &bytes);
        refuse_truncated(redo_command, &bytes);
        refuse_longer(redo_command, &bytes);
        change_bytes(redo_command, &bytes);
    }
    survive_chance(redo_command);
}

static void damaged_snapshots_are_refused(void)
{
    static struct cluster cluster;

    rand_seed(&chance, 5);
    for (int i = 0; i < 4; i++) {
        AUTO(buf) bytes = { .max = SNAPSHOT_BYTES_MAX };

        fill_cluster(&cluster, 2);
        cluster_encode(&cluster, &bytes);
        refuse_truncated(redo_cluster, &bytes);
        refuse_longer(redo_cluster, &bytes);
        change_bytes(redo_cluster, &bytes);
    }
    survive_chance(redo_cluster);
}

static void an_outdated_message_is_told_from_a_damaged_one(void)
{
    static struct message message = { .kind = MESSAGE_LEASE_ASK, .format = FORMAT_OPERABLE };
    AUTO(buf) bytes = { .max = MESSAGE_BYTES_MAX };

    message_encode(&message, &bytes);
    for (uint8_t format = 0; format <= FORMAT_NEWEST + 1; format++) {
        bytes.bytes[0] = format;
        CU_ASSERT_EQUAL(message_is_outdated(bytes.bytes, bytes.length), format >= 1 && format < FORMAT_OPERABLE);
        CU_ASSERT_EQUAL(accepted(redo_message, bytes.bytes, bytes.length),
                        format >= FORMAT_OPERABLE && format <= FORMAT_NEWEST);
    }
    CU_ASSERT_FALSE(message_is_outdated(bytes.bytes, 0));
    CU_ASSERT_FALSE(accepted(redo_message, (const uint8_t[]){ FORMAT_NEWEST, 5 }, 2)); /* a kind that is not used */
}

static void damaged_messages_are_refused(void)
{
    rand_seed(&chance, 6);
    for (int kind = 1; kind <= MESSAGE_FORWARD; kind++) {
        struct message message;
        AUTO(buf) bytes = { .max = MESSAGE_BYTES_MAX };

        fill_message(&message, (enum message_kind)kind);
        message_encode(&message, &bytes);
        refuse_truncated(redo_message, &bytes);
        refuse_longer(redo_message, &bytes);
        change_bytes(redo_message, &bytes);
    }
    survive_chance(redo_message);
}

#define REFUSE_COUNT(redo, encode, value, count, greatest)                                                             \
    do {                                                                                                               \
        AUTO(buf) fewer = { .max = SNAPSHOT_BYTES_MAX };                                                               \
        AUTO(buf) full = { .max = SNAPSHOT_BYTES_MAX };                                                                \
        (count) = (greatest)-1;                                                                                        \
        encode(value, &fewer);                                                                                         \
        (count) = (greatest);                                                                                          \
        encode(value, &full);                                                                                          \
        refuse_count(redo, &fewer, &full);                                                                             \
    } while (0)

static void counts_too_great_are_refused(void)
{
    static struct cluster cluster;
    struct command command = { .kind = COMMAND_ADD };
    struct message message = { .kind = MESSAGE_REPORT };

    REFUSE_COUNT(redo_cluster, cluster_encode, &cluster, cluster.member_count, MEMBERS_MAX);
    REFUSE_COUNT(redo_cluster, cluster_encode, &cluster, cluster.requirement_count, REQUIREMENTS_MAX);
    REFUSE_COUNT(redo_cluster, cluster_encode, &cluster, cluster.known_timeline_count, KNOWN_TIMELINES_MAX);
    REFUSE_COUNT(redo_command, command_encode, &command, command.add.requirement.count, DIRECTORIES_MAX);
    REFUSE_COUNT(redo_message, message_encode, &message, message.report.history.count, HISTORY_MAX);
    REFUSE_COUNT(redo_message, message_encode, &message, message.report.walsender_count, MEMBERS_MAX);
}

/* The caller's storage must not change: after a damaged snapshot the daemon continues with its old state. */
static void refusal_leaves_the_value_alone(void)
{
    struct command command, before;
    AUTO(buf) bytes = { .max = COMMAND_BYTES_MAX };
    struct err err;

    rand_seed(&chance, 7);
    fill_command(&command, COMMAND_JOIN);
    command_encode(&command, &bytes);
    memset(&before, 0x33, sizeof before);
    memcpy(&command, &before, sizeof command);
    CU_ASSERT(command_decode(bytes.bytes, bytes.length - 1, &command, &err) == -(int)ERR_CORRUPT);
    CU_ASSERT(memcmp(&command, &before, sizeof command) == 0);
}

static void other_versions_and_kinds_are_refused(void)
{
    struct command command = { .kind = COMMAND_REGISTER, .registration = { 7 } };
    AUTO(buf) bytes = { .max = COMMAND_BYTES_MAX };

    command_encode(&command, &bytes);
    CU_ASSERT(accepted(redo_command, bytes.bytes, bytes.length));
    for (unsigned version = 0; version < 256; version++) {
        bytes.bytes[0] = (uint8_t)version;
        CU_ASSERT(accepted(redo_command, bytes.bytes, bytes.length) == (version >= 1 && version <= FORMAT_NEWEST));
    }
    bytes.bytes[0] = 1;
    uint8_t none[128] = { 1, 0 }, unknown[128] = { 1, COMMAND_COUNT };
    for (size_t length = 1; length <= sizeof none; length++) {
        CU_ASSERT(!accepted(redo_command, none, length));
        CU_ASSERT(!accepted(redo_command, unknown, length));
        CU_ASSERT(!accepted(redo_message, none, length));
    }
}

/* The first versions wrote failover=manual as a byte of 0 or 1, and knew no other setting there. */
static void logs_without_replication_settings_are_read(void)
{
    enum { BEFORE_MANUAL = 30 }; /* version, kind, raft id, start number, time, priority */
    struct command hello = { .kind = COMMAND_HELLO, .hello.profile = { .priority = 7, .manual = true } };
    AUTO(buf) bytes = { .max = COMMAND_BYTES_MAX };
    AUTO(buf) more = { .max = COMMAND_BYTES_MAX };

    command_encode(&hello, &bytes);
    CU_ASSERT(bytes.bytes[BEFORE_MANUAL] == 1 && accepted(redo_command, bytes.bytes, bytes.length));
    hello.hello.profile.replication.nosync = true;
    command_encode(&hello, &more);
    CU_ASSERT(more.bytes[BEFORE_MANUAL] != 1 && more.length == bytes.length);
}

/*
 * The limits of codec.h must be enough for the longest values. Otherwise a decision could be lost because it is too
 * long.
 */
static void fullest_values_fit(void)
{
    static struct cluster cluster;
    static char longest[COMMAND_BYTES_MAX];
    struct command command;
    struct message message;
    AUTO(buf) bytes = { .max = SNAPSHOT_BYTES_MAX };

    rand_seed(&chance, 8);
    fill_command(&command, COMMAND_FOUND);
    memset(command.found.profile.conninfo, 'c', CONNINFO_SIZE - 1);
    memset(command.found.profile.config_file, 'p', PATH_SIZE - 1);
    command.found.shared = (struct borrowed){ memset(longest, 's', sizeof longest), SHARED_TEXT_SIZE - 1 };
    command.format = FORMAT_NEWEST;
    command_encode(&command, &bytes);
    CU_ASSERT(bytes.length <= COMMAND_BYTES_MAX && accepted(redo_command, bytes.bytes, bytes.length));
    bytes.length = 0;
    fill_message(&message, MESSAGE_FORWARD);
    message.forward = (struct borrowed){ longest, sizeof longest };
    message_encode(&message, &bytes);
    CU_ASSERT(bytes.length <= MESSAGE_BYTES_MAX && accepted(redo_message, bytes.bytes, bytes.length));
    bytes.length = 0;
    fill_cluster(&cluster, MEMBERS_MAX);
    cluster_encode(&cluster, &bytes);
    CU_ASSERT(!bytes.failed && sizeof cluster + 2 * RECORDS_MAX + 16 * MEMBERS_MAX <= SNAPSHOT_BYTES_MAX);
}

/* A size that has changed says that a struct has a new field: name it in src/core/log and in the fillers above. */
static void no_field_is_new(void)
{
    CU_ASSERT_EQUAL(sizeof(struct policy), 72);
    CU_ASSERT_EQUAL(sizeof(struct member), 3120);
    CU_ASSERT_EQUAL(offsetof(struct member, name), 48); /* behind the flags: one more may hide in the padding */
    CU_ASSERT_EQUAL(sizeof(struct requirement), 280);
    CU_ASSERT_EQUAL(sizeof(struct primary), 56);
    CU_ASSERT_EQUAL(sizeof(struct operation), 312);
    CU_ASSERT_EQUAL(sizeof(struct record), 296);
    CU_ASSERT_EQUAL(sizeof(struct cluster), 255920);
    CU_ASSERT_EQUAL(sizeof(struct node_profile), 2328);
    CU_ASSERT_EQUAL(sizeof(struct command_found), 6160);
    CU_ASSERT_EQUAL(sizeof(struct command_join), 2496);
    CU_ASSERT_EQUAL(sizeof(struct command_key), 129);
    CU_ASSERT_EQUAL(sizeof(struct command_permit), 208);
    CU_ASSERT_EQUAL(sizeof(struct command_register), 4);
    CU_ASSERT_EQUAL(sizeof(struct command_voter), 16);
    CU_ASSERT_EQUAL(sizeof(struct command_policy), 336);
    CU_ASSERT_EQUAL(sizeof(struct command_fence), 264);
    CU_ASSERT_EQUAL(sizeof(struct command_elect), 336);
    CU_ASSERT_EQUAL(sizeof(struct command_promoted), 32);
    CU_ASSERT_EQUAL(sizeof(struct command_restart), 296);
    CU_ASSERT_EQUAL(sizeof(struct command_switchover), 280);
    CU_ASSERT_EQUAL(sizeof(struct command_schedule), 400);
    CU_ASSERT_EQUAL(sizeof(struct command_add), 288);
    CU_ASSERT_EQUAL(sizeof(struct command_pause), 24);
    CU_ASSERT_EQUAL(sizeof(struct command_override), 304);
    CU_ASSERT_EQUAL(sizeof(struct command_host_off), 24);
    CU_ASSERT_EQUAL(sizeof(struct command_remove), 24);
    CU_ASSERT_EQUAL(sizeof(struct command_member_set), 504);
    CU_ASSERT_EQUAL(sizeof(struct command_cleanup), 16);
    CU_ASSERT_EQUAL(sizeof(struct command_parameter), 592);
    CU_ASSERT_EQUAL(sizeof(struct command_restart_order), 32);
    CU_ASSERT_EQUAL(sizeof(struct command_call_off), 264);
    CU_ASSERT_EQUAL(sizeof(struct command_connection), 16);
    CU_ASSERT_EQUAL(sizeof(struct command_nominate), 16);
    CU_ASSERT_EQUAL(sizeof(struct command), 39240);
    CU_ASSERT_EQUAL(sizeof(struct fence_report), 48);
    CU_ASSERT_EQUAL(sizeof(struct report), 74424); /* reported_lsn.voted_at is not sent */
    CU_ASSERT_EQUAL(sizeof(struct lease_ask), 56);
    CU_ASSERT_EQUAL(sizeof(struct lease_reply), 40);
}

static const struct unit_test tests[] = {
    { "an outdated message is told from a damaged one", an_outdated_message_is_told_from_a_damaged_one },
    { "no struct has a field that codec and this test do not know", no_field_is_new },
    { "commands of all kinds come back as they were", commands_come_back },
    { "snapshots come back as they were", clusters_come_back },
    { "messages come back as they were", messages_come_back },
    { "damaged commands are refused", damaged_commands_are_refused },
    { "damaged snapshots are refused", damaged_snapshots_are_refused },
    { "damaged messages are refused", damaged_messages_are_refused },
    { "counts above their maximum are refused", counts_too_great_are_refused },
    { "a refusal leaves the caller's value alone", refusal_leaves_the_value_alone },
    { "other versions and unknown kinds are refused", other_versions_and_kinds_are_refused },
    { "logs without replication settings are read", logs_without_replication_settings_are_read },
    { "the fullest values fit", fullest_values_fit },
};
const struct unit_suite suite_codec = UNIT_SUITE("codec", tests);
