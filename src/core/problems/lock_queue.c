/* lock_queue.c - see lock_queue.h. */
#include "core/problems/lock_queue.h"

#include "base/text.h"
#include "core/words/units.h"

bool lock_queue_fills_server(const struct lock_queue *queue)
{
    return queue->waiting > queue->clients / 2;
}

static struct label lock_queue_list_pids(const struct lock_queue *queue)
{
    struct label pids = { "" };

    for (uint32_t i = 0; i < queue->holder_count; i++)
        text_add(pids.text, sizeof pids.text, ",", "%" PRId32, queue->pids[i]);
    return pids;
}

void lock_queue_describe(const struct lock_queue *queue, char ret_text[TEXT_SIZE])
{
    static const char *const others[] = {
        [LOCK_HOLDER_PREPARED] = "a prepared transaction: find it in pg_prepared_xacts, and commit it or roll it back",
        [LOCK_HOLDER_COMMIT] = "a commit that waits for a standby",
        [LOCK_HOLDER_REPLAY] = "replay, until a transaction on the primary releases its exclusive locks",
    };

    (void)text_print(ret_text, TEXT_SIZE, "%" PRIu32 " sessions wait for locks behind", queue->waiting);
    if (queue->holder > LOCK_HOLDER_ACTIVE)
        text_add(ret_text, TEXT_SIZE, " ", "%s", others[queue->holder]);
    else if (queue->holder_count == 1)
        text_add(ret_text, TEXT_SIZE, " ",
                 "process %" PRId32 ", which is %s in a transaction that began %s ago. To roll that back, run "
                 "\"SELECT pg_terminate_backend(%" PRId32 ")\" there",
                 queue->pids[0], queue->holder == LOCK_HOLDER_IDLE ? "idle" : "active",
                 duration_text(queue->age_s * 1000).text, queue->pids[0]);
    else if (queue->holder_count <= LOCK_QUEUE_HOLDERS_MAX)
        text_add(ret_text, TEXT_SIZE, " ",
                 "%" PRIu32 " transactions. To roll them back, run "
                 "\"SELECT pg_terminate_backend(unnest(ARRAY[%s]))\" there",
                 queue->holder_count, lock_queue_list_pids(queue).text);
    else
        text_add(ret_text, TEXT_SIZE, " ", "%" PRIu32 " transactions, which pg_blocking_pids() lists",
                 queue->holder_count);
}
