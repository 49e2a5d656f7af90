/*
 * test_cluster_parameters.c - PARAMETER: the parameters of PostgreSQL that all nodes share. They stay in order and
 * within their room, and nothing in a name or value can forge a second one.
 */
#include <stdlib.h>

#include "agreed_members.h"
#include "agreed_settings.h"
#include "core/log/check.h"
#include "core/settings/shared_rules.h"

static const char *parameters_of(const struct cluster *cluster)
{
    return cluster->shared.text;
}

static void parameters_are_set_changed_and_removed(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 0);
    ACCEPTED(&cluster, agreed_parameter(&cluster, "work_mem", "64MB"));
    ACCEPTED(&cluster, agreed_parameter(&cluster, "max_connections", "200"));
    ACCEPTED(&cluster, agreed_parameter(&cluster, "pg_stat_statements.track", "all"));
    CU_ASSERT_STRING_EQUAL(parameters_of(&cluster),
                           "max_connections=200\npg_stat_statements.track=all\nwork_mem=64MB\n");
    ACCEPTED(&cluster, agreed_parameter(&cluster, "max_connections", "90"));
    ACCEPTED(&cluster, agreed_parameter(&cluster, "work_mem", NULL));
    CU_ASSERT_STRING_EQUAL(parameters_of(&cluster), "max_connections=90\npg_stat_statements.track=all\n");
    CU_ASSERT_EQUAL(cluster.shared.version, cluster.version);
}

static void events_do_not_show_what_may_be_secret(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 0);
    ACCEPTED(&cluster, agreed_parameter(&cluster, "max_connections", "200"));
    CU_ASSERT_STRING_EQUAL(cluster.records[(cluster.record_count - 1) % RECORDS_MAX].text,
                           "max_connections: (each node's own value) -> 200");
    ACCEPTED(&cluster, agreed_parameter(&cluster, "archive_command", "push --password=x"));
    CU_ASSERT_PTR_NULL(strstr(cluster.records[(cluster.record_count - 1) % RECORDS_MAX].text, "password"));
}

static void an_old_change_is_refused(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 0);
    struct command late = agreed_parameter(&cluster, "work_mem", "1MB");
    ACCEPTED(&cluster, agreed_parameter(&cluster, "work_mem", "2MB"));
    CU_ASSERT_EQUAL(cluster_apply(&cluster, &late, NULL), APPLY_REFUSED);
    struct command nothing = agreed_parameter(&cluster, "port", NULL);
    CU_ASSERT_EQUAL(cluster_apply(&cluster, &nothing, NULL), APPLY_NOTHING);
    CU_ASSERT_STRING_EQUAL(parameters_of(&cluster), "work_mem=2MB\n");
}

static void bad_names_and_values_are_refused(void)
{
    static const struct {
        const char *name, *value;
    } bad[] = {
        { "", "1" },
        { "Work_mem", "1" },
        { "work mem", "1" },
        { "work_mem=1\nport", "1" },
        { "1a", "1" },
        { "a.b.x", "1" },
        { "a.", "1" },
        { "a.1", "1" },
        { "include '", "1" },
        { "work_mem", "1\nport=2" },
        { "work_mem", "\x7f" },
        { "work_mem", "a\tb" },
    };
    struct cluster cluster;

    agreed_four(&cluster, 0);
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        struct command command = agreed_parameter(&cluster, bad[i].name, bad[i].value);
        CU_ASSERT_EQUAL(cluster_apply(&cluster, &command, NULL), APPLY_REFUSED);
    }
    CU_ASSERT_STRING_EQUAL(parameters_of(&cluster), "");
}

/* The last parameter that finds no room changes nothing, and one that is removed makes room again. */
static void expect_room(uint32_t format, unsigned bytes)
{
    static struct cluster cluster;
    char value[SHARED_VALUE_SIZE];
    char name[NAME_SIZE];
    struct command command;
    unsigned count = 0;

    agreed_four(&cluster, 0);
    cluster.format = format;
    memset(value, 'x', sizeof value);
    value[sizeof value - 1] = '\0';
    do {
        (void)snprintf(name, sizeof name, "p%03u", count++);
        command = agreed_parameter(&cluster, name, value);
    } while (cluster_apply(&cluster, &command, NULL) == APPLY_OK);
    CU_ASSERT_EQUAL(count - 1, bytes / (SHARED_VALUE_SIZE + strlen("p000=")));
    CU_ASSERT_PTR_NULL(cluster_check(&cluster));
    ACCEPTED(&cluster, agreed_parameter(&cluster, "p001", NULL));
    ACCEPTED(&cluster, agreed_parameter(&cluster, name, value));
}

static void the_room_is_limited(void)
{
    expect_room(3, 4096);
    expect_room(4, 65536);
}

/* The names of rules take none of the room, also those of a founding, and the order is kept. */
static void the_room_holds_the_most_rules(void)
{
    static struct shared_parameters shared;
    struct shared_parameter row;
    char rule[NAME_SIZE];
    int count = 0;

    for (int i = 0; i < SHARED_RULES_MAX; i++) {
        (void)snprintf(rule, sizeof rule, "host db user%04d all trust", i);
        CU_ASSERT_FATAL(shared_inherit_rule(&shared, rule) && shared_inherit_rule(&shared, rule));
    }
    CU_ASSERT(shared_is_sound(&shared) && shared_has_room(&shared));
    for (const char *at = shared.text; (at = shared_next_rule(at, &row)) != NULL; count++)
        CU_ASSERT_EQUAL(strtol(row.value + strlen("host db user"), NULL, 10), count);
    CU_ASSERT(count == SHARED_RULES_MAX && shared_inherit_rule(&shared, "host more") && !shared_has_room(&shared));
}

/* A snapshot comes from another member. */
static void damaged_texts_are_found(void)
{
    static const char *const damaged[] = { "a=1", "a\n", "b=1\na=1\n", "a=1\na=2\n", "A=1\n", "a=\t\n", "=1\n", "\n" };
    struct shared_parameters shared = { .text = "a=1\nb=\nc=x=y\n" };

    CU_ASSERT_TRUE(shared_is_sound(&shared));
    for (size_t i = 0; i < ARRAY_LEN(damaged); i++) {
        (void)text_copy(shared.text, sizeof shared.text, damaged[i]);
        CU_ASSERT_FALSE(shared_is_sound(&shared));
    }
}

static const struct unit_test tests[] = {
    { "the room holds the most rules", the_room_holds_the_most_rules },
    { "parameters are set, changed and removed", parameters_are_set_changed_and_removed },
    { "events do not show what may be secret", events_do_not_show_what_may_be_secret },
    { "a change of an old state is refused", an_old_change_is_refused },
    { "bad names and values are refused", bad_names_and_values_are_refused },
    { "their room is limited", the_room_is_limited },
    { "damaged texts are found", damaged_texts_are_found },
};
const struct unit_suite suite_cluster_parameters = UNIT_SUITE("cluster_parameters", tests);
