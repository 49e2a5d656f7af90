/* test_work.c - orders and results of the worker as words, and the paths that it works with. */
#include "base/file.h"
#include "base/path.h"
#include "base/text.h"
#include "core/data/work.h"
#include "unit.h"
#include "worker/work.h"

#include <errno.h>
#include <unistd.h>

static void read_order(void *ctx, const char *word)
{
    CU_ASSERT_EQUAL(work_order_read(ctx, word, NULL), 0);
}

static void read_result(void *ctx, const char *word)
{
    CU_ASSERT_EQUAL(work_result_read(ctx, word, NULL), 0);
}

static void orders_and_results_come_back(void)
{
    static const struct work_order order = {
        .change = 1,
        .wish = { CHANGE_RESTORE,
                  "/a b/bin",
                  18,
                  true,
                  true,
                  true,
                  32,
                  true,
                  2,
                  TARGET_NAME,
                  -3,
                  { 4 },
                  "a=b",
                  { 5 },
                  true,
                  "/b",
                  true,
                  true },
        .maker = true,
        .seal = { { 6 }, { UINT64_MAX } },
        .made = { 7, 8, 9, { { 10 }, { 11 } }, { 12 } },
        .source = 13,
        .generation = 14,
        .cluster_id = 15,
        .directory = { 16 },
        .slots = "a,b",
        .primary = "host=a port=1",
        .branch_count = 2,
        .branches = { { 17, { 18 }, 19, { 0 } }, { 20, { 21 }, 0, { 22 } } },
    };
    static const struct work_result result = {
        -5,           "why",           { 1, 2, 3, { { 4 }, { 5 } }, { 6 } }, 7, 8, true,
        "one\ntwo\n", "three\nfour\n", { LOSS_FOUND, 9, "a table" }
    };
    static struct work_order order_read;
    static struct work_result result_read;

    work_order_write(&order, read_order, &order_read);
    CU_ASSERT(memcmp((const char *)&order, (const char *)&order_read, sizeof order) == 0);
    work_result_write(&result, read_result, &result_read);
    CU_ASSERT(memcmp((const char *)&result, (const char *)&result_read, sizeof result) == 0);
}

static void wrong_words_are_refused(void)
{
    static const char *const words[] = {
        "", "major", "major=", "major=1x", "mayor=1", "branches=1:2", "branches=1:2:3,"
    };
    static struct work_order order;

    for (size_t i = 0; i < ARRAY_LEN(words); i++)
        CU_ASSERT_EQUAL(work_order_read(&order, words[i], NULL), -ERR_USAGE);
}

static void a_path_that_is_too_long_names_no_file(void)
{
    const struct path path = path_of("/%0*d", PATH_TEXT_SIZE, 0);

    CU_ASSERT(access(path.text, F_OK) < 0 && errno == ENAMETOOLONG);
    CU_ASSERT(access(path_parent(path.text).text, F_OK) < 0 && errno == ENAMETOOLONG);
    CU_ASSERT(access(path_of("%s/..", path.text).text, F_OK) < 0 && errno == ENAMETOOLONG);
    CU_ASSERT_STRING_EQUAL(path_parent("/a").text, "/");
    CU_ASSERT(path_is_within("/a/b", "/a/") && !path_is_within("/ab", "/a") && !path_is_within("/a", ""));
}

static void notes_are_whole_or_counted(void)
{
    static struct work work = { .order.wish.kind = CHANGE_RESTORE, .settings.node_name = "db1" };
    AUTO(buf) log = { .max = 4096 };
    unsigned lines = 0;

    CU_ASSERT_FATAL(file_make_directory(unit_path(work.home.text, sizeof work.home.text, "change"), 0700, NULL) == 0);
    work_note(&work, "a\nname");
    work_end_notes(&work);
    CU_ASSERT_STRING_EQUAL(work.result.notes, "a name\n");
    for (int i = 0; i < 30; i++)
        work_note(&work, "%099d", i);
    work_end_notes(&work);
    for (const char *at = work.result.notes; (at = strstr(at, "\n000")); at++)
        lines += strcspn(at + 1, "\n") == 99;
    CU_ASSERT_PTR_NOT_NULL(strstr(work.result.notes, label_of("further notes (%u) are in", 30 - lines).text));
    CU_ASSERT(file_read(path_of("%s/log", work.home.text).text, &log, NULL) == 0 && log.length == (30 - lines) * 100);
}

static const struct unit_test tests[] = {
    { "orders and results come back as they were", orders_and_results_come_back },
    { "wrong words are refused", wrong_words_are_refused },
    { "a path that is too long names no file", a_path_that_is_too_long_names_no_file },
    { "a note is whole, or is counted and left in the log", notes_are_whole_or_counted },
};
const struct unit_suite suite_work = UNIT_SUITE("work", tests);
