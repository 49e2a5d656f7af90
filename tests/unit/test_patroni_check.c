/* test_patroni_check.c - what the move from Patroni refuses, carries over and waits for, each beside its harmless twin.
 */
#include "patroni_move.h"

#include "base/file.h"
#include "base/memory.h"
#include "base/text.h"
#include "cli/patroni/command.h"
#include "cli/patroni/variables.h"
#include "pg/connections/conninfo.h"

#define LEADER "{'name': 'db1', 'role': 'leader', 'state': 'running', 'host': 'a', 'slot': 'db1', 'port': 5432}"
#define WITH_REPLICA(more)                                                                                             \
    "'cluster': {'members': [" LEADER                                                                                  \
    ", {'name': 'db2', 'role': 'replica', 'state': 'running', 'slot': 'db2', 'host': 'b', 'port': 5432" more "}]}"
#define PROBES(first, second) "'probes': [{'name': 'db1', " first "}, {'name': 'db2', " second "}]"
#define ANSWERS "'answers': true"
#define LEADS ANSWERS ", 'leads': true, 'primary': true"
#define MOVED "'is_absent': true, 'daemon': true, 'server': true"
#define PLAN(more)                                                                                                     \
    "'cluster': {'plan': {'id': 'x', 'leader': 'db1', 'members': [{'name': 'db1'}, {'name': 'db2'}]" more "}}"         \
    ", "
#define BLOCKED ", 'blocked': {'db2': 7654}"
#define RETURNING ", 'returning': true"
#define DELAYED                                                                                                        \
    "'record': {'name': 'db2'}, 'server': {'is_standby': true, 'streams': true,"                                       \
    " 'recovery_min_apply_delay': 3600000, 'has_role': "
#define STREAMED                                                                                                       \
    "'server': {'slots': [{'slot_type': 'physical', 'slot_name': 's', 'active_pid': 7}],"                              \
    " 'senders': [{'application_name': 'db2', 'state': 'streaming', 'pid': 7, 'is_standby': "
#define DB3 "}, {'name': 'db3', 'role': 'replica', 'state': 'running', 'host': 'c'"
#define OF_FOUR WITH_REPLICA(DB3 "}, {'name': 'db4', 'state': 'running', 'host': 'd'")
#define MODE(mode) ", 'dynamic': {'synchronous_mode': " mode "}"
#define NEXT(pair, next) "'environment': ['" pair "'], 'next_variables': {" next "}"
#define DIRECTIVE(name, more) "'unit': {'directives': ['" name "'], " more "}"
#define RAFT(partners) ", 'local': {'raft': {'self_addr': 'a', 'partner_addrs': [" partners "]}}"
#define PARAMETER(pair) "'local': {'postgresql': {'parameters': {" pair "}}}"
#define SITES(first, second, mode, more)                                                                               \
    "'cluster': {'members': [{'name': 'db1', 'role': 'leader', 'host': 'a', 'site': '" first "'}, {'name': 'db2',"     \
    " 'role': 'replica', 'state': 'running', 'host': 'b', 'site': '" second                                            \
    "'}]}" MODE("true, 'synchronous_cross_site': '" mode "'" more)
#define STRICT ", 'synchronous_mode_strict': true"
#define SLOT(more) "'server': {'slots': [{'slot_name': 's', " more "}]}"

static const char sound[] = "'version': '4.1.5', " WITH_REPLICA("") ", " PROBES(
    LEADS, ANSWERS) ", 'unit': {'KillMode': 'process'},"
                    "'record': {'name': 'db1', 'peer_port': 7654, 'directory': '/srv', 'data_directory': '/d',"
                    " 'config_directory': '/d', 'file': '/p.yml'},"
                    "'server': {'senders': [{'application_name': 'db2', 'state': 'streaming', 'pid': 5}],"
                    " 'server_version_num': 130000, 'max_replication_slots': 4, 'max_wal_senders': 2}";

static struct cli cli;
static struct move move;

/* Checks the leader of a sound pair, after these changes. */
static void check(const char *changes)
{
    json_auto_t *facts = parse(sound);
    json_auto_t *changed = parse(changes);

    CU_ASSERT_EQUAL(json_object_update_recursive(facts, changed), 0);
    (void)json_object_set(facts, "config", pick(facts, "local"));
    (void)json_object_set(pick(facts, "cluster"), "dynamic", pick(facts, "dynamic"));
    load(&move, &cli, facts);
    move.unit = json_incref(pick(facts, "unit"));
    move.environment = json_incref(pick(facts, "environment"));
    move.next_unit.properties = json_incref(pick(facts, "next_unit"));
    move.next_unit.variables = json_incref(pick(facts, "next_variables"));
    move.next_unit.has_other_group = pick_flag(facts, "other_group");
    if (pick(facts, "not_started"))
        facts_add_text(&move.store, &move.next_unit.not_started, pick_text(facts, "not_started"));
    move.record.plan = plan_make(&move, "x");
    settings_classify(&move);
    checks_find_refusals(&move);
}

/* Replaces Patroni's answer after the check. */
static void see(const char *changes)
{
    json_auto_t *answer = parse(sound);
    json_auto_t *changed = parse(changes);

    CU_ASSERT_EQUAL(json_object_update_recursive(answer, changed), 0);
    complete_answer(answer);
    CU_ASSERT_EQUAL(process_take_answer(&move, answer, NULL), 0);
}

static void refuses(void)
{
    static const char *const rows[][2] = {
        { "", "" },
        { "'version': '2.1.7'", "patroni_version" },
        { "'server': {'server_version_num': 120020}", "postgresql_version" },
        { "'local': {'citus': {'group': 0}}", "citus" },
        { "'dynamic': {'standby_cluster': {'host': 'far'}}", "standby_cluster" },
        { "'dynamic': {'standby_cluster': {'host': ''}}", "" },
        { "'cluster': {'members': [" LEADER "]}", "members" },
        { WITH_REPLICA(", 'host': 'b sslkey=x'"), "members" },
        { WITH_REPLICA(", 'host': 'fe80::1%eth0'"), "" },
        { "'local': {'restapi': {'keyfile_password': 'x'}}", "http_key" },
        { OF_FOUR RAFT("'b', 'c', 'd'"), "raft_store" },
        { OF_FOUR RAFT("'a', 'b', 'c', 'd'"), "raft_store" },
        { OF_FOUR RAFT("'b', 'c', 'd', 'controller'"), "unreachable" }, /* these replicas have no probes */
        { WITH_REPLICA("") RAFT("'b'"), "" },
        { "'unit': {'KillMode': 'mixed'}", "unit_stop" },
        { "'unit': {'RemoveIPC': 'yes'}", "unit_stop" },
        { "'unit': {'RemoveIPC': 'no'}", "" },
        { "'unit': {'BoundBy': 'vip.service'}", "unit_dependents" },
        { "'unit': {'WantedBy': 'vip.service'}", "" },
        { "'server': {'is_standby': true}", "no_leader" },
        { PROBES(LEADS, "'answers': false"), "unreachable" },
        { "'server': {'senders': null}", "not_streaming" },
        { "'server': {'senders': null}, " WITH_REPLICA(", 'tags': {'replicatefrom': 'db3'}"), "" },
        { WITH_REPLICA(", 'pending_restart': true"), "pending_restart" },
        { WITH_REPLICA(", 'scheduled_restart': true"), "scheduled" },
        { SLOT("'slot_type': 'physical'"), "absent_member" },
        { SLOT("'slot_type': 'physical', 'temporary': true"), "" },
        { SLOT("'slot_type': 'physical'") ", 'record': {'permanent_slots': {'s': null}}", "" },
        { SLOT("'slot_type': 'physical'") ", 'dynamic': {'ignore_slots': [{'name': 's'}]}", "" },
        { "'server': {'max_replication_slots': 2}", "slots" },
        { "'server': {'max_wal_senders': 1}", "slots" },
        { STREAMED "true}]}", "absent_member" },
        { STREAMED "false}]}", "" },
        { DELAYED "false}", "delayed" },
        { DELAYED "true}", "" },
        { "'server': {'has_role': true}", "role_exists" },
        { "'server': {'has_role': true}, 'record': {'has_password': true}", "" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        check(rows[i][0]);
        expect(rows[i][0], pick_text(json_array_get(pick(move.report, "refusals"), 0), "name"), rows[i][1]);
    }
}

static void needs_acceptance(void)
{
    static const char *const rows[][2] = {
        { "'local': {'postgresql': {'novel': 'hidden'}}", "postgresql.novel" },
        { "'dynamic': {'postgresql': {'parameters': {'novel.key': 'hidden'}}}", "" },
        { "'dynamic': {'postgresql': {'callbacks': {'on_stop': 'hidden'}}}", "callbacks" },
        { "'local': {'postgresql': {'callbacks': {}}}", "" },
        { "'local': {'consul': {'register_service': true}}", "register_service" },
        { "'local': {'consul': {'register_service': false, 'token': 'hidden'}}", "" },
        { "'local': {'watchdog': {'mode': 'required'}}", "watchdog" },
        { "'record': {'has_watchdog': true}", "watchdog" },
        { "'local': {'watchdog': {'mode': 'automatic'}}", "" },
        { "'local': {'tags': {'zone': 'a'}}", "tags" },
        { "'local': {'tags': {'clonefrom': false, 'sync_priority': 0}}", "" },
        { "'local': {'restapi': {'verify_client': 'required'}}", "verify_client" },
        { "'local': {'restapi': {'verify_client': 'optional'}}", "" },
        { "'local': {'postgresql': {'g': {'command': 'hidden'}, 'create_replica_methods': ['g']}}",
          "create_replica_methods" },
        { "'local': {'postgresql': {'create_replica_methods': ['basebackup'], 'basebackup': ['verbose']}}", "" },
        { "'local': {'postgresql': {'g': {'command': 'hidden', 'keep_data': true}}}", "" },
        { "'unit': {'PrivateTmp': 'yes'}", "private_tmp" },
        { "'unit': {'PrivateTmp': 'no'}", "" },
        { "'environment': ['AWS_KEY=hidden']", "environment" },
        { "'environment': ['PATRONI_SUPERUSER_PASSWORD=hidden', 'PYTHONUNBUFFERED=1', 'LANG=C']", "" },
        { NEXT("AWS_KEY=hidden", "'AWS_KEY': 'hidden'"), "" },
        { NEXT("PATH=/etc:/usr/bin", "'PATH': '/usr/bin'"), "environment" },
        { NEXT("PATH=/usr/bin/:/no/such", "'PATH': '/usr/sbin:/usr/bin'"), "" },
        { NEXT("HOME=/etc", "'HOME': '/usr'"), "environment" },
        { NEXT("HOME=/usr/", "'HOME': '/usr'"), "" },
        { NEXT("PYTHONPATH=/hidden", ""), "environment" },
        { NEXT("BACKUP_DIRECTORY=/hidden", ""), "environment" },
        { NEXT("RUNTIME_DIRECTORY=/run/x", ""), "" },
        { "'environment': ['PG_OOM_ADJUST_FILE=/proc/self/oom_score_adj', 'PG_OOM_ADJUST_VALUE=0']", "" },
        { "'environment': ['ETCDCTL_API=3', 'CONSUL_HTTP_TOKEN=hidden']", "" },
        { DIRECTIVE("BindPaths", "'BindPaths': '/hidden'"), "unit" },
        { DIRECTIVE("BindPaths", "'BindPaths': '/a'") ", 'next_unit': {'BindPaths': '/a'}", "" },
        { "'not_started': 'pgbouncer.service'", "unit" },
        { "'not_started': 'etcd.service'", "" },
        { "'unit': {'Group': 'backup'}, 'other_group': true", "unit" },
        { DIRECTIVE("Group", "'Group': 'postgres'"), "" },
        { "'local': {'tags': {'reports': false}}", "tags" },
        { "'local': {'a\\u001b[2J\\nb': 1}", "a?[2J b" },
        { "'local': {'postgresql': {'pg_hba_replica': ['hidden']}}", "postgresql.pg_hba_replica" },
        { "'local': {'site': 'a', 'postgresql': {'rewind': ['progress'], 'pg_hosts': ['hidden']}}", "" },
        { "'dynamic': {'primary_race_backoff': 0, 'manage_synchronized_standby_slots': true}", "" },
        { SITES("a", "b", "remote_only", STRICT), "" },
        { SITES("a", "", "remote_only", ""), "synchronous_cross_site" },
        { SITES("", "", "remote_only", ""), "" },
        { SITES("a", "b", "prefer_remote", STRICT), "synchronous_cross_site" },
        { SITES("a", "b", "prefer_remote", ""), "" },
        { SITES("a", "b", "balanced", ""), "synchronous_cross_site" },
        { SITES("a", "b", "prefer_local", ""), "" },
        { SLOT("'slot_type': 'logical'"), "logical_slots" },
        { SLOT("'slot_type': 'logical', 'failover': true"), "" },
        { "'server': {'synchronous_standby_names': '*'}, " WITH_REPLICA(", 'tags': {'nosync': true}"),
          "synchronous_standby_names" },
        { "'server': {'synchronous_commit': 'off'}, 'dynamic': {'synchronous_mode': true}", "synchronous_commit" },
        { "'server': {'synchronous_commit': 'off'}", "" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        check(rows[i][0]);
        expect(rows[i][0], pick_text(json_array_get(pick(move.report, "needs_acceptance"), 0), ""), rows[i][1]);
        AUTO_TEXT text = json_dumps(move.report, 0);
        CU_ASSERT(text && !strstr(text, "hidden"));
        cli.options.accept[0] = rows[i][1];
        check(rows[i][0]);
        CU_ASSERT_EQUAL(report_conclude(&move, NULL), 0);
        cli.options.accept[0] = NULL;
    }
}

/* Returns the keys without a successor. */
static struct path losses(void)
{
    struct path keys = { "" };

    EACH_ITEM (setting, pick(move.report, "settings"))
        if (pick_is(setting, "fate", "no_successor"))
            text_add(keys.text, sizeof keys.text, "; ", "%s%s", pick_text(setting, "key"),
                     pick_flag(setting, "accept") ? "!" : "");
    return keys;
}

/* A key that needs acceptance is followed by an exclamation mark. */
static void keeps_its_promise(void)
{
    static const char *const rows[][2] = {
        { WITH_REPLICA(DB3), "" },
        { WITH_REPLICA(DB3) MODE("false"), "" },
        { WITH_REPLICA(DB3) MODE("true"), "/async!; /sync, /read-only-sync!" },
        { WITH_REPLICA(DB3) MODE("true, 'synchronous_node_count': 2"), "" },
        { WITH_REPLICA("") MODE("true"), "" },
        { WITH_REPLICA(DB3 ", 'tags': {'nosync': true}") MODE("true"), "" },
        { WITH_REPLICA(DB3 ", 'tags': {'replicatefrom': 'db2'}") MODE("true"), "" },
        { WITH_REPLICA(DB3) MODE("'quorum'"), "" },
        { WITH_REPLICA(DB3 ", 'tags': {'nofailover': true}") MODE("'quorum'"), "/async!" },
        { WITH_REPLICA(DB3) MODE("'quorum'") ", 'version': '3.3.0'", "/async!; /sync, /read-only-sync!" },
        { "'server': {'synchronous_standby_names': '*'}", "synchronous_standby_names!; /async!" },
        { "'server': {'default_transaction_read_only': true}", "/primary, /leader!" },
        { "'server': {'default_transaction_read_only': false}", "" },
        { "'local': {'tags': {'failover_priority': 2}}", "?tag_failover_priority" },
        { "'server': {'log_destination': 'stderr', 'logging_collector': false}", "log" },
        { "'server': {'log_destination': 'stderr', 'logging_collector': true}", "" },
        { "'server': {'log_destination': 'syslog', 'logging_collector': false}", "" },
        { NEXT("LANG=de_DE", "'LANG': 'C'"), "LANG" },
        { "'environment': ['MALLOC_ARENA_MAX=1']", "MALLOC_ARENA_MAX" },
        { "'environment': ['MALLOC_ARENA_MAX=1', 'PG_MALLOC_ARENA_MAX=']", "" },
        { DIRECTIVE("LimitNOFILE", "'LimitNOFILE': '9'"), "LimitNOFILE=9" },
        { DIRECTIVE("CPUQuota", "'CPUQuotaPerSecUSec': '1s'"), "CPUQuota=..." },
        { DIRECTIVE("OnFailure", "'OnFailure': 'page.service'"), "OnFailure=..." },
        { "'unit': {'FragmentPath': '/etc/passwd', 'DropInPaths': '/no/a.conf'}", "/no/a.conf" },
        { DIRECTIVE("Restart", "'Restart': 'no'"), "" },
        { "'unit': {'After': 'srv.mount etcd.service network.target'}", "After=srv.mount" },
        { "'unit': {'After': 'srv.mount'}, 'next_unit': {'After': 'a.mount srv.mount'}", "" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        check(rows[i][0]);
        expect(rows[i][0], losses().text, rows[i][1]);
    }
}

static void quotes_connection_strings(void)
{
    json_auto_t *login = parse("'sslmode': 'require'");
    const struct plan_member member = { .host = "b sslkey=x", .port = 1 };
    char value[CONNINFO_SIZE];

    check("");
    pick_put_text(login, "sslrootcert", "/a' sslkey='x\\");
    move.record.encryption = move_keep(&move, config_encryption(login).text);
    const struct path text = config_conninfo(&move, &member);
    conninfo_value(text.text, "sslrootcert", value, sizeof value);
    CU_ASSERT_STRING_EQUAL(value, "/a' sslkey='x\\");
    conninfo_value(text.text, "host", value, sizeof value);
    CU_ASSERT_STRING_EQUAL(value, "b sslkey=x");
    check("");
    CU_ASSERT_STRING_EQUAL(config_conninfo(&move, move_member(&move, "db2")).text,
                           "host=b port=5432 user=repmgr dbname=repmgr connect_timeout=2");
}

static void reads_environment_files(void)
{
    static const char *const rows[][2] = {
        { "A=x y \n", "x y" },    { "#A=x\n ; A=y\nB=z", "" },      { "A = 'x\\ \nB=y'", "x\\ \nB=y" },
        { "A=x\\\ny\\ ", "xy " }, { "A=\"\\$\\\"\\n\"", "$\"\\n" }, { "A=x\nA=y#z\r\n", "y#z" },
        { "export A=x", "" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        json_auto_t *variables = json_object();
        variables_parse_file(rows[i][0], variables);
        expect(rows[i][0], pick_text(variables, "A"), rows[i][1]);
    }
}

/* A directory stands in for a file that only root may read, because the tests can run as root. */
static void keeps_recorded_variables_of_a_closed_file(void)
{
    static const char *const rows[][2] = { { ".", "recorded" }, { "missing", "unit" }, { "open", "file" } };
    json_auto_t *recorded = parse("'A': 'recorded'");
    char folder[PATH_SIZE];

    CU_ASSERT_EQUAL(file_make_directory(unit_path(folder, sizeof folder, "variables"), 0700, NULL), 0);
    CU_ASSERT_EQUAL(file_replace(path_of("%s/open", folder).text, "A=file", strlen("A=file"), 0600, NULL), 0);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        json_auto_t *variables = parse("'A': 'unit'");
        variables_add_file(path_of("%s/%s", folder, rows[i][0]).text, recorded, variables);
        expect(rows[i][0], pick_text(variables, "A"), rows[i][1]);
    }
}

static void finds_directives(void)
{
    char text[] = "[Service]\n# Nice=1\n  CPUQuota = 5%\nEnvironment=A=1 \\\n# a note\n  hidden=2\nCPUQuota=\nGroup=a";
    json_auto_t *names = json_array();

    unit_list_directives(text, names);
    AUTO_TEXT found = json_dumps(names, JSON_COMPACT);
    CU_ASSERT_STRING_EQUAL(found, "[\"CPUQuota\",\"Environment\",\"Group\"]");
}

static void classifies(void)
{
    static const char *const rows[][2] = {
        { PARAMETER("'restore_command': 'x'"), "in raftmgr.conf" },
        { "'local': {'postgresql': {'watchdog': {'mode': 'required'}}}", "Patroni ignores it" },
        { "'local': {'postgresql': {'watchdog': {'novel': 1}}}", "does not know" },
        { "'local': {'postgresql': {'cluster_name': 'x'}}", "Patroni ignores it" },
        { "'dynamic': {'slots': {'db2': {'type': 'physical'}}}", "drops this slot" },
        { "'dynamic': {'slots': {'db22': {'type': 'physical'}}}", "stays on the primary" },
        { "'local': {'postgresql': {'parameters_primary': {'work_mem': 1}}}", "keeps its present value" },
        { SLOT("'slot_type': 'logical'"), "is refused, until you load pg_failover_slots" },
        { "'server': {'slots': [{'slot_type': 'logical'}], 'server_version_num': 170002}",
          "is refused, until you convert it" },
        { "'local': {'use_unix_socket': true}", "Patroni ignores it" },
        { "'local': {'restapi': {'cacert': 'x'}}", "Patroni ignores it" },
        { "'local': {'postgresql': {'pg_rewind': {'password': 'x'}}}", "a role of its own" },
        { "'local': {'tags': {'nostream': true}}", "each standby streams" },
        { "'local': {'tags': {'nostream': false}}", "it is off" },
        { "'local': {'postgresql': {'callbacks': {'on_stop': 'x'}}}", "no hook" },
        { "'local': {'postgresql': {'callbacks': {'on_start': 'x'}}}", "on_role_change can run it" },
        { PARAMETER("'archive_command': 'x'"), "stays in postgresql.conf" },
        { PARAMETER("'recovery_target_timeline': 'latest'"), "raftmgr sets this parameter" },
        { PARAMETER("'recovery_end_command': 'x'"), "only the replicas keep it" },
        { PARAMETER("'recovery_prefetch': 'on'"), "stays in postgresql.conf" },
        { "'local': {'postgresql': {'recovery_conf': {'archive_cleanup_command': 'x'}}}", "in raftmgr.conf" },
        { "'local': {'postgresql': {'recovery_conf': {}}},"
          " 'dynamic': {'postgresql': {'recovery_conf': {'restore_command': 'x'}}}",
          "Patroni ignores it" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        check(rows[i][0]);
        const json_t *settings = pick(move.report, "settings");
        const char *text = pick_text(json_array_get(settings, json_array_size(settings) - 1), "text");
        expect(rows[i][0], strstr(text, rows[i][1]) ? rows[i][1] : text, rows[i][1]);
    }
}

static void carries_over(void)
{
    static const char *const rows[][3] = {
        { "", "durability", "quorum" },
        { "'local': {'synchronous_mode': true}", "durability", "quorum" },
        { "'dynamic': {'synchronous_mode': null}", "durability", "quorum" },
        { "'dynamic': {'synchronous_mode': false}", "durability", "async" },
        { "'local': {'synchronous_mode': false}", "durability", "async" },
        { "'server': {'synchronous_commit': 'local'}", "durability", "async" },
        { "'server': {'synchronous_commit': 'on'}", "durability", "quorum" },
        { WITH_REPLICA(", 'tags': {'nosync': true}"), "durability", "async" },
        { "'dynamic': {'synchronous_mode': 'off', 'synchronous_mode_strict': true}", "durability", "async" },
        { "'dynamic': {'synchronous_mode': 'quorum'}", "durability", "quorum" },
        { "'dynamic': {'synchronous_mode': 'on', 'synchronous_mode_strict': true}", "durability", "strict" },
        { "'dynamic': {'synchronous_mode': true, 'synchronous_node_count': 3}", "synchronous_count", "1" },
        { "'dynamic': {'master_start_timeout': 900}", "primary_start_timeout", "600s" },
        { "'dynamic': {'maximum_lag_on_failover': '1000'}", "maximum_lag_on_failover", "1000B" },
        { "'site': 'north'", "location", "north" },
        { SITES("a", "b", "remote_only", STRICT), "synchronous_locations", "other" },
        { SITES("a", "b", "PREFER_REMOTE", ""), "synchronous_locations", "other" },
        { SITES("a", "a", "prefer_remote", STRICT), "synchronous_locations", "" },
        { SITES("a", "", "remote_only", ""), "synchronous_locations", "" },
        { SITES("a", "b", "any", ""), "synchronous_locations", "" },
        { "", "failure_timeout", "5s" },
        { "'local': {'postgresql': {'use_pg_rewind': false, 'remove_data_directory_on_rewind_failure': true}}",
          "rejoin", "follow" },
        { "", "priority", "" },
        { WITH_REPLICA(", 'tags': {'failover_priority': 2}"), "priority", "1" },
        { "'local': {'tags': {'nofailover': true, 'failover_priority': 2}}", "priority", "0" },
        { "'local': {'tags': {'sync_priority': 0}}", "nosync", "on" },
        { "'local': {'tags': {'replicatefrom': 'db2'}}", "upstream_node_id", "2" },
        { "'local': {'restapi': {'listen': ':::8009'}}", "http_listen", "[::]:8009" },
        { "'local': {'restapi': {'listen': '*:8009'}}", "http_listen", "*:8009" },
        { "'local': {'restapi': {'certfile': 'both.pem'}}", "http_key_file", "/srv/both.pem" },
        { "'local': {'postgresql': {'recovery_conf': {'recovery_min_apply_delay': 500}}}", "recovery_min_apply_delay",
          "500ms" },
        { "'local': {'postgresql': {'basebackup': [{'max-rate': '9M'}]}}", "pg_basebackup_options", "--max-rate=9M" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct err err = { 0 };
        AUTO(buf) text = { 0 };
        check(rows[i][0]);
        json_auto_t *config = config_make(&move);
        expect(rows[i][0], pick_text(config, rows[i][1]), rows[i][2]);
        expect(rows[i][0], config_print(config, &text, &cli.settings, &err) < 0 ? err.text : "", "");
    }
}

static void keeps_the_order(void)
{
    static const struct {
        move_fn *gate;
        const char *seen;
        int result;
    } rows[] = {
        { gate_replicas_have_stopped, PLAN(BLOCKED) PROBES(LEADS, MOVED), 0 },
        { gate_replicas_have_stopped, PLAN("") PROBES(LEADS, MOVED), MOVE_WAITS },
        { gate_replicas_have_stopped, PLAN(BLOCKED) PROBES(LEADS, MOVED ", " ANSWERS), MOVE_WAITS },
        { gate_replicas_have_stopped, PLAN(BLOCKED) PROBES(LEADS, MOVED ", 'daemon': false"), MOVE_WAITS },
        { gate_replicas_have_stopped, PLAN(BLOCKED) PROBES(LEADS, MOVED ", 'server': false"), MOVE_WAITS },
        { gate_replicas_have_stopped, PLAN(BLOCKED RETURNING) PROBES(LEADS, MOVED), -ERR_STALE },
        { gate_plan_holds, "'cluster': {'members': [{'name': 'db2', 'role': 'leader'}]}", -ERR_STALE },
        { gate_plan_holds, WITH_REPLICA("}, {'name': 'db3'"), -ERR_STALE },
        { gate_plan_holds, "'cluster': {'members': [" LEADER "]}", 0 },
        { gate_plan_holds, "'cluster': {'members': [{'name': 'db2', 'role': 'promoted'}]}", -ERR_STALE },
        { gate_nobody_is_promoted, "'promoted': ['db1']", 0 },
        { gate_nobody_is_promoted, "'promoted': ['db2']", -ERR_REFUSED },
        { gate_nobody_is_promoted, "'cluster': {'members': [{'name': 'db2', 'role': 'promoted'}]}", -ERR_REFUSED },
        { gate_nobody_is_promoted, PROBES(ANSWERS, MOVED), 0 },
        { gate_primary_has_returned, PLAN(RETURNING) PROBES(LEADS, MOVED), 0 },
        { gate_primary_has_returned, PLAN(RETURNING) PROBES(ANSWERS, MOVED), MOVE_WAITS },
        { gate_primary_has_returned, PLAN("") PROBES(LEADS, MOVED), MOVE_WAITS },
        { gate_server_is_noticed, PROBES(LEADS ", 'running': true", ANSWERS), 0 },
        { gate_server_is_noticed, PROBES(ANSWERS, LEADS ", 'running': true"), MOVE_WAITS },
        { gate_all_have_returned, PLAN(RETURNING) PROBES(LEADS, ANSWERS), 0 },
        { gate_all_have_returned, PLAN(RETURNING) PROBES(LEADS, MOVED), MOVE_WAITS },
        { gate_all_have_returned, PLAN(RETURNING) PROBES(LEADS, ANSWERS ", 'primary': true"), -ERR_REFUSED },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct err err;
        check("");
        see(rows[i].seen);
        expect(rows[i].seen, text_of("%d", rows[i].gate(&move, &err)).text, text_of("%d", rows[i].result).text);
    }
}

static void knows_who_streams_and_who_is_silent(void)
{
    check(PROBES(LEADS ", 'receivers': ['db2']", "'answers': false"));
    CU_ASSERT(gate_member_streams(&move, "db2") && !gate_member_streams(&move, "db1"));
    CU_ASSERT(gate_host_is_silent(&move, "db2") && !gate_host_is_silent(&move, "db1"));
    see(PROBES(LEADS, MOVED));
    CU_ASSERT(!gate_member_streams(&move, "db2") && !gate_host_is_silent(&move, "db2"));
}

static void says_what_remains(void)
{
    json_auto_t *status = parse("'members': [{'node_name': 'db1', 'registered': true}, {'node_name': 'db2'}]");
    char text[HINT_SIZE];
    struct advice advice;

    check("'record': {'step': 'members'}");
    CU_ASSERT(move_record_remains(&move.record, status, text, &advice) && strstr(text, "not moved: db2."));
    CU_ASSERT_STRING_EQUAL(advice.command, "rmctl migrate /p.yml");
    pick_put(json_array_get(pick(status, "members"), 1), "registered", json_true());
    CU_ASSERT_FALSE(move_record_remains(&move.record, status, text, &advice));
    json_auto_t *later = parse("'members': [{'node_name': 'db1', 'registered': true}], 'removed_node_ids': [2]");
    CU_ASSERT_FALSE(move_record_remains(&move.record, later, text, &advice));
    move.record.step = "return";
    CU_ASSERT(move_record_remains(&move.record, NULL, text, &advice) && strstr(advice.command, "--undo"));
}

static void judges_who_may_read(void)
{
    char folder[PATH_SIZE];
    const struct path file = path_of("%s/config.yml", unit_path(folder, sizeof folder, "patroni"));

    CU_ASSERT_EQUAL(file_make_directory(folder, 0750, NULL), 0);
    CU_ASSERT_EQUAL(file_replace(file.text, "", 0, 0644, NULL), 0);
    CU_ASSERT_FALSE(prepare_is_public(file.text));
    CU_ASSERT_FALSE(prepare_is_public("/etc"));
    CU_ASSERT(prepare_is_public("/etc/passwd"));
}

static void leaves_repmgr_its_files(void)
{
    static const char of_repmgr[] = "node_id=1 # site: east\n", of_patroni[] = "scope: shop # node_id = 1\n";
    char file[PATH_SIZE];
    struct options options = { .argument_count = 1, .arguments = { unit_path(file, sizeof file, "meant.yml") } };

    CU_ASSERT(patroni_is_meant(&options));
    options.config_file = "raftmgr.conf";
    CU_ASSERT_FALSE(patroni_is_meant(&options));
    options.config_file = NULL;
    CU_ASSERT_EQUAL(file_replace(file, of_repmgr, strlen(of_repmgr), 0644, NULL), 0);
    CU_ASSERT_FALSE(patroni_is_meant(&options));
    CU_ASSERT_EQUAL(file_replace(file, of_patroni, strlen(of_patroni), 0644, NULL), 0);
    CU_ASSERT(patroni_is_meant(&options));
}

static const struct unit_test tests[] = {
    { "what cannot move is refused by name", refuses },
    { "a lost feature needs acceptance, and no value is shown", needs_acceptance },
    { "each health check, variable, directive and file that changes is listed", keeps_its_promise },
    { "a value cannot add keywords to a connection string", quotes_connection_strings },
    { "an EnvironmentFile is read as systemd reads it", reads_environment_files },
    { "a closed EnvironmentFile keeps the recorded values", keeps_recorded_variables_of_a_closed_file },
    { "each directive of a unit is found, but no part of a value", finds_directives },
    { "a key's fate follows what Patroni does with it", classifies },
    { "settings are carried over into a valid file", carries_over },
    { "the primary's Patroni stops last and returns first", keeps_the_order },
    { "a host that refuses connections is not lost", knows_who_streams_and_who_is_silent },
    { "status says what remains", says_what_remains },
    { "a file in a closed directory is not public", judges_who_may_read },
    { "a file of repmgr is not taken for Patroni's, whatever its name", leaves_repmgr_its_files },
};
const struct unit_suite suite_patroni_check = UNIT_SUITE("patroni_check", tests);
