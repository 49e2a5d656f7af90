/* overview_offers.c - offers the next step of each problem, unless its check refuses it at this moment. */
#include "view/parts.h"

#include "base/shell.h"
#include "core/operate/offers.h"
#include "core/operate/reinit.h"
#include "view/overview_mentions.h"

#define SWITCHOVER "rmctl switchover"
#define QUOTED_COMMAND "\"rmctl "
#define WITHHELD "the command that appears here when "

/* Replaces a note that mentions the cleanup, if the old data may still be needed. Returns whether it has done so. */
static bool offers_keep_old_data(const struct sight *sight, struct note_head head, struct notes *to)
{
    const struct member *member = cluster_member(sight->cluster, head.node_id);

    if (!member || (head.name != PROBLEM_OLD_DATA_KEPT && head.name != PROBLEM_OLD_DATA_INSIDE))
        return false;
    const enum last_copy evidence = reinit_find_last_copy(sight, member, REINIT_CLEANUP);
    if (evidence != LAST_COPY_OF_PAGES)
        return false;
    notes_add(to, head.name, "keep the data that %s has from before a clone: it may be the only copy of %s",
              member->name, last_copy_text(evidence));
    return true;
}

/* Returns false if the note has no next step, neither as advice nor as a mention. */
static bool offers_find_step(const struct cluster *cluster, const char *text, struct next_step *ret_step)
{
    ret_step->advice = notes_advice(text);
    const int length = advice_sentence_length(&ret_step->advice, text);
    if (length == 0)
        return mentions_find_step(cluster, text, ret_step);
    (void)text_print(ret_step->sentence, sizeof ret_step->sentence, "%.*s", length, text);
    return true;
}

/* A switchover that names no node goes to the next primary. Any other command acts on the node of its problem. */
static struct offer offers_describe(const struct overview *overview, struct note_head head, const char *command)
{
    const struct member *reporter = cluster_member(overview->cluster, head.node_id);
    const bool moves = strncmp(command, SWITCHOVER, strlen(SWITCHOVER)) == 0;

    return (struct offer){
        .command = command,
        .problem = head.name,
        .reporter = reporter,
        .target = moves ? cluster_member(overview->cluster, overview_next_primary(overview, NULL)) : reporter,
    };
}

/* Copies a sentence. A command in double quotes gets the host that it needs, or is replaced by its condition. */
static void offers_check_mentions(const struct overview *overview, const struct sight *sight, struct note_head head,
                                  const char *text, char ret_text[NOTE_SIZE])
{
    ret_text[0] = '\0';
    for (const char *quote, *end; (quote = strstr(text, QUOTED_COMMAND)) && (end = strchr(quote + 1, '"'));) {
        struct offer offer = offers_describe(overview, head, quote + 1);
        offer.mentioned = true;
        const struct offer_verdict verdict = offer_judge(sight, &offer);
        text_add(ret_text, NOTE_SIZE, "", "%.*s", (int)((verdict.obstacle ? quote : end + 1) - text), text);
        if (verdict.obstacle)
            text_add(ret_text, NOTE_SIZE, "", WITHHELD "%s", verdict.obstacle);
        else if (verdict.run_on)
            text_add(ret_text, NOTE_SIZE, "", " on %s", verdict.run_on->name);
        text = end + 1;
    }
    text_add(ret_text, NOTE_SIZE, "", "%s", text);
}

/* Copies a note. Its sentence ends with "run", so a command that is withheld needs words in its place. */
static void offers_copy_note(const struct overview *overview, const struct sight *sight, const char *text,
                             struct notes *to)
{
    const struct note_head head = notes_head(text);
    char sentence[NOTE_SIZE];
    struct next_step step;

    to->about = head.node_id;
    if (offers_keep_old_data(sight, head, to))
        return;
    const bool has_step = offers_find_step(sight->cluster, text, &step);
    offers_check_mentions(overview, sight, head, has_step ? step.sentence : text, sentence);
    if (!has_step) {
        notes_add(to, head.name, "%s", sentence);
        return;
    }
    struct offer offer = offers_describe(overview, head, step.advice.command);
    offer.run_on = cluster_member_by_name(sight->cluster, step.advice.host);
    const struct offer_verdict verdict = offer_judge(sight, &offer);
    if (verdict.run_on)
        (void)text_copy(step.advice.host, sizeof step.advice.host, verdict.run_on->name);
    if (verdict.obstacle)
        notes_add(to, head.name, "%s " WITHHELD "%s", sentence, verdict.obstacle);
    else
        notes_advise(to, head.name, step.advice, "%s", sentence);
}

static void offers_check_list(const struct overview *overview, const struct sight *sight, struct notes *notes)
{
    if (notes->count == 0)
        return;
    const struct notes all = *notes;
    notes->count = notes->used = 0;
    for (const char *text = notes_next(&all, NULL); text; text = notes_next(&all, text))
        offers_copy_note(overview, sight, text, notes);
    notes->about = all.about;
}

/* The operator decides, because only a database that nobody uses may need the locale. */
static void offers_add_locale(struct overview *overview, const struct sight *sight)
{
    const struct cluster *cluster = sight->cluster;
    const struct member *primary = cluster_member(cluster, cluster->primary.node_id);
    const struct report *own = primary ? sight_recent(sight, primary) : NULL;

    if (!own || own->pg_state != PG_PRIMARY || !problems_named(&own->problems, PROBLEM_LOCALE_MISSING))
        return;
    for (const struct member *member = cluster->members; member < cluster->members + cluster->member_count; member++) {
        const struct report *report = sight_recent(sight, member);
        if (!report || problems_named(&report->problems, PROBLEM_LOCALE_MISSING) || !offer_may_switch_to(sight, member))
            continue;
        notes_advise(&overview->notes, PROBLEM_LOCALE_ON_STANDBY,
                     advice_anywhere("rmctl switchover %s", shell_word(member->name).text),
                     "%s does not lack the locale that the primary lacks. To let clients connect to that database, run",
                     member->name);
        return;
    }
}

void overview_check_offers(struct overview *overview)
{
    const struct sight sight = status_sight(overview->facts);

    offers_add_locale(overview, &sight);
    overview_offer_databases(overview, &sight);
    offers_check_list(overview, &sight, &overview->problems);
    offers_check_list(overview, &sight, &overview->notes);
    offers_check_list(overview, &sight, &overview->operation.why);
    for (uint32_t i = 0; i < overview->member_count; i++)
        offers_check_list(overview, &sight, &overview->members[i].problems);
}
