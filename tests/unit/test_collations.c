/* test_collations.c - a node is judged against the library that built the indexes, and only where that can matter. */
#include "core/problems/collations.h"

#include "unit.h"

#define OLD "2.36"
#define NEW "2.41"

static const struct collation_use english = { 'c', "en_US.UTF-8", "", CATALOG_OTHER, false, false };

/* One look at a server with this C library, and one use of a collation. */
static enum collation_standing look(struct collations *node, const char *libc, bool is_primary,
                                    struct collation_use use)
{
    const struct collation_facts facts = { .versions = { libc, "153" }, .next_xid = 700, .is_primary = is_primary };
    struct collation_result result = { 0 };

    if (collations_begin_look(node, &facts))
        collations_judge(node, &use, "shop", &result);
    collations_end_look(node, &result, is_primary);
    return result.standing;
}

static void follow(struct collations *standby, const struct collations *primary)
{
    struct trait_report report = { 0 };

    collations_report(primary, &report);
    (void)collations_learn(standby, &report);
}

static void only_what_depends_on_the_library_counts(void)
{
    static const struct {
        const char *built;
        struct collation_use use;
        enum collation_standing standing;
    } rows[] = {
        { OLD, { 'c', "en_US.UTF-8", "", CATALOG_OTHER, false, false }, COLLATION_DIFFERS },
        { OLD, { 'c', "en_US.UTF-8", "", CATALOG_NONE, false, false }, COLLATION_DIFFERS },
        { OLD, { 'c', "ca_ES.UTF-8", "", CATALOG_NONE, true, true }, COLLATION_DIFFERS },
        { OLD, { 'c', "en_US.UTF-8", "", CATALOG_SAME, true, false }, COLLATION_SOUND },
        { NEW, { 'c', "en_US.UTF-8", "", CATALOG_OTHER, true, false }, COLLATION_SOUND },
        { OLD, { 'c', "C", "C", CATALOG_NONE, true, false }, COLLATION_SOUND },
        { OLD, { 'c', "POSIX", "", CATALOG_NONE, true, false }, COLLATION_SOUND },
        { OLD, { 'c', "C", "en_US.UTF-8", CATALOG_NONE, true, false }, COLLATION_DIFFERS },
        { OLD, { 'c', "C.UTF-8", "", CATALOG_NONE, true, false }, COLLATION_SOUND },
        { OLD, { 'c', "C.UTF-8", "C.UTF-8", CATALOG_NONE, true, false }, COLLATION_DIFFERS },
        { "2.31", { 'c', "C.utf8", "", CATALOG_NONE, true, false }, COLLATION_DIFFERS },
        { OLD, { 'b', "en_US.UTF-8", "en_US.UTF-8", CATALOG_NONE, true, false }, COLLATION_SOUND },
        { OLD, { 'i', "", "", CATALOG_OTHER, true, false }, COLLATION_SOUND },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct collations primary = { 0 }, standby = { 0 };
        CU_ASSERT_EQUAL(look(&primary, rows[i].built, true, rows[i].use), COLLATION_SOUND);
        follow(&standby, &primary);
        CU_ASSERT_EQUAL(look(&standby, NEW, false, rows[i].use), rows[i].standing);
    }
}

/* As on PostgreSQL 13 and 14, whose catalog has no version. */
static void the_standard_moves_with_the_indexes(void)
{
    struct collation_use index = { 'c', "en_US.UTF-8", "", CATALOG_NONE, true, false };
    struct collations first = { 0 }, second = { 0 }, third = { 0 };

    (void)look(&first, OLD, true, index);
    follow(&second, &first);
    CU_ASSERT_EQUAL(look(&second, NEW, true, index), COLLATION_OUTDATED);
    CU_ASSERT_EQUAL(second.since_xid, 700);
    follow(&first, &second);
    follow(&third, &second);
    CU_ASSERT_EQUAL(look(&first, OLD, false, index), COLLATION_SOUND);
    CU_ASSERT_EQUAL(look(&third, NEW, false, index), COLLATION_OUTDATED);
    index.is_rebuilt = true;
    CU_ASSERT_EQUAL(look(&first, OLD, false, index), COLLATION_DIFFERS);
    CU_ASSERT_EQUAL(look(&second, NEW, true, index), COLLATION_SOUND);
    follow(&third, &second);
    CU_ASSERT_EQUAL(look(&third, NEW, false, english), COLLATION_SOUND);
    CU_ASSERT_FALSE(collations_are_in_doubt(&second) || collations_are_in_doubt(&third));
}

static void the_catalog_alone_bars_no_node(void)
{
    const struct collation_facts facts = { .versions = { NEW, "" }, .mismatch = { true } };
    struct collations node = { 0 };
    struct collation_result result = { 0 };

    CU_ASSERT(collations_begin_look(&node, &facts));
    collations_miss("closed", &result);
    CU_ASSERT(result.standing == COLLATION_UNCHECKED && !collations_are_decided(&node, &result));
    collations_judge(&node, &english, "shop", &result);
    collations_judge(&node, &english, "shop", &result);
    collations_judge(&node, &english, "op", &result);
    CU_ASSERT(result.standing == COLLATION_OUTDATED && collations_are_decided(&node, &result));
    CU_ASSERT_STRING_EQUAL(result.databases, "shop, op");
}

static void a_rebuilt_index_counts_before_the_catalog_is_refreshed(void)
{
    struct collation_use index = { 'c', "en_US.UTF-8", "", CATALOG_SAME, true, false };
    struct collations first = { 0 }, second = { 0 };

    (void)look(&first, OLD, true, index);
    follow(&second, &first);
    CU_ASSERT_EQUAL(look(&second, NEW, true, english), COLLATION_OUTDATED);
    second.since_xid = 650;
    follow(&first, &second);
    CU_ASSERT_EQUAL(look(&first, OLD, false, index), COLLATION_SOUND);
    CU_ASSERT_EQUAL(first.since_xid, 650);
    index.is_rebuilt = true;
    CU_ASSERT_EQUAL(look(&first, OLD, false, index), COLLATION_DIFFERS);
}

static void a_look_that_fails_lifts_no_bar(void)
{
    struct collations primary = { 0 }, standby = { 0 };
    struct collation_result partial = { 0 };

    (void)look(&primary, OLD, true, english);
    follow(&standby, &primary);
    CU_ASSERT_EQUAL(look(&standby, NEW, false, english), COLLATION_DIFFERS);
    collations_miss("shop", &partial);
    collations_end_look(&standby, &partial, false);
    CU_ASSERT_EQUAL(standby.result.standing, COLLATION_DIFFERS);
    (void)look(&standby, OLD, false, english);
    CU_ASSERT_EQUAL(standby.result.standing, COLLATION_SOUND);
    collations_end_look(&standby, &partial, false);
    CU_ASSERT_EQUAL(standby.result.standing, COLLATION_UNCHECKED);
}

static const struct unit_test tests[] = {
    { "a rebuilt index counts before the catalog is refreshed",
      a_rebuilt_index_counts_before_the_catalog_is_refreshed },
    { "a look that fails lifts no bar", a_look_that_fails_lifts_no_bar },
    { "only what depends on the library that differs counts", only_what_depends_on_the_library_counts },
    { "the standard moves when the indexes are rebuilt, and not with the primary",
      the_standard_moves_with_the_indexes },
    { "the catalog alone bars no node", the_catalog_alone_bars_no_node },
};
const struct unit_suite suite_collations = UNIT_SUITE("collations", tests);
