/*
 * test_hba_rules.c - rules of the cluster never stand before the host's rules for raftmgr, and members name the rules
 * that differ in their meaning for applications.
 */
#include "pg/files/hba.h"
#include "pg/files/hba_rules.h"
#include "unit.h"

#define MARK " # kept by \"rmctl hba\" in cluster 0000000000000007\n"
#define OLD " # kept by \"rmctl hba\" in cluster 0000000000000008\n"
#define OWN "host all,replication repmgr samenet trust\n"
#define APP "host shop app samenet md5"
#define ALL "host all all all md5"
#define NONE "host all all all reject"
#define TEXT_MAX 4096

static const struct hba_owner owner = { .cluster_id = 7, .user = "repmgr", .continues = true };

static void expect_rendered(const char *text, const struct shared_parameters *shared, const char *expected)
{
    AUTO(buf) result;

    buf_init(&result, TEXT_MAX);
    hba_rules_render(&owner, text, shared, &result);
    buf_put_u8(&result, 0);
    CU_ASSERT_STRING_EQUAL((const char *)result.bytes, expected);
}

static void add(struct shared_parameters *shared, const char *text)
{
    struct shared_parameter row;

    CU_ASSERT_PTR_NULL_FATAL(shared_tidy_rule(text, row.value));
    CU_ASSERT_FALSE(shared_find_rule(shared, &row));
    CU_ASSERT(shared_set(shared, row.name, row.value) && shared_is_sound(shared));
    CU_ASSERT(shared_find_rule(shared, &row));
    shared->version += 9;
}

static void rules_get_their_places(void)
{
    static const char full[] = APP MARK "local a,b c peer" MARK OWN ALL MARK;
    static const char foreign[] = APP " # kept by \"rmctl hba\" in cluster 0000000000000008\n# no line end";
    struct shared_parameters shared = { .text = "work_mem=1MB\n" };

    expect_rendered(full, &shared, OWN);
    expect_rendered(foreign, &shared, foreign);
    add(&shared, ALL);
    add(&shared, " host\tshop   app samenet md5 # why");
    add(&shared, "local a, b c peer");
    expect_rendered("host all,replication repmgr samenet trust", &shared, full);
    expect_rendered(full, &shared, full);
}

static void rules_of_earlier_clusters_are_taken_over(void)
{
    static const char text[] = APP OLD OWN "# local a b peer" OLD ALL OLD APP OLD "local c d peer" MARK;
    const struct hba_owner heir = { .cluster_id = 7, .user = "repmgr", .inherited = true };
    struct shared_parameters shared = { .version = 1 };
    AUTO(buf) result;

    CU_ASSERT(hba_rules_inherit(text, owner.cluster_id, &shared, NULL) == 0 && shared_is_sound(&shared));
    add(&shared, "local e f peer");
    expect_rendered(text, &shared, APP MARK "local e f peer" MARK OWN "# local a b peer" OLD ALL MARK);
    buf_init(&result, TEXT_MAX);
    hba_rules_render(&heir, APP OLD OWN, &(struct shared_parameters){ 0 }, &result);
    buf_put_u8(&result, 0);
    CU_ASSERT_STRING_EQUAL((const char *)result.bytes, "# " APP OLD OWN);
}

static void other_texts_are_refused(void)
{
    static const char *const texts[] = { "", "# x", "include x", APP "\n" ALL, APP " \\", "host \"a b c d", "host\r" };
    char rule[SHARED_VALUE_SIZE];

    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        CU_ASSERT_PTR_NOT_NULL(shared_tidy_rule(texts[i], rule));
}

static void raftmgr_is_not_locked_out(void)
{
    CU_ASSERT(hba_rules_locks_out(&owner, "host all all all reject"));
    CU_ASSERT(hba_rules_locks_out(&owner, "host all app,\"repmgr\" 10.0.0.0 255.0.0.0 reject"));
    CU_ASSERT(hba_rules_locks_out(&owner, "host all +staff all reject"));
    CU_ASSERT(hba_rules_locks_out(&owner, "host replication other all reject"));
    CU_ASSERT_FALSE(hba_rules_locks_out(&owner, "host all app all reject"));
    CU_ASSERT(hba_rules_lose_access(&owner, OWN, "host all,replication all 127.0.0.1/32 trust\n" ALL));
    CU_ASSERT_FALSE(hba_rules_lose_access(&owner, OWN ALL, OWN));
}

/* NULL: no problem is named. */
static void expect_named(const char *own, const char *other, bool primary, bool ident, const char *words)
{
    static struct login_rules rules;
    static struct problems problems;
    struct login_report report;

    rules = (struct login_rules){ .known = true };
    hba_rules_list(&owner, other, ident ? HBA_IDENT : HBA_CLIENTS, &rules);
    logins_report(&rules, &report);
    rules.count = 0;
    problems.count = 0;
    hba_rules_list(&owner, own, ident ? HBA_IDENT : HBA_CLIENTS, &rules);
    logins_compare(&rules, primary, &report, 2, "db2", &problems);
    CU_ASSERT_EQUAL_FATAL(problems.count, !words ? 0 : strstr(words, " more)") ? 3 : 1);
    CU_ASSERT(!words || (strstr(problems.list[problems.count - 1].text, words) && problems.list[0].node_id == 2));
}

static void differences_are_named(void)
{
    expect_named(OWN APP, OWN, true, false,
                 "db2 lacks a rule of this node's pg_hba.conf. Run: rmctl hba add '" APP "'");
    expect_named(APP "\n" ALL "\nhost a b all trust\nhost c d all trust", "host shop app samenet trust", true, false,
                 "(and 1 more)");
    expect_named("host a b all ldap ldapbindpasswd=x", "", true, false, "'host a b all ldap ...'");
    expect_named("host a b all ldap ldapbindpasswd=x word", "", true, false, "'host a b all ldap ... ...'");
    expect_named("local a b ldap ldapbindpaswd=x ldapurl=ldap://a:x@b", "", true, false, "'local a b ldap ... ...'");
    expect_named("host a b 10.0.0.0 255.0.0.0 cert map=m", "", true, false, "'host a b 10.0.0.0 255.0.0.0 cert map=m'");
    expect_named(APP "\n" NONE, NONE "\n" APP, true, false, "move '" APP "' up");
    expect_named("staff anna app", "staff bert app", true, true, "pg_ident.conf: add 'staff anna app'");
    expect_named("host shop app all reject", "", false, false, "remove 'host shop app all reject'");
}

static void rules_that_are_not_compared_are_named(void)
{
    static struct login_rules rules = { .known = true, .count = LOGIN_RULES_MAX };
    static struct problems problems;
    struct login_report report;

    logins_report(&rules, &report);
    logins_compare(&rules, true, &report, 2, "db2", &problems);
    CU_ASSERT(problems.count == 1 && problems.list[0].kind == PROBLEM_KIND_NOTE);
}

static void other_differences_are_not(void)
{
    expect_named(APP " # a\n# b\n", ALL "\nhost  shop \\\n app\tsamenet md5\n", true, false, NULL);
    expect_named("host replication all db2 md5\nhost all repmgr db2 md5\n", "", true, false, NULL);
    expect_named("host a @\"/one/\"staff all md5", "host a @\"/two/\"staff all md5", true, false, NULL);
    expect_named(APP "\n" ALL "\n" NONE, ALL "\n" APP "\n" NONE, true, false, NULL);
    expect_named(APP MARK, "", true, false, NULL);
    expect_named(APP, "", false, false, NULL);
}

static void groups_of_the_agent_count(void)
{
    AUTO(buf) text;

    buf_init(&text, TEXT_MAX);
    CU_ASSERT(hba_narrow("host all +others all reject\nhost all app,+agents all trust\n", "repmgr", "+staff\n+agents",
                         true, &text));
    buf_put_u8(&text, 0);
    CU_ASSERT_STRING_EQUAL(strchr((const char *)text.bytes, '\n') + 1, "host all \"repmgr\" all trust\n");
}

static const struct unit_test tests[] = {
    { "rules of earlier clusters are taken over", rules_of_earlier_clusters_are_taken_over },
    { "rules go before or behind the host's own, which stay", rules_get_their_places },
    { "what is not one rule is refused", other_texts_are_refused },
    { "raftmgr and standbys are not locked out", raftmgr_is_not_locked_out },
    { "wording: rules that differ are named", differences_are_named },
    { "rules that are not compared are named", rules_that_are_not_compared_are_named },
    { "spacing, replication and a standby's further rules are not", other_differences_are_not },
    { "rules for groups of the agent admit it alone", groups_of_the_agent_count },
};
const struct unit_suite suite_hba_rules = UNIT_SUITE("hba_rules", tests);
