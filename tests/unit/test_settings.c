/*
 * test_settings.c - raftmgr.conf as values. A wrong limit or an unnoticed contradiction would make a cluster fail over
 * too early, too late or not at all.
 */
#include "core/settings/settings.h"

#include "unit.h"

static struct settings_reader reader; /* too large for comfort on a stack */
static struct settings settings;

/* Reads a whole file's text. */
static int read_settings(const char *text, struct err *err)
{
    settings_begin(&reader, &settings);
    int failed = ini_parse(text, strlen(text), "raftmgr.conf", settings_accept, &reader, err);
    return failed ? failed : settings_finish(&reader, err);
}

#define DATA_NODE                                                                                                      \
    "node_id = 1\nnode_name = node1\nconninfo = 'host=h1 user=repmgr dbname=repmgr'\ndata_directory = '/d/1'\n"        \
    "peer_advertise = h1\nsecret_file = '/etc/raftmgr/secret'\n"
#define WITNESS "node_id = 3\nnode_name = w\nnode_kind = witness\npeer_listen = h3:1\nsecret_file = '/s'\n"

static void expect_accepted(const char *text)
{
    struct err err = { .text = "" };

    CU_ASSERT_EQUAL(read_settings(text, &err), 0);
    if (err.text[0])
        printf("\n  refused: %s\n", err.text);
}

static void expect_refused(const char *text, const char *reason)
{
    struct err err = { .text = "" };

    CU_ASSERT_EQUAL(read_settings(text, &err), -ERR_CONFIG);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, reason));
    if (!strstr(err.text, reason))
        printf("\n  said '%s', not '%s'\n", err.text, reason);
}

static bool note_was_made(enum note_level level, const char *text)
{
    for (uint32_t i = 0; i < reader.note_count; i++)
        if (reader.notes[i].level == level && strstr(reader.notes[i].text, text))
            return true;
    return false;
}

static void defaults(void)
{
    expect_accepted(DATA_NODE);
    CU_ASSERT_EQUAL(reader.note_count, 0);
    CU_ASSERT_EQUAL(settings.node_id, 1);
    CU_ASSERT_EQUAL(settings.node_kind, NODE_DATA);
    CU_ASSERT_EQUAL(settings.priority, 100);
    CU_ASSERT_STRING_EQUAL(settings.location, "default");
    CU_ASSERT_EQUAL(settings.failover, FAILOVER_AUTOMATIC);
    CU_ASSERT_EQUAL(settings.rejoin, REJOIN_REWIND);
    CU_ASSERT_EQUAL(settings.start_latch, 1);
    CU_ASSERT_STRING_EQUAL(settings.peer_listen, "0.0.0.0:7654");
    CU_ASSERT_STRING_EQUAL(settings.peer_advertise, "h1:7654");
    CU_ASSERT_STRING_EQUAL(settings.control_socket, "/run/raftmgr/control.sock");
    CU_ASSERT_STRING_EQUAL(settings.state_directory, "/var/lib/raftmgr");
    CU_ASSERT_EQUAL(settings.policy.failure_timeout_ms, 1000);
    CU_ASSERT_EQUAL(settings.policy.lease_ttl_ms, 2500);
    CU_ASSERT_EQUAL(settings.policy.guard_kill_time_ms, 250);
    CU_ASSERT_EQUAL(settings.policy.raft_election_timeout_ms, 500);
    CU_ASSERT_EQUAL(settings.policy.raft_heartbeat_ms, 50);
    CU_ASSERT_EQUAL(settings.policy.primary_start_timeout_ms, 0);
    CU_ASSERT_EQUAL(settings.policy.durability, DURABILITY_QUORUM);
    CU_ASSERT_EQUAL(settings.policy.synchronous_count, 1);
    CU_ASSERT_EQUAL(settings.policy.maximum_lag_on_failover_bytes, 1u << 20);
    CU_ASSERT_EQUAL(settings.policy.fence_wait, FENCE_WAIT_LEASE);
    CU_ASSERT_EQUAL(settings.policy.voters_max, 5);
    CU_ASSERT_EQUAL(settings.policy.voter_replace_after_ms, 60000);
}

static void every_row(void)
{
    char text[SETTING_TEXT_SIZE];
    char again[SETTING_TEXT_SIZE];
    const struct setting *row;
    struct err err;

    settings_init(&settings);
    for (size_t i = 0; (row = settings_row(i)); i++) {
        CU_ASSERT_PTR_EQUAL(settings_find(row->name), row);
        CU_ASSERT(strlen(row->text) > 10);
        settings_get(&settings, row, text, sizeof text);
        CU_ASSERT(!row->fallback[0] || !strcmp(row->fallback, text));
        if (!row->fallback[0])
            continue;
        CU_ASSERT_EQUAL(settings_put(&settings, row, text, &err), 0);
        settings_get(&settings, row, again, sizeof again);
        CU_ASSERT_STRING_EQUAL(text, again);
    }
    CU_ASSERT_STRING_EQUAL(settings_heading(0), "The node");
    CU_ASSERT_PTR_NULL(settings_heading(1));
}

static void words_and_units(void)
{
    expect_accepted(DATA_NODE "failure_timeout = 1500ms\nlease_ttl = '2 s'\nmaximum_lag_on_failover = 16MB\n"
                              "node_kind = DATA\nlog_level = notice\nstart_latch = no\nprimary_start_timeout = 1min\n");
    CU_ASSERT_EQUAL(settings.policy.failure_timeout_ms, 1500);
    CU_ASSERT_EQUAL(settings.policy.lease_ttl_ms, 2000);
    CU_ASSERT_EQUAL(settings.policy.primary_start_timeout_ms, 60000);
    CU_ASSERT_EQUAL(settings.policy.maximum_lag_on_failover_bytes, 16u << 20);
    CU_ASSERT_EQUAL(settings.log_level, 2);
    CU_ASSERT_EQUAL(settings.start_latch, 0);
    expect_accepted(DATA_NODE "maximum_lag_on_failover = 0\nlog_level = EMERG\n");
    CU_ASSERT_EQUAL(settings.policy.maximum_lag_on_failover_bytes, 0);
    CU_ASSERT_EQUAL(settings.log_level, 0);

    expect_refused(DATA_NODE "failure_timeout = 2\n",
                   "raftmgr.conf:7: failure_timeout must be a whole number and a unit (ms");
    expect_refused(DATA_NODE "failure_timeout = 1.5s\n", "whole number and a unit");
    expect_refused(DATA_NODE "failure_timeout = 2m\n", "whole number and a unit");
    expect_refused(DATA_NODE "failure_timeout = 18446744073709551615h\n", "whole number and a unit");
    expect_refused(DATA_NODE "synchronous_count = -1\n", "must be a whole number, not '-1'");
    expect_refused(DATA_NODE "durability = sometimes\n",
                   "durability must be one of async, quorum, strict, not 'sometimes'");
    expect_refused(DATA_NODE "log_level = loud\n", "log_level must be one of ERROR, WARNING, INFO, DEBUG, not 'loud'");
}

static void bounds(void)
{
    expect_refused(DATA_NODE "failure_timeout = 199ms\n", "failure_timeout must be between 200ms and 1min, not 199ms");
    expect_refused(DATA_NODE "failure_timeout = 61s\n", "between");
    expect_refused(DATA_NODE "lease_ttl = 499ms\n", "lease_ttl must be between 500ms and 2min, not 499ms");
    expect_refused(DATA_NODE "synchronous_count = 0\n", "between 1 and 8, not 0");
    expect_refused(DATA_NODE "synchronous_count = 9\n", "between 1 and 8");
    expect_refused(DATA_NODE "node_id = 0\n", "node_id must be between 1");
    expect_refused(DATA_NODE "node_name = ''\n", "node_name must not be empty");
    expect_refused(DATA_NODE "node_name = 'n123456789012345678901234567890123456789012345678901234567890123'\n",
                   "node_name is longer than 63");
    expect_refused(DATA_NODE "data_directory = 'd'\n", "data_directory must be an absolute path, not 'd'");
}

static void addresses(void)
{
    static const char *const wrong[] = {
        "", ":1", "h:", "h:0", "h:65536", "h:1x", "a b", "[::1", "[]", "[]:1", "h:1:2"
    };
    char text[ADDRESS_SIZE];
    const char *list;

    for (size_t i = 0; i < ARRAY_LEN(wrong); i++)
        CU_ASSERT_FALSE(settings_address(wrong[i], PEER_PORT_DEFAULT, text, sizeof text));
    CU_ASSERT(settings_address("h", PEER_PORT_DEFAULT, text, sizeof text) && !strcmp(text, "h:7654"));
    CU_ASSERT(settings_address("10.0.0.1:65535", PEER_PORT_DEFAULT, text, sizeof text) &&
              !strcmp(text, "10.0.0.1:65535"));
    CU_ASSERT(settings_address("[fe80::1]", PEER_PORT_DEFAULT, text, sizeof text) && !strcmp(text, "[fe80::1]:7654"));
    CU_ASSERT_FALSE(settings_address("longer", PEER_PORT_DEFAULT, text, 8));

    expect_accepted(DATA_NODE "http_listen = 10.0.0.1\n");
    CU_ASSERT_STRING_EQUAL(settings.http_listen, "10.0.0.1:8008");
    expect_accepted(DATA_NODE "join = 'h2, h3:9  [::1]'\n");
    CU_ASSERT_STRING_EQUAL(settings.join, "h2:7654 h3:9 [::1]:7654");
    list = settings.join;
    CU_ASSERT(settings_next_address(&list, text, sizeof text) && !strcmp(text, "h2:7654"));
    CU_ASSERT(settings_next_address(&list, text, sizeof text) && settings_next_address(&list, text, sizeof text));
    CU_ASSERT_STRING_EQUAL(text, "[::1]:7654");
    CU_ASSERT_FALSE(settings_next_address(&list, text, sizeof text));
    expect_refused(DATA_NODE "join = 'h2,h3:x'\n", "join must be a list of host:port");
    expect_refused(DATA_NODE "peer_advertise = '0.0.0.0:1'\n", "not an address that another node can reach");
    expect_refused("node_id=1\nnode_name=w\nnode_kind=witness\nsecret_file='/s'\n", "peer_advertise is not set");
    expect_accepted(WITNESS);
    CU_ASSERT_STRING_EQUAL(settings.peer_advertise, "h3:1");
}

static void required(void)
{
    expect_refused("", "node_id is not set");
    expect_refused("node_id=1\n", "node_name is not set");
    expect_refused("node_id=1\nnode_name=a\n", "conninfo is not set");
    expect_refused("node_id=1\nnode_name=a\nconninfo='host=x'\n", "data_directory is not set");
    expect_refused(WITNESS "data_directory = '/d'\n", "a witness has no PostgreSQL: remove data_directory");
    expect_refused(WITNESS "conninfo = 'host=x'\n", "remove conninfo");
}

static void contradictions(void)
{
    expect_refused(DATA_NODE "tls_cert_file = '/c'\n", "secret_file and certificates are both set");
    expect_refused(DATA_NODE "secret_file = ''\n", "neither secret_file nor certificates");
    expect_refused(DATA_NODE "secret_file = ''\ntls_cert_file = '/c'\ntls_ca_file = '/a'\n", "all three settings");
    expect_accepted(DATA_NODE "secret_file = ''\ntls_cert_file = '/c'\ntls_ca_file = '/a'\ntls_key_file = '/k'\n");
    expect_refused(DATA_NODE "raft_heartbeat = 101ms\n", "at least 5 times raft_heartbeat");
    expect_accepted(DATA_NODE "raft_heartbeat = 100ms\n");
    expect_refused(DATA_NODE "guard_kill_time = 2s\n", "less than half of lease_ttl");
    expect_refused(DATA_NODE "state_directory = '/d/1/raft'\n", "must not contain each other");
    expect_refused(DATA_NODE "state_directory = '/d'\n", "must not contain each other");
    expect_accepted(DATA_NODE "state_directory = '/d/11'\n");
    expect_refused(DATA_NODE "runtime_directory = '/d/1/run'\n", "must not be inside data_directory");
    expect_refused(DATA_NODE "runtime_directory = '/var/lib/raftmgr/run'\n", "must not survive a reboot");
    expect_refused(DATA_NODE "node_name = '*'\n", "must be ASCII without");
    expect_refused(DATA_NODE "node_name = 'a b'\n", "must be ASCII without");
    expect_refused(DATA_NODE "conninfo = 'host=a,b dbname=d'\n", "several hosts");
    expect_refused(DATA_NODE "conninfo = 'dbname=d hostaddr = 10.0.0.1,10.0.0.2'\n", "several hosts");
    expect_refused(DATA_NODE "conninfo = 'postgresql://u@a:1,b:2/d'\n", "several hosts");
    expect_refused(DATA_NODE "conninfo = 'postgresql:///d?host=a,b'\n", "several hosts");
    expect_accepted(DATA_NODE "conninfo = 'host=a application_name=x,y'\n");
    expect_accepted(DATA_NODE "conninfo = 'postgresql://u,v@a/d?application_name=x,y'\n");
    expect_refused(DATA_NODE "conninfo = 'host=h password=x'\n", "contains a password");
    expect_refused(DATA_NODE "conninfo = 'postgresql://u:x@h:5432/db'\n", "contains a password");
    expect_accepted(DATA_NODE "conninfo = 'postgresql://u@h:5432/db'\n");
    expect_accepted(DATA_NODE "conninfo = 'postgresql://h:5432/db?user=a@b'\n");
    expect_refused(DATA_NODE "watchdog = required\n", "watchdog must be off");
    expect_accepted(DATA_NODE "archive_ready_warning = 127\nreplication_lag_critical = 301\n");
    expect_refused(DATA_NODE "archive_ready_warning = 128\n", "archive_ready_critical must be greater");
    expect_refused(DATA_NODE "replication_lag_critical = 300\n", "replication_lag_critical must be greater");
    expect_refused(
        DATA_NODE
        "runtime_directory = '/run/aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
        "aaaaaaaaaaaaaaaaaa'\n",
        "set control_socket");
}

static void warnings(void)
{
    expect_accepted(DATA_NODE "lease_ttl = 1s\n");
    CU_ASSERT(note_was_made(NOTE_WARNING, "lease_ttl (1000 ms) is shorter than"));
    expect_accepted(DATA_NODE "lease_ttl = 2250ms\n");
    CU_ASSERT_EQUAL(reader.note_count, 0);
}

static void an_old_compatibility_is_ignored_with_a_warning(void)
{
    expect_accepted(DATA_NODE "compatibility = '0.4'\n");
    CU_ASSERT(note_was_made(NOTE_WARNING, "this line is ignored, because compatibility 0.4 is no longer supported"));
    CU_ASSERT_EQUAL(reader.settings->policy.compatibility, COMPATIBILITY_0_6);
    expect_accepted(DATA_NODE "compatibility = '0.6'\n");
    CU_ASSERT_EQUAL(reader.note_count, 0);
}

static void names_of_repmgr(void)
{
    const char *why;
    const char *name;

    expect_accepted(DATA_NODE "promote_command = 'x'\nloglevel = INFO\nnode_nam = y\n");
    CU_ASSERT(note_was_made(NOTE_LOST, "raftmgr.conf:7: repmgr's parameter \"promote_command\" has no effect: "));
    CU_ASSERT(note_was_made(NOTE_WARNING, "raftmgr.conf:8: parameter \"loglevel\" is ignored"));
    CU_ASSERT(note_was_made(NOTE_WARNING, "raftmgr.conf:9: unknown parameter \"node_nam\" is ignored"));
    for (size_t i = 0; (name = settings_repmgr_row(i, &why)); i++)
        CU_ASSERT_PTR_NULL(settings_find(name));
}

static void expect_meaning(const char *name, const char *value, enum repmgr_meaning meaning)
{
    const char *why = "";
    enum repmgr_meaning found = settings_repmgr_meaning(name, value, &why);

    CU_ASSERT_EQUAL(found, meaning);
    CU_ASSERT(found <= REPMGR_OBSOLETE || why[0]);
    if (found != meaning)
        printf("\n  %s = '%s' counts as %d\n", name, value, (int)found);
}

/* A value that did something in repmgr must not get lost without a warning. */
static void lost_values(void)
{
    static const char *const plain[] = { "", "repmgr standby promote",
                                         "/usr/bin/repmgr -f '/etc/my repmgr.conf' STANDBY promote --log-to-file" };
    static const char *const more[] = {
        "/etc/repmgr/promote.sh",    "repmgr standby promote -f /etc/repmgr.conf && /bin/move-pooler",
        "repmgr standby promote; x", "repmgr standby promote $(x)",
        "repmgr standby follow",     "repmgr standby",
        "my-repmgr standby promote", "sh -c 'repmgr standby promote'"
    };

    for (size_t i = 0; i < ARRAY_LEN(plain); i++)
        expect_meaning("promote_command", plain[i], REPMGR_UNNEEDED);
    for (size_t i = 0; i < ARRAY_LEN(more); i++)
        expect_meaning("promote_command", more[i], REPMGR_LOST);
    expect_meaning("follow_command", "repmgr standby follow --upstream-node-id=%n", REPMGR_UNNEEDED);
    expect_meaning("service_start_command", "sudo -n /bin/systemctl start postgresql", REPMGR_UNNEEDED);
    expect_meaning("service_stop_command", "sudo -u postgres pg_ctlcluster 15 main stop", REPMGR_UNNEEDED);
    expect_meaning("service_reload_command", "", REPMGR_UNNEEDED);
    expect_meaning("service_promote_command", "pg_ctl promote && move-address", REPMGR_LOST);
    expect_meaning("service_restart_command", "sudo /etc/my-service restart", REPMGR_LOST);
    expect_meaning("pg_ctl_options", "-s", REPMGR_LOST);
    expect_meaning("pg_ctl_options", "", REPMGR_UNNEEDED);
    expect_meaning("use_primary_conninfo_password", "No", REPMGR_UNNEEDED);
    expect_meaning("use_primary_conninfo_password", "on", REPMGR_LOST);
    expect_meaning("use_primary_conninfo_password", "?", REPMGR_LOST);
    expect_meaning("log_facility", "stderr", REPMGR_UNNEEDED);
    expect_meaning("log_facility", "LOCAL0", REPMGR_LOST);
    expect_meaning("reconnect_attempts", "4", REPMGR_UNNEEDED);
    expect_meaning("loglevel", "4", REPMGR_OBSOLETE);
    expect_meaning("node_name", "4", REPMGR_UNKNOWN);
}

static void all_errors(void)
{
    char text[8192] = DATA_NODE;
    struct err err;

    for (int i = 0; i < SETTINGS_NOTES_MAX + 10; i++)
        (void)snprintf(text + strlen(text), sizeof text - strlen(text), "unknown_%d = 1\n", i);
    (void)snprintf(text + strlen(text), sizeof text - strlen(text), "priority = x\nlocation = ''\n");
    CU_ASSERT_EQUAL(read_settings(text, &err), -ERR_CONFIG);
    CU_ASSERT_EQUAL(reader.error_count, 2);
    CU_ASSERT_EQUAL(reader.note_count, SETTINGS_NOTES_MAX);
    CU_ASSERT(note_was_made(NOTE_ERROR, "location must not be empty"));
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "(and 1 more)"));
}

static void policy_by_name(void)
{
    struct policy policy;
    struct policy before;
    char text[SETTING_TEXT_SIZE];
    struct err err;

    settings_policy_init(&policy);
    CU_ASSERT_EQUAL(settings_policy_set(&policy, "failure_timeout", "500ms", &err), 0);
    CU_ASSERT_EQUAL(policy.failure_timeout_ms, 500);
    CU_ASSERT_EQUAL(settings_policy_set(&policy, "durability", "strict", &err), 0);
    CU_ASSERT_EQUAL(policy.durability, DURABILITY_STRICT);
    CU_ASSERT_EQUAL(settings_policy_get(&policy, "durability", text, sizeof text), 0);
    CU_ASSERT_STRING_EQUAL(text, "strict");
    CU_ASSERT_EQUAL(settings_policy_get(&policy, "lease_ttl", text, sizeof text), 0);
    CU_ASSERT_STRING_EQUAL(text, "2500ms");
    CU_ASSERT_EQUAL(settings_policy_get(&policy, "node_id", text, sizeof text), -ERR_NOT_FOUND);

    before = policy;
    CU_ASSERT_EQUAL(settings_policy_set(&policy, "nonsense", "1", &err), -ERR_NOT_FOUND);
    CU_ASSERT_EQUAL(settings_policy_set(&policy, "node_name", "x", &err), -ERR_REFUSED);
    CU_ASSERT_EQUAL(settings_policy_set(&policy, "lease_ttl", "500ms", &err), -ERR_CONFIG);
    CU_ASSERT_EQUAL(settings_policy_set(&policy, "voters_max", "4", &err), -ERR_CONFIG);
    CU_ASSERT_FALSE(settings_policy_diff(&before, &policy, text, sizeof text));

    policy.fence_wait = 2;
    CU_ASSERT_EQUAL(settings_policy_check(&policy, &err), -ERR_CONFIG);
    policy = before;
    policy.raft_heartbeat_ms = 3000000000u;
    CU_ASSERT_EQUAL(settings_policy_check(&policy, &err), -ERR_CONFIG);
}

static void differences(void)
{
    struct policy one;
    struct policy other;
    struct settings file;
    char text[TEXT_SIZE];

    settings_policy_init(&one);
    other = one;
    CU_ASSERT_FALSE(settings_policy_diff(&one, &other, text, sizeof text));
    other.lease_ttl_ms = 6000;
    other.durability = DURABILITY_ASYNC;
    CU_ASSERT(settings_policy_diff(&one, &other, text, sizeof text));
    CU_ASSERT_STRING_EQUAL(text, "lease_ttl is 2500ms in the cluster and 6s in the file, "
                                 "durability is quorum in the cluster and async in the file");

    expect_accepted(DATA_NODE);
    file = settings;
    CU_ASSERT_FALSE(settings_need_restart(&settings, &file, text, sizeof text));
    file.log_level = 3;
    CU_ASSERT_FALSE(settings_need_restart(&settings, &file, text, sizeof text));
    file.priority = 1;
    file.rejoin = REJOIN_CLONE;
    CU_ASSERT(settings_need_restart(&settings, &file, text, sizeof text));
    CU_ASSERT_STRING_EQUAL(text, "priority rejoin");
}

/* Two nodes on one host may keep their control sockets in one directory. */
static void status_sockets_differ(void)
{
    char first[PATH_SIZE];
    char second[PATH_SIZE];

    (void)text_copy(settings.control_socket, sizeof settings.control_socket, "/run/x/db1.sock");
    settings_status_socket(&settings, first);
    (void)text_copy(settings.control_socket, sizeof settings.control_socket, "/run/x/db2.sock");
    settings_status_socket(&settings, second);
    CU_ASSERT_STRING_NOT_EQUAL(first, second);
    CU_ASSERT_STRING_NOT_EQUAL(second, settings.control_socket);
}

static const struct unit_test tests[] = {
    { "each control socket has a status socket of its own", status_sockets_differ },
    { "a small file gives the documented defaults", defaults },
    { "every row reads what it writes", every_row },
    { "words and units", words_and_units },
    { "bounds hold and are named", bounds },
    { "addresses and lists of them", addresses },
    { "required and forbidden settings of a data node and a witness", required },
    { "settings that contradict each other are refused", contradictions },
    { "unwise settings only cause a warning", warnings },
    { "repmgr's parameters are accepted with a notice, unknown ones with a warning", names_of_repmgr },
    { "an old compatibility is ignored with a warning", an_old_compatibility_is_ignored_with_a_warning },
    { "a value that did something in repmgr causes a warning", lost_values },
    { "all errors are reported, before everything else", all_errors },
    { "the cluster's settings by name", policy_by_name },
    { "what differs, as text", differences },
};

const struct unit_suite suite_settings = UNIT_SUITE("settings", tests);
