/* expect_stop.c - `rmctl node service --action=stop` says that the server will stop after this daemon has ended. */
#include "control/request.h"

static void expect_stop_step(struct request *request)
{
    request->control->expect_stop(request->control->ctx, request->now_us);
    request_answer(request, json_object());
}

const struct request_kind requests_expect_stop[] = {
    { .name = "expect_stop", .timeout_ms = REQUEST_QUICK_MS, .step = expect_stop_step },
    { .name = NULL },
};
