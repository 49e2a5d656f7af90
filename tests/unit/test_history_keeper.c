/* test_history_keeper.c - a history file that changes under a running server is written again, and no other is. */
#include "unit.h"

#include <sys/stat.h>

#include "base/file.h"
#include "base/log.h"
#include "core/wal/history.h"
#include "daemon/keepers/history_keeper.h"
#include "member/private.h"
#include "pg/files/wal.h"

#define LAST_ROW(position) "\n2\t" position "\tno recovery target specified\n"
#define PARENT "1\t0/3000100\tno recovery target specified\n"
#define OTHER_PARENT "1\t0/3000000\tno recovery target specified\n"
#define SOUND PARENT LAST_ROW("0/5000228")
#define FLIPPED PARENT LAST_ROW("0/5000238")

static const struct timeline own = { 3 };
static struct manager manager; /* large */
static struct settings settings;
static struct history_keeper keeper;

static void put_history(struct timeline timeline, const char *text)
{
    const struct path path = history_path(settings.data_directory, timeline);

    CU_ASSERT_EQUAL_FATAL(file_replace(path.text, text, strlen(text), 0600, NULL), 0);
}

static void begin(const char *name)
{
    const char *data = unit_path(settings.data_directory, sizeof settings.data_directory, name);
    struct cluster *cluster = &manager.cluster;

    CU_ASSERT_EQUAL_FATAL(mkdir(data, 0700), 0);
    CU_ASSERT_EQUAL_FATAL(mkdir(path_of("%s/pg_wal", data).text, 0700), 0);
    CU_ASSERT_EQUAL_FATAL(mkdir(path_of("%s/pg_wal/archive_status", data).text, 0700), 0);
    put_history((struct timeline){ 2 }, PARENT);
    cluster->known_timeline_count = 3;
    cluster->known_timelines[0] = (struct known_timeline){ .timeline = { 1 } };
    cluster->known_timelines[1] = (struct known_timeline){ .timeline = { 2 }, .parent = { 1 }, .begin = { 0x3000100 } };
    cluster->known_timelines[2] = (struct known_timeline){ .timeline = own, .parent = { 2 }, .begin = { 0x5000228 } };
    manager.node.hello = true;
    manager.node.pg.timeline = own;
}

/* `seen`: the text that the status has read. `stored`: what the file has by now. */
static void expect_after_turn(enum pg_state state, const char *seen, const char *stored, const char *expected)
{
    AUTO(buf) text = { 0 };

    manager.cluster.operation.at++; /* each operation brings a check, before its time is due */
    manager.node.pg.state = state;
    CU_ASSERT_EQUAL_FATAL(history_parse(seen, strlen(seen), own, &manager.node.pg.history, NULL), 0);
    put_history(own, stored);
    log_set_level(LOG_ERROR);
    history_keeper_turn(&keeper, &manager, &settings, 1);
    log_set_level(LOG_INFO);
    const struct path path = history_path(settings.data_directory, own);
    CU_ASSERT_EQUAL_FATAL(file_read_text(path.text, HISTORY_BYTES_MAX, &text, NULL), 0);
    CU_ASSERT_STRING_EQUAL((const char *)text.bytes, expected);
}

static void a_changed_history_is_written_again(void)
{
    begin("changed");
    expect_after_turn(PG_STANDBY, SOUND, FLIPPED, SOUND);
    expect_after_turn(PG_PRIMARY, SOUND, FLIPPED, SOUND);
    expect_after_turn(PG_STANDBY, SOUND, "1\t0/3000000\tone\n" LAST_ROW("0/5000228"), SOUND);
    expect_after_turn(PG_STANDBY, SOUND, PARENT, SOUND);
    expect_after_turn(PG_STOPPED, "", "", SOUND);
}

static void a_history_that_may_be_true_stays(void)
{
    begin("true");
    expect_after_turn(PG_STANDBY, FLIPPED, FLIPPED, FLIPPED); /* as after a promotion by hand */
    expect_after_turn(PG_STANDBY, PARENT LAST_ROW("0/5000248"), FLIPPED, FLIPPED);
    expect_after_turn(PG_STANDBY, "", FLIPPED, FLIPPED);
    expect_after_turn(PG_STOPPED, SOUND, FLIPPED, FLIPPED); /* the data may have been replaced */
    expect_after_turn(PG_STANDBY, SOUND, PARENT "2\t0/5000228\ttwo\n", PARENT "2\t0/5000228\ttwo\n");
}

/* The log does not know the first fork of a cluster that was founded later, so it cannot tell damage from a repair. */
static void a_repair_by_hand_stays(void)
{
    begin("repaired");
    manager.cluster.timeline_old.no = 2;
    manager.cluster.known_timeline_count = 2;
    manager.cluster.known_timelines[0] = (struct known_timeline){ .timeline = { 2 } };
    manager.cluster.known_timelines[1] = manager.cluster.known_timelines[2];
    put_history((struct timeline){ 2 }, OTHER_PARENT);
    expect_after_turn(PG_STANDBY, OTHER_PARENT LAST_ROW("0/5000228"), SOUND, SOUND);
}

static const struct unit_test tests[] = {
    { "a history that changes under a running server is written again", a_changed_history_is_written_again },
    { "a history that may be true stays", a_history_that_may_be_true_stays },
    { "a repair by hand stays", a_repair_by_hand_stays },
};

const struct unit_suite suite_history_keeper = UNIT_SUITE("history_keeper", tests);
