/* await.c - waits for a state that the daemon's status shows. See await.h. */
#include "cli/await.h"

#include <time.h>

#include "base/clock.h"

#define PAUSE_MIN_US 10000
#define PAUSE_MAX_US 200000
#define PAUSE_SHARE 20 /* of the time that the command has waited, so the pauses lengthen it by little */

static void await_pause(int64_t waited_us)
{
    const int64_t share_us = waited_us / PAUSE_SHARE;
    const int64_t pause_us = share_us < PAUSE_MIN_US ? PAUSE_MIN_US : share_us > PAUSE_MAX_US ? PAUSE_MAX_US : share_us;

    (void)nanosleep(&(struct timespec){ .tv_nsec = (long)pause_us * 1000 }, NULL);
}

bool await_status(const struct cli *cli, int32_t wait_s, await_done done, void *ctx)
{
    const int64_t begun_us = clock_boot_us();
    const int64_t until_us = begun_us + (int64_t)wait_s * 1000000;
    char hint[HINT_SIZE];
    struct err err;

    for (;;) {
        AUTO(status) status = { 0 };
        (void)status_ask(cli, &status, hint, &err);
        bool over = done(&status, ctx);
        if (over || clock_boot_us() >= until_us)
            return over;
        await_pause(clock_boot_us() - begun_us);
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
