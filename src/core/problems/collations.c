/* collations.c - see collations.h. */
#include "core/problems/collations.h"

#include "base/text.h"
#include "base/text_list.h"

#define SENTENCE_BYTES 186 /* of the longest problem, without its list of databases */
#define BUILT_ELSEWHERE 1U /* in place of a digest: only the catalog shows that another version has built indexes */
#define SINCE_TRAIT "first transaction"
#define OLDEST_GLIBC_MINOR 17
#define CODE_POINTS_GLIBC_MINOR 35 /* from this version on, C.UTF-8 sorts strictly by code point */

/* Releases up to 0.9.0 report the same value as "libc", and another one as "ICU". */
static const struct {
    const char *name, *own_trait, *built_trait;
} libraries[SORT_LIBRARIES] = {
    [SORT_LIBC] = { "libc", "libc", "libc of the indexes" },
    [SORT_ICU] = { "ICU", "ICU library", "ICU of the indexes" },
};

static bool versions_are_in_doubt(const struct library_versions *versions)
{
    return versions->own != 0 &&
           (versions->own != versions->built || (versions->primary != 0 && versions->own != versions->primary));
}

static bool versions_differ_from_primary(const struct library_versions *versions)
{
    return versions->own != 0 && versions->primary != 0 && versions->own != versions->primary;
}

/* The primary has another library than the one that built the indexes, and some of them may have been rebuilt. */
static bool versions_are_changing(const struct library_versions *versions)
{
    return versions->primary != 0 && versions->primary != versions->built;
}

static bool collations_set_standard(struct collations *collations, enum sort_library library, uint32_t primary,
                                    uint32_t built)
{
    struct library_versions *versions = &collations->of[library];

    if (versions->primary == primary && versions->built == built)
        return false;
    versions->primary = primary;
    versions->built = built;
    collations->since_xid = 0;
    return true;
}

bool collations_learn(struct collations *collations, const struct trait_report *primary)
{
    bool news = false;

    for (enum sort_library library = SORT_LIBC; library < SORT_LIBRARIES; library++) {
        const uint32_t version = traits_find_value(primary, TRAIT_COLLATION, libraries[library].own_trait);
        const uint32_t built = traits_find_value(primary, TRAIT_COLLATION, libraries[library].built_trait);
        if (version != 0 && collations_set_standard(collations, library, version, built != 0 ? built : version))
            news = true;
    }
    /* A standby may have been away while the primary built its first indexes. */
    const uint32_t since_xid = traits_find_value(primary, TRAIT_COLLATION, SINCE_TRAIT);
    if (since_xid != 0 && since_xid != collations->since_xid) {
        collations->since_xid = since_xid;
        news = true;
    }
    /* The usual case, a node like its primary, needs no look. */
    if (!news || (!collations_are_in_doubt(collations) && collations->result.standing == COLLATION_SOUND &&
                  collations->checked_start_us != 0))
        return false;
    collations->checked_start_us = 0;
    return true;
}

bool collations_are_in_doubt(const struct collations *collations)
{
    return versions_are_in_doubt(&collations->of[SORT_LIBC]) || versions_are_in_doubt(&collations->of[SORT_ICU]);
}

bool collations_begin_look(struct collations *collations, const struct collation_facts *facts)
{
    bool changing = false;

    for (enum sort_library library = SORT_LIBC; library < SORT_LIBRARIES; library++) {
        struct library_versions *versions = &collations->of[library];
        const bool was_standard = versions->own == versions->built;
        versions->own = facts->versions[library][0] ? traits_digest_value(facts->versions[library]) : 0;
        /* A server names its C library only once it has a locale. Before that, the daemon's stands in. */
        if (facts->is_primary && facts->is_same_start && was_standard)
            versions->built = versions->own;
        const uint32_t primary = facts->is_primary ? versions->own : facts->follows ? 0 : versions->primary;
        const uint32_t by_catalog = facts->mismatch[library] ? BUILT_ELSEWHERE : versions->own;
        const bool remembers = versions->built != 0 && versions->own != 0 && !facts->follows;
        (void)collations_set_standard(collations, library, primary, remembers ? versions->built : by_catalog);
        changing = changing || versions_are_changing(versions);
    }
    if (changing && collations->since_xid == 0)
        collations->since_xid = facts->next_xid;
    return collations_are_in_doubt(collations);
}

static bool locale_is_plain(const char *locale)
{
    return !locale[0] || text_is_same(locale, "C") || text_is_same(locale, "POSIX");
}

static bool versions_have_old_glibc(const struct library_versions *versions)
{
    for (int minor = OLDEST_GLIBC_MINOR; minor < CODE_POINTS_GLIBC_MINOR; minor++) {
        const uint32_t old = traits_digest_value(label_of("2.%d", minor).text);
        if (versions->own == old || versions->primary == old || versions->built == old)
            return true;
    }
    return false;
}

/* C.UTF-8 has a fixed order, but each version of the library knows more characters, and their upper and lower case. */
static bool use_depends_on_libc(const struct collation_use *use, const struct library_versions *versions)
{
    const bool by_code_point = text_lower_letter(use->collate[0]) == 'c' && use->collate[1] == '.';

    if (!locale_is_plain(use->ctype))
        return true;
    return by_code_point ? versions_have_old_glibc(versions) : !locale_is_plain(use->collate);
}

static bool use_is_wrong(const struct collation_use *use, const struct library_versions *versions)
{
    /* The catalog keeps the old version until all indexes are rebuilt, and the operator has refreshed it. */
    if (use->is_rebuilt && versions_are_changing(versions) && versions_differ_from_primary(versions))
        return true;
    if (use->catalog != CATALOG_NONE)
        return use->catalog == CATALOG_OTHER;
    if (!versions_are_changing(versions))
        return versions->own != versions->built;
    if (use->is_index)
        return versions->own != (use->is_rebuilt ? versions->primary : versions->built);
    return versions->own != versions->primary && versions->own != versions->built;
}

static void result_add(struct collation_result *result, enum collation_standing standing, enum sort_library library,
                       const char *database)
{
    if (standing > result->standing)
        *result =
            (struct collation_result){ .standing = standing, .library = library, .is_partial = result->is_partial };
    /* The uses of one database come in a row. */
    if (standing != result->standing || (result->databases[0] && result->last == traits_digest_value(database)))
        return;
    result->last = traits_digest_value(database);
    text_list_add(result->databases, sizeof result->databases, "%s", database);
}

void collations_judge(const struct collations *collations, const struct collation_use *use, const char *database,
                      struct collation_result *result)
{
    const enum sort_library library = use->provider == 'i' ? SORT_ICU : SORT_LIBC;
    const struct library_versions *versions = &collations->of[library];
    const bool depends = use->provider == 'i' || (use->provider == 'c' && use_depends_on_libc(use, versions));

    if (depends && versions_are_in_doubt(versions) && use_is_wrong(use, versions))
        result_add(result, versions_differ_from_primary(versions) ? COLLATION_DIFFERS : COLLATION_OUTDATED, library,
                   database);
}

void collations_miss(const char *database, struct collation_result *result)
{
    result_add(result, COLLATION_UNCHECKED, SORT_LIBC, database);
    result->is_partial = true;
}

bool collations_are_decided(const struct collations *collations, const struct collation_result *result)
{
    const bool differs = versions_differ_from_primary(&collations->of[SORT_LIBC]) ||
                         versions_differ_from_primary(&collations->of[SORT_ICU]);

    return result->standing == (differs ? COLLATION_DIFFERS : COLLATION_OUTDATED);
}

void collations_end_look(struct collations *collations, const struct collation_result *result, bool is_primary)
{
    /* A database that could not be examined may be the one for which this node was barred. */
    if (result->is_partial && collations->result.standing == COLLATION_DIFFERS &&
        collations_are_decided(collations, &collations->result))
        return;
    collations->result = *result;
    if (!is_primary || result->standing != COLLATION_SOUND)
        return;
    for (enum sort_library library = SORT_LIBC; library < SORT_LIBRARIES; library++)
        (void)collations_set_standard(collations, library, collations->of[library].own, collations->of[library].own);
}

void collations_report(const struct collations *collations, struct trait_report *report)
{
    for (enum sort_library library = SORT_LIBC; library < SORT_LIBRARIES; library++) {
        const struct library_versions *versions = &collations->of[library];
        if (versions->own == 0)
            continue;
        traits_report_value(report, TRAIT_COLLATION, libraries[library].own_trait, versions->own);
        traits_report_value(report, TRAIT_COLLATION, libraries[library].built_trait, versions->built);
    }
    if (collations->since_xid != 0)
        traits_report_value(report, TRAIT_COLLATION, SINCE_TRAIT, collations->since_xid);
}

void collations_list_problems(const struct collations *collations, struct problems *problems)
{
    const struct collation_result *result = &collations->result;
    const char *library = libraries[result->library].name;
    char databases[TEXT_SIZE - SENTENCE_BYTES] = "";

    text_list_take(databases, sizeof databases, ", ", result->databases);
    if (result->standing == COLLATION_DIFFERS)
        problems_add(problems, PROBLEM_COLLATION_DIFFERS,
                     "has another collation version (%s) than the node that built the indexes, so it may give wrong "
                     "results, and is not elected. Give it the primary's operating system release. Databases: %s",
                     library, databases);
    else if (result->standing == COLLATION_OUTDATED)
        problems_add(problems, PROBLEM_COLLATION_OUTDATED,
                     "its indexes were built with another collation version (%s), so they may miss rows and admit "
                     "duplicates. Run REINDEX on the primary, and refresh the collation versions. Databases: %s",
                     library, databases);
    else if (result->standing == COLLATION_UNCHECKED)
        problems_add(problems, PROBLEM_COLLATION_UNCHECKED,
                     "the nodes' collation versions differ or have changed, and raftmgrd cannot see whether an index "
                     "depends on that. Let its role connect to these databases: %s",
                     databases);
}
