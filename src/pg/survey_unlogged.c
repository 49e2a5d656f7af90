/* survey_unlogged.c - see survey_unlogged.h. */
#include "pg/survey_unlogged.h"

#include "base/clock.h"
#include "base/text.h"
#include "pg/adapter.h"

#define REST_FACTOR 50 /* a search of very many files is repeated less often */
#define REST_MAX_US INT64_C(600000000)
#define AT_REST_US INT64_C(50000000)
#define PROGRAM_US INT64_C(60000000)

static const char unlogged_script[] =
#include "pg/survey_unlogged.sh.inc"
    ;

/* The script repeats the earlier OIDs if it could not read everything. */
static int unlogged_have_files(struct action *action, const struct child_end *end, struct err *err)
{
    struct unlogged_search *search = &((struct pg *)action->ctx)->survey.unlogged;
    const int length = (int)strspn(end->output, "0123456789,");
    char oids[UNLOGGED_OIDS_SIZE];

    if (!end->problem[0] || length > 0) {
        (void)text_print(oids, sizeof oids, "%.*s", length, end->output);
        search->unnamed = search->unnamed || strcmp(oids, search->oids) != 0;
        memcpy(search->oids, oids, sizeof oids);
    }
    return end->problem[0] ? err_set(err, end->timed_out ? ERR_TIMEOUT : ERR_SYSTEM, "%s", end->problem) : 0;
}

/* A program reads the directories: they may be large, or on a disk that hangs. */
static int unlogged_find(struct action *action, struct err *err)
{
    const char *earlier = ((struct pg *)action->ctx)->survey.unlogged.oids;
    const char *argv[] = { "sh", "-c", unlogged_script, "sh", action->config->data_directory, earlier, NULL };

    (void)err;
    action->run_limit_us = PROGRAM_US;
    return action_run(action, argv, NULL, unlogged_have_files);
}

static const struct step unlogged_steps[] = {
    { "reading files", action_read_ahead, ALWAYS },
    { "looking for unlogged tables", unlogged_find, ALWAYS },
};
static const struct procedure unlogged_procedure = { unlogged_steps, ARRAY_LEN(unlogged_steps), 0, NULL };

/* One failure is harmless: the directory of a database that is dropped goes away during the search. */
static void unlogged_ended(void *ctx, const struct pg_result *result)
{
    struct pg *pg = ctx;
    struct unlogged_search *search = &pg->survey.unlogged;
    const int64_t begun_us = pg->asides[ASIDE_UNLOGGED].begun_us;
    const int64_t now_us = clock_boot_us();
    const int64_t rest_us = (now_us - begun_us) * REST_FACTOR;

    search->failing = result->code == -(int)ERR_TIMEOUT || (result->code != 0 && search->failed);
    search->failed = result->code != 0;
    search->complete_at_us = search->failed ? 0 : begun_us;
    search->round = search->begun_round;
    search->next_at_us = now_us + (rest_us < REST_MAX_US ? rest_us : REST_MAX_US);
    pg_refresh(pg);
}

/* Nobody has written since the last search. Only the end of a transaction that was open then may go unseen. */
static bool unlogged_are_known(const struct pg *pg, int64_t now_us)
{
    const int64_t searched_us = pg->survey.unlogged.complete_at_us;

    return pg->probe.rest.resting && pg->probe.rest.since_us < searched_us && now_us - searched_us < AT_REST_US;
}

void unlogged_search_turn(struct pg *pg, uint64_t round, bool surveying)
{
    struct unlogged_search *search = &pg->survey.unlogged;
    const int64_t now_us = clock_boot_us();
    const bool due = surveying && now_us >= search->next_at_us && !unlogged_are_known(pg, now_us);

    if (pg->asides[ASIDE_UNLOGGED].running || (!due && search->round == round))
        return;
    search->begun_round = round;
    (void)pg_begin_aside(pg, ASIDE_UNLOGGED, &unlogged_procedure, 2 * PROGRAM_US, unlogged_ended);
}

void unlogged_search_restart(struct pg *pg)
{
    action_drop(&pg->asides[ASIDE_UNLOGGED]);
    pg->survey.unlogged = (struct unlogged_search){ .round = pg->survey.unlogged.round };
}
