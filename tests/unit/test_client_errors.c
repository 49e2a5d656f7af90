/* test_client_errors.c - how the lines of the fence module become errors that status can show. */
#include <errno.h>

#include "pg/status/client_errors.h"
#include "unit.h"

#define OPEN_FAILED "\t0\t2\t58P01\t617070\tmdopenfork\tcould not open file \"%s\": %m\n"

static struct client_errors errors;

static void values_are_left_out(void)
{
    client_errors_parse("3\t10\t20" OPEN_FAILED "9\t5\t6\t1\t0\tXX001\t\tf\tblocks %u..%lld of %.*s, 100%", &errors);
    CU_ASSERT_EQUAL_FATAL(errors.count, 2);
    CU_ASSERT_STRING_EQUAL(errors.list[0].text, "blocks ........ of ..., 100...");
    CU_ASSERT(errors.list[0].at_login && !errors.list[0].database[0]);
    CU_ASSERT_STRING_EQUAL(errors.list[1].text, "could not open file \"...\": No such file or directory");
    CU_ASSERT_STRING_EQUAL(errors.list[1].database, "app");
}

static void an_error_without_words_is_explained(void)
{
    client_errors_parse("2\t1\t1\t0\t0\tXX002\t61\tf\t\n1\t1\t1\t0\t0\tXX001\t61\tf\t%s\n", &errors);
    CU_ASSERT_EQUAL_FATAL(errors.count, 2);
    CU_ASSERT_STRING_EQUAL(errors.list[0].text, "an index is corrupted");
    CU_ASSERT_STRING_EQUAL(errors.list[1].text, "data is corrupted");
}

/* rest: the format string, and the field that says that no client has provoked the error. */
static bool shows_damage(const char *sqlstate, const char *routine, int os_error, const char *rest)
{
    char line[TEXT_SIZE];

    (void)snprintf(line, sizeof line, "1\t1\t7\t0\t%d\t%s\t61\t%s\t%s\n", os_error, sqlstate, routine, rest);
    client_errors_parse(line, &errors);
    return errors.count == 1 && errors.list[0].damage_s == 7;
}

static bool blames_data(const char *sqlstate, const char *routine)
{
    return shows_damage(sqlstate, routine, 0, "\t1");
}

static void only_some_errors_blame_the_data(void)
{
    static const int harmless[] = { EDQUOT, EFBIG, EROFS, ENOMEM, EAGAIN, EINTR, EINVAL, ESTALE, ETIMEDOUT };

    CU_ASSERT(blames_data("XX001", "WaitReadBuffers") && blames_data("XX002", "_bt_checkpage"));
    CU_ASSERT(blames_data("58P01", "mdopenfork") && blames_data("58030", "_mdnblocks"));
    CU_ASSERT(blames_data("58P01", "SlruReportIOError") && blames_data("22023", "ValidatePgVersion"));
    CU_ASSERT(!blames_data("53100", "mdextend") && !blames_data("53000", "mdopenfork"));
    CU_ASSERT(!blames_data("58P01", "internal_load_library") && !blames_data("58030", "BufFileDumpBuffer"));
    CU_ASSERT(!blames_data("XX001", "heap_fetch_toast_slice") && !blames_data("XX002", "_bt_binsrch_insert"));
    CU_ASSERT(!blames_data("42501", "mdopenfork") && !blames_data("XX000", "ReadBuffer_common"));
    CU_ASSERT(!shows_damage("XX001", "mdread", 0, "\t0") && !shows_damage("XX001", "mdread", 0, ""));
    CU_ASSERT(shows_damage("XX001", "ReadBuffer_common", 0, "") && shows_damage("XX000", "mdread", EUCLEAN, "%m\t0"));
    CU_ASSERT(shows_damage("XX000", "read_relmap_file", 0, "file %s contains invalid data"));
    for (size_t i = 0; i < ARRAY_LEN(harmless); i++)
        CU_ASSERT(!shows_damage("XX000", "mdextend", harmless[i], "could not extend: %m\t1") &&
                  !shows_damage("XX000", "read_relmap_file", harmless[i], "could not read: %m\t1"));
}

static void rows_of_one_error_are_added(void)
{
    client_errors_parse("3\t10\t20" OPEN_FAILED "4\t8\t15" OPEN_FAILED, &errors);
    CU_ASSERT_EQUAL_FATAL(errors.count, 1);
    CU_ASSERT(errors.list[0].count == 7 && errors.list[0].first_s == 8 && errors.list[0].last_s == 20);
}

static void other_lines_are_skipped(void)
{
    client_errors_parse("\n1\t2\nwords\n0\t1\t1" OPEN_FAILED, &errors);
    CU_ASSERT_EQUAL(errors.count, 0);
}

static void names_become_plain(void)
{
    char name[] = "a \"b\"\n\\\xff\xc3\xa4";

    database_name_make_plain(name);
    CU_ASSERT_STRING_EQUAL(name, "a??b????\xc3\xa4");
}

static const struct unit_test tests[] = {
    { "only some errors blame the data", only_some_errors_blame_the_data },
    { "a message has no values, and the most frequent error comes first", values_are_left_out },
    { "an error without a message gets the meaning of its code", an_error_without_words_is_explained },
    { "two rows of the same error are added up", rows_of_one_error_are_added },
    { "other lines are skipped", other_lines_are_skipped },
    { "the name of a database loses blanks, quotes and invalid bytes", names_become_plain },
};

const struct unit_suite suite_client_errors = UNIT_SUITE("client_errors", tests);
