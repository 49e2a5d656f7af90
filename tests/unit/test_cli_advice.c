/* test_cli_advice.c - rmctl offers the command that comes with a message as data, and no other one. */
#include <stdlib.h>

#include "base/host_cluster.h"
#include "cli/say.h"
#include "cli/show/page.h"
#include "view/notes.h"

#include "unit.h"

/* Prints the text `times` times on one page. */
static void expect_printed(const char *text, const struct advice *advice, int times, const char *expected)
{
    char *printed = NULL;
    size_t size = 0;
    AUTO(buf) advised = { .max = 1024 };
    const struct page page = { .out = open_memstream(&printed, &size), .advised = &advised };

    CU_ASSERT_PTR_NOT_NULL_FATAL(page.out);
    for (int i = 0; i < times; i++)
        page_advise(&page, "n: ", text, advice);
    (void)fclose(page.out);
    if (strcmp(printed, expected) != 0)
        fprintf(stderr, "printed:\n%s", printed);
    CU_ASSERT_STRING_EQUAL(printed, expected);
    free(printed);
}

static void once_and_with_its_host(void)
{
    const struct advice advice = advice_on("db2", "chmod 600 f");
    char text[TEXT_SIZE];

    advice_print(text, sizeof text, &advice, "to hide it, run");
    CU_ASSERT_STRING_EQUAL(text, "to hide it, run on db2: chmod 600 f");
    expect_printed(text, &advice, 2,
                   "n: to hide it, run on db2:\n       chmod 600 f\nn: to hide it, run \"chmod 600 f\" on db2\n");
}

static void names_node_and_cluster(void)
{
    struct err err;

    (void)err_advise(&err, ERR_REFUSED, advice_here("rmctl standby register"), "run");
    (void)err_wrap(&err, "see \"rmctl why\"");
    CU_ASSERT_STRING_EQUAL(err.text, "see \"rmctl why\": run: rmctl standby register");
    host_cluster_use("shop");
    say_name_node("db2");
    char *lines = say_format(SAY_ERROR, err.text, &err.advice);
    CU_ASSERT_STRING_EQUAL(
        lines, "ERROR: see \"rmctl --cluster shop why\": run on db2:\n    rmctl --cluster shop standby register\n");
    free(lines);
    expect_printed(err.text + strlen("see \"rmctl why\": "), &err.advice, 1,
                   "n: run on this host:\n       rmctl --cluster shop standby register\n");
    host_cluster_use("");
    say_name_node("");
    (void)err_set(&err, ERR_REFUSED, "run: rmctl standby register");
    CU_ASSERT_EQUAL(advice_sentence_length(&err.advice, err.text), 0);
}

static void nothing_is_guessed(void)
{
    static const char *const texts[] = { "paused: run \"rmctl unpause\"", "role x; run: rmctl pause",
                                         "run: rmctl restart db2 --force" };
    const struct advice other = advice_anywhere("rmctl restart db2");
    char expected[128];

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        (void)snprintf(expected, sizeof expected, "n: %s\n", texts[i]);
        expect_printed(texts[i], NULL, 1, expected);
        expect_printed(texts[i], &other, 1, expected);
    }
}

static void no_command_is_broken(void)
{
    expect_printed(
        "data from before a clone uses space in a directory: \"rmctl --cluster shop node cleanup db2\" helps", NULL, 1,
        "n: data from before a clone uses space in a directory:\n"
        "   \"rmctl --cluster shop node cleanup db2\" helps\n");
}

static void a_cut_spares_the_command(void)
{
    struct advice advice = advice_anywhere("rmctl pause");
    char text[4096];

    advice_print(text, 56, &advice, "one two three four five six seven eight nine ten; to undo it, run");
    CU_ASSERT_STRING_EQUAL(text, "one two three four five six seven... Run: rmctl pause");
    CU_ASSERT(advice_sentence_length(&advice, text) > 0);
    advice = advice_anywhere("rmctl hba add %2000s", "x");
    advice_print(text, sizeof text, &advice, "run");
    CU_ASSERT_EQUAL(advice_sentence_length(&advice, text), 0);
}

static void a_report_names_its_host(void)
{
    static struct problems problems;
    static struct notes notes;

    problems_advise(&problems, PROBLEM_OTHER, advice_here("rmctl standby register --force"), "old state. Run");
    problems_add(&problems, PROBLEM_OTHER, "of an older release: run \"rmctl restart\" on that node");
    problems_add(&problems, PROBLEM_OTHER, "short");
    problems.list[2].command_at = TEXT_SIZE - 1;
    for (uint32_t i = 0; i < problems.count; i++)
        notes_add_problem(&notes, "", &problems.list[i], "db2");
    const char *text = notes_next(&notes, NULL);
    CU_ASSERT_STRING_EQUAL(text, "old state. Run on db2: rmctl standby register --force");
    CU_ASSERT_STRING_EQUAL(notes_advice(text).host, "db2");
    CU_ASSERT_STRING_EQUAL(notes_advice(text).command, "rmctl standby register --force");
    for (uint32_t i = 1; i < problems.count; i++) {
        text = notes_next(&notes, text);
        CU_ASSERT_STRING_EQUAL(text, problems.list[i].text);
        CU_ASSERT_STRING_EQUAL(notes_advice(text).command, "");
    }
    CU_ASSERT_PTR_NULL(notes_next(&notes, text));
}

static const struct unit_test tests[] = {
    { "a command is offered once, and with its host", once_and_with_its_host },
    { "an error keeps its command, which names node and cluster", names_node_and_cluster },
    { "a command that stands only in the text is not offered", nothing_is_guessed },
    { "no command is broken over lines", no_command_is_broken },
    { "a long text is cut before its command, and a cut command is not offered", a_cut_spares_the_command },
    { "the command of a member's problem gets that member's name", a_report_names_its_host },
};

const struct unit_suite suite_cli_advice = UNIT_SUITE("cli_advice", tests);
