/* test_lock_queue.c - status offers to end the head of a queue for locks only where that helps and is safe. */
#include "core/problems/lock_queue.h"

#include "unit.h"

#define PID 4194304 /* the highest that Linux has */

static void only_sessions_are_ended(void)
{
    static const struct {
        enum lock_holder holder;
        uint32_t count;
        const char *words;
        bool ends;
    } rows[] = {
        { LOCK_HOLDER_IDLE, 1, "process 4194304, which is idle", true },
        { LOCK_HOLDER_ACTIVE, 1, "process 4194304, which is active", true },
        { LOCK_HOLDER_ACTIVE, LOCK_QUEUE_HOLDERS_MAX, ",4194304]))\" there", true },
        { LOCK_HOLDER_IDLE, LOCK_QUEUE_HOLDERS_MAX + 1, "9 transactions", false },
        { LOCK_HOLDER_PREPARED, 2, "pg_prepared_xacts", false },
        { LOCK_HOLDER_COMMIT, 1, "waits for a standby", false },
        { LOCK_HOLDER_REPLAY, 1, "on the primary", false },
    };
    struct lock_queue queue = { .waiting = 5000, .pids = { PID, PID, PID, PID, PID, PID, PID, PID }, .age_s = 86400 };
    char text[TEXT_SIZE];

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        queue.holder = rows[i].holder;
        queue.holder_count = rows[i].count;
        lock_queue_describe(&queue, text);
        CU_ASSERT_PTR_NOT_NULL(strstr(text, rows[i].words));
        CU_ASSERT_EQUAL(strstr(text, "pg_terminate_backend") != NULL, rows[i].ends);
    }
}

static void a_short_queue_does_not_explain_a_full_server(void)
{
    CU_ASSERT_FALSE(lock_queue_fills_server(&(struct lock_queue){ 0 }));
    CU_ASSERT_FALSE(lock_queue_fills_server(&(struct lock_queue){ .waiting = 50, .clients = 100 }));
    CU_ASSERT_TRUE(lock_queue_fills_server(&(struct lock_queue){ .waiting = 51, .clients = 100 }));
}

static const struct unit_test tests[] = {
    { "wording: only sessions are ended", only_sessions_are_ended },
    { "a short queue does not explain a full server", a_short_queue_does_not_explain_a_full_server },
};

const struct unit_suite suite_lock_queue = UNIT_SUITE("lock_queue", tests);
