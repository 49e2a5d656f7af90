/*
 * switchover_losses.c - says what a switchover to the best standby would lose, after a fresh look at the primary.
 *
 * `rmctl restart --all` and `rmctl status --before-reboot` ask. The request `switchover` shares the wait and the words.
 */
#include "control/switchover.h"

#include "core/operate/switchover_losses.h"
#include "view/overview.h"

#define SEARCH_US INT64_C(15000000) /* a slower search for unlogged tables stops nothing: its last result counts */

struct losses_question {
    char accept[NAME_SIZE];
    uint64_t round;
};

static const struct argument losses_arguments[] = {
    { ARGUMENT(losses_question, accept, TEXT) },
    { .name = NULL },
};

static const struct report *losses_primary(struct request *request)
{
    return request_report(request, manager_snapshot(request->control->manager).cluster->primary.node_id);
}

bool switchover_read_accepted(struct request *request, const char *accept, uint32_t *ret_accepted)
{
    struct err err = { 0 };

    if (losses_read_of_switchover(accept, ret_accepted, &err) < 0) {
        request_fail(request, &err, NULL);
        return false;
    }
    *ret_accepted |= losses_accepted_in(&manager_snapshot(request->control->manager).cluster->shared);
    return true;
}

bool switchover_awaits_search(struct request *request, uint64_t round, uint32_t accepted)
{
    const struct report *primary = losses_primary(request);
    const int64_t waited_us = request->now_us - request->begun_us;

    if (accepted & 1U << LOSS_UNLOGGED || !primary || !primary->traits.surveys || primary->traits.round >= round ||
        primary->trouble != TROUBLE_NONE || primary->service.hindered != 0)
        return false;
    if (waited_us >= SEARCH_US || waited_us >= request->timeout_ms * 1000 / 4) {
        request_tell(request, "WARNING", "the search for unlogged tables takes long, so its last result counts");
        return false;
    }
    request_wait(request, "the primary to look for unlogged tables");
    return true;
}

static const char *losses_describe(uint32_t losses)
{
    return !(losses & 1U << LOSS_SLOTS)      ? "empty unlogged tables"
           : !(losses & 1U << LOSS_UNLOGGED) ? "leave logical slots behind"
                                             : "empty unlogged tables and leave logical slots behind";
}

bool switchover_refuse_losses(struct request *request, const struct member *to, uint32_t accepted, bool dry_run)
{
    const struct shared_parameters *shared = &manager_snapshot(request->control->manager).cluster->shared;
    const uint32_t found =
        switchover_losses_find(losses_primary(request), request_report(request, to->node_id), dry_run);
    char hint[2 * TEXT_SIZE];

    if (!(found & ~accepted))
        return false;
    (void)text_print(hint, sizeof hint,
                     "to accept that for this switchover, add --accept %s. \"rmctl restart NODE\" loses nothing",
                     losses_text(found & ~losses_accepted_in(shared)).text);
    request_refuse(request, ERR_REFUSED, hint,
                   "the switchover was not started, because it would %s. \"rmctl config set " ACCEPTED_LOSSES_SETTING
                   " %s\" accepts that for this cluster",
                   losses_describe(found & ~accepted), losses_text(found | losses_accepted_in(shared)).text);
    return true;
}

static void losses_step(struct request *request)
{
    struct losses_question *question = request->task;
    struct overview overview;
    uint32_t accepted = 0;

    if (!request_knows_cluster(request) || !switchover_read_accepted(request, question->accept, &accepted))
        return;
    if (question->round == 0) {
        question->round = manager_ask_for_trials(request->control->manager);
        request->control->wake(request->control->ctx);
    }
    if (switchover_awaits_search(request, question->round, accepted))
        return;
    const struct status_facts facts = request_facts(request);
    overview_make(&facts, &overview);
    const uint32_t losses =
        switchover_losses_find(losses_primary(request), request_report(request, overview_next_primary(&overview, NULL)),
                               false) &
        ~accepted;
    request_answer(request, json_pack("{s:s, s:s, s:s}", "losses", losses ? losses_text(losses).text : "", "text",
                                      losses ? losses_describe(losses) : "", "setting",
                                      losses_text(losses | losses_accepted_in(&overview.cluster->shared)).text));
}

const struct request_kind requests_switchover_losses[] = {
    { .name = "switchover_losses",
      .only_looks = true,
      .everyone = true,
      .timeout_ms = REQUEST_LONG_MS,
      .arguments = losses_arguments,
      .task_size = sizeof(struct losses_question),
      .step = losses_step },
    { .name = NULL },
};
