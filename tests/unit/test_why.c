/*
 * test_why.c - rmctl why: the request asks the code that decides, and its answer is read by people. The files in
 * tests/golden/why hold the text exactly.
 */
#include "control_leads.h"

#include <stdlib.h>

#include "base/file.h"
#include "cli/show/why.h"

/* Asks, and compares the text with the file of this name. */
static void answer_is(const char *name)
{
    char path[256];
    char *text = NULL;
    size_t size = 0;
    AUTO(buf) expected = { 0 };
    FILE *out = open_memstream(&text, &size);
    int fd = dial();

    manager_link_leader(&served.manager, served_now_us);
    say(fd, "{\"command\":\"why\"}\n");
    json_t *line = hear_answer(fd);
    CU_ASSERT_PTR_NOT_NULL_FATAL(json_object_get(line, "result"));
    AUTO(why_reply) answer = { 0 };
    why_reply_read(json_object_get(line, "result"), &answer);
    why_text_print(&answer, &(struct page){ .out = out });
    json_decref(line);
    (void)close(fd);
    CU_ASSERT_EQUAL(fclose(out), 0);
    (void)snprintf(path, sizeof path, "tests/golden/why/%s.txt", name);
    (void)file_read_text(path, 65536, &expected, NULL);
    const char *wanted = expected.bytes ? (const char *)expected.bytes : "";
    CU_ASSERT_STRING_EQUAL(text, wanted);
    if (strcmp(text, wanted) != 0)
        printf("\n--- %s is not\n%s", path, text);
    free(text);
}

static void a_healthy_cluster(void)
{
    open_leads();
    served.manager.cluster.members[2].priority = 0;
    answer_is("healthy");
    close_served();
}

/* B is lost already. Without A, a majority is left, and no node that may become primary. */
static void a_host_is_missing(void)
{
    open_leads();
    served.manager.cluster.members[2].priority = 0;
    served.manager.peers[1].at_us = 0;
    answer_is("host-missing");
    close_served();
}

/* A and B are at one location, C and W at others. Commits wait for one of B and C: C alone may lack some of them. */
static void there_are_several_locations(void)
{
    open_leads();
    struct cluster *cluster = &served.manager.cluster;
    static const char *const names[] = { "north", "north", "south", "west" };
    for (uint32_t i = 0; i < cluster->member_count; i++)
        (void)text_copy(cluster->members[i].location, NAME_SIZE, names[i]);
    cluster->members[1].voter = false;
    answer_is("locations");
    /* With synchronous_locations = other, C has each commit. */
    cluster->requirements[0].count = 1;
    cluster->requirements[0].directories[0] = cluster->members[2].directory;
    answer_is("locations-confirm");
    close_served();
}

/* The events tell why the failover began. */
static void a_failover_waits(void)
{
    open_leads();
    struct cluster *cluster = &served.manager.cluster;
    struct command fence = agreed_fence(cluster);
    (void)text_copy(fence.fence.reason, sizeof fence.fence.reason, "no heartbeat from a healthy primary for 2 s");
    ACCEPTED(cluster, fence);
    served.manager.peers[0].at_us = 0;
    answer_is("failover");
    close_served();
}

static void a_pause(void)
{
    open_leads();
    served.manager.cluster.pause = PAUSE_ON;
    answer_is("paused");
    close_served();
}

static const struct unit_test tests[] = {
    { "each node of a healthy cluster has its reason", a_healthy_cluster },
    { "the loss of a location counts too", there_are_several_locations },
    { "a lost host leaves no room for another loss", a_host_is_missing },
    { "a failover says what began it", a_failover_waits },
    { "a pause keeps the primary, and replaces no lost one", a_pause },
};
const struct unit_suite suite_why = UNIT_SUITE("why", tests);
