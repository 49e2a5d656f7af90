/* test_tail.c - the old primary's last WAL: when it is asked for (core/node/facts/tail.c), and its pages (wal_tail.h).
 */
#include "base/file.h"
#include "host_files.h"
#include "node_views.h"

#include "base/path.h"
#include "core/node/facts/tail.h"
#include "pg/files/formats.h"
#include "pg/files/wal_tail.h"

#define SEGMENT ((uint64_t)HOST_SEGMENT_BYTES)
#define PAGE ((uint64_t)PAGE_BYTES)
#define START (3 * SEGMENT)
#define TIMELINE 5
#define POSTMASTER 4711
#define RECORD_BYTES 104

/* --- the rule --- */

static struct cluster cluster;
static struct report old;

static void elect(void)
{
    elected_b(&cluster);
    old = (struct report){ .node_id = A,
                           .token = cluster.token,
                           .pg_state = PG_STOPPED,
                           .directory = agreed_directory(A),
                           .system_identifier = AGREED_SYSTEM,
                           .timeline = cluster.primary.from_timeline };
}

static struct tail_wish wish(void)
{
    static struct node_view view;

    view.pg.timeline = cluster.primary.from_timeline;
    view.pg.end.at = 1000;
    view.reports[cluster_member(&cluster, A) - cluster.members] = old.node_id ? &old : NULL;
    return node_find_tail(
        &(struct node_turn){ .cluster = &cluster, .view = &view, .self = cluster_member(&cluster, B) });
}

static void the_wait_is_bounded(void)
{
    elect();
    CU_ASSERT(wish().node_id == A && wish().from.at == 1000 && wish().timeline.no == AGREED_TIMELINE);
    cluster.policy.failure_timeout_ms = 1000;
    CU_ASSERT_EQUAL(wish().patience_us, SECOND / 2);
    cluster.policy.failure_timeout_ms = 60000;
    CU_ASSERT_EQUAL(wish().patience_us, SECOND);
    cluster.policy.failure_timeout_ms = 300;
    cluster.policy.durability = DURABILITY_ASYNC;
    cluster.requirements[0].k = 0;
    CU_ASSERT_EQUAL(wish().patience_us, 2 * SECOND);
}

static void assert_not_asked(int line)
{
    CU_assertImplementation(wish().node_id == 0, (unsigned)line, "no tail is asked for", __FILE__, "", CU_FALSE);
}

#define NOT_ASKED(change) (elect(), (void)(change), assert_not_asked(__LINE__))

static void only_wal_that_continues_is_asked_for(void)
{
    struct member *member = &cluster.members[0];

    elect();
    CU_ASSERT_EQUAL_FATAL(member->node_id, A);
    NOT_ASKED(old.node_id = 0);
    NOT_ASKED(old.token.no--); /* its host may be lost */
    NOT_ASKED(old.timeline.no++);
    NOT_ASKED(old.directory.no++);
    NOT_ASKED(old.system_identifier++);
    NOT_ASKED(old.pg_state = PG_ABSENT);
    NOT_ASKED(old.fence = ((struct fence_report){ .token = cluster.token, .data = true, .end = { 1000 } }));
    NOT_ASKED(member->written_off = true);
    NOT_ASKED(cluster.operation.kind = OPERATION_SWITCHOVER);
    NOT_ASKED(cluster.change.token = cluster.token);
    NOT_ASKED(cluster.generation.timeline_before.no = AGREED_TIMELINE);
}

static struct node_view crashed;
static struct report candidate;

static void stop_crashed(void)
{
    elect();
    crashed = (struct node_view){ .node_id = A, .fence = { .token = cluster.token, .stopped = true } };
    crashed.pg.state = PG_STOPPED;
    candidate = (struct report){ .node_id = B, .fence = { .token = cluster.token, .data = true, .end = { 1000 } } };
}

#define OFFERED(change) (stop_crashed(), (void)(change), node_offer_tail(&cluster, &crashed, &candidate).from.at)

static void only_a_final_tail_is_offered(void)
{
    CU_ASSERT(OFFERED(0) == 1000);
    CU_ASSERT(OFFERED((candidate.node_id = C, cluster.primary.token.no--)) == 1000); /* before the election */
    CU_ASSERT(!OFFERED(candidate.node_id = C));
    CU_ASSERT(!OFFERED(crashed.pg.state = PG_ORPHANS));
    CU_ASSERT(!OFFERED(crashed.fence.stopped = false));
    CU_ASSERT(!OFFERED(crashed.node_id = C));
    CU_ASSERT(!OFFERED(candidate.fence.data = false));
    CU_ASSERT(!OFFERED(candidate.fence.token.no--));
    CU_ASSERT(!OFFERED(candidate.system_identifier++));
    CU_ASSERT(!OFFERED(cluster.operation.kind = OPERATION_SWITCHOVER));
}

/* --- the pages --- */

static struct pg_config config;
static struct buf pages;
static uint8_t wal[2 * SEGMENT]; /* from START on */

/* Records up to `end`, of which the last is a switch if asked. Behind them is what earlier segments have left. */
static void make_wal(uint64_t end, bool switches)
{
    memset(wal, switches ? 0 : 0xEE, sizeof wal);
    for (uint64_t page = 0; page < end; page += PAGE) {
        const uint32_t header[] = { 0xD110, TIMELINE, (uint32_t)(START + page), 0, 0 };
        uint64_t at = page + (page % SEGMENT ? PAGE_HEADER_BYTES : PAGE_HEADER_FIRST_BYTES);
        memset(wal + page, 0, PAGE);
        memcpy(wal + page, header, sizeof header);
        for (; at + RECORD_BYTES <= page + PAGE && at + RECORD_BYTES <= end; at += RECORD_BYTES) {
            wal[at] = RECORD_BYTES;
            wal[at + RECORD_MANAGER] = 1;
        }
        if (switches && page + PAGE >= end) {
            wal[at] = RECORD_HEADER_BYTES;
            wal[at + RECORD_INFO] = INFO_SWITCH;
        }
    }
}

/* The old primary has WAL up to `end`, and the elected node has that up to `from`. Returns the sender's answer. */
static int begin_nodes(const char *name, uint64_t from, uint64_t end, bool switches)
{
    static uint8_t own[SEGMENT];
    char path[PATH_SIZE];

    (void)unit_path(host_top, sizeof host_top, name);
    CU_ASSERT_EQUAL_FATAL(mkdir(host_top, 0700), 0);
    host_make_directory("old");
    host_make_directory("old/pg_wal");
    host_make_directory("data");
    host_make_directory("data/pg_wal");
    make_wal(end, switches);
    host_put_bytes("old/pg_wal/000000050000000000000003", wal, SEGMENT, 0600);
    if (end > SEGMENT)
        host_put_bytes("old/pg_wal/000000050000000000000004", wal + SEGMENT, SEGMENT, 0600);
    memset(own, 0xDD, SEGMENT);
    memcpy(own, wal, from);
    host_put_bytes("data/pg_wal/000000050000000000000003", own, SEGMENT, 0600);
    host_path("data", config.data_directory);
    host_path("", config.runtime_directory);
    host_path("old", path);
    buf_release(&pages);
    buf_init(&pages, TAIL_BYTES_MAX);
    return wal_tail_read(path, (struct timeline){ TIMELINE }, (struct lsn){ START + from }, &pages, NULL);
}

/* Returns the bytes that were added, or the error. */
static int64_t add(uint64_t from, size_t arrived)
{
    const struct tail_wish asked = { A, { TIMELINE }, { START + from }, 0 };
    const struct cursor bytes = cursor_of(pages.bytes, arrived);
    uint64_t added;
    int failed = wal_tail_add(&config, POSTMASTER, &asked, &bytes, &added, NULL);

    return failed ? failed : (int64_t)added;
}

/* Up to where the elected node has the old primary's bytes. */
static uint64_t same_until(void)
{
    static uint8_t own[2 * SEGMENT];
    uint64_t at = 0;

    memset(own, 0xDD, sizeof own);
    for (uint64_t i = 0; i < 2; i++)
        (void)file_read_at(path_of("%s/data/pg_wal/00000005000000000000000%d", host_top, 3 + (int)i).text, 0,
                           own + i * SEGMENT, SEGMENT, NULL);
    while (at < sizeof own && own[at] == wal[at])
        at++;
    return at;
}

static void a_tail_goes_on_in_the_next_segment(void)
{
    const uint64_t from = SEGMENT - PAGE - 500;
    struct stat file;

    CU_ASSERT_EQUAL(begin_nodes("tail_next", from, SEGMENT + PAGE + 1000, false), TAIL_WHOLE);
    CU_ASSERT_EQUAL(pages.length, 4 * PAGE);
    CU_ASSERT_FALSE(wal_tail_is_hidden(&config, POSTMASTER));
    CU_ASSERT_EQUAL(add(from, pages.length), 3 * PAGE + 500);
    CU_ASSERT_EQUAL(same_until(), SEGMENT + 2 * PAGE);
    CU_ASSERT(stat(path_of("%s/data/pg_wal/000000050000000000000004", host_top).text, &file) == 0 &&
              file.st_size == (off_t)SEGMENT);
    CU_ASSERT_TRUE(wal_tail_is_hidden(&config, POSTMASTER));
    CU_ASSERT_FALSE(wal_tail_is_hidden(&config, POSTMASTER + 1));
}

static void a_switch_brings_its_zeroes(void)
{
    CU_ASSERT_EQUAL(begin_nodes("tail_switch", 500, PAGE + 1000, true), TAIL_WHOLE);
    CU_ASSERT_EQUAL(add(500, pages.length), SEGMENT - 500);
    CU_ASSERT_EQUAL(same_until(), SEGMENT);
}

static void nothing_new_writes_nothing(void)
{
    const uint64_t end = PAGE_HEADER_FIRST_BYTES + 3 * RECORD_BYTES;

    CU_ASSERT_EQUAL(begin_nodes("tail_none", end, end, false), TAIL_WHOLE);
    CU_ASSERT_EQUAL(add(end, pages.length), 0);
    CU_ASSERT_EQUAL(same_until(), end);
    CU_ASSERT_FALSE(wal_tail_is_hidden(&config, POSTMASTER));
    CU_ASSERT_EQUAL(begin_nodes("tail_at_end", SEGMENT, SEGMENT, false), TAIL_WHOLE);
    CU_ASSERT_EQUAL(pages.length, 0);
}

static void a_torn_tail_adds_whole_pages(void)
{
    AUTO(buf) few = { .max = 2 * PAGE };

    CU_ASSERT_EQUAL(begin_nodes("tail_torn", 500, 9 * PAGE, false), TAIL_WHOLE);
    CU_ASSERT_EQUAL(wal_tail_read(path_of("%s/old", host_top).text, (struct timeline){ TIMELINE },
                                  (struct lsn){ START + 500 }, &few, NULL),
                    TAIL_CUT);
    CU_ASSERT_EQUAL(add(500, 400), 0);
    CU_ASSERT_EQUAL(same_until(), 500);
    CU_ASSERT_EQUAL(add(500, PAGE + 700), PAGE - 500);
    CU_ASSERT_EQUAL(same_until(), PAGE);
}

static void other_wal_is_refused(void)
{
    const size_t places[] = { 499, PAGE + 1 /* its magic number */, PAGE + PAGE_TIMELINE + 1, 2 * PAGE + PAGE_ADDRESS };
    const uint64_t from = SEGMENT - 2 * PAGE + 500;

    CU_ASSERT_EQUAL(begin_nodes("tail_other", from, SEGMENT + PAGE, false), TAIL_WHOLE);
    for (size_t i = 0; i < ARRAY_LEN(places); i++) {
        pages.bytes[places[i]] ^= 1;
        CU_ASSERT_EQUAL(add(from, pages.length), -ERR_REFUSED);
        CU_ASSERT_EQUAL(same_until(), from);
        pages.bytes[places[i]] ^= 1;
    }
    CU_ASSERT_EQUAL(wal_tail_read(config.data_directory, (struct timeline){ TIMELINE + 1 },
                                  (struct lsn){ START + from }, &pages, NULL),
                    -ERR_NOT_FOUND);
}

static const struct unit_test tests[] = {
    { "the wait is bounded", the_wait_is_bounded },
    { "only WAL that continues this node's is asked for", only_wal_that_continues_is_asked_for },
    { "only a final tail is offered", only_a_final_tail_is_offered },
    { "a tail goes on in the next segment", a_tail_goes_on_in_the_next_segment },
    { "a switch brings its zeroes", a_switch_brings_its_zeroes },
    { "nothing new writes nothing", nothing_new_writes_nothing },
    { "a torn tail adds whole pages", a_torn_tail_adds_whole_pages },
    { "other WAL is refused", other_wal_is_refused },
};
const struct unit_suite suite_tail = UNIT_SUITE("tail", tests);
