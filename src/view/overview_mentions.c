/* overview_mentions.c - see overview_mentions.h. */
#include "view/overview_mentions.h"

#include "base/shell.h"
#include "base/text.h"
#include "core/problems/mentions.h"

enum mention_target {
    TARGET_REPORTER, /* the member that has the problem */
    TARGET_NAMED,    /* the member that the ending names */
    TARGET_ALL,
};

static const struct mention {
    enum problem_name name;
    enum mention_target target;
    const char *ending;
    const char *replacement;
} mentions[] = {
    { PROBLEM_NOT_REACHABLE, TARGET_REPORTER, MENTION_RESTART, "run" },
    { PROBLEM_VIRTUAL_ADDRESS_FAILS, TARGET_REPORTER, MENTION_RESTART, "run" },
    { PROBLEM_TOO_FEW_SENDERS, TARGET_REPORTER, MENTION_RESTART, "run" },
    { PROBLEM_ARCHIVE_MODE_OFF, TARGET_REPORTER, MENTION_RESTART, "run" },
    { PROBLEM_MODULE_FAILED, TARGET_REPORTER, MENTION_RESTART, "run" },
    { PROBLEM_WAL_LEVEL_DIFFERS, TARGET_NAMED, MENTION_RESTART, "run" },
    { PROBLEM_SHARED_PARAMETER_OVERRIDDEN, TARGET_REPORTER, MENTION_RESTART, "run" },
    { PROBLEM_SHARED_PARAMETER_OVERRIDDEN, TARGET_REPORTER, MENTION_OR_RESTART, "or run" },
    { PROBLEM_PARAMETER_LEFT_HIGHER, TARGET_REPORTER, MENTION_RESTART, "run" },
    { PROBLEM_SHARED_PARAMETER_OVERRIDDEN, TARGET_ALL, MENTION_RESTART_ALL, "run" },
    { PROBLEM_MODULE_OUTDATED, TARGET_ALL, MENTION_NEW_MODULE_LATER, ". To load the new one, run" },
    { PROBLEM_ARCHIVE_FILE_ON_STANDBY, TARGET_REPORTER, MENTION_SWITCHOVER, ". To let it archive that file, run" },
    { PROBLEM_OLD_DATA_KEPT, TARGET_REPORTER, MENTION_CLEANUP, ". To remove it, run" },
    { PROBLEM_HISTORY_UNREADABLE, TARGET_REPORTER, MENTION_REBUILD, "run" },
};

static struct advice mentions_make_advice(const struct mention *mention, const char *node_name)
{
    const enum problem_offer offer = problem_row(mention->name)->offer;

    if (mention->target == TARGET_ALL)
        return advice_anywhere("rmctl restart --all");
    if (offer == OFFER_SWITCHOVER)
        return advice_anywhere("rmctl switchover %s", shell_word(node_name).text);
    if (offer == OFFER_CLEANUP)
        return advice_anywhere("rmctl node cleanup %s", shell_word(node_name).text);
    if (offer == OFFER_REINIT)
        return advice_anywhere("rmctl node reinit %s", shell_word(node_name).text);
    assert(offer == OFFER_RESTART);
    return advice_anywhere("rmctl restart %s", shell_word(node_name).text);
}

static bool mentions_take_ending(const struct mention *mention, const struct member *target, const char *text,
                                 struct next_step *ret_step)
{
    char named[NOTE_SIZE];
    const char *ending = notes_name_node(mention->ending, target->name, named);

    if (strlen(text) < strlen(ending))
        return false;
    const size_t kept = strlen(text) - strlen(ending);
    if (strcmp(text + kept, ending) != 0)
        return false;
    (void)text_print(ret_step->sentence, sizeof ret_step->sentence, "%.*s%s", (int)kept, text, mention->replacement);
    ret_step->advice = mentions_make_advice(mention, target->name);
    return true;
}

bool mentions_find_step(const struct cluster *cluster, const char *text, struct next_step *ret_step)
{
    const struct note_head head = notes_head(text);

    for (const struct mention *mention = mentions; mention < mentions + ARRAY_LEN(mentions); mention++) {
        for (uint32_t i = 0; mention->name == head.name && i < cluster->member_count; i++) {
            const struct member *member = &cluster->members[i];
            if ((mention->target == TARGET_NAMED || member->node_id == head.node_id) &&
                mentions_take_ending(mention, member, text, ret_step))
                return true;
        }
    }
    return false;
}
