/*
 * test_control_parameters.c - requests for parameters that all nodes share, and for restarts of other nodes. Nothing is
 * proposed before PostgreSQL has accepted the value.
 */
#include "control_leads.h"

static const char *postgres_says; /* NULL: it has not answered yet */
static int asked;

static const char *try_parameter(void *ctx, const struct shared_parameter *row)
{
    (void)ctx;
    CU_ASSERT_STRING_EQUAL(row->name, "work_mem");
    asked++;
    return postgres_says;
}

static int open_member(void)
{
    open_leads();
    served.control.try_parameter = try_parameter;
    asked = 0;
    return dial();
}

static void set(int fd, const char *name, const char *value)
{
    char line[256];

    (void)snprintf(line, sizeof line, "{\"command\":\"parameter_set\",\"name\":\"%s\",%s}\n", name, value);
    say(fd, line);
}

static void nothing_is_proposed_before_postgresql_accepts(void)
{
    int fd = open_member();

    postgres_says = "invalid value for parameter \"work_mem\"";
    set(fd, "work_mem", "\"value\":\"much\"");
    expect(fd, "REFUSED");
    postgres_says = NULL;
    set(fd, "work_mem", "\"value\":\"64MB\"");
    for (int i = 0; i < 10; i++)
        (void)uv_run(&served.loop, UV_RUN_NOWAIT);
    control_socket_turn(served.socket, served_now_us);
    CU_ASSERT(asked >= 2 && proposed == 0);
    postgres_says = "";
    expect(fd, "");
    CU_ASSERT_EQUAL(proposed, 1);
    CU_ASSERT_STRING_EQUAL(served.manager.cluster.shared.text, "work_mem=64MB\n");
    close_leads(fd);
}

static void a_parameter_is_removed(void)
{
    int fd = open_member();

    postgres_says = "";
    set(fd, "Work_Mem", "\"value\":\"64MB\"");
    expect(fd, "");
    set(fd, "work_mem", "\"reset\":true");
    expect(fd, "");
    CU_ASSERT_STRING_EQUAL(served.manager.cluster.shared.text, "");
    set(fd, "work_mem", "\"reset\":true");
    expect(fd, "NOT_FOUND");
    CU_ASSERT_EQUAL(proposed, 2);
    close_leads(fd);
}

/* PostgreSQL would accept them, and then the standbys could not connect. */
static void what_the_cluster_needs_is_kept(void)
{
    int fd = open_member();

    set(fd, "max_wal_senders", "\"value\":\"4\"");
    expect(fd, "REFUSED");
    set(fd, "max_replication_slots", "\"value\":\"0\"");
    expect(fd, "REFUSED");
    set(fd, "work mem", "\"value\":\"1\"");
    expect(fd, "CONFIG");
    CU_ASSERT(asked == 0 && proposed == 0);
    close_leads(fd);
}

/* The order goes into the log once. The answer comes when another server streams from the primary. */
static void another_node_is_restarted(void)
{
    int fd = open_member();
    struct report *b = &served.manager.peers[1].report;

    b->server_started_us = 1;
    b->following = true;
    say(fd, "{\"command\":\"restart\",\"node_name\":\"node2\"}\n");
    for (int i = 0; i < 10; i++) {
        (void)uv_run(&served.loop, UV_RUN_NOWAIT);
        control_socket_turn(served.socket, served_now_us);
    }
    CU_ASSERT(proposed == 1 && last_proposed == COMMAND_RESTART_ORDER);
    b->server_started_us = 2;
    expect(fd, "");
    say(fd, "{\"command\":\"restart\",\"node_name\":\"node77\"}\n");
    expect(fd, "NOT_FOUND");
    say(fd, "{\"command\":\"restart\"}\n"); /* the witness itself */
    expect(fd, "REFUSED");
    CU_ASSERT_EQUAL(proposed, 1);
    close_leads(fd);
}

static const char *try_rule(void *ctx, const struct shared_parameter *row)
{
    (void)ctx;
    CU_ASSERT_STRING_EQUAL(row->value, "local a b peer");
    return "an error in pg_hba.conf";
}

static void a_rule_needs_postgresql(void)
{
    static const char add[] = "{\"command\":\"hba_set\",\"rule\":\"local  a b peer\"}\n";
    int fd = open_member();

    served.control.try_parameter = try_rule;
    say(fd, add);
    expect(fd, "REFUSED");
    say(fd, "{\"command\":\"hba_set\",\"rule\":\"local a b peer\",\"remove\":true}\n");
    expect(fd, "NOT_FOUND");
    CU_ASSERT(proposed == 0 && asked == 0);
    close_leads(fd);
}

static const struct unit_test tests[] = {
    { "a rule of pg_hba.conf needs PostgreSQL's check", a_rule_needs_postgresql },
    { "nothing is proposed before PostgreSQL accepts it", nothing_is_proposed_before_postgresql_accepts },
    { "a parameter is set in any case of letters, and removed", a_parameter_is_removed },
    { "standbys keep their walsenders and slots", what_the_cluster_needs_is_kept },
    { "another node's server is restarted once", another_node_is_restarted },
};
const struct unit_suite suite_control_parameters = UNIT_SUITE("control_parameters", tests);
