/* test_cli_advice.c - what rmctl prints of a text that advises commands. */
#include <stdlib.h>

#include "cli/show/page.h"

#include "unit.h"

static void expect_printed(const char *text, const char *expected)
{
    char *printed = NULL;
    size_t size = 0;
    const struct page page = { .out = open_memstream(&printed, &size) };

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

static void others_stay_in_their_sentence(void)
{
    expect_printed("run \"rmctl pause\", then \"rmctl node reinit '$a\"'\"",
                   "n: run \"rmctl pause\", then \"rmctl node reinit '$a\"'\"\n");
    expect_printed("\"rmctl --cluster a status\" says why", "n: \"rmctl --cluster a status\" says why\n");
}

static void no_command_is_broken(void)
{
    expect_printed(
        "data from before a clone takes room in a directory: \"rmctl --cluster shop node cleanup db2\" helps",
        "n: data from before a clone takes room in a directory:\n"
        "   \"rmctl --cluster shop node cleanup db2\" helps\n");
}

static void nothing_doubtful_is_offered(void)
{
    static const char *const texts[] = { "run: rmctl hba add 'host all...",
                                         "run: rmctl member set db1...",
                                         "role \"rmctl pause; reboot\" is unknown",
                                         "run: rmctl restart $(x)",
                                         "do not use 'rmctl unpause'",
                                         "failed: sudo wants a password",
                                         "run: rmctl restart NODE",
                                         "run \"rmctl node forget\" there",
                                         "it stays until \"rmctl restore --finish\"" };
    char expected[128];

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        (void)snprintf(expected, sizeof expected, "n: %s\n", texts[i]);
        expect_printed(texts[i], expected);
    }
}

static void once_or_with_its_host(void)
{
    char *printed = NULL;
    size_t size = 0;
    AUTO(buf) advised = { .max = 1024 };
    struct page page = { .out = open_memstream(&printed, &size), .advised = &advised };

    for (int i = 0; i < 2; i++) {
        page.node = i ? "b" : "a";
        page_put(&page, PAGE_PLAIN, "", "run: rmctl --cluster c restart --pending");
        page_put(&page, PAGE_PLAIN, "", "run: chmod 600 f");
    }
    (void)fclose(page.out);
    CU_ASSERT_STRING_EQUAL(printed, "run:\n    rmctl --cluster c restart --pending\nrun on a:\n    chmod 600 f\n"
                                    "run: rmctl --cluster c restart --pending\nrun on b:\n    chmod 600 f\n");
    free(printed);
}

static const struct unit_test tests[] = {
    { "a command at the end moves to a line of its own", the_last_command_moves },
    { "a command within a sentence is not offered", others_stay_in_their_sentence },
    { "a command is printed once, or with its host", once_or_with_its_host },
    { "no command is broken over lines", no_command_is_broken },
    { "what is cut, not quoted or only mentioned is not offered", nothing_doubtful_is_offered },
};

const struct unit_suite suite_cli_advice = UNIT_SUITE("cli_advice", tests);
