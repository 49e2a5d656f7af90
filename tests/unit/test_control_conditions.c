/* test_control_conditions.c - what a refused switchover says about its conditions. */
#include "control_leads.h"

/* Asks for a dry run, and counts the lines with these words. */
static int count_lines(int fd, const char *words)
{
    int count = 0;

    say(fd, "{\"command\":\"switchover\",\"to\":\"2\",\"dry_run\":true}\n");
    for (bool more = true; more;) {
        json_t *line = hear(fd);
        const char *text = json_string_value(json_object_get(line, "progress"));
        more = text != NULL;
        count += more && strstr(text, words);
        json_decref(line);
    }
    return count;
}

static void an_unknown_lag_has_no_figure(void)
{
    open_leads();
    int fd = dial();

    CU_ASSERT_EQUAL(count_lines(fd, "is 0 bytes behind"), 2);
    served.manager.peers[0].at_us -= 10000000; /* the primary is silent */
    CU_ASSERT_EQUAL(count_lines(fd, "bytes behind"), 0);
    CU_ASSERT_EQUAL(count_lines(fd, "is not known"), 2);
    close_leads(fd);
}

static const struct unit_test tests[] = {
    { "a lag that is not known has no figure", an_unknown_lag_has_no_figure },
};
const struct unit_suite suite_control_conditions = UNIT_SUITE("control_conditions", tests);
