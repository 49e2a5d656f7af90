/* test_run_marker.c - a marker names only a server that has run after its directory was made (G3.24). */
#include "pg/files/run_marker.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/our_file.h"
#include "base/tree.h"
#include "unit.h"

#define SERVER 77
#define LATER INT64_MAX

static char data[PATH_TEXT_SIZE];
static struct run_marking marking;

static void begin(const char *name)
{
    (void)unit_path(data, sizeof data, name);
    marking = (struct run_marking){ 0 };
    CU_ASSERT_EQUAL(file_make_parents(our_file_path(OUR_FILE_RUN_MARKER, data).text, 0700, NULL), 0);
}

static void a_marker_needs_an_answer_after_its_directory(void)
{
    const int64_t before_us = clock_boot_us();

    begin("marker-order");
    CU_ASSERT(!run_marker_advance(&marking, data, SERVER, before_us) &&
              !run_marker_advance(&marking, data, SERVER, before_us));
    CU_ASSERT(!run_marker_exists(data, SERVER));
    CU_ASSERT(run_marker_advance(&marking, data, SERVER, LATER) && run_marker_exists(data, SERVER));
    CU_ASSERT(!run_marker_exists(data, SERVER + 1) && !run_marker_exists(data, 0));
}

static void a_start_between_the_steps_leaves_no_marker(void)
{
    begin("marker-start");
    CU_ASSERT(!run_marker_advance(&marking, data, SERVER, LATER));
    CU_ASSERT_EQUAL(tree_remove(our_file_path(OUR_FILE_RUN_MARKER, data).text, 0, NULL), 0);
    CU_ASSERT(!run_marker_advance(&marking, data, SERVER, LATER) && !run_marker_exists(data, SERVER));
    CU_ASSERT(!run_marker_advance(&marking, data, SERVER, LATER) && !run_marker_exists(data, SERVER));
    CU_ASSERT(!run_marker_advance(&marking, data, SERVER + 1, LATER) &&
              run_marker_advance(&marking, data, SERVER + 1, LATER));
}

static void a_failed_step_is_repeated(void)
{
    begin("marker-failure");
    const struct path slots = path_of("%s/pg_replslot", data);
    CU_ASSERT_EQUAL(tree_remove(slots.text, 0, NULL), 0);
    CU_ASSERT(!run_marker_advance(&marking, data, SERVER, LATER) && !file_exists(slots.text));
    CU_ASSERT_EQUAL(file_make_directory(slots.text, 0700, NULL), 0);
    CU_ASSERT(!run_marker_advance(&marking, data, SERVER, LATER) && run_marker_advance(&marking, data, SERVER, LATER));
}

static const struct unit_test tests[] = {
    { "a marker needs an answer after its directory", a_marker_needs_an_answer_after_its_directory },
    { "a start between the steps leaves no marker", a_start_between_the_steps_leaves_no_marker },
    { "a failed step is repeated", a_failed_step_is_repeated },
};
const struct unit_suite suite_run_marker = UNIT_SUITE("run_marker", tests);
