/* status.c - the status of this node and of the cluster: docs/reference/status.md. */
#include "control/request.h"
#include "view/status_json.h"

static void status_step(struct request *request)
{
    const struct status_facts facts = request_facts(request);
    request_answer(request, status_json(&facts));
}

const struct request_kind requests_status[] = {
    { .name = "status",
      .timeout_ms = REQUEST_QUICK_MS,
      .only_looks = true,
      .shows_problems = true,
      .from_memory = true,
      .everyone = true,
      .step = status_step },
    { .name = NULL },
};
