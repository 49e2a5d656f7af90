/* backups.c - see backups.h. */
#include "view/backups.h"

#include "base/clock.h"
#include "base/moment.h"
#include "core/words/units.h"
#include "view/change.h"
#include "view/json_put.h"

const struct backup_answer *backups_answer(const struct status_facts *facts)
{
    return facts->backups && backup_watch_knows(facts->backups, facts->wall_us) ? &facts->backups->answer : NULL;
}

/* The time may be of another host's clock. */
static int64_t backups_age_ms(const struct status_facts *facts, int64_t then_us)
{
    return then_us == 0 ? NOT_KNOWN : facts->wall_us > then_us ? (facts->wall_us - then_us) / 1000 : 0;
}

static struct label backups_ago(const struct status_facts *facts, int64_t then_us)
{
    const int64_t age_s = backups_age_ms(facts, then_us) / 1000;

    return label_of("%s ago", duration_text((age_s > 0 ? age_s : 1) * 1000).text);
}

static void backups_add_window(const struct backup_answer *answer, char *text)
{
    if (answer->stage < BACKUPS_FOLLOWED)
        text_add(text, BACKUPS_TEXT_SIZE, " ", "Which times can be restored is not known: %s.", answer->error);
    else if (answer->from_us == 0)
        text_add(text, BACKUPS_TEXT_SIZE, " ", "No backup has its WAL in the archive.");
    else
        text_add(text, BACKUPS_TEXT_SIZE, " ", "Restorable from %.19s to %s.", moment_text(answer->from_us).text,
                 moment_text(answer->to_us).text);
    if (answer->missing[0])
        text_add(text, BACKUPS_TEXT_SIZE, " ", "The archive lacks segment %s.", answer->missing);
}

static void backups_add_repository(const struct status_facts *facts, const struct backup_repository *repository,
                                   char *text)
{
    text_add(text, BACKUPS_TEXT_SIZE, " ", "Repository %" PRIu32 ": %s%s%s.", repository->number,
             repository->error[0] ? "not known (" : "",
             repository->error[0]       ? repository->error
             : repository->last_us == 0 ? "none"
                                        : backups_ago(facts, repository->last_us).text,
             repository->error[0] ? ")" : "");
}

static void backups_add_answer(const struct status_facts *facts, const struct backup_answer *answer, char *text)
{
    const int64_t last_us = backup_answer_last_us(answer);

    if (last_us != 0) {
        text_add(text, BACKUPS_TEXT_SIZE, "", "%s.", backups_ago(facts, last_us).text);
        backups_add_window(answer, text);
    } else {
        text_add(text, BACKUPS_TEXT_SIZE, "", "%s.",
                 backup_answer_find_unread(answer) ? "not known" : "none of the present data");
    }
    for (uint32_t i = 0; i < answer->repository_count && answer->repository_count > 1; i++)
        backups_add_repository(facts, &answer->repositories[i], text);
    text_add(text, BACKUPS_TEXT_SIZE, " ", "%s answered %s", answer->tool,
             backups_ago(facts, facts->backups->answered_us).text);
}

static void backups_add_failure(const struct status_facts *facts, char *text)
{
    const struct backup_watch *watch = facts->backups;

    if (watch->error[0])
        text_add(text, BACKUPS_TEXT_SIZE, "", "not known, because the question to %s failed: %s", watch->tool,
                 watch->error);
    else
        text_add(text, BACKUPS_TEXT_SIZE, "", "not known, because this node does not ask without a working primary");
    if (watch->answered_us != 0)
        text_add(text, BACKUPS_TEXT_SIZE, ". ", "%s last answered %s", watch->tool,
                 backups_ago(facts, watch->answered_us).text);
}

const char *backups_text(const struct overview *overview, char ret_text[BACKUPS_TEXT_SIZE])
{
    const struct status_facts *facts = overview->facts;
    const struct backup_watch *watch = facts->backups;
    const struct backup_answer *answer = backups_answer(facts);

    ret_text[0] = '\0';
    if (!watch || !overview->founded)
        return ret_text;
    if (answer)
        backups_add_answer(facts, answer, ret_text);
    else if (watch->tool[0])
        backups_add_failure(facts, ret_text);
    else if (overview_archives(overview))
        (void)text_copy(ret_text, BACKUPS_TEXT_SIZE,
                        facts->settings->node_kind == NODE_WITNESS ? "shown only on the data nodes"
                        : watch->asked ? "not known, because no setting of this node names pgBackRest or Barman"
                                       : "not known yet");
    return ret_text;
}

static void backups_put_time(json_t *part, const char *name, int64_t wall_us)
{
    json_put_text(part, name, wall_us != 0 ? clock_wall_text(wall_us).text : NULL);
}

static json_t *backups_json_repositories(const struct status_facts *facts, const struct backup_answer *answer)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < answer->repository_count; i++) {
        const struct backup_repository *repository = &answer->repositories[i];
        json_t *row = json_object();
        json_put_number(row, "number", repository->number);
        json_put_text(row, "error", repository->error[0] ? repository->error : NULL);
        backups_put_time(row, "last_ended", repository->last_us);
        json_put_number(row, "last_age_ms", backups_age_ms(facts, repository->last_us));
        (void)json_array_append_new(list, row);
    }
    return list;
}

json_t *backups_json(const struct overview *overview)
{
    static const struct backup_answer none = { .stage = BACKUPS_UNASKED };
    const struct status_facts *facts = overview->facts;
    const struct backup_watch *watch = facts->backups;
    const struct backup_answer *known = backups_answer(facts);
    const struct backup_answer *answer = known ? known : &none;
    char text[BACKUPS_TEXT_SIZE];

    if (!backups_text(overview, text)[0])
        return NULL;
    json_t *part = json_object();
    const char *error = watch->error[0] ? watch->error : answer->error;
    json_put_text(part, "text", text);
    json_put_text(part, "tool", watch->tool[0] ? watch->tool : NULL);
    json_put_flag(part, "known", answer != &none);
    json_put_text(part, "error", error[0] ? error : NULL);
    json_put_number(part, "answer_age_ms", backups_age_ms(facts, watch->answered_us));
    backups_put_time(part, "last_ended", backup_answer_last_us(answer));
    json_put_number(part, "last_age_ms", backups_age_ms(facts, backup_answer_last_us(answer)));
    backups_put_time(part, "restorable_from", answer->from_us);
    backups_put_time(part, "restorable_to", answer->to_us);
    json_put_text(part, "missing_segment", answer->missing[0] ? answer->missing : NULL);
    json_put(part, "repositories", backups_json_repositories(facts, answer));
    return part;
}
