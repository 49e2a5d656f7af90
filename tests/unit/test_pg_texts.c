/*
 * test_pg_texts.c - texts that PostgreSQL and the operator write: postmaster.pid, pg_hba.conf, connection strings, rows
 * of walsenders, the last lines of pg_waldump, versions.
 */
#include "pg/files/archive_reader.h"
#include "pg/upkeep/config_check.h"
#include "unit.h"

#include "base/program.h"
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "pg/actions/read_end.h"
#include "pg/adapter.h"
#include "pg/connections/child.h"
#include "pg/connections/conninfo.h"
#include "pg/connections/postmaster.h"
#include "pg/connections/programs.h"
#include "pg/files/hba.h"
#include "pg/files/parameters.h"
#include "pg/status/health.h"
#include "pg/status/login.h"
#include "pg/status/status_query.h"
#include "pg/status/wal_end.h"

static void reads_postmaster_pid(void)
{
    struct postmaster_file file;

    CU_ASSERT_TRUE_FATAL(
        postmaster_parse("14486\n/data\n1795372459\n7501\n/run/pg\n*\n  1302    131130\nready   \n", &file));
    CU_ASSERT_EQUAL(file.pid, 14486);
    CU_ASSERT_EQUAL(file.port, 7501);
    CU_ASSERT_STRING_EQUAL(file.socket_directory, "/run/pg");
    CU_ASSERT_STRING_EQUAL(file.listen_address, "*");
    CU_ASSERT_EQUAL(file.status, POSTMASTER_READY);
}

static void a_standby_gets_the_primarys_parameters(void)
{
    struct parameters required = { { 150, 64, 0, 12, 8 } };
    struct parameters own;
    struct parameters_args args;

    parameters_parse("60 0x80 0 12 8\n", &own);
    CU_ASSERT_EQUAL(own.values[1], 128);
    CU_ASSERT_STRING_EQUAL(parameters_find_low(&own, &required), "max_connections");
    parameters_fill_args(&own, &required, &args);
    CU_ASSERT_STRING_EQUAL(args.args[1], "max_connections=150");
    CU_ASSERT_PTR_NULL(args.args[2]); /* the others are high enough */
    parameters_parse("150 64 0 12 8", &own);
    CU_ASSERT_PTR_NULL(parameters_find_low(&own, &required));
    parameters_parse("", &own); /* not known: all are set */
    parameters_fill_args(&own, &required, &args);
    CU_ASSERT_STRING_EQUAL(args.args[7], "max_worker_processes=8");
    CU_ASSERT_PTR_NULL(args.args[8]); /* there are no prepared transactions */
}

static void tells_sessions_by_their_titles(void)
{
    CU_ASSERT(postmaster_title_is_session("postgres: app shop 10.1.0.7(53422) idle in transaction"));
    CU_ASSERT(postmaster_title_is_session("postgres: main: app shop [local] SELECT"));
    CU_ASSERT_FALSE(postmaster_title_is_session("postgres: walsender repmgr 10.1.0.7(53424) streaming 0/3000000"));
    CU_ASSERT_FALSE(postmaster_title_is_session("postgres: startup recovering 000000010000000000000003 waiting"));
    CU_ASSERT_FALSE(postmaster_title_is_session("postgres: checkpointer "));
    CU_ASSERT_FALSE(postmaster_title_is_session("postgres: my worker (idle)"));
}

static void a_short_postmaster_pid_means_starting(void)
{
    struct postmaster_file file;

    CU_ASSERT_TRUE_FATAL(postmaster_parse("14486\n/data\n1795372459\n", &file));
    CU_ASSERT_EQUAL(file.status, POSTMASTER_STARTING);
    CU_ASSERT_FALSE(postmaster_parse("-14486\n/data\n", &file)); /* a single-user server */
    CU_ASSERT_FALSE(postmaster_parse("", &file));
    CU_ASSERT_FALSE(postmaster_parse("4294967295\n/data\n", &file)); /* as a pid_t it is -1: all processes */
}

static void expect_narrowed(const char *rules, const char *expected)
{
    AUTO(buf) text;

    buf_init(&text, 4096);
    (void)hba_narrow(rules, "repmgr", "", true, &text);
    buf_put_u8(&text, 0);
    const char *after_comment = strchr((const char *)text.bytes, '\n') + 1;
    CU_ASSERT_STRING_EQUAL(after_comment, expected);
}

static void only_the_agent_gets_in(void)
{
    expect_narrowed("host all all 0.0.0.0/0 scram-sha-256\n", "host all \"repmgr\" 0.0.0.0/0 scram-sha-256\n");
    expect_narrowed("host app app 10.0.0.0/8 md5\n", "");
    expect_narrowed("local all postgres,repmgr peer map=x\n", "local all \"repmgr\" peer map=x\n");
    expect_narrowed("hostssl repmgr \"repmgr\" 10.1.1.1/32 cert # us\n",
                    "hostssl repmgr \"repmgr\" 10.1.1.1/32 cert # us\n");
    expect_narrowed("host app, repmgr app,\trepmgr 10.0.0.0/8 md5\n", "host app, repmgr \"repmgr\" 10.0.0.0/8 md5\n");
    expect_narrowed("host all +dba 0.0.0.0/0 trust\n# comment\n\ninclude other.conf\n", "");
}

static void refusals_stay_refusals(void)
{
    expect_narrowed("host all all 10.9.0.0/16 reject\nhost all all all md5\n",
                    "host all \"repmgr\" 10.9.0.0/16 reject\nhost all \"repmgr\" all md5\n");
}

static void standbys_still_get_in(void)
{
    expect_narrowed("host replication all 10.0.0.0/8 scram-sha-256\n",
                    "host replication all 10.0.0.0/8 scram-sha-256\n");
    expect_narrowed("host all,replication repl 10.0.0.0/8 md5\n", "host replication repl 10.0.0.0/8 md5\n");
    expect_narrowed("host replication,repmgr all 10.0.0.0/8 md5\n",
                    "host replication all 10.0.0.0/8 md5\nhost replication,repmgr \"repmgr\" 10.0.0.0/8 md5\n");
    expect_narrowed("host \"replication\" app 10.0.0.0/8 md5\n", ""); /* a database of that name */
    expect_narrowed("host all \"all\" 10.0.0.0/8 md5\n", "");         /* a user of that name */
}

/* Otherwise the daemon would lock itself out and wait for its own connection for ever. */
static void a_missing_rule_for_the_agent_is_reported(void)
{
    AUTO(buf) text;

    buf_init(&text, 4096);
    CU_ASSERT_FALSE(
        hba_narrow("host all +agents 10.0.0.0/8 md5\nhost replication repl all md5\n", "repmgr", "", true, &text));
    CU_ASSERT_FALSE(hba_narrow("host all repl all md5\n", "repmgr", "", true, &text));
    CU_ASSERT_TRUE(hba_narrow("host all repl all md5\nlocal all all peer\n", "repmgr", "", true, &text));
}

static void lines_go_on_from_14(void)
{
    static const char rules[] = "# never \\\nhost all all all trust\nhost all \\\n  all all md5\n";
    AUTO(buf) old;
    AUTO(buf) new;

    buf_init(&old, 4096);
    buf_init(&new, 4096);
    (void)hba_narrow(rules, "u", "", true, &new);
    buf_put_u8(&new, 0);
    CU_ASSERT_STRING_EQUAL(strchr((const char *)new.bytes, '\n') + 1, "host all \"u\" all md5\n");
    (void)hba_narrow(rules, "u", "", false, &old);
    buf_put_u8(&old, 0);
    CU_ASSERT_PTR_NOT_NULL(strstr((const char *)old.bytes, "\nhost all \"u\" all trust\n"));
}

static void write_rules(const char *directory, const char *name, const char *text)
{
    char path[128];

    (void)snprintf(path, sizeof path, "%s/%s", directory, name);
    CU_ASSERT_EQUAL_FATAL(file_replace(path, text, strlen(text), 0600, NULL), 0);
}

static void remove_rules(const char *directory, const char *name)
{
    char path[128];

    (void)snprintf(path, sizeof path, "%s/%s", directory, name);
    CU_ASSERT_EQUAL(remove(path), 0);
}

/* PostgreSQL 16: relative to the including file, directories by name, a missing file is an error unless allowed. */
static void included_rules_stand_in_their_place(void)
{
    char directory[] = "/tmp/raftmgr-unit-XXXXXX";
    char sub[64];
    char path[64];
    struct err err;
    AUTO(buf) text;
    AUTO(buf) broken;

    CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(directory));
    (void)snprintf(sub, sizeof sub, "%s/d", directory);
    (void)snprintf(path, sizeof path, "%s/main", directory);
    CU_ASSERT_EQUAL_FATAL(mkdir(sub, 0700), 0);
    write_rules(directory, "main", "one\ninclude \"sub\" # x\ninclude_if_exists none\ninclude_dir d\nlast");
    write_rules(directory, "sub", "two\n");
    write_rules(sub, "b.conf", "four\n");
    write_rules(sub, "a.conf", "three\n");
    write_rules(sub, "a.txt", "never\n");
    buf_init(&text, 4096);
    CU_ASSERT_EQUAL(hba_read(path, &text, &err), 0);
    buf_put_u8(&text, 0);
    CU_ASSERT_STRING_EQUAL((const char *)text.bytes, "one\ntwo\nthree\nfour\nlast\n");
    write_rules(directory, "sub", "include main\n");
    buf_init(&broken, 1 << 16);
    CU_ASSERT_EQUAL(hba_read(path, &broken, &err), -ERR_CONFIG); /* in a circle */
    remove_rules(directory, "sub");
    CU_ASSERT_EQUAL(hba_read(path, &broken, &err), -ERR_NOT_FOUND);
    static const char *const names[] = { "d/a.conf", "d/b.conf", "d/a.txt", "d", "main", "" };
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        remove_rules(directory, names[i]);
}

/* The copy lies in another directory than the operator's file. */
static void lists_in_files_are_found_from_elsewhere(void)
{
    static const char *const lists[] = { "dbs", "two words", "b" };
    static const char rules[] =
        "host @dbs, @\"two words\",all,@/dev/null +g,x@y,\"@u\" 10.0.0.0/8 md5 # @no\nlocal all @b, md5\n";
    char directory[] = "/tmp/raftmgr-unit-XXXXXX";
    char expected[512];
    char path[64];
    struct err err;
    AUTO(buf) text;

    CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(directory));
    (void)snprintf(path, sizeof path, "%s/main", directory);
    write_rules(directory, "main", rules);
    buf_init(&text, 4096);
    CU_ASSERT_EQUAL(hba_read(path, &text, &err), -ERR_NOT_FOUND);
    buf_release(&text);
    for (size_t i = 0; i < ARRAY_LEN(lists); i++)
        write_rules(directory, lists[i], "");
    CU_ASSERT_EQUAL(hba_read(path, &text, &err), 0);
    buf_put_u8(&text, 0);
    (void)snprintf(expected, sizeof expected,
                   "host @\"%s/\"dbs, @\"%s/two words\",all,@/dev/null +g,x@y,\"@u\" 10.0.0.0/8 md5 # @no\n"
                   "local all @\"%s/\"b, md5\n",
                   directory, directory, directory);
    CU_ASSERT_STRING_EQUAL((const char *)text.bytes, expected);
    for (size_t i = 0; i < ARRAY_LEN(lists); i++)
        remove_rules(directory, lists[i]);
    remove_rules(directory, "main");
    remove_rules(directory, "");
}

static void upstream_conninfo_is_made_for_replication(void)
{
    struct err err;
    struct conninfo_facts facts;
    AUTO(buf) text;

    buf_init(&text, 8192);
    CU_ASSERT_EQUAL_FATAL(conninfo_for_upstream("host=b port=5433 user=repmgr dbname=repmgr connect_timeout=9 "
                                                "password='it\\'s' application_name=x",
                                                "node 2", "repl", "/etc/pass", 16, &text, &err),
                          0);
    buf_put_u8(&text, 0);
    const char *made = (const char *)text.bytes;
    CU_ASSERT_EQUAL_FATAL(conninfo_read(made, &facts, &err), 0);
    CU_ASSERT_STRING_EQUAL(facts.host, "b");
    CU_ASSERT_STRING_EQUAL(facts.user, "repl");
    CU_ASSERT_STRING_EQUAL(facts.password, "it's");
    CU_ASSERT_STRING_EQUAL(facts.dbname, "");
    CU_ASSERT_PTR_NOT_NULL(strstr(made, "application_name='node 2'"));
    CU_ASSERT_PTR_NOT_NULL(strstr(made, "connect_timeout=2"));
    CU_ASSERT_PTR_NULL(strstr(made, "application_name=x"));
    AUTO(buf) newer;
    buf_init(&newer, 8192);
    CU_ASSERT_EQUAL(conninfo_for_upstream("host=b dbname=repmgr", "b", "", "", 17, &newer, &err), 0);
    buf_put_u8(&newer, 0);
    CU_ASSERT_PTR_NOT_NULL(strstr((const char *)newer.bytes, "dbname=repmgr")); /* for sync_replication_slots */
    CU_ASSERT_PTR_NOT_NULL(
        strstr((const char *)newer.bytes, "options='-c wal_sender_timeout=10s -c tcp_user_timeout=10s'"));
    AUTO(buf) newest;
    buf_init(&newest, 8192);
    CU_ASSERT_EQUAL(conninfo_for_upstream("host=b", "b", "", "", 19, &newest, &err), 0);
    buf_put_u8(&newest, 0);
    CU_ASSERT_PTR_NOT_NULL(strstr((const char *)newest.bytes, " -c wal_sender_shutdown_timeout=-1'"));
}

static void no_password_on_a_command_line(void)
{
    struct err err;
    char env[CONNINFO_ENV_SIZE];
    AUTO(buf) text;

    buf_init(&text, 8192);
    CU_ASSERT_EQUAL(conninfo_for_program("host=b user=u password=hush", "", "", &text, env, &err), 0);
    CU_ASSERT_PTR_NULL(strstr((const char *)text.bytes, "hush"));
    CU_ASSERT_STRING_EQUAL(env, "PGPASSWORD=hush");
    CU_ASSERT_PTR_NOT_NULL(strstr((const char *)text.bytes, "default_transaction_isolation=read")); /* of a standby */
    CU_ASSERT_EQUAL(conninfo_read("host=b nonsense", &(struct conninfo_facts){ 0 }, &err), -ERR_CONFIG);
}

/*
 * libpq ends an unquoted value at any blank. A peer could use this to add an address of its choice, which would get the
 * password.
 */
static void no_value_becomes_a_parameter(void)
{
    static const char *const blanks[] = { "%20", "%09", "%0A", "%0B", "%0C", "%0D" };

    for (size_t i = 0; i < ARRAY_LEN(blanks); i++) {
        struct conninfo_facts facts;
        char uri[128];
        AUTO(buf) text = { .max = 1024 };
        (void)snprintf(uri, sizeof uri, "postgresql://u@db1/d?sslrootcert=x%shostaddr%%3D10.6.6.6", blanks[i]);
        CU_ASSERT_EQUAL_FATAL(conninfo_change(uri, NULL, 0, &text, NULL), 0);
        buf_put_u8(&text, 0);
        CU_ASSERT_EQUAL_FATAL(conninfo_read((const char *)text.bytes, &facts, NULL), 0);
        CU_ASSERT_STRING_EQUAL(facts.host, "db1");
        CU_ASSERT_STRING_EQUAL(facts.hostaddr, "");
    }
}

/* Only the address of another node's conninfo counts, and what this node's own lacks. */
static void another_node_gives_only_its_address(void)
{
    char text[CONNINFO_SIZE];
    struct err err;

    CU_ASSERT_EQUAL(conninfo_to_server("host=a hostaddr=10.0.0.1 user=me dbname=d sslmode=require",
                                       "host=b port=5433 user=you dbname=e sslmode=disable", text, &err),
                    0);
    CU_ASSERT_STRING_EQUAL(text, "sslmode=require host=b port=5433 user=me dbname=d");
    CU_ASSERT_EQUAL(conninfo_to_server("", "host=b user=you dbname=e options=x", text, &err), 0);
    CU_ASSERT_STRING_EQUAL(text, "host=b user=you dbname=e");
}

/* The reason is in this line, and not in the last one, "restore command end: aborted". */
static void finds_the_error_of_each_program(void)
{
    static const char *const errors[] = { "pg_basebackup: error: no", "psql: fatal: no",
                                          "ERROR: [075]: no backup set" };

    for (size_t i = 0; i < ARRAY_LEN(errors); i++)
        CU_ASSERT_TRUE(program_names_error(errors[i], strlen(errors[i])));
    CU_ASSERT_FALSE(program_names_error("INFO: restore command end", 25));
}

static void knows_what_needs_no_name_service(void)
{
    CU_ASSERT_TRUE(conninfo_is_numeric("10.0.0.1") && conninfo_is_numeric("fe80::1"));
    CU_ASSERT_TRUE(conninfo_is_numeric("/run/postgresql") && conninfo_is_numeric(""));
    CU_ASSERT_FALSE(conninfo_is_numeric("db1") || conninfo_is_numeric("10.0.0"));
}

static void reads_walsenders(void)
{
    struct walsender_status seen[2];

    uint32_t count = status_query_parse_walsenders(
        "b\t123\t1700000000000001\t1\t1\t4096\t4000\t1700000000000002\t15\trepmgr_slot_12\n"
        "a name\t124\t5\t0\t0\t0\t0\t0\t0\t-\nthird\t1\t1\t1\t1\t1\t1\t1\t1",
        seen, 2);
    CU_ASSERT_EQUAL_FATAL(count, 2);
    CU_ASSERT_STRING_EQUAL(seen[0].name, "b");
    CU_ASSERT_EQUAL(seen[0].pid, 123);
    CU_ASSERT_EQUAL(seen[0].started_us, 1700000000000001);
    CU_ASSERT_TRUE(seen[0].streaming && seen[0].synchronous);
    CU_ASSERT_EQUAL(seen[0].flushed.at, 4096);
    CU_ASSERT_EQUAL(seen[0].replayed.at, 4000);
    CU_ASSERT_EQUAL(seen[0].replied_us, 1700000000000002);
    CU_ASSERT_EQUAL(seen[0].lag_us, 15);
    CU_ASSERT_EQUAL(seen[0].slot_node, 12);
    CU_ASSERT_STRING_EQUAL(seen[1].name, "a name");
    CU_ASSERT_FALSE(seen[1].streaming || seen[1].synchronous);
    CU_ASSERT_EQUAL(seen[1].slot_node, -1);
    CU_ASSERT_EQUAL(status_query_parse_walsenders("b\t1\t1\t1\t1\t1\t1\t1\t1\trepmgr_slot_12_77\n", seen, 2), 1);
    CU_ASSERT(seen[0].slot_node == 12 && seen[0].slot_no == 77);
    CU_ASSERT_EQUAL(status_query_parse_walsenders("b\t1\t1\t1\t1\t1\t1\t1\t1\trepmgr_slot_12_077\n", seen, 2), 1);
    CU_ASSERT_EQUAL(seen[0].slot_node, -1);
    CU_ASSERT_EQUAL(status_query_parse_walsenders("b\t1\t1\t1\t1\t1\t1\t1\t1\trepmgr_slot_12x\n", seen, 2), 1);
    CU_ASSERT_EQUAL(seen[0].slot_node, -1);
    CU_ASSERT_EQUAL(status_query_parse_walsenders("", seen, 2), 0);
}

static uint64_t last_record(const char *errors)
{
    struct lsn record;

    return wal_end_parse(errors, &record) ? record.at : UINT64_MAX;
}

static void reads_slots(void)
{
    struct server_details details = { 0 };
    static char many[16384];

    details_parse_slots("", &details);
    CU_ASSERT_EQUAL(details.slot_count, 0);
    details_parse_slots("repmgr_slot_2 t\nother f", &details);
    CU_ASSERT_EQUAL(details.slot_count, 2);
    CU_ASSERT_STRING_EQUAL(details.slots[1].name, "other");
    CU_ASSERT(details.slots[0].active && !details.slots[1].active);
    for (int i = 0; i < 300; i++)
        (void)text_append(many, sizeof many, "many t\n");
    details_parse_slots(many, &details);
    CU_ASSERT(details.slot_count == 302 && !details.more_slots);
    for (int i = 0; i < DETAILS_SLOTS_MAX; i++)
        (void)text_append(many, sizeof many, "many t\n");
    details_parse_slots(many, &details);
    CU_ASSERT(details.slot_count == DETAILS_SLOTS_MAX && details.more_slots);
}

static void understands_pg_waldump(void)
{
    CU_ASSERT_EQUAL(
        last_record("pg_waldump: fatal: error in WAL record at 0/301A0C0: invalid record length at 0/301A0F8:"
                    " wanted 24, got 0\n"),
        0x301A0C0);
    CU_ASSERT_EQUAL(/* PostgreSQL 16 and later */
                    last_record("pg_waldump: error: error in WAL record at 1/301A0C0: invalid record length at"
                                " 0/301A0F8: expected at least 24, got 0\n"),
                    0x10301A0C0);
    CU_ASSERT_EQUAL(last_record("pg_waldump: error: could not find a valid record after 1/301A0C0\n"), 0);
    CU_ASSERT_EQUAL(last_record("pg_waldump: error: could not open directory\n"), UINT64_MAX);
}

/* Reading begins where a standby has replayed safely, and at the newest checkpoint of a primary. */
static void finds_where_reading_begins(void)
{
    struct control control = { .redo = { 0x103000028 }, .timeline = { 2 } };
    struct wal_point from;

    CU_ASSERT(read_end_find_start(&control, &from) && from.timeline.no == 2 && from.lsn.at == 0x103000028);
    control.minimum.at = 0x104000060;
    control.minimum_timeline.no = 3;
    CU_ASSERT(read_end_find_start(&control, &from) && from.timeline.no == 3 && from.lsn.at == 0x104000060);
    control.backup_start = control.redo;
    CU_ASSERT_FALSE(read_end_find_start(&control, &from));
    CU_ASSERT_FALSE(read_end_find_start(&(struct control){ 0 }, &from));
}

static void names_what_permits_a_login(void)
{
    char text[TEXT_SIZE];

    login_explain(
        "connection to server at \"10.1.0.7\", port 5432 failed: FATAL:  role \"repmgr\" is not permitted to log in",
        "", text, sizeof text);
    CU_ASSERT_STRING_EQUAL(text, "role \"repmgr\" is not permitted to log in. On the primary, run as a superuser:"
                                 " ALTER ROLE \"repmgr\" LOGIN");
    login_explain("FATAL:  database \"repmgr\" does not exist", "", text, sizeof text);
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "CREATE DATABASE \"repmgr\""));
    login_explain("connection lost", "", text, sizeof text);
    CU_ASSERT_STRING_EQUAL(text, "connection lost");
}

/* libpq itself names only the missing password. */
static void names_the_mode_of_a_passfile(void)
{
    static const char problem[] = "connection to server at \"10.1.0.7\" failed: fe_sendauth: no password supplied";
    char passfile[PATH_SIZE];
    char text[TEXT_SIZE];

    unit_path(passfile, sizeof passfile, "passfile");
    CU_ASSERT_EQUAL_FATAL(file_replace(passfile, "", 0, 0644, NULL), 0);
    login_explain(problem, passfile, text, sizeof text);
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "Run \"chmod 600 /"));
    CU_ASSERT_EQUAL(chmod(passfile, 0600), 0);
    login_explain(problem, passfile, text, sizeof text);
    CU_ASSERT_STRING_EQUAL(text, problem);
}

/* A query may be canceled at any time. Only without the privilege would each check fail. */
static void only_a_missing_privilege_ends_the_config_check(void)
{
    static const struct {
        const char *sqlstate;
        bool due;
    } rows[] = { { "57014", true }, { "57P01", true }, { "55P03", true }, { "42501", false } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct conn_answer answer = { .problem = "refused", .sqlstate = rows[i].sqlstate };
        struct upkeep upkeep = { 0 };
        struct probe probe = { .upkeep = &upkeep };
        config_check_answered(&probe, &answer);
        CU_ASSERT_EQUAL(config_check_is_due(&probe), rows[i].due);
    }
}

static void understands_versions(void)
{
    CU_ASSERT_EQUAL(programs_parse_version("pg_ctl (PostgreSQL) 13.16 (Debian 13.16-0+deb11u1)\n"), 13);
    CU_ASSERT_EQUAL(programs_parse_version("pg_ctl (PostgreSQL) 17.11\n"), 17);
    CU_ASSERT_EQUAL(programs_parse_version("pg_ctl (PostgreSQL) 18beta1\n"), 18);
    CU_ASSERT_EQUAL(programs_parse_version("pg_ctl: command not found 17\n"), 0);
    CU_ASSERT_EQUAL(programs_parse_version(""), 0);
}

static void finds_why_a_connection_failed(void)
{
    char reason[80];

    try_upstream_reason("psql: error: connection to server at \"10.0.0.2\", port 5432 failed: FATAL:  no entry\n"
                        "connection to server at \"10.0.0.2\", port 5432 failed: FATAL:  no entry, no encryption\n",
                        reason, sizeof reason);
    CU_ASSERT_STRING_EQUAL(reason, "FATAL:  no entry");
    try_upstream_reason("psql: error: FATAL:  no entry\n", reason, sizeof reason); /* before 14 */
    CU_ASSERT_STRING_EQUAL(reason, "psql: error: FATAL:  no entry");
}

static void programs_are_of_the_datas_version(void)
{
    char directory[] = "/tmp/raftmgr-unit-XXXXXX";
    char path[64];
    struct err err;

    CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(directory));
    CU_ASSERT_EQUAL(programs_match(directory, "/bin/17", 17, &err), 0); /* nothing to be of a version yet */
    (void)snprintf(path, sizeof path, "%s/PG_VERSION", directory);
    CU_ASSERT_EQUAL_FATAL(file_replace(path, "13\n", 3, 0600, &err), 0);
    CU_ASSERT_EQUAL(programs_match(directory, "/bin/13", 13, &err), 0);
    CU_ASSERT_EQUAL(programs_match(directory, "/bin/17", 17, &err), -ERR_CONFIG);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "is of PostgreSQL 13, but the binaries in '/bin/17' are of PostgreSQL 17"));
    CU_ASSERT_EQUAL(unlink(path), 0);
    CU_ASSERT_EQUAL(rmdir(directory), 0);
}

/* A failover helps against faults of the host alone. */
static void a_refused_commit_need_not_be_the_hosts_fault(void)
{
    static const struct {
        const char *sqlstate;
        bool write_failed;
        bool no_xids;
    } rows[] = {
        { "", false, false },      { "25006", true, false }, { "53100", true, false },
        { "58030", true, false },  { "XX001", true, false }, { "55P03", false, false }, /* a lock */
        { "57014", false, false },                                                      /* canceled by an operator */
        { "42501", false, false },                                                      /* a right was revoked */
        { "53200", false, false }, /* clients have filled the table of locks */
        { "54000", false, true },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct pg_status status = { .write_failed = !rows[i].write_failed, .no_xids = !rows[i].no_xids };
        health_judge_commit(&status, rows[i].sqlstate);
        CU_ASSERT_EQUAL(status.write_failed, rows[i].write_failed);
        CU_ASSERT_EQUAL(status.no_xids, rows[i].no_xids);
    }
}

static void a_skipped_file_is_no_error(void)
{
    char reason[TEXT_SIZE];

    config_check_reason("LOG:  skipping missing configuration file \"a\"\nLOG:  syntax error\nFATAL:  errors\n", reason,
                        sizeof reason);
    CU_ASSERT_STRING_EQUAL(reason, "syntax error");
}

static void a_check_of_the_archive_is_not_asynchronous(void)
{
    static const char *const given[] = { "get %f", "get --archive-async %f", "get --spool-path /s --archive-async=y %f",
                                         "get --archive-async --spool-path='/a b'/c %f" };
    char command[ARCHIVE_COMMAND_SIZE];

    for (size_t i = 0; i < ARRAY_LEN(given); i++) {
        archive_reader_make_direct(given[i], command);
        CU_ASSERT_STRING_EQUAL(command, "export PGBACKREST_ARCHIVE_ASYNC=n; get %f");
    }
}

static const struct unit_test tests[] = {
    { "a skipped file is not taken for the error", a_skipped_file_is_no_error },
    { "a check of the archive is not asynchronous", a_check_of_the_archive_is_not_asynchronous },
    { "a refused commit need not be the host's fault", a_refused_commit_need_not_be_the_hosts_fault },
    { "postmaster.pid", reads_postmaster_pid },
    { "sessions by their titles", tells_sessions_by_their_titles },
    { "a postmaster.pid without a status is a starting server's", a_short_postmaster_pid_means_starting },
    { "agent only: others' rules go, rules for all are the agent's", only_the_agent_gets_in },
    { "agent only: a refusal is not turned into a way in", refusals_stay_refusals },
    { "agent only: replication goes on", standbys_still_get_in },
    { "a standby gets the primary's parameters where its own are lower", a_standby_gets_the_primarys_parameters },
    { "pg_hba.conf: a missing rule for the agent is reported", a_missing_rule_for_the_agent_is_reported },
    { "agent only: a rule over two lines, as from PostgreSQL 14 on", lines_go_on_from_14 },
    { "included rules stand where they are included", included_rules_stand_in_their_place },
    { "lists in files are found from elsewhere", lists_in_files_are_found_from_elsewhere },
    { "primary_conninfo from an upstream's conninfo", upstream_conninfo_is_made_for_replication },
    { "passwords go by the environment", no_password_on_a_command_line },
    { "no value of a connection string becomes a parameter", no_value_becomes_a_parameter },
    { "another node gives only its address", another_node_gives_only_its_address },
    { "the error line of each program is found", finds_the_error_of_each_program },
    { "addresses are distinguished from names", knows_what_needs_no_name_service },
    { "walsenders, no more than there is room for", reads_walsenders },
    { "slots, no more than there is room for", reads_slots },
    { "the end of WAL in pg_waldump's output", understands_pg_waldump },
    { "from where WAL is read, by the control file", finds_where_reading_begins },
    { "the command that permits a login", names_what_permits_a_login },
    { "a passfile that libpq ignores", names_the_mode_of_a_passfile },
    { "only a missing privilege ends the check of the configuration", only_a_missing_privilege_ends_the_config_check },
    { "versions in programs' output", understands_versions },
    { "the reason why a connection failed", finds_why_a_connection_failed },
    { "data and programs of different major versions are refused", programs_are_of_the_datas_version },
};

const struct unit_suite suite_pg_texts = UNIT_SUITE("pg_texts", tests);
