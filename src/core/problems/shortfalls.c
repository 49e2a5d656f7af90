/* shortfalls.c - see shortfalls.h. */
#include "core/problems/shortfalls.h"

#include "base/text.h"

#define STEADY_US INT64_C(3000000) /* a primary that has just become able to compare may not have reported yet */

static const struct kept_kind {
    enum problem_name name;
    enum shortfall_group group;
    enum trait_kind trait;
    bool on_primary; /* no standby would report it after this node's promotion */
} kept_kinds[] = {
    { .name = PROBLEM_HBA_RULE_MISSING, .group = SHORTFALL_OF_LOGINS, .on_primary = true },
    { .name = PROBLEM_HBA_DIFFERS, .group = SHORTFALL_OF_LOGINS, .on_primary = true },
    { PROBLEM_ARCHIVER_MISSING, SHORTFALL_OF_TRAITS, TRAIT_ARCHIVER, true },
    { PROBLEM_WAL_LEVEL_DIFFERS, SHORTFALL_OF_TRAITS, TRAIT_LOGICAL, false },
    { PROBLEM_EXTENSIONS_DIFFER, SHORTFALL_OF_TRAITS, TRAIT_EXTENSION, false },
};

static const struct kept_kind *shortfalls_find_kind(enum problem_name name)
{
    for (size_t i = 0; i < ARRAY_LEN(kept_kinds); i++)
        if (kept_kinds[i].name == name)
            return &kept_kinds[i];
    return NULL;
}

static bool shortfalls_can_compare(const struct report *report, enum shortfall_group group)
{
    return report && report->pg_answering &&
           (group == SHORTFALL_OF_LOGINS ? report->logins.known : report->traits.known);
}

/* The cluster's rules are left out, so that `rmctl hba add` ends only the shortfall that it answers. */
static uint32_t shortfalls_make_basis(const struct kept_kind *kind, const struct shortfall_facts *facts)
{
    uint32_t basis = 0;

    for (uint32_t i = 0; kind->group == SHORTFALL_OF_LOGINS && i < facts->rules->count; i++)
        if (!facts->rules->list[i].shared && !facts->rules->list[i].internal)
            basis = basis * 31 + facts->rules->list[i].digest;
    for (uint32_t i = 0; kind->group == SHORTFALL_OF_TRAITS && i < facts->traits->count; i++)
        if (facts->traits->list[i].kind == kind->trait)
            basis = basis * 31 + (facts->traits->list[i].digest.key ^ facts->traits->list[i].digest.value);
    return basis;
}

/* The sentence is in the words of its reporter, so it names that node first. */
static void shortfall_take_text(struct shortfall *shortfall, const struct problem *problem, const char *judge_name)
{
    const struct advice advice = problem_advice(problem, "");
    const int sentence = advice.command[0] ? advice_sentence_length(&advice, problem->text) : 0;
    const struct label source = label_of("%s has reported: ", judge_name);
    struct problems told;

    told.count = told.unlisted = 0;
    if (sentence > 0)
        problems_advise(&told, problem->name, advice, "%s%.*s", source.text, sentence, problem->text);
    else
        problems_add(&told, problem->name, "%s%s", shortfall->judge != 0 ? source.text : "", problem->text);
    (void)text_copy(shortfall->text, sizeof shortfall->text, told.list[0].text);
    shortfall->command_at = told.list[0].command_at;
}

/* Appends the problems of one group in which this report names that node. */
static void shortfalls_take(struct shortfalls *taken, enum shortfall_group group, const struct report *report,
                            int32_t named, const struct shortfall_facts *facts)
{
    for (const struct problem *problem = report->problems.list;
         problem < report->problems.list + report->problems.count && taken->count < SHORTFALLS_MAX; problem++) {
        const struct kept_kind *kind = problem->node_id == named ? shortfalls_find_kind(problem->name) : NULL;
        if (!kind || kind->group != group)
            continue;
        struct shortfall *shortfall = &taken->list[taken->count++];
        *shortfall = (struct shortfall){ .name = kind->name,
                                         .judge = report == facts->own ? 0 : report->node_id,
                                         .basis = shortfalls_make_basis(kind, facts) };
        shortfall_take_text(shortfall, problem, facts->primary_name);
    }
}

static void shortfalls_remove(struct shortfalls *shortfalls, uint32_t index)
{
    shortfalls->count--;
    memmove(&shortfalls->list[index], &shortfalls->list[index + 1],
            (shortfalls->count - index) * sizeof shortfalls->list[0]);
}

static void shortfalls_follow_primary(struct shortfalls *shortfalls, enum shortfall_group group,
                                      const struct shortfall_facts *facts)
{
    int64_t *since_us = &shortfalls->compared_since_us[group];
    struct shortfalls taken;

    if (!shortfalls_can_compare(facts->own, group) || !shortfalls_can_compare(facts->primary, group)) {
        *since_us = 0;
        return;
    }
    *since_us = *since_us != 0 ? *since_us : facts->now_us;
    taken.count = 0;
    shortfalls_take(&taken, group, facts->primary, facts->own->node_id, facts);
    if (group == SHORTFALL_OF_LOGINS)
        shortfalls_take(&taken, group, facts->own, facts->primary->node_id, facts);
    if (taken.count == 0 && facts->now_us - *since_us < STEADY_US)
        return;
    for (uint32_t i = shortfalls->count; i-- > 0;)
        if (shortfalls_find_kind(shortfalls->list[i].name)->group == group)
            shortfalls_remove(shortfalls, i);
    const uint32_t gaps = taken.count > 0 ? logins_count_lacking(&facts->own->logins, &facts->primary->logins) : 0;
    for (uint32_t i = 0; i < taken.count && shortfalls->count < SHORTFALLS_MAX; i++) {
        taken.list[i].other_gaps = gaps > taken.count ? gaps - taken.count : 0;
        shortfalls->list[shortfalls->count++] = taken.list[i];
    }
}

/* The rule has become one of the cluster, or the judge has given up a rule that status offers to add. */
static bool shortfall_is_answered(const struct shortfall *shortfall, const struct shortfall_facts *facts)
{
    for (uint32_t i = 0; shortfall->judge != 0 && i < facts->rules->count; i++)
        if (facts->rules->list[i].shared && strstr(shortfall->text, facts->rules->list[i].text))
            return true;
    for (uint32_t i = 0; shortfall->command_at != 0 && i < facts->report_count; i++)
        if (shortfalls_can_compare(facts->reports[i], SHORTFALL_OF_LOGINS) &&
            facts->reports[i]->node_id == shortfall->judge)
            return logins_count_lacking(&facts->own->logins, &facts->reports[i]->logins) <= shortfall->other_gaps;
    return false;
}

static bool shortfall_has_ended(const struct shortfall *shortfall, const struct shortfall_facts *facts)
{
    const struct kept_kind *kind = shortfalls_find_kind(shortfall->name);

    if (!kind || (facts->is_primary && !kind->on_primary))
        return true;
    if (!shortfalls_can_compare(facts->own, kind->group))
        return false;
    return shortfall->basis != shortfalls_make_basis(kind, facts) ||
           (kind->group == SHORTFALL_OF_LOGINS && shortfall_is_answered(shortfall, facts));
}

static void shortfalls_drop_ended(struct shortfalls *shortfalls, const struct shortfall_facts *facts)
{
    for (uint32_t i = shortfalls->count; i-- > 0;)
        if (shortfall_has_ended(&shortfalls->list[i], facts))
            shortfalls_remove(shortfalls, i);
}

void shortfalls_observe(struct shortfalls *shortfalls, const struct shortfall_facts *facts)
{
    shortfalls_drop_ended(shortfalls, facts);
    shortfalls_follow_primary(shortfalls, SHORTFALL_OF_LOGINS, facts);
    shortfalls_follow_primary(shortfalls, SHORTFALL_OF_TRAITS, facts);
}

void shortfalls_list_problems(const struct shortfalls *shortfalls, struct problems *problems)
{
    struct problems told;

    for (const struct shortfall *shortfall = shortfalls->list; shortfall < shortfalls->list + shortfalls->count;
         shortfall++) {
        told.count = told.unlisted = 0;
        problems_add(&told, shortfall->name, "%s", shortfall->text);
        told.list[0].command_at = shortfall->command_at;
        problems_add_about(problems, &told, 0);
    }
}

bool shortfalls_blame_own_rule(const struct shortfalls *shortfalls)
{
    for (uint32_t i = 0; i < shortfalls->count; i++)
        if (shortfalls->list[i].judge == 0)
            return true;
    return false;
}
