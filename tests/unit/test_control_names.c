/* test_control_names.c - a request names a node by its name or its number, and a name may look like a number. */
#include "control_leads.h"

static void a_name_that_is_another_number(void)
{
    open_leads();
    struct member *b = &served.manager.cluster.members[1];
    int fd = dial();

    (void)snprintf(b->name, sizeof b->name, "%d", C);
    say(fd, "{\"command\":\"member_remove\",\"node_name\":\"3\",\"dry_run\":true}\n");
    json_t *line = hear(fd);
    const char *warning = json_string_value(json_object_get(line, "progress"));
    CU_ASSERT_STRING_EQUAL(warning ? warning : "", "'3' is taken as the name of node 2. Node 3 has the name \"node3\"");
    json_decref(line);
    (void)close(fd);
    close_served();
}

static const struct unit_test tests[] = {
    { "a name that is the number of another node gets a warning", a_name_that_is_another_number },
};
const struct unit_suite suite_control_names = UNIT_SUITE("control_names", tests);
