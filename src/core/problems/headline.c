/* headline.c - see headline.h. */
#include "core/problems/headline.h"

#include "base/text.h"
#include "core/problems/hindrance.h"

#define NO_WRITES "The cluster accepts no writes"

static struct headline headline_say(enum headline_kind kind, enum headline_tone tone, const char *format, ...)
    PRINTF_LIKE(3, 4);

static struct headline headline_say(enum headline_kind kind, enum headline_tone tone, const char *format, ...)
{
    struct headline headline = { .kind = kind, .tone = tone };

    TEXT_PRINT_ARGUMENTS(headline.text, sizeof headline.text, format);
    headline.stressed = kind == HEADLINE_NO_WRITES ? strlen(NO_WRITES) : 0;
    return headline;
}

static struct headline headline_explain_outage(const struct headline_facts *facts)
{
    if (facts->needs_operator)
        return headline_say(HEADLINE_NO_WRITES, TONE_BAD, NO_WRITES ": the %s waits for an operator",
                            facts->part_of[0] ? facts->part_of : facts->operation);
    if (facts->part_of[0])
        return headline_say(HEADLINE_NO_WRITES, TONE_BAD, NO_WRITES ": an operator's %s is in progress",
                            facts->part_of);
    if (facts->operation[0])
        return headline_say(HEADLINE_NO_WRITES, TONE_BAD, NO_WRITES ": a %s is in progress", facts->operation);
    return headline_say(HEADLINE_NO_WRITES, TONE_BAD, NO_WRITES "%s", hindrance_verdict(facts->hindrance, false));
}

static struct headline headline_choose(const struct headline_facts *facts)
{
    if (!facts->in_cluster && strcmp(facts->apart, "removed") != 0)
        return headline_say(HEADLINE_NO_CLUSTER, TONE_WARNING, "This node is not part of a cluster yet");
    if (facts->apart[0])
        return headline_say(HEADLINE_APART, TONE_BAD, "This node does not take part in the cluster (%s)", facts->apart);
    if (!facts->writes_known)
        return headline_say(HEADLINE_UNKNOWN, TONE_WARNING,
                            "This node does not know whether the cluster accepts writes");
    if (facts->standby && !facts->operation[0])
        return headline_say(HEADLINE_STANDBY, facts->following ? TONE_GOOD : TONE_BAD, "This standby cluster %s",
                            facts->following ? "follows its source and serves only reads"
                                             : "does not follow its source");
    if (!facts->writes)
        return headline_explain_outage(facts);
    if (strcmp(facts->hindrance, hindrance_first(HINDERED(OWN_LOGIN))->name) == 0)
        return headline_say(HEADLINE_LOGIN_UNKNOWN, TONE_WARNING,
                            "The cluster accepts writes on %s, but raftmgrd's own login fails there. Whether new "
                            "clients can log in is not known",
                            facts->primary);
    if (facts->hindrance[0])
        return headline_say(HEADLINE_HINDERED, TONE_BAD, "Clients still commit on %s%s", facts->primary,
                            hindrance_verdict(facts->hindrance, true));
    return headline_say(HEADLINE_WRITES, TONE_GOOD, "The cluster accepts writes on %s", facts->primary);
}

struct headline headline_make(const struct headline_facts *facts)
{
    struct headline headline = headline_choose(facts);

    if (headline.tone != TONE_GOOD || facts->gravest == SEVERITY_CRITICAL || facts->primary_cannot_load)
        headline.level = LEVEL_CRITICAL;
    else if (facts->gravest == SEVERITY_WARNING || facts->operation[0])
        headline.level = LEVEL_TROUBLED;
    else
        headline.level = facts->paused || !facts->survivable ? LEVEL_AT_RISK : LEVEL_WELL;
    return headline;
}

const char *headline_level_name(enum headline_level level)
{
    static const char *const names[] = { "ok", "at_risk", "warning", "critical" };

    return names[level];
}
