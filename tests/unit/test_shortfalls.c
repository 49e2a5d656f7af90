/* test_shortfalls.c - a rule that a standby lacks stays known without the primary, until one of the two changes. */
#include "core/problems/shortfalls.h"

#include "base/text.h"
#include "unit.h"

#define SECOND INT64_C(1000000)

static struct login_rules first_rules, second_rules;
static struct report first, second;
static struct shortfalls kept;
static struct problems listed;

static void add_rule(struct login_rules *rules, const char *text, bool shared)
{
    struct login_rule *rule = &rules->list[rules->count++];

    *rule = (struct login_rule){ .digest = traits_digest_value(text), .shared = shared };
    (void)text_copy(rule->text, sizeof rule->text, text);
}

/* A turn of db2. Returns the number of its shortfalls. */
static uint32_t observe(bool is_primary, bool first_answers, int64_t now_us)
{
    static const struct traits traits;
    const struct report *reports[] = { first_answers ? &first : NULL, &second };

    logins_report(&first_rules, &first.logins);
    logins_report(&second_rules, &second.logins);
    first.problems.count = listed.count = 0;
    logins_compare(&first_rules, !is_primary, &second.logins, 2, "db2", &first.problems);
    shortfalls_observe(&kept,
                       &(struct shortfall_facts){ &second, &second_rules, &traits, is_primary ? NULL : reports[0],
                                                  "db1", reports, 2, is_primary, now_us });
    shortfalls_list_problems(&kept, &listed);
    return listed.count;
}

static void begin(void)
{
    first_rules = second_rules = (struct login_rules){ .known = true };
    first = (struct report){ .node_id = 1, .pg_answering = true };
    second = (struct report){ .node_id = 2, .pg_answering = true };
    kept = (struct shortfalls){ 0 };
    add_rule(&first_rules, "host app clerk all md5", false);
    add_rule(&first_rules, "host app porter all md5", false);
    CU_ASSERT_EQUAL(observe(false, true, SECOND), 2);
}

static void each_rule_ends_by_its_command(void)
{
    begin();
    CU_ASSERT_EQUAL(observe(true, false, 100 * SECOND), 2);
    CU_ASSERT_STRING_EQUAL(problem_advice(&listed.list[0], "db2").command, "rmctl hba add 'host app clerk all md5'");
    CU_ASSERT(listed.list[0].node_id == 0 && strstr(listed.list[0].text, "db1 has reported: db2 lacks a rule"));
    add_rule(&second_rules, "host app clerk all md5", true);
    CU_ASSERT(observe(true, true, 101 * SECOND) == 1 && strstr(listed.list[0].text, "porter"));
    add_rule(&second_rules, "host app porter all md5", true);
    CU_ASSERT_EQUAL(observe(true, true, 102 * SECOND), 0);
}

static void an_edit_on_either_node_ends_it(void)
{
    begin();
    add_rule(&second_rules, "host app all all md5", false);
    CU_ASSERT_EQUAL(observe(true, false, 2 * SECOND), 0);
    begin();
    first_rules.count = 0;
    CU_ASSERT_EQUAL(observe(true, false, 2 * SECOND), 2);
    CU_ASSERT_EQUAL(observe(true, true, 3 * SECOND), 0);
}

static const struct unit_test tests[] = {
    { "each missing rule outlasts the promotion, and ends by its own command", each_rule_ends_by_its_command },
    { "an edit on either node ends it", an_edit_on_either_node_ends_it },
};
const struct unit_suite suite_shortfalls = UNIT_SUITE("shortfalls", tests);
