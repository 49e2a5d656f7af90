/*
 * test_codec_numbers.c - the numbers of kinds, states and phases in logs, snapshots and messages.
 *
 * A changed number would give old logs another meaning, and members of two versions would misunderstand each other. So
 * each number is listed here a second time. Add a row for a new name, and never change a released one.
 */
#include "agreed.h"
#include "core/messages/report.h"

#define NUMBER(name, number) _Static_assert((name) == (number), #name " has changed its number")

NUMBER(COMMAND_FOUND, 1);
NUMBER(COMMAND_FORMAT, 30);
NUMBER(COMMAND_DETACH, 31);
NUMBER(COMMAND_KEY, 32);
NUMBER(COMMAND_PERMIT, 33);
NUMBER(COMMAND_SCHEDULE, 34);
NUMBER(COMMAND_SETTINGS, 36);
NUMBER(COMMAND_FILE_VALUES, 37);
NUMBER(COMMAND_PASSWORD, 38);
NUMBER(COMMAND_CHANGE, 39);
NUMBER(COMMAND_ADVANCE, 40);
NUMBER(COMMAND_PART, 41);
NUMBER(COMMAND_DISTRUST, 42);
NUMBER(COMMAND_LOG_KEY, 43);
NUMBER(PASSWORD_BEGIN, 1);
NUMBER(PASSWORD_DONE, 2);
NUMBER(PERMIT_USED, 1);
NUMBER(PERMIT_WITHDRAWN, 2);
NUMBER(PERMIT_WITHDRAW, 1);
NUMBER(PERMIT_NEW_SECRET, 2);
NUMBER(MESSAGE_TAIL, 6);
NUMBER(COMMAND_HELLO, 2);
NUMBER(COMMAND_JOIN, 3);
NUMBER(COMMAND_REGISTER, 4);
NUMBER(COMMAND_VOTER, 5);
NUMBER(COMMAND_DIRECTORY, 6);
NUMBER(COMMAND_POLICY, 7);
NUMBER(COMMAND_LEASE_MAX, 8);
NUMBER(COMMAND_FENCE, 9);
NUMBER(COMMAND_ELECT, 10);
NUMBER(COMMAND_PROMOTED, 11);
NUMBER(COMMAND_RESTART, 12);
NUMBER(COMMAND_SWITCHOVER, 13);
NUMBER(COMMAND_ADD, 14);
NUMBER(COMMAND_END, 15);
NUMBER(COMMAND_RESERVE, 16);
NUMBER(COMMAND_PAUSE, 17);
NUMBER(COMMAND_WRITE_OFF, 18);
NUMBER(COMMAND_ACCEPT_LOSS, 19);
NUMBER(COMMAND_HOST_OFF, 20);
NUMBER(COMMAND_PARAMETER, 25);
NUMBER(COMMAND_RESTART_ORDER, 26);

NUMBER(NODE_DATA, 0);
NUMBER(NODE_WITNESS, 1);
NUMBER(DURABILITY_ASYNC, 0);
NUMBER(DURABILITY_QUORUM, 1);
NUMBER(DURABILITY_STRICT, 2);
NUMBER(FENCE_WAIT_LEASE, 0);
NUMBER(FENCE_WAIT_NONE, 1);
NUMBER(PRIMARY_NONE, 0);
NUMBER(PRIMARY_ELECTED, 1);
NUMBER(PRIMARY_ACTIVE, 2);
NUMBER(OPERATION_NONE, 0);
NUMBER(OPERATION_FAILOVER, 1);
NUMBER(OPERATION_SWITCHOVER, 2);
NUMBER(OPERATION_FOLLOW, 3);
NUMBER(PAUSE_OFF, 0);
NUMBER(PAUSE_ON, 1);
NUMBER(PAUSE_ENDING, 2);

NUMBER(MESSAGE_REPORT, 1);
NUMBER(MESSAGE_LEASE_ASK, 2);
NUMBER(MESSAGE_LEASE_REPLY, 3);
NUMBER(MESSAGE_FORWARD, 4);
NUMBER(PG_UNKNOWN, 0);
NUMBER(PG_ABSENT, 1);
NUMBER(PG_STOPPED, 2);
NUMBER(PG_ORPHANS, 3);
NUMBER(PG_STARTING, 4);
NUMBER(PG_STANDBY, 5);
NUMBER(PG_PRIMARY, 6);
NUMBER(TROUBLE_NONE, 0);
NUMBER(TROUBLE_STOPPED, 1);
NUMBER(TROUBLE_DOWN, 2);
NUMBER(TROUBLE_HUNG, 3);
NUMBER(TROUBLE_READ_ONLY, 4);
NUMBER(TROUBLE_GIVING_UP, 5);
NUMBER(TROUBLE_FAILED, 6);
NUMBER(TROUBLE_NO_SPACE, 7);
NUMBER(TROUBLE_NO_XIDS, 8);
NUMBER(ACT_NONE, 0);
NUMBER(ACT_ADOPT, 1);
NUMBER(ACT_START_STANDBY, 2);
NUMBER(ACT_START_PRIMARY, 3);
NUMBER(ACT_STOP, 4);
NUMBER(ACT_KILL, 5);
NUMBER(ACT_CONFIGURE, 6);
NUMBER(ACT_DETACH, 7);
NUMBER(ACT_PROMOTE, 8);
NUMBER(ACT_REWIND, 9);
NUMBER(ACT_CLONE, 10);
NUMBER(ACT_SLOTS, 11);
NUMBER(ACT_CHECKPOINT, 12);
NUMBER(ACT_RECEIVE, 13);
NUMBER(ACT_CHECK_CLONE, 14);
NUMBER(ACT_REMOVE_OLD, 15);

/* The first bytes of every command are fixed, so that any version can at least recognise the log of another version. */
static void commands_begin_alike(void)
{
    const uint8_t expected[] = {
        1,                       /* format */
        16,                      /* RESERVE */
        2,  0, 0, 0, 0, 0, 0, 0, /* raft id of the proposer */
        3,  0, 0, 0, 0, 0, 0, 0, /* its start number */
        4,  0, 0, 0, 0, 0, 0, 0, /* its wall clock */
        5,  0, 0, 0              /* timeline */
    };
    struct command command = { COMMAND_RESERVE, 2, 3, 4, .reserve = { .timeline = { 5 } }, .format = 1 };
    AUTO(buf) bytes = { .max = COMMAND_BYTES_MAX };

    command_encode(&command, &bytes);
    CU_ASSERT_EQUAL_FATAL(bytes.length, sizeof expected);
    CU_ASSERT_EQUAL(memcmp(bytes.bytes, expected, sizeof expected), 0);
}

static const struct unit_test tests[] = {
    { "commands begin alike", commands_begin_alike },
};
const struct unit_suite suite_codec_numbers = UNIT_SUITE("codec_numbers", tests);
