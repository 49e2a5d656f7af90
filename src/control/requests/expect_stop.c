/* expect_stop.c - `rmctl node service --action=stop` says that the server will stop after this daemon has ended. */
#include "control/request.h"

struct expect_stop {
    bool cancel; /* rmctl could not end this daemon, and leaves the server running */
};

static const struct argument expect_stop_arguments[] = {
    { ARGUMENT(expect_stop, cancel, FLAG) },
    { .name = NULL },
};

static void expect_stop_step(struct request *request)
{
    const struct expect_stop *task = request->task;

    request->control->expect_stop(request->control->ctx, !task->cancel, request->now_us);
    request_answer(request, json_object());
}

const struct request_kind requests_expect_stop[] = {
    { .name = "expect_stop",
      .timeout_ms = REQUEST_QUICK_MS,
      .arguments = expect_stop_arguments,
      .task_size = sizeof(struct expect_stop),
      .step = expect_stop_step },
    { .name = NULL },
};
