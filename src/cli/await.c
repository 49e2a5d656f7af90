/* await.c - waits for a state that the daemon's status shows. See await.h. */
#include "cli/await.h"

#include <time.h>

#include "base/clock.h"

#define ASK_EVERY_MS 200

bool await_status(const struct cli *cli, int32_t wait_s, await_done done, void *ctx)
{
    const struct timespec pause = { .tv_nsec = ASK_EVERY_MS * 1000000L };
    int64_t until_us = clock_boot_us() + (int64_t)wait_s * 1000000;
    char hint[HINT_SIZE];
    struct err err;

    for (;;) {
        AUTO(status) status = { 0 };
        (void)status_ask(cli, &status, hint, &err);
        bool over = done(&status, ctx);
        if (over || clock_boot_us() >= until_us)
            return over;
        (void)nanosleep(&pause, NULL);
    }
}

bool await_answers(const struct status *status, void *ctx)
{
    (void)ctx;
    return status->given;
}

bool await_silent(const struct status *status, void *ctx)
{
    (void)ctx;
    return !status->given;
}
