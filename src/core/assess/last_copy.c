/* last_copy.c - see last_copy.h. */
#include "core/assess/last_copy.h"

static bool last_copy_has_lost_commits(enum give_up what, const struct member *member)
{
    if (what == GIVE_UP_OLD_DATA)
        return member->kept.no != 0 && !directory_is(member->kept, member->directory);
    return member_keeps_commits(member);
}

enum last_copy last_copy_find(enum give_up what, const struct member *member, const struct comparison_report *own,
                              const struct report *primary)
{
    const bool present = what != GIVE_UP_OLD_DATA && own;

    if (what == GIVE_UP_SERVER)
        return own && own->fragile ? LAST_COPY_RUNNING : LAST_COPY_NO;
    if (present && own->foreign && member_keeps_commits(member))
        return LAST_COPY_FORKED;
    if (what == GIVE_UP_DATA && primary && primary->comparison.unrecoverable)
        return LAST_COPY_OF_WAL;
    if (last_copy_has_lost_commits(what, member))
        return LAST_COPY_OF_COMMITS;
    if (present && own->doubts_primary && !member->written_off)
        return LAST_COPY_UNCOMPARED;
    /* A rewind copies only the pages that this node has changed, and makes it a standby to which one can switch over.
     */
    if (what != GIVE_UP_WAL && primary &&
        (problems_named(&primary->problems, PROBLEM_CHECKSUM_FAILURES) || report_lacks_database(primary)))
        return LAST_COPY_OF_PAGES;
    return LAST_COPY_NO;
}

const char *last_copy_text(enum last_copy evidence)
{
    return evidence == LAST_COPY_OF_PAGES ? "pages that are damaged on the primary" : "acknowledged commits";
}
