/* test_container.c - a container founds a cluster only if all others are new, and stops for a correction in its turn.
 */
#include "core/host/container.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "base/tree.h"
#include "container/peers.h"
#include "container/tasks.h"
#include "unit.h"

#define NEW(id) { GREETING_NEW, id }
#define SILENT { GREETING_NONE, 0 }

static void reads_greetings(void)
{
    static const struct {
        const char *text;
        int64_t closed_ms;
        struct greeting expected;
    } rows[] = {
        { "new 1001\n", -1, NEW(1001) },
        { "data 7\n", 0, { GREETING_DATA, 7 } },
        { "", 2000, { GREETING_MEMBER, 0 } },
        { "", 3, SILENT },  /* a proxy with nothing behind it */
        { "", -1, SILENT }, /* a frozen node */
        { "new 10", 5, SILENT },
        { "new \n", 5, SILENT },
        { "SSH-2.0\n", 2000, SILENT },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct greeting found = container_read_greeting(rows[i].text, rows[i].closed_ms);
        CU_ASSERT_EQUAL(found.kind, rows[i].expected.kind);
        CU_ASSERT_EQUAL(found.node_id, rows[i].expected.node_id);
    }
}

static void founds_only_among_new_nodes(void)
{
    static const struct {
        struct greeting others[2];
        enum founding_doubt doubt;
        size_t index;
    } rows[] = {
        { { NEW(2), NEW(3) }, FOUNDING_CLEAR, 0 },
        { { NEW(2), SILENT }, FOUNDING_SILENT, 1 },
        { { SILENT, SILENT }, FOUNDING_SILENT, 0 },
        { { SILENT, { GREETING_MEMBER, 0 } }, FOUNDING_MEMBER, 1 },
        { { { GREETING_DATA, 2 }, SILENT }, FOUNDING_DATA, 0 },
        { { NEW(2), NEW(2) }, FOUNDING_SAME_ID, 1 },
        { { NEW(1), NEW(3) }, FOUNDING_SAME_ID, 0 },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        size_t index = 0;
        CU_ASSERT_EQUAL(container_find_doubt(1, rows[i].others, 2, &index), rows[i].doubt);
        CU_ASSERT_EQUAL(index, rows[i].index);
    }
}

static void stops_in_turns(void)
{
    struct container_member members[] = {
        { .node_id = 1, .primary = true, .serves = true, .config_error_bypassed = true },
        { .node_id = 3, .serves = true, .config_error = true },
        { .node_id = 2, .serves = true, .config_error_bypassed = true },
        { .node_id = 4, .serves = true },
    };
    const size_t count = ARRAY_LEN(members);

    CU_ASSERT_EQUAL(container_checks_before_stop(2, members, count, true), 1);
    CU_ASSERT_EQUAL(container_checks_before_stop(3, members, count, true), 1 + CONTAINER_TURN_CHECKS);
    CU_ASSERT_EQUAL(container_checks_before_stop(1, members, count, true), 1 + 2 * CONTAINER_TURN_CHECKS);
    CU_ASSERT_EQUAL(container_checks_before_stop(4, members, count, true), -1);
    CU_ASSERT_EQUAL(container_checks_before_stop(5, members, count, true), -1);
    CU_ASSERT_EQUAL(container_checks_before_stop(3, members, count, false), -1);
    members[1].serves = false;
    members[3].start_failed = true;
    CU_ASSERT_EQUAL(container_checks_before_stop(3, members, count, false), 0);
    CU_ASSERT_EQUAL(container_checks_before_stop(4, members, count, false), 0);
}

/* The port is taken again and again, as raftmgrd does it right after the greeting. */
static void greets_and_frees_the_port(void)
{
    int port = 0;

    for (int round = 0; round < 50; round++) {
        AUTO(greeter) greeter = { 0 };
        struct sockaddr_in6 bound = { 0 };
        socklen_t size = sizeof bound;

        CU_ASSERT_EQUAL_FATAL(greeter_begin(&greeter, port, "new", round, NULL), 0);
        CU_ASSERT_EQUAL(getsockname(greeter.socket, (struct sockaddr *)&bound, &size), 0);
        port = ntohs(bound.sin6_port);
        if (round % 2)
            CU_ASSERT_EQUAL(peers_hear_greeting("127.0.0.1", port).node_id, round);
    }
    CU_ASSERT_EQUAL(peers_hear_greeting("127.0.0.1", port).kind, GREETING_NONE);
}

static void sees_open_files(void)
{
    static struct container_node node;

    node.data = path_of("/tmp/raftmgr-unit-container-XXXXXX");
    CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(node.data.text));
    const struct path catalog = path_in(node.data.text, "global/1262");
    CU_ASSERT_EQUAL(file_make_parents(catalog.text, 0700, NULL), 0);
    CU_ASSERT_EQUAL(file_write(catalog.text, "", 0, 0600, NULL), 0);
    CU_ASSERT_EQUAL(data_use_check(&node, NULL), 0);
    AUTO_FD held = open(catalog.text, O_RDONLY | O_CLOEXEC);
    CU_ASSERT(held >= 0);
    CU_ASSERT_EQUAL(data_use_check(&node, NULL), -ERR_REFUSED);
    CU_ASSERT_EQUAL(tree_remove(node.data.text, 0, NULL), 0);
}

static const struct unit_test tests[] = {
    { "only a whole greeting counts, and only a late hang-up is a member's", reads_greetings },
    { "each other node must be new, with an id of its own", founds_only_among_new_nodes },
    { "standbys stop by their ids, the primary last, and a useless server at once", stops_in_turns },
    { "the greeting is heard, and its end frees the port at once", greets_and_frees_the_port },
    { "an open catalog shows a server in another container", sees_open_files },
};

const struct unit_suite suite_container = UNIT_SUITE("container", tests);
