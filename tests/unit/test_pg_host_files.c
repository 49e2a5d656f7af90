/* test_pg_host_files.c - actions respect what a host has of its own: variables, certificates, disks. */
#include "pg_host.h"

#include "pg/connections/server_address.h"
#include "pg/files/volumes.h"

#define MANY_VARIABLES 600

static bool has_text(const char *name, const char *part)
{
    char path[PATH_SIZE];
    AUTO(buf) text = { 0 };

    host_path(name, path);
    return file_read_text(path, 1 << 20, &text, NULL) == 0 && strstr((const char *)text.bytes, part) != NULL;
}

static void run(struct pg *pg, enum act_kind kind)
{
    const struct pg_action action = host_action(kind);

    host_run(pg, &action);
}

static void set_variables(bool on)
{
    static const char *const names[] = { "PGBACKREST_STANZA", "PGHOSTADDR", "PGPASSWORD" };
    char name[32];

    for (size_t i = 0; i < MANY_VARIABLES + ARRAY_LEN(names); i++) {
        (void)snprintf(name, sizeof name, "SERVICE_%zu", i);
        const char *chosen = i < MANY_VARIABLES ? name : names[i - MANY_VARIABLES];
        CU_ASSERT_EQUAL(on ? setenv(chosen, "set", 1) : unsetenv(chosen), 0);
    }
}

static void the_server_gets_the_operators_variables(void)
{
    host_begin("host-environment");
    host_make_data();
    host_put("postgres", "#!/bin/sh\ncase \"$*\" in *' -C '*) ;; *) env >\"$2/../server\"; exit 1 ;; esac\n");
    host_put("pg_rewind", "#!/bin/sh\nenv >\"$2/../program\"; exit 1\n");
    host_put("data/environment", "# a comment\nWALG_PREFIX = 's3://a b'\nPGSSLMODE = require\n");
    struct pg *pg = host_open();
    set_variables(true);
    run(pg, ACT_START_STANDBY);
    run(pg, ACT_REWIND);
    set_variables(false);
    CU_ASSERT_TRUE(has_text("server", "PGBACKREST_STANZA=set\n"));
    CU_ASSERT_TRUE(has_text("server", "WALG_PREFIX=s3://a b\n"));
    CU_ASSERT_TRUE(has_text("server", "PGSSLMODE=require\n"));
    CU_ASSERT_TRUE(has_text("server", "PG_OOM_ADJUST_VALUE=0\n"));
    CU_ASSERT_FALSE(has_text("server", "PGHOSTADDR=") || has_text("server", "PGPASSWORD="));
    CU_ASSERT_TRUE(has_text("program", "PGBACKREST_STANZA=set\n"));
    CU_ASSERT_TRUE(has_text("program", "WALG_PREFIX=s3://a b\n"));
    CU_ASSERT_FALSE(has_text("program", "PGSSLMODE=require"));
    host_close(pg);
}

static void a_node_connects_with_its_own_certificate(void)
{
    static const char other[] = "host=/nowhere sslcert=/db1.crt sslkey=/db1.key sslcrl=/db1.crl sslmode=require";
    struct pg_action action = host_action(ACT_REWIND);

    host_begin("host-certificate");
    host_make_data();
    host_put("pg_rewind", "#!/bin/sh\necho \"$*\" >\"$2/../words\"\n"
                          "echo 'servers diverged at WAL location 0/300028 on timeline 4' >&2\n");
    struct pg *pg = host_open();
    (void)text_append(pg->config.conninfo, CONNINFO_SIZE, " sslcert=/db2.crt sslkey=/db2.key");
    (void)text_copy(action.source_conninfo, CONNINFO_SIZE, other);
    (void)text_copy(action.conf.upstream_conninfo, CONNINFO_SIZE, other);
    action.conf.upstream = 2;
    host_run(pg, &action);
    CU_ASSERT_STRING_EQUAL(host.result.text, "");
    const char *const files[] = { "words", "data/raftmgr.postgresql.conf" };
    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        CU_ASSERT_TRUE(has_text(files[i], "sslcert=/db2.crt") && has_text(files[i], "sslkey=/db2.key"));
        CU_ASSERT_TRUE(has_text(files[i], "sslmode=require"));
        CU_ASSERT_FALSE(has_text(files[i], "db1"));
    }
    host_close(pg);
}

static void move(const char *name, const char *new_name)
{
    char from[PATH_SIZE];
    char to[PATH_SIZE];

    host_path(name, from);
    host_path(new_name, to);
    CU_ASSERT_EQUAL(rename(from, to), 0);
}

static void link_wal(void)
{
    char target[PATH_SIZE];
    char path[PATH_SIZE];

    move("data/pg_wal", "wal");
    host_path("wal", target);
    host_path("data/pg_wal", path);
    CU_ASSERT_EQUAL(symlink(target, path), 0);
}

/* An end of WAL that is too low could lose an election to a standby with fewer commits. */
static void a_missing_wal_disk_is_named(void)
{
    struct pg_action stop = host_action(ACT_STOP);

    host_begin("host-wal");
    host_make_data();
    host_put_control(CONTROL_SHUT_DOWN_IN_RECOVERY);
    link_wal();
    move("wal", "wal.away");
    struct pg *pg = host_open();
    stop.read_end = true;
    for (int mount_point = 0; mount_point < 2; mount_point++) {
        if (mount_point)
            host_make_directory("wal");
        run(pg, ACT_START_STANDBY);
        CU_ASSERT_PTR_NOT_NULL(strstr(host.result.text, "/host-wal/wal'"));
        host_run(pg, &stop);
        CU_ASSERT_PTR_NOT_NULL(strstr(host.result.text, "/host-wal/wal'"));
        RUN_UNTIL(pg->probe.status.state == PG_STOPPED);
        CU_ASSERT_FALSE(pg->probe.status.end_final);
        CU_ASSERT_EQUAL(pg->probe.status.stored.end.at, 0);
    }
    host_close(pg);
}

static void nothing_is_cloned_into_a_bare_mount_point(void)
{
    char note[PATH_SIZE];

    host_begin("host-mount");
    (void)snprintf(note, sizeof note, "mount %s/data\n", host_top);
    host_put("state/volumes", note);
    struct pg *pg = host_open();
    run(pg, ACT_CLONE);
    CU_ASSERT_PTR_NOT_NULL(strstr(host.result.text, "no file system is mounted at"));
    CU_ASSERT_FALSE(host_has("pg_basebackup.mark"));
    host_close(pg);
}

static void the_wal_folder_of_a_lost_data_directory_is_set_aside(void)
{
    host_begin("host-lost");
    host_make_data();
    link_wal();
    struct pg *pg = host_open();
    host_path("wal", pg->config.clone.waldir);
    move("data", "data.lost");
    run(pg, ACT_CLONE);
    CU_ASSERT_PTR_NOT_NULL(strstr(host.result.text, "not this node's"));
    move("data.lost", "data");
    CU_ASSERT_EQUAL(volumes_note(&pg->config, NULL), 0);
    move("data", "data.lost");
    run(pg, ACT_CLONE);
    CU_ASSERT_TRUE(host_has("pg_basebackup.mark"));
    CU_ASSERT_TRUE(host_has("wal.old-7/000000050000000000000003"));
    host_close(pg);
}

static void rules_beside_the_configuration_are_found(void)
{
    char line[2 * PATH_SIZE];

    host_begin("host-apart");
    host_make_data();
    host_make_directory("etc");
    host_put("etc/postgresql.conf", "port = 1\n");
    host_put("etc/pg_hba.conf", "");
    host_put("etc/pg_ident.conf", "");
    host_put("data/pg_ident.conf", "");
    host_put("postgres", "#!/bin/sh\nexit 1\n");
    struct pg *pg = host_open();
    host_path("etc", pg->config.config_directory);
    run(pg, ACT_START_STANDBY);
    (void)snprintf(line, sizeof line, "\nhba_file = '%s/etc/pg_hba.conf'\ninclude ", host_top);
    CU_ASSERT_TRUE(has_text("data/raftmgr.start.conf", line));
    host_put("etc/postgresql.conf", "data_directory = '/data'\n");
    run(pg, ACT_START_STANDBY);
    CU_ASSERT_TRUE(has_text("data/raftmgr.start.conf", "/etc/pg_ident.conf'\ninclude "));
    host_close(pg);
}

/* The name has ::1 first, and the server listens on 127.0.0.1 alone. */
static void the_address_of_a_name_is_that_which_is_served(void)
{
    struct sockaddr_in served = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    socklen_t size = sizeof served;
    char data[PATH_SIZE];
    char lock[64];
    char known[2][SERVER_NUMBER_SIZE] = { "::1", "127.0.0.1" };
    struct server_address address = { .known = known, .known_count = 2, .target.hostaddr = "::1" };
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    host_begin("host-address");
    server_address_renew(&address);
    CU_ASSERT_STRING_EQUAL(address.target.hostaddr, "127.0.0.1"); /* another host's server: each in turn */
    server_address_renew(&address);
    CU_ASSERT_STRING_EQUAL(address.target.hostaddr, "::1");
    CU_ASSERT_FATAL(bind(fd, (struct sockaddr *)&served, size) == 0 && listen(fd, 1) == 0 &&
                    getsockname(fd, (struct sockaddr *)&served, &size) == 0);
    (void)snprintf(lock, sizeof lock, "7\n/data\n1\n%u\n", ntohs(served.sin_port));
    host_put("data/postmaster.pid", lock);
    host_path("data", data);
    address.data_directory = data;
    for (int i = 0; i < 2; i++) {
        server_address_renew(&address);
        CU_ASSERT_STRING_EQUAL(address.target.hostaddr, "127.0.0.1");
    }
    (void)close(fd);
    host_end();
}

static const struct unit_test tests[] = {
    { "pg_hba.conf and pg_ident.conf are found beside the configuration", rules_beside_the_configuration_are_found },
    { "the address of a name is that at which the server listens", the_address_of_a_name_is_that_which_is_served },
    { "the server and its programs get the operator's variables", the_server_gets_the_operators_variables },
    { "a node connects with its own certificate", a_node_connects_with_its_own_certificate },
    { "a missing WAL disk is named, and the end of its WAL is unknown", a_missing_wal_disk_is_named },
    { "nothing is cloned into a bare mount point", nothing_is_cloned_into_a_bare_mount_point },
    { "the WAL folder of a lost data directory is set aside", the_wal_folder_of_a_lost_data_directory_is_set_aside },
};

const struct unit_suite suite_pg_host_files = UNIT_SUITE("pg_host_files", tests);
