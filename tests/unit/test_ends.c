/* test_ends.c - status warns of what ends soon, and is silent about what is renewed or frozen in time. */
#include "core/problems/ends.h"

#include "unit.h"

#define DAY_S INT64_C(86400)
#define NOW_S (20000 * DAY_S)
#define MILLION INT64_C(1000000)

static void short_lives_are_warned_of_later(void)
{
    static const struct {
        int64_t life_days, left_days;
        bool near;
    } rows[] = { { 365, 31, false }, { 365, 29, true }, { 365, -1, true }, { 8, 3, false },
                 { 8, 1, true },     { 0, 15, false },  { 0, 13, true } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct end end = { .ends_s = NOW_S + rows[i].left_days * DAY_S };
        end.begins_s = rows[i].life_days ? end.ends_s - rows[i].life_days * DAY_S : 0;
        CU_ASSERT_EQUAL(end_is_near(&end, NOW_S), rows[i].near);
    }
    CU_ASSERT_FALSE(end_is_near(&(struct end){ 0 }, NOW_S));
}

static void ids_are_short_when_autovacuum_is_overdue(void)
{
    static const struct {
        enum id_kind kind;
        int64_t used, vacuum_at;
        bool warns;
    } rows[] = { { ID_TRANSACTION, 900, 200, false },  { ID_TRANSACTION, 1001, 200, true },
                 { ID_MULTIXACT, 1600, 1500, false },  { ID_MULTIXACT, 1701, 1500, true },
                 { ID_TRANSACTION, 2050, 2000, true }, { ID_MEMBER, 3000, 0, false },
                 { ID_MEMBER, 3300, 0, true } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct id_use use = { true, rows[i].used * MILLION, rows[i].vacuum_at * MILLION, "shop", false };
        CU_ASSERT_EQUAL(ids_are_short(rows[i].kind, &use), rows[i].warns);
    }
}

static void the_primary_names_what_holds_ids(void)
{
    static struct problems problems;
    struct ends ends = { .now_s = NOW_S, .holder = { HELD_BY_SLOT, 1100 * MILLION, 0, "capture" } };

    ends.ids[ID_TRANSACTION] = ends.ids[ID_MULTIXACT] =
        (struct id_use){ true, 1100 * MILLION, 200 * MILLION, "shop", false };
    ends_list_problems(&ends, false, &problems);
    CU_ASSERT_EQUAL(problems.count, 0);
    ends_list_problems(&ends, true, &problems);
    CU_ASSERT_EQUAL_FATAL(problems.count, 2);
    CU_ASSERT(strstr(problems.list[0].text, "database shop: advance or drop the slot capture") != NULL);
    CU_ASSERT(strstr(problems.list[1].text, "multixact IDs, because of database shop: run") != NULL);
}

static void a_closed_database_is_opened_if_that_helps(void)
{
    static const struct {
        enum id_kind kind;
        int64_t used, holder_age;
        const char *words;
    } rows[] = {
        { ID_TRANSACTION, 1100 * MILLION, 0, "template0: turn its ALLOW_CONNECTIONS on while you run" },
        { ID_TRANSACTION, 1100 * MILLION, 1100 * MILLION, "which holds them, and run" },
        { ID_TRANSACTION, 2145 * MILLION, 0, "after 0 more transaction IDs, because of database template0: run" },
        { ID_MEMBER, 82040 * INT64_C(52352), 0, "after 0 more multixact members, because of database template0: turn" },
    };
    static struct problems problems;

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct ends ends = { .now_s = NOW_S, .holder = { HELD_BY_SLOT, rows[i].holder_age, 0, "capture" } };
        ends.ids[rows[i].kind] = (struct id_use){ true, rows[i].used, 200 * MILLION, "template0", true };
        problems.count = 0;
        ends_list_problems(&ends, true, &problems);
        CU_ASSERT_EQUAL_FATAL(problems.count, 1);
        CU_ASSERT_PTR_NOT_NULL(strstr(problems.list[0].text, rows[i].words));
    }
}

static const struct unit_test tests[] = {
    { "short lives are warned of later", short_lives_are_warned_of_later },
    { "IDs are short when autovacuum is overdue", ids_are_short_when_autovacuum_is_overdue },
    { "wording: the primary names what holds IDs", the_primary_names_what_holds_ids },
    { "wording: a closed database is opened if that helps", a_closed_database_is_opened_if_that_helps },
};

const struct unit_suite suite_ends = UNIT_SUITE("ends", tests);
