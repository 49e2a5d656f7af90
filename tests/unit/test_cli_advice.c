/* test_cli_advice.c - what rmctl prints of a text that advises commands. */
#include <stdlib.h>

#include "cli/show/page.h"

#include "unit.h"

static void expect_printed(const char *text, const char *expected)
{
    char *printed = NULL;
    size_t size = 0;
    const struct page page = { open_memstream(&printed, &size), false };

    CU_ASSERT_PTR_NOT_NULL_FATAL(page.out);
    page_put(&page, PAGE_PLAIN, "n: ", "%s", text);
    (void)fclose(page.out);
    if (strcmp(printed, expected) != 0)
        fprintf(stderr, "printed:\n%s", printed);
    CU_ASSERT_STRING_EQUAL(printed, expected);
    free(printed);
}

static void the_last_command_moves(void)
{
    expect_printed("paused: run \"rmctl unpause\"", "n: paused: run:\n       rmctl unpause\n");
    expect_printed("Run: rmctl hba add 'local \"o'\\''$(x)\" all peer'",
                   "n: Run:\n       rmctl hba add 'local \"o'\\''$(x)\" all peer'\n");
}

static void others_are_repeated(void)
{
    expect_printed("run \"rmctl pause\", then \"rmctl node reinit '$a\"'\"",
                   "n: run \"rmctl pause\", then \"rmctl node reinit '$a\"'\"\n"
                   "       rmctl pause\n       rmctl node reinit '$a\"'\n");
    expect_printed("\"rmctl --cluster a status\" says why", "n: \"rmctl --cluster a status\" says why\n");
}

static void no_command_is_broken(void)
{
    expect_printed(
        "data from before a clone takes room in a directory: \"rmctl --cluster shop node cleanup db2\" helps",
        "n: data from before a clone takes room in a directory:\n"
        "   \"rmctl --cluster shop node cleanup db2\" helps\n       rmctl --cluster shop node cleanup db2\n");
}

static void nothing_doubtful_is_offered(void)
{
    static const char *const texts[] = {
        "run: rmctl hba add 'host all...", "run: rmctl member set db1...", "role \"rmctl pause; reboot\" is unknown",
        "run: rmctl restart $(x)",         "do not use 'rmctl unpause'",   "failed: sudo wants a password"
    };
    char expected[128];

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        (void)snprintf(expected, sizeof expected, "n: %s\n", texts[i]);
        expect_printed(texts[i], expected);
    }
}

static const struct unit_test tests[] = {
    { "a command at the end moves to a line of its own", the_last_command_moves },
    { "a command within a sentence is repeated, unless it only looks", others_are_repeated },
    { "no command is broken over lines", no_command_is_broken },
    { "what is cut, not quoted or only mentioned is not offered", nothing_doubtful_is_offered },
};

const struct unit_suite suite_cli_advice = UNIT_SUITE("cli_advice", tests);
