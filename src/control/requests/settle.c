/*
 * settle.c - waits until an earlier request has its whole effect, and the cluster is as safe as before it.
 *
 * The answer to each request that changes something says how the cluster was before. The client gives that back here.
 * What was pending then is no effect of its request, and is not waited for.
 */
#include "control/request.h"

#include "base/text.h"
#include "core/operate/pending.h"
#include "view/json_put.h"
#include "view/overview.h"

#define AFTERMATH_US 2000000 /* for a problem that reports may still have. It may also have come to stay */

struct settle {
    char pending[PENDING_SIZE];
    bool keeps;       /* the request should leave the cluster as it was, */
    bool survivable;  /* with this outlook, */
    int32_t problems; /* and no more than these */
    bool awaits_slot; /* only the copy of a logical slot is missing, which takes longer than a command waits */
    char waits[TEXT_SIZE];
    int64_t since_us; /* it has waited for that */
};

static const struct argument settle_arguments[] = {
    { ARGUMENT(settle, pending, TEXT) },
    { ARGUMENT(settle, keeps, FLAG) },
    { ARGUMENT(settle, survivable, FLAG) },
    { ARGUMENT(settle, problems, NUMBER) },
    { .name = NULL },
};

/* Counts the problems that may end by themselves. Old data that a request has kept stays until it is cleaned up. */
static int32_t settle_count(const struct notes *problems)
{
    int32_t count = 0;

    for (const char *text = notes_next(problems, NULL); text; text = notes_next(problems, text))
        count += notes_head(text).name != PROBLEM_OLD_DATA_INSIDE;
    return count;
}

static void settle_look(const struct request *request, struct settle *ret)
{
    struct overview overview;
    struct leader_plan plan;

    const struct status_facts facts = request_facts(request);
    status_plan(&facts, &plan);
    pending_list(status_cluster(&facts), &plan, ret->pending);
    overview_make(&facts, &overview);
    ret->survivable = overview.survives_one_more;
    ret->awaits_slot = overview.awaits_slot;
    ret->problems = (int32_t)overview.problems.count + (overview.writes != WRITES_YES);
    for (uint32_t i = 0; i < overview.member_count; i++)
        ret->problems += settle_count(&overview.members[i].problems);
}

json_t *settle_describe(const struct request *request)
{
    struct settle now;

    settle_look(request, &now);
    return json_pack("{s:o, s:b, s:b, s:i}", "pending", json_make_text(now.pending), "keeps",
                     request->kind->keeps_safety, "survivable", now.survivable, "problems", now.problems);
}

/* Returns for how long that may take; 0: there is nothing to wait for. */
static int64_t settle_find_wait(const struct request *request, char ret_waits[TEXT_SIZE])
{
    const struct settle *before = request->task;
    struct settle now;

    settle_look(request, &now);
    for (const char *line = now.pending; *line; line += strlen(ret_waits) + 1) {
        (void)text_print(ret_waits, TEXT_SIZE, "%.*s", (int)strcspn(line, "\n"), line);
        if (!strstr(before->pending, ret_waits))
            return PENDING_PATIENCE_US;
    }
    bool weaker = before->survivable && !now.survivable && !now.awaits_slot;
    (void)text_copy(ret_waits, TEXT_SIZE, weaker ? "one more failure to be survivable" : "a new problem to end");
    return before->keeps && (weaker || now.problems > before->problems) ? AFTERMATH_US : 0;
}

static void settle_step(struct request *request)
{
    struct settle *settle = request->task;
    char waits[TEXT_SIZE];
    int64_t patience_us = settle_find_wait(request, waits);

    if (strcmp(waits, settle->waits) != 0)
        settle->since_us = request->now_us;
    (void)text_copy(settle->waits, sizeof settle->waits, waits);
    request_wait(request, "%s", waits);
    if (patience_us == 0 || request->now_us - settle->since_us >= patience_us || request_is_late(request))
        request_answer(request, json_pack("{s:s?}", "waits_for", patience_us != 0 ? waits : NULL));
}

const struct request_kind requests_settle[] = {
    { .name = "settle",
      .timeout_ms = REQUEST_LONG_MS,
      .only_looks = true,
      .arguments = settle_arguments,
      .task_size = sizeof(struct settle),
      .step = settle_step },
    { .name = NULL },
};
