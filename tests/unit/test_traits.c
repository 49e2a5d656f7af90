/* test_traits.c - members name what differs between their servers, and only what harms data or backups is a problem. */
#include "core/problems/traits.h"

#include "base/path.h"
#include "base/text.h"
#include "base/text_list.h"
#include "unit.h"

static struct traits own;
static struct traits other;
static struct problems problems;

static void begin(void)
{
    own = other = (struct traits){ .known = true };
}

static uint32_t compare(bool primary)
{
    struct trait_report report = { 0 };

    problems.count = 0;
    traits_report(&other, &report);
    traits_compare(&own, primary, &report, 2, "db2", &problems);
    return problems.count;
}

static void differences_have_their_weight(void)
{
    static const struct {
        enum trait_kind kind;
        const char *own;
        const char *other; /* NULL: it lacks the trait */
        bool primary;
        enum problem_kind told; /* PROBLEM_KIND_OTHER: nothing is */
    } rows[] = {
        { TRAIT_SETTING, "1", "1", true, PROBLEM_KIND_OTHER },
        { TRAIT_SETTING, "1", "2", true, PROBLEM_KIND_NOTE },
        { TRAIT_SETTING, "1", NULL, true, PROBLEM_KIND_NOTE },
        { TRAIT_SETTING, "1", "2", false, PROBLEM_KIND_OTHER },
        { TRAIT_SETTING, "1", NULL, false, PROBLEM_KIND_NOTE },
        { TRAIT_EXTENSION, "1", NULL, true, PROBLEM_KIND_NOTE },
        { TRAIT_EXTENSION, "1", "2", true, PROBLEM_KIND_NOTE },
        { TRAIT_EXTENSION, "1", NULL, false, PROBLEM_KIND_NOTE },
        { TRAIT_EXTENSION, "1", "2", false, PROBLEM_KIND_OTHER },
        { TRAIT_COLLATION, "1", NULL, true, PROBLEM_KIND_OTHER },
        { TRAIT_ARCHIVER, "t", "f", true, PROBLEM_KIND_UNLIKE },
        { TRAIT_ARCHIVER, "f", "t", true, PROBLEM_KIND_OTHER },
        { TRAIT_LOGICAL, "t", "f", true, PROBLEM_KIND_UNLIKE },
        { TRAIT_LOGICAL, "f", "t", false, PROBLEM_KIND_OTHER },
        { TRAIT_CHECKSUMS, "t", "f", true, PROBLEM_KIND_OTHER },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        begin();
        traits_add(&own, TRAIT_SETTING, "a", "1");
        traits_add(&own, rows[i].kind, "name", rows[i].own);
        if (rows[i].other)
            traits_add(&other, rows[i].kind, "name", rows[i].other);
        traits_add(&other, TRAIT_SETTING, "a", "1");
        CU_ASSERT_EQUAL(compare(rows[i].primary), rows[i].told != PROBLEM_KIND_OTHER);
        CU_ASSERT(problems.count == 0 || (problems.list[0].kind == rows[i].told && problems.list[0].node_id == 2));
    }
}

static void a_missing_virtual_address_is_named(void)
{
    begin();
    traits_add_addresses(&own, "10.0.0.100/24%eth0, fd00::100");
    traits_add_addresses(&other, "FD00:0::100 10.0.0.100%bond0");
    CU_ASSERT_EQUAL(compare(true), 0);
    traits_add_addresses(&own, "10.0.0.101");
    for (int primary = 0; primary <= 1; primary++) {
        CU_ASSERT_EQUAL_FATAL(compare(primary), 1);
        CU_ASSERT_EQUAL(problems.list[0].kind, PROBLEM_KIND_UNLIKE);
        CU_ASSERT(problems.list[0].name == PROBLEM_VIRTUAL_ADDRESS_MISSING &&
                  strstr(problems.list[0].text, " 10.0.0.101,"));
    }
}

/* other_value: NULL for a member of an earlier release. */
static uint32_t compare_checksums(const char *own_value, const char *other_value)
{
    struct trait_report report = { 0 };

    begin();
    traits_add(&own, TRAIT_SETTING, "a", "1");
    traits_add(&other, TRAIT_SETTING, "a", "2");
    traits_add(&own, TRAIT_CHECKSUMS, "data_checksums", own_value);
    if (other_value)
        traits_add(&other, TRAIT_CHECKSUMS, "data_checksums", other_value);
    problems.count = 0;
    traits_report(&other, &report);
    traits_compare_checksums(&own, &report, 2, "db2", &problems);
    return problems.count;
}

static void different_checksums_are_a_note(void)
{
    CU_ASSERT(compare_checksums("t", "f") == 1 && strstr(problems.list[0].text, "db2 has none"));
    CU_ASSERT(compare_checksums("f", "t") == 1 && strstr(problems.list[0].text, "this node has none"));
    CU_ASSERT(problems.list[0].kind == PROBLEM_KIND_NOTE && problems.list[0].node_id == 2);
    CU_ASSERT(compare_checksums("t", "t") == 0 && compare_checksums("f", "f") == 0);
    CU_ASSERT(compare_checksums("t", NULL) == 0 && compare_checksums("f", NULL) == 0);
}

static void many_differences_keep_their_remedy(void)
{
    char name[NAME_SIZE];

    begin();
    for (unsigned i = 0; i < TRAITS_MAX + 5; i++) {
        (void)snprintf(name, sizeof name, "a_long_setting_%u", i);
        traits_add(&own, TRAIT_SETTING, name, "1");
    }
    CU_ASSERT(compare(true) == 2 && problems.list[1].name == PROBLEM_EXTENSIONS_NOT_COMPARED);
    CU_ASSERT(strstr(problems.list[0].text, " more. ") && strstr(problems.list[0].text, "on all nodes"));
}

static void what_is_not_known_is_not_named(void)
{
    begin();
    traits_add(&own, TRAIT_EXTENSION, "postgis", "3");
    other.known = false;
    CU_ASSERT_EQUAL(compare(true), 0);
    other.known = true;
    CU_ASSERT(compare(true) == 1 && strstr(problems.list[0].text, "postgis"));
    while (other.count < TRAITS_LISTED_MAX - 1)
        traits_add(&other, TRAIT_SETTING, "a", "1");
    CU_ASSERT(compare(true) == 1 && problems.list[0].name == PROBLEM_EXTENSIONS_DIFFER);
    traits_add(&other, TRAIT_SETTING, "a", "1");
    CU_ASSERT(compare(true) == 1 && problems.list[0].name == PROBLEM_EXTENSIONS_NOT_COMPARED);
    CU_ASSERT(problems.list[0].kind == PROBLEM_KIND_NOTE && compare(false) == 0);
}

static bool misses_address(const char *other_address)
{
    begin();
    traits_add(&other, TRAIT_CHECKSUMS, "data_checksums", "t");
    for (unsigned i = 0; i <= TRAITS_MAX; i++) {
        traits_add(&own, TRAIT_EXTENSION, label_of("e%u", i).text, "1");
        traits_add(&other, TRAIT_EXTENSION, label_of("e%u", i).text, "1");
    }
    traits_add_addresses(&own, "10.0.0.100");
    traits_add_addresses(&other, other_address);
    (void)compare(true);
    return problems_named(&problems, PROBLEM_VIRTUAL_ADDRESS_MISSING) != NULL;
}

static void a_full_list_has_room_for_addresses(void)
{
    CU_ASSERT(misses_address(""));
    CU_ASSERT_FALSE(misses_address("10.0.0.100"));
}

static void an_asynchronous_cluster_promises_no_commit(void)
{
    begin();
    text_list_add(own.unconfirmed, TRAITS_NAMES_SIZE, "role app");
    text_list_add(own.subscriptions, TRAITS_NAMES_SIZE, "feed");
    problems.count = 0;
    traits_list_own(&own, true, false, false, &problems);
    traits_list_own(&own, false, true, false, &problems);
    CU_ASSERT_EQUAL(problems.count, 0);
    traits_list_own(&own, true, true, false, &problems);
    CU_ASSERT_EQUAL(problems.count, 2);
    problems.count = 0;
    traits_list_own(&own, true, true, true, &problems);
    CU_ASSERT(problems.count == 1 && problems.list[0].name == PROBLEM_COMMITS_UNCONFIRMED);
}

static const struct unit_test tests[] = {
    { "a missing virtual address is named", a_missing_virtual_address_is_named },
    { "a difference is a problem, a note, or nothing", differences_have_their_weight },
    { "a difference in data checksums is a note", different_checksums_are_a_note },
    { "a full list has room for the virtual addresses", a_full_list_has_room_for_addresses },
    { "wording: a long list of names is cut before the remedy", many_differences_keep_their_remedy },
    { "an unknown or full report lacks nothing", what_is_not_known_is_not_named },
    { "synchronous_commit matters on the primary of a synchronous cluster",
      an_asynchronous_cluster_promises_no_commit },
};
const struct unit_suite suite_traits = UNIT_SUITE("traits", tests);
