/* test_state_file.c - small files keep what other releases have written, and a file that is too new stays untouched. */
#include "base/state_file.h"

#include "base/file.h"
#include "unit.h"

static char path[512];

static void put(const char *text)
{
    (void)unit_path(path, sizeof path, "state-file");
    CU_ASSERT_EQUAL(file_replace(path, text, strlen(text), 0600, NULL), 0);
}

static void expect_file(const char *expected)
{
    AUTO(buf) text = { 0 };

    CU_ASSERT_EQUAL_FATAL(file_read_text(path, 4096, &text, NULL), 0);
    CU_ASSERT_STRING_EQUAL((const char *)text.bytes, expected);
}

static void a_save_keeps_unknown_fields(void)
{
    static const struct {
        const char *old, *lines, *dropped, *saved;
    } rows[] = {
        { "start 4\n", "start 5\n", NULL, "start 5\n# version 1\n" },
        { "start 4\nkey a b\nflag\n# version 1\n", "start 5\n", NULL, "start 5\nkey a b\nflag\n# version 1\n" },
        { "start_at 1\nstar 2\n", "start 5\n", NULL, "start 5\nstart_at 1\nstar 2\n# version 1\n" },
        { "start 4\nkey cut of", "start 5\n", NULL, "start 5\n# version 1\n" },
        { "rewind 3\nsource 2\n", "clone 4\n", "rewind clone", "clone 4\nsource 2\n# version 1\n" },
        { "1 2 0 db1:1\nabc 2 0 db2:1\nkey 7\n", "1 3 0 db1:1\n", NULL, "1 3 0 db1:1\nkey 7\n# version 1\n" },
        { "/srv/wal\nkey 7\n", "", NULL, "key 7\n# version 1\n" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        put(rows[i].old);
        for (int again = 0; again < 2; again++) {
            CU_ASSERT_EQUAL(state_file_write(path, rows[i].lines, rows[i].dropped, NULL), 0);
            expect_file(rows[i].saved);
        }
    }
}

static void a_newer_file_is_refused(void)
{
    AUTO(buf) text = { 0 };
    struct err err = { 0 };

    put("start 4\n# version 2\n");
    CU_ASSERT_EQUAL(state_file_read(path, &text, NULL), -ERR_STALE);
    CU_ASSERT_EQUAL(state_file_write(path, "start 5\n", NULL, NULL), -ERR_STALE);
    expect_file("start 4\n# version 2\n");
    CU_ASSERT_EQUAL(state_file_check(path, &err), -ERR_STALE);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "this program is older than file"));
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "install the newer raftmgr"));
    CU_ASSERT_EQUAL(file_remove(path, NULL), 0);
    CU_ASSERT_EQUAL(state_file_check(path, NULL), 0);
}

static void only_complete_numbers_count(void)
{
    AUTO(buf) text = { 0 };
    uint64_t number = 0;

    put("node_id 9\nnode 1f\nword x\nflag\nlong 11112222333344445\ncut ab");
    CU_ASSERT_EQUAL_FATAL(state_file_read(path, &text, NULL), 0);
    CU_ASSERT_TRUE(state_file_number(&text, "node", &number));
    CU_ASSERT_EQUAL(number, 0x1f);
    CU_ASSERT_FALSE(state_file_number(&text, "word", &number) || state_file_number(&text, "flag", &number) ||
                    state_file_number(&text, "long", &number) || state_file_number(&text, "cut", &number) ||
                    state_file_number(&text, "missing", &number));
}

static void a_checksum_notices_each_flipped_bit(void)
{
    static const char fields[] = "system 2\nalone 0\n";
    AUTO(buf) sound = { 0 };

    put("");
    CU_ASSERT_EQUAL(state_file_write_checked(path, "alone 0\nsystem 1\n", NULL), 0);
    CU_ASSERT_EQUAL(state_file_write(path, "system 2\n", NULL, NULL), 0);
    CU_ASSERT_EQUAL_FATAL(state_file_read(path, &sound, NULL), 0);
    CU_ASSERT_NSTRING_EQUAL(sound.bytes, fields, strlen(fields));
    for (size_t bit = 0; bit < 8 * strlen(fields); bit++) {
        AUTO(buf) text = { 0 };
        sound.bytes[bit / 8] ^= (uint8_t)(1U << bit % 8);
        CU_ASSERT_EQUAL(file_replace(path, sound.bytes, sound.length, 0600, NULL), 0);
        CU_ASSERT_EQUAL(state_file_read(path, &text, NULL), -ERR_CORRUPT);
        sound.bytes[bit / 8] ^= (uint8_t)(1U << bit % 8);
    }
}

static const struct unit_test tests[] = {
    { "a save keeps unknown fields, and replaces the list", a_save_keeps_unknown_fields },
    { "a newer file is neither read nor replaced", a_newer_file_is_refused },
    { "only complete numbers count", only_complete_numbers_count },
    { "a checksum notices each flipped bit", a_checksum_notices_each_flipped_bit },
};
const struct unit_suite suite_state_file = UNIT_SUITE("state_file", tests);
