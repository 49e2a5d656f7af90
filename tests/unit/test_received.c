/* test_received.c - WAL that pg_receivewal has written comes into the server's pg_wal (pg/files/received.h). */
#include "host_files.h"

#include "pg/files/received.h"

#define RECEIVED "data/pg_wal/raftmgr-received"

static const char *data(void)
{
    static char path[PATH_SIZE];

    host_path("data", path);
    return path;
}

/* A server on timeline 5 that has received up to the middle of segment 3. */
static void begin(const char *name)
{
    (void)unit_path(host_top, sizeof host_top, name);
    CU_ASSERT_EQUAL_FATAL(mkdir(host_top, 0700), 0);
    host_make_directory("data");
    host_make_data();
}

static struct stat look_at(const char *name)
{
    char path[PATH_SIZE];
    struct stat file = { 0 };

    host_path(name, path);
    (void)stat(path, &file);
    return file;
}

static ino_t file_of(const char *name)
{
    return look_at(name).st_ino;
}

static uint64_t position(uint32_t *ret_timeline)
{
    struct timeline timeline = { 0 };
    struct lsn start = { 0 };

    (void)received_position(data(), HOST_SEGMENT_BYTES, &timeline, &start);
    *ret_timeline = timeline.no;
    return start.at;
}

/* pg_receivewal writes the segment again from its start. If it is killed, nothing of before may be missing. */
static void the_last_segment_is_the_same_file(void)
{
    uint32_t timeline;

    begin("received_begin");
    CU_ASSERT_FALSE(received_exists(data()));
    CU_ASSERT_EQUAL(position(&timeline), 0);
    CU_ASSERT_EQUAL(received_begin(data(), (struct timeline){ 5 }, (struct lsn){ 0x380000 }, HOST_SEGMENT_BYTES, NULL),
                    0);
    CU_ASSERT_EQUAL(file_of(RECEIVED "/000000050000000000000003.partial"),
                    file_of("data/pg_wal/000000050000000000000003"));
    CU_ASSERT_EQUAL(position(&timeline), 0x300000);
    CU_ASSERT_EQUAL(timeline, 5);
    CU_ASSERT_EQUAL(received_begin(data(), (struct timeline){ 5 }, (struct lsn){ 0x400000 }, HOST_SEGMENT_BYTES, NULL),
                    0);
    CU_ASSERT_FALSE(host_has(RECEIVED "/000000050000000000000003.partial"));
    CU_ASSERT_TRUE(host_has(RECEIVED "/000000050000000000000004.partial"));
}

static void rename_wal(const char *from, const char *to)
{
    char path[PATH_SIZE];
    char new_path[PATH_SIZE];

    host_path(from, path);
    host_path(to, new_path);
    CU_ASSERT_EQUAL(rename(path, new_path), 0);
}

/* raftmgrd was away. The server has received by itself, and keeps the file for a later segment. */
static void a_file_that_is_used_again_is_left_alone(void)
{
    uint32_t timeline;

    begin("received_recycled");
    CU_ASSERT_EQUAL(received_begin(data(), (struct timeline){ 5 }, (struct lsn){ 0x380000 }, HOST_SEGMENT_BYTES, NULL),
                    0);
    rename_wal("data/pg_wal/000000050000000000000003", "data/pg_wal/000000050000000000000009");
    CU_ASSERT_EQUAL(position(&timeline), 0);
    CU_ASSERT_EQUAL(received_give(data(), NULL), 0);
    CU_ASSERT_FALSE(host_has("data/pg_wal/000000050000000000000003"));
    rename_wal(RECEIVED "/000000050000000000000003.partial", RECEIVED "/000000050000000000000003");
    CU_ASSERT_EQUAL(received_give(data(), NULL), 0);
    CU_ASSERT_FALSE(host_has("data/pg_wal/000000050000000000000003"));
    CU_ASSERT_FALSE(host_has(RECEIVED "/000000050000000000000003"));
}

/* The primary has changed: timeline 5 ended in segment 3, and timeline 7 goes on from there. */
static void the_server_gets_all_that_was_received(void)
{
    uint32_t timeline;

    begin("received_give");
    CU_ASSERT_EQUAL(received_begin(data(), (struct timeline){ 5 }, (struct lsn){ 0x380000 }, HOST_SEGMENT_BYTES, NULL),
                    0);
    host_put(RECEIVED "/00000007.history", "5\t0/3A0000\tx\n");
    host_put_zeros(RECEIVED "/000000070000000000000003", HOST_SEGMENT_BYTES);
    host_put_zeros(RECEIVED "/000000070000000000000004.partial", HOST_SEGMENT_BYTES);
    CU_ASSERT_EQUAL(received_give(data(), NULL), 0);
    CU_ASSERT_TRUE(host_has("data/pg_wal/000000050000000000000003"));
    CU_ASSERT_TRUE(host_has("data/pg_wal/000000070000000000000003"));
    CU_ASSERT_TRUE(host_has("data/pg_wal/00000007.history"));
    CU_ASSERT_TRUE(host_has("data/pg_wal/00000006.history")); /* PostgreSQL looks for no. 7 only if no. 6 is there */
    CU_ASSERT_NOT_EQUAL(file_of("data/pg_wal/000000070000000000000004"), 0);
    CU_ASSERT_EQUAL(file_of("data/pg_wal/000000070000000000000004"),
                    file_of(RECEIVED "/000000070000000000000004.partial"));
    CU_ASSERT_FALSE(host_has(RECEIVED "/000000070000000000000003"));
    CU_ASSERT_FALSE(host_has(RECEIVED "/000000050000000000000003.partial"));
    CU_ASSERT_EQUAL(position(&timeline), 0x400000);
    CU_ASSERT_EQUAL(timeline, 7);
    CU_ASSERT_EQUAL(received_give(data(), NULL), 0); /* nothing new */
    CU_ASSERT_TRUE(host_has("data/pg_wal/000000070000000000000004"));
    received_forget(data());
    CU_ASSERT_FALSE(received_exists(data()));
    CU_ASSERT_TRUE(host_has("data/pg_wal/000000070000000000000004"));
}

/* One run has passed through all of timeline 6. The order in which a directory lists its files must not matter. */
static void a_timeline_that_was_passed_is_whole(void)
{
    struct history history = { 0 };

    begin("received_passed");
    host_make_directory(RECEIVED);
    host_put(RECEIVED "/00000008.history", "5\t0/3A0000\tx\n\n6\t0/4B0000\tx\n");
    host_put_zeros(RECEIVED "/000000060000000000000003", HOST_SEGMENT_BYTES);
    host_put_zeros(RECEIVED "/000000060000000000000004.partial", HOST_SEGMENT_BYTES);
    host_put_zeros(RECEIVED "/000000080000000000000004.partial", HOST_SEGMENT_BYTES);
    CU_ASSERT_EQUAL(received_give(data(), NULL), 0);
    host_put(RECEIVED "/00000006.history", "5\t0/3A0000\tx\n");
    CU_ASSERT_EQUAL(received_give(data(), NULL), 0);
    CU_ASSERT_EQUAL(history_read(data(), (struct timeline){ 6 }, &history, NULL), 0);
    CU_ASSERT(history.count == 1 && history.rows[0].timeline.no == 5 && history.rows[0].end.at == 0x3A0000);
    CU_ASSERT_TRUE(host_has("data/pg_wal/00000007.history"));
    CU_ASSERT_TRUE(host_has("data/pg_wal/000000060000000000000004"));
    CU_ASSERT_FALSE(host_has(RECEIVED "/000000060000000000000004.partial") || host_has(RECEIVED "/00000008.history"));
}

/* pg_receivewal was killed while it filled a new file with zeroes. It would refuse to continue there. */
static void a_file_without_its_length_is_begun_anew(void)
{
    begin("received_short");
    host_make_directory(RECEIVED);
    host_put_zeros(RECEIVED "/000000050000000000000004.partial", 8192);
    CU_ASSERT_EQUAL(received_give(data(), NULL), 0);
    CU_ASSERT_FALSE(host_has("data/pg_wal/000000050000000000000004"));
    CU_ASSERT_TRUE(host_has(RECEIVED "/000000050000000000000004.partial"));
    CU_ASSERT_EQUAL(look_at(RECEIVED "/000000050000000000000004.partial").st_size, 0);
}

static const struct unit_test tests[] = {
    { "the last segment is the same file", the_last_segment_is_the_same_file },
    { "the server gets all that was received", the_server_gets_all_that_was_received },
    { "a timeline that was passed is whole", a_timeline_that_was_passed_is_whole },
    { "a file that is used again is left alone", a_file_that_is_used_again_is_left_alone },
    { "a file without its length is begun anew", a_file_without_its_length_is_begun_anew },
};
const struct unit_suite suite_received = UNIT_SUITE("received", tests);
