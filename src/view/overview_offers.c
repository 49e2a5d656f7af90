/* overview_offers.c - takes the commands out of the overview that would be refused at this moment. */
#include "view/parts.h"

#include "core/operate/offers.h"
#include "core/operate/reinit.h"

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

/* Copies a note. Its sentence ends with "run", so a command that is withheld needs words in its place. */
static void offers_copy_note(const struct sight *sight, const char *text, struct notes *to)
{
    const struct note_head head = notes_head(text);
    const enum problem_offer offer = problem_row(head.name)->offer;
    const struct member *self = cluster_member(sight->cluster, sight->node->node_id);
    const struct member *primary = cluster_member(sight->cluster, sight->cluster->primary.node_id);
    struct advice advice = notes_advice(text);
    int length = advice_sentence_length(&advice, text);

    to->about = head.node_id;
    if (offers_keep_old_data(sight, head, to))
        return;
    if (length == 0) {
        notes_add(to, head.name, "%s", text);
        return;
    }
    /* An untrusted witness accepts no command that changes the cluster. */
    if (!advice.host[0] && self && self->keys.untrusted && primary)
        (void)text_copy(advice.host, sizeof advice.host, primary->name);
    const char *obstacle = offer_find_obstacle(sight, offer, cluster_member(sight->cluster, head.node_id));
    if (obstacle)
        notes_add(to, head.name, "%.*s the command that appears here when %s", length, text, obstacle);
    else
        notes_advise(to, head.name, advice, "%.*s", length, text);
}

static void offers_check_list(const struct sight *sight, struct notes *notes)
{
    if (notes->count == 0)
        return;
    const struct notes all = *notes;
    notes->count = notes->used = 0;
    for (const char *text = notes_next(&all, NULL); text; text = notes_next(&all, text))
        offers_copy_note(sight, text, notes);
    notes->about = all.about;
}

void overview_check_offers(struct overview *overview)
{
    const struct sight sight = status_sight(overview->facts);

    offers_check_list(&sight, &overview->problems);
    offers_check_list(&sight, &overview->notes);
    for (uint32_t i = 0; i < overview->member_count; i++)
        offers_check_list(&sight, &overview->members[i].problems);
}
