/*
 * test_consensus_wire.c - a malformed Raft message ends its stream, and never reaches libraft. Each message that
 * libraft sends passes: close_member() holds that in all tests of consensus/.
 */
#include "raft_drive.h"
#include "raft_wire.h"

#include <errno.h>
#include <sys/socket.h>

#define VAST (UINT64_C(1) << 40)

/* A sound message, of which `size` bytes at `at` become `value`. */
static const struct damage {
    enum raft_message_type type;
    size_t at, size;
    uint64_t value;
    const char *fault;
} damages[] = {
    { RAFT_TIMEOUT_NOW, AT_TYPE, 1, 0, "unknown type" },
    { RAFT_TIMEOUT_NOW, AT_TYPE, 1, RAFT_TIMEOUT_NOW + 1, "unknown type" },
    { RAFT_TIMEOUT_NOW, AT_HEADER_LENGTH, 8, 23, "header has a wrong length" },
    { RAFT_REQUEST_VOTE, AT_HEADER_LENGTH, 8, 32, "header has a wrong length" },
    { RAFT_REQUEST_VOTE_RESULT, AT_HEADER_LENGTH, 8, 16, "header has a wrong length" },
    { RAFT_APPEND_ENTRIES_RESULT, AT_HEADER_LENGTH, 8, 24, "header has a wrong length" },
    { RAFT_APPEND_ENTRIES, AT_HEADER_LENGTH, 8, 1, "header has a wrong length" },
    { RAFT_APPEND_ENTRIES, AT_HEADER_LENGTH, 8, VAST, "header has a wrong length" },
    { RAFT_APPEND_ENTRIES, AT_INDEX_BEFORE, 8, 1, "place that no log has" },
    { RAFT_APPEND_ENTRIES, AT_TERM_BEFORE, 8, 1, "place that no log has" },
    { RAFT_APPEND_ENTRIES, AT_COUNT, 8, 4, "number of entries" },
    { RAFT_APPEND_ENTRIES, AT_COUNT, 8, UINT32_MAX, "number of entries" },
    { RAFT_APPEND_ENTRIES, AT_COUNT, 8, (UINT64_C(1) << 60) + 3, "number of entries" },
    { RAFT_APPEND_ENTRIES, AT_ROWS + ROW_TERM, 8, 0, "wrong term" },
    { RAFT_APPEND_ENTRIES, AT_ROWS + ROW_TERM, 8, 3, "wrong term" },
    { RAFT_APPEND_ENTRIES, AT_ROWS + 2 * ROW + ROW_TERM, 8, SENDER_TERM + 1, "wrong term" },
    { RAFT_APPEND_ENTRIES, AT_ROWS + ROW_TYPE, 1, 9, "entry of an unknown type" },
    { RAFT_APPEND_ENTRIES, AT_ROWS + ROW_LENGTH, 4, 0, "entry with a wrong length" },
    { RAFT_APPEND_ENTRIES, AT_ROWS + 2 * ROW + ROW_LENGTH, 4, 7, "entry with a wrong length" },
    { RAFT_APPEND_ENTRIES, AT_ROWS + ROW_LENGTH, 4, 1U << 31, "entry with a wrong length" },
    { RAFT_APPEND_ENTRIES, AT_CHANGE, 1, 2, "list of members" },
    { RAFT_APPEND_ENTRIES, AT_CHANGE + MEMBERS_COUNT, 8, 0, "list of members" },
    { RAFT_APPEND_ENTRIES, AT_CHANGE + MEMBERS_COUNT, 8, 3, "list of members" },
    { RAFT_APPEND_ENTRIES, AT_CHANGE + MEMBERS_COUNT, 8, VAST, "list of members" },
    { RAFT_APPEND_ENTRIES, AT_CHANGE + MEMBER_ID, 8, 0, "list of members" },
    { RAFT_APPEND_ENTRIES, AT_CHANGE + MEMBER_ID, 8, SENDER, "list of members" },
    { RAFT_APPEND_ENTRIES, AT_CHANGE + MEMBER_ADDRESS + 3, 1, 'b', "list of members" },
    { RAFT_APPEND_ENTRIES, AT_CHANGE + MEMBER + MEMBER_ADDRESS + 3, 8, UINT64_MAX, "list of members" },
    { RAFT_APPEND_ENTRIES, AT_CHANGE + MEMBER_ROLE, 1, 3, "list of members" },
    { RAFT_APPEND_ENTRIES, AT_COMMAND, 1, 0, "damaged Raft entry" },
    { RAFT_APPEND_ENTRIES, AT_COMMAND + 8, 4, 100, "damaged Raft entry" },
    { RAFT_INSTALL_SNAPSHOT, AT_LAST_INDEX, 8, 0, "place that no log has" },
    { RAFT_INSTALL_SNAPSHOT, AT_LAST_INDEX, 8, UINT64_MAX, "place that no log has" },
    { RAFT_INSTALL_SNAPSHOT, AT_LAST_TERM, 8, 0, "place that no log has" },
    { RAFT_INSTALL_SNAPSHOT, AT_LAST_TERM, 8, SENDER_TERM + 1, "place that no log has" },
    { RAFT_INSTALL_SNAPSHOT, AT_MEMBERS_INDEX, 8, 0, "place that no log has" },
    { RAFT_INSTALL_SNAPSHOT, AT_MEMBERS_LENGTH, 8, 0, "list of members" },
    { RAFT_INSTALL_SNAPSHOT, AT_MEMBERS_LENGTH, 8, VAST, "list of members" },
    { RAFT_INSTALL_SNAPSHOT, AT_MEMBERS + MEMBERS_COUNT, 8, 0, "list of members" },
    { RAFT_INSTALL_SNAPSHOT, AT_MEMBERS + MEMBER_ID, 8, 0, "list of members" },
    { RAFT_INSTALL_SNAPSHOT, AT_STATE_LENGTH, 8, 0, "snapshot with a wrong length" },
    { RAFT_INSTALL_SNAPSHOT, AT_STATE_LENGTH, 8, VAST, "snapshot with a wrong length" },
    { RAFT_INSTALL_SNAPSHOT, AT_STATE, 1, 0, "damaged Raft snapshot" },
    { RAFT_INSTALL_SNAPSHOT, AT_STATE + ENVELOPE_HEADER_BYTES + 20, 1, 0xff, "damaged Raft snapshot" },
};

/* A member with an empty log. */
static struct member *open_newcomer(void)
{
    static unsigned count;

    loop_start();
    memset(members, 0, sizeof members);
    open_member(&members[0], SENDER + 1 + count++);
    return &members[0];
}

/* Sends the message in pieces of this size. Returns the sender's end of the stream. */
static int deliver(struct member *to, const struct damage *damage, size_t piece)
{
    AUTO(buf) message = { .max = 1024 };
    int fds[2];

    put_message(&message, damage->type);
    for (size_t i = 0; i < damage->size; i++)
        message.bytes[damage->at + i] = (uint8_t)(damage->value >> (8 * i));
    CU_ASSERT_EQUAL_FATAL(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds), 0);
    consensus_accept(to->consensus, SENDER, "127.0.0.1:1", fds[0]);
    for (size_t at = 0; at < message.length; at += piece) {
        (void)send(fds[1], message.bytes + at, piece < message.length - at ? piece : message.length - at, MSG_NOSIGNAL);
        (void)uv_run(&loop, UV_RUN_NOWAIT);
    }
    return fds[1];
}

static bool has_ended(int stream)
{
    char byte;
    ssize_t got = recv(stream, &byte, 1, 0);

    return got == 0 || (got < 0 && errno == ECONNRESET);
}

static void malformed_messages_end_their_stream(void)
{
    struct member *member = open_newcomer();

    for (size_t i = 0; i < 2 * ARRAY_LEN(damages); i++) {
        const struct damage *damage = &damages[i / 2];
        int stream = deliver(member, damage, i % 2 ? 3 : 1024);
        RUN_UNTIL(has_ended(stream));
        CU_ASSERT_FATAL(member->forger == SENDER && strstr(member->forgery, damage->fault));
        member->forger = 0;
        (void)close(stream);
    }
    struct consensus_status status = status_of(member);
    CU_ASSERT(status.role == CONSENSUS_FOLLOWER && status.term == 0 && !consensus_holds(member->directory));
    end_all();
}

/* So each row above fails by its damage alone. */
static void the_same_messages_pass_without_damage(void)
{
    for (enum raft_message_type type = RAFT_APPEND_ENTRIES; type <= RAFT_TIMEOUT_NOW; type++) {
        struct member *member = open_newcomer();
        int stream = deliver(member, &(struct damage){ .type = type }, 3);
        if (type == RAFT_APPEND_ENTRIES || type == RAFT_INSTALL_SNAPSHOT)
            RUN_UNTIL(member->applied == 1 && memcmp(member->log, "word ", 5) == 0);
        CU_ASSERT_FALSE(has_ended(stream));
        (void)close(stream);
        end_all();
    }
}

static void a_later_version_still_stops_the_member(void)
{
    struct member *member = open_newcomer();
    int stream = deliver(member, &(struct damage){ RAFT_APPEND_ENTRIES, AT_COMMAND + 4, 4, 1000, NULL }, 1024);

    RUN_UNTIL(status_of(member).outdated);
    (void)close(stream);
    end_all();
}

/* Entries of each type and of the greatest size, a snapshot, their answers, and the election of a handover. */
static void all_that_libraft_sends_passes(void)
{
    static char largest[CONSENSUS_PROPOSAL_BYTES_MAX + 1];
    struct outcomes outcomes = { 0 };

    open_steady_group(1);
    propose_many(&members[0], 1600, "s");
    open_member(&members[1], 2);
    add_member(&members[0], &members[1], CONSENSUS_VOTER);
    memset(largest, 'x', sizeof largest - 1);
    for (int i = 0; i < 4; i++)
        propose(&members[0], largest, &outcomes);
    consensus_flush(members[0].consensus);
    /* The leader repeats these entries until they are confirmed, and an emulator needs long for so many bytes. */
    RUN_WITHIN(8 * DEADLINE_MS, outcomes.committed == 4 && same_log(&members[0], &members[1]));
    CU_ASSERT(members[1].restored > 0);
    CU_ASSERT_EQUAL(consensus_transfer(members[0].consensus, 2, NULL), 0);
    RUN_WITHIN(8 * DEADLINE_MS, leads(&members[1]));
    end_all();
}

static const struct unit_test tests[] = {
    { "a malformed message ends its stream, and changes nothing", malformed_messages_end_their_stream },
    { "the same messages pass without their damage", the_same_messages_pass_without_damage },
    { "an entry of a later version still stops the member", a_later_version_still_stops_the_member },
    { "all that libraft sends passes", all_that_libraft_sends_passes },
};
const struct unit_suite suite_consensus_wire = UNIT_SUITE("consensus_wire", tests);
