/*
 * test_migrate.c - what rmctl migrate makes of a repmgr.conf, and what rmctl detach leaves of raftmgr. A setting that
 * got lost on the way would show at the next failover only.
 */
#include "cli/setup/migrate.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "cli/say.h"
#include "cli/setup/detach_host.h"
#include "decoded.h"
#include "pg/files/detached.h"
#include "pg/files/start_file.h"
#include "unit.h"

#define TEXT_MAX 8192

static struct migration migration;
static struct cli cli;

static const char old_conf[] =
    "node_id=1\nnode_name=db1\nconninfo='host=db1 user=repmgr dbname=repmgr'\n"
    "data_directory='/data'\npriority=50\nlog_file=/var/log/repmgr.log\nreconnect_attempts=3\n"
    "promote_command='/etc/repmgr/move-it''s-clients'\n"
    "follow_command='repmgr standby follow'\n"
    "repmgrd_service_start_command='sudo systemctl start repmgrd'\nrepmgrd_service_stop_command='/etc/stop-it'\n";

static void write_text(const char *path, const char *text)
{
    CU_ASSERT_EQUAL_FATAL(file_replace(path, text, strlen(text), 0600, NULL), 0);
}

static void begin(const char *text, enum repmgr_role role)
{
    memset(&migration, 0, sizeof migration);
    memset(&cli, 0, sizeof cli);
    migration.cli = &cli;
    migration.self.role = role;
    migration.old.count = 3;
    migration.old.nodes[0] = (struct repmgr_node){ .node_id = 1, .active = true, .name = "db1", .host = "db1" };
    migration.old.nodes[1] = (struct repmgr_node){ .node_id = 2, .active = true, .name = "db2", .host = "fe80::2" };
    migration.old.nodes[2] = (struct repmgr_node){ .node_id = 3, .active = false, .name = "db3", .host = "db3" };
    (void)text_copy(migration.secret, sizeof migration.secret, "/etc/raftmgr/secret");
    (void)unit_path(migration.source, sizeof migration.source, "repmgr.conf");
    (void)unit_path(migration.target, sizeof migration.target, "raftmgr.conf");
    (void)unlink(migration.target);
    buf_init(&migration.lost, TEXT_MAX);
    write_text(migration.source, text);
    say_configure(SAY_ERROR, true);
    CU_ASSERT_EQUAL_FATAL(migrate_read_config(&migration, NULL), 0);
}

/* The line must be in the file, or must not. */
static void expect_line(const char *path, const char *line, bool there)
{
    AUTO(buf) text = { 0 };

    CU_ASSERT_EQUAL_FATAL(file_read_text(path, TEXT_MAX, &text, NULL), 0);
    CU_ASSERT_EQUAL(strstr((const char *)text.bytes, line) != NULL, there);
    if ((strstr((const char *)text.bytes, line) != NULL) != there)
        printf("\n  %s %s in:\n%s", line, there ? "is not" : "is", (const char *)text.bytes);
}

static void end(void)
{
    buf_release(&migration.lost);
    say_configure(SAY_INFO, false);
}

static void primary(void)
{
    struct err err = { 0 };

    begin(old_conf, REPMGR_ROLE_PRIMARY);
    CU_ASSERT_EQUAL(migrate_write_config(&migration, &err), 0);
    expect_line(migration.target, "\nnode_name = 'db1'\n", true);
    expect_line(migration.target, "\npriority = '50'\n", true);
    expect_line(migration.target, "\nfailover = 'manual'\n", true); /* repmgr's default */
    expect_line(migration.target, "\npeer_listen = '*'\n", true);
    expect_line(migration.target, "\npeer_advertise = 'db1:7654'\n", true);
    expect_line(migration.target, "\nsecret_file = '/etc/raftmgr/secret'\n", true);
    expect_line(migration.target, "\n# promote_command = '/etc/repmgr/move-it''s-clients'\n", true);
    expect_line(migration.target, "join", false);
    expect_line(migration.target, "log_file", false); /* raftmgrd has its own log */
    expect_line(migration.target, "repmgrd", false);  /* rmctl daemon start would start it */
    expect_line(migration.target, "follow_command", false);
    expect_line(migration.target, "reconnect_attempts", false);
    CU_ASSERT_EQUAL(migrate_write_config(&migration, &err), -ERR_REFUSED); /* it is never overwritten */
    end();
}

static void standby_and_witness(void)
{
    struct err err = { 0 };

    begin("node_id=1\nnode_name=db1\nconninfo='host=db1'\ndata_directory='/data'\nfailover=automatic\n",
          REPMGR_ROLE_STANDBY);
    CU_ASSERT_EQUAL(migrate_write_config(&migration, &err), 0);
    expect_line(migration.target, "\nfailover = 'automatic'\n", true);
    expect_line(migration.target, "\njoin = '[fe80::2]:7654'\n", true); /* neither itself nor an inactive node */
    end();
    begin(old_conf, REPMGR_ROLE_WITNESS);
    CU_ASSERT_EQUAL(migrate_write_config(&migration, &err), 0);
    expect_line(migration.target, "\nnode_kind = 'witness'\n", true);
    expect_line(migration.target, "conninfo", false);
    expect_line(migration.target, "data_directory", false);
    end();
}

static void refused(void)
{
    struct err err = { 0 };

    begin("node_id=1\nnode_name=db1\nconninfo='host=db1 password=x'\ndata_directory='/data'\n", REPMGR_ROLE_PRIMARY);
    CU_ASSERT_EQUAL(migrate_write_config(&migration, &err), -ERR_CONFIG);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "password"));
    end();
    begin("node_id=1\nnode_name=db1\nconninfo='host=/run/postgresql'\ndata_directory='/data'\n", REPMGR_ROLE_PRIMARY);
    CU_ASSERT_EQUAL(migrate_write_config(&migration, &err), -ERR_CONFIG);
    CU_ASSERT_FALSE(file_exists(migration.target));
    end();
}

/* Each tablespace keeps its line, and the delay that is in effect counts. */
static void values_of_a_standby(void)
{
    begin("node_id=1\nnode_name=db1\nconninfo='host=db1'\ndata_directory='/data'\n"
          "tablespace_mapping='/a=/b'\ntablespace_mapping='/c=/d'\nrecovery_min_apply_delay='5min'\n",
          REPMGR_ROLE_STANDBY);
    migration.self.apply_delay_ms = 3600000;
    CU_ASSERT_EQUAL(migrate_write_config(&migration, NULL), 0);
    expect_line(migration.target, "\ntablespace_mapping = '/a=/b'\ntablespace_mapping = '/c=/d'\n", true);
    expect_line(migration.target, "\nrecovery_min_apply_delay = '1h'\n", true);
    end();
}

/* Commands in the file may contain passwords. */
static void readers(void)
{
    static const mode_t modes[][2] = { { 0600, 0600 }, { 0640, 0640 }, { 0644, 0644 }, { 0400, 0600 } };
    struct stat found;

    for (size_t i = 0; i < ARRAY_LEN(modes); i++) {
        begin(old_conf, REPMGR_ROLE_PRIMARY);
        CU_ASSERT_EQUAL(chmod(migration.source, modes[i][0]), 0);
        buf_release(&migration.lost);
        buf_init(&migration.lost, TEXT_MAX);
        CU_ASSERT_EQUAL(migrate_read_config(&migration, NULL), 0);
        CU_ASSERT_EQUAL(migrate_write_config(&migration, NULL), 0);
        CU_ASSERT_EQUAL_FATAL(stat(migration.target, &found), 0);
        CU_ASSERT_EQUAL(found.st_mode & 0777, modes[i][1]);
        end();
    }
}

/* A primary moves only if no repmgrd can promote another node, and each standby can get a slot. */
static void other_nodes(void)
{
    static const struct {
        const char *problem; /* of db3, whose record is inactive */
        bool force;
        uint32_t slots;
        enum repmgr_role role;
        int expected;
    } cases[] = {
        { "", false, 1, REPMGR_ROLE_PRIMARY, 0 },
        { "", false, 0, REPMGR_ROLE_PRIMARY, -ERR_REFUSED },
        { "no answer", false, 1, REPMGR_ROLE_PRIMARY, -ERR_REFUSED },
        { "no answer", true, 1, REPMGR_ROLE_PRIMARY, 0 },
        { "no answer", true, 0, REPMGR_ROLE_PRIMARY, -ERR_REFUSED },
        { "no answer", false, 2, REPMGR_ROLE_STANDBY, 0 },
        { "", false, 1, REPMGR_ROLE_STANDBY, -ERR_REFUSED },
        { "", false, 0, REPMGR_ROLE_WITNESS, 0 },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        begin(old_conf, cases[i].role);
        migration.primary = &migration.old.nodes[0];
        migration.old.nodes[0].slots_max = cases[i].slots;
        for (int other = 1; other <= 2; other++) {
            migration.old.nodes[other].role = REPMGR_ROLE_STANDBY;
            migration.old.nodes[other].in_recovery = true;
        }
        (void)text_copy(migration.old.nodes[2].problem, TEXT_SIZE, cases[i].problem);
        cli.options.force = cases[i].force;
        CU_ASSERT_EQUAL(migrate_check_others(&migration, NULL), cases[i].expected);
        end();
    }
}

/* raftmgr connects the standby of a standby to the primary, and says so. */
static void cascade(void)
{
    static const struct {
        enum repmgr_role role;
        const char *upstream;
        bool warned;
    } cases[] = {
        { REPMGR_ROLE_STANDBY, "db3", true },
        { REPMGR_ROLE_STANDBY, "db1", false },
        { REPMGR_ROLE_STANDBY, "", false },
        { REPMGR_ROLE_PRIMARY, "", false },
    };
    char path[256];
    int kept = dup(STDERR_FILENO);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        begin(old_conf, cases[i].role);
        migration.primary = &migration.old.nodes[0];
        (void)text_copy(migration.self.upstream_host, ADDRESS_SIZE, cases[i].upstream);
        say_configure(SAY_INFO, false);
        int file = open(unit_path(path, sizeof path, "said"), O_CREAT | O_TRUNC | O_WRONLY | O_CLOEXEC, 0600);
        CU_ASSERT_FATAL(file >= 0 && dup2(file, STDERR_FILENO) >= 0);
        migrate_print_cascade(&migration);
        (void)fflush(stderr);
        (void)dup2(kept, STDERR_FILENO);
        (void)close(file);
        expect_line(path, "upstream_node_id", cases[i].warned);
        end();
    }
    (void)close(kept);
}

/* repmgr.conf does not say where Debian keeps postgresql.conf. The server does. */
static void config_directory(void)
{
    struct err err = { 0 };
    char directory[PATH_SIZE];

    begin(old_conf, REPMGR_ROLE_PRIMARY);
    (void)unit_path(migration.self.config_file, sizeof migration.self.config_file, "postgresql.conf");
    (void)unlink(migration.self.config_file);
    CU_ASSERT_TRUE(migrate_find_config_directory(&migration, &err) < 0);
    write_text(migration.self.config_file, "");
    CU_ASSERT_EQUAL(migrate_find_config_directory(&migration, &err), 0);
    (void)text_copy(directory, sizeof directory, migration.self.config_file);
    *strrchr(directory, '/') = '\0';
    CU_ASSERT_STRING_EQUAL(migration.settings.config_directory, directory);
    (void)text_copy(migration.settings.data_directory, sizeof directory, directory);
    CU_ASSERT_EQUAL(migrate_find_config_directory(&migration, &err), 0);
    CU_ASSERT_STRING_EQUAL(migration.settings.config_directory, "");
    struct pg_config config = { .node_id = 1 };
    (void)text_copy(config.data_directory, sizeof config.data_directory, directory);
    CU_ASSERT_EQUAL(start_file_write(&config, false, NULL), 0);
    (void)unit_path(migration.self.config_file, sizeof migration.self.config_file, START_FILE);
    (void)text_copy(migration.settings.data_directory, sizeof directory, "/elsewhere");
    CU_ASSERT_EQUAL(migrate_find_config_directory(&migration, &err), 0);
    CU_ASSERT_STRING_EQUAL(migration.settings.config_directory, directory);
    (void)unit_path(migration.self.config_file, sizeof migration.self.config_file, "other.conf");
    CU_ASSERT_EQUAL(migrate_find_config_directory(&migration, &err), -ERR_REFUSED);
    end();
}

/* Cron jobs go on naming repmgr.conf. The raftmgr.conf beside it counts only if it is that of the same node. */
static void old_path(void)
{
    static const char new_conf[] = "node_id=1\nnode_name=db1\nnode_kind=witness\npeer_advertise='db1:7654'\n"
                                   "secret_file='/etc/raftmgr/secret'\n";
    struct err err = { 0 };

    for (int other = 0; other <= 1; other++) {
        begin(other ? "node_id=2\nnode_name=db2\n" : old_conf, REPMGR_ROLE_WITNESS);
        write_text(migration.target, new_conf);
        cli.options.config_file = migration.source;
        CU_ASSERT_EQUAL(cli_load_settings(&cli, &err) < 0, other);
        CU_ASSERT_EQUAL(strstr(cli.config_path, "/raftmgr.conf") != NULL, !other);
        end();
    }
}

/* After "rmctl migrate /etc/repmgr/node1.conf", cron jobs name that file, and later it may be gone. */
static void old_path_of_any_name(void)
{
    static const char new_conf[] = "node_id=1\nnode_name=db1\nnode_kind=witness\npeer_advertise='db1:7654'\n"
                                   "secret_file='/etc/raftmgr/secret'\n";
    char old[PATH_SIZE];
    char first_line[2 * PATH_SIZE];
    static const struct {
        const char *text; /* of the file that -f names; NULL: it is gone */
        bool source;      /* raftmgr.conf was made from it */
        bool replaced;
    } cases[] = { { old_conf, false, true },  { old_conf, true, true }, { "node_id=2\nnode_name=db2\n", true, false },
                  { new_conf, false, false }, { NULL, false, false },   { NULL, true, true } };

    (void)unit_path(old, sizeof old, "node1.conf");
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct err err = { 0 };
        begin(old_conf, REPMGR_ROLE_WITNESS);
        (void)snprintf(first_line, sizeof first_line, "# Made by \"rmctl migrate\" from %s. See raftmgr.conf(5).\n%s",
                       cases[i].source ? old : "/other", new_conf);
        write_text(migration.target, first_line);
        (void)unlink(old);
        if (cases[i].text)
            write_text(old, cases[i].text);
        cli.options.config_file = old;
        (void)cli_load_settings(&cli, &err);
        CU_ASSERT_EQUAL(strstr(cli.config_path, "/raftmgr.conf") != NULL, cases[i].replaced);
        end();
    }
    (void)unlink(old);
}

static void detached(void)
{
    static const char *const files[] = { "standby.signal", "recovery.signal", "raftmgr.id" };
    char settings[256];
    char path[256];
    char directory[256];

    (void)unit_path(directory, sizeof directory, ".");
    (void)unit_path(settings, sizeof settings, "raftmgr.postgresql.conf");
    for (int standby = 1; standby >= 0; standby--) {
        write_text(settings, "include '/run/raftmgr/latch-1.conf'\nrecovery_target = ''\n"
                             "primary_conninfo = 'host=db2 application_name=''db1'''\nprimary_slot_name = 's'\n");
        for (size_t i = 0; i < ARRAY_LEN(files); i++)
            write_text(unit_path(path, sizeof path, files[i]), "");
        CU_ASSERT_EQUAL(detached_write(directory, NULL, standby, "", NULL), 0);
        expect_line(settings, "latch", false);
        expect_line(settings, "recovery_target", false);
        expect_line(settings, "primary_conninfo = 'host=db2 application_name=''db1'''\n", standby);
        CU_ASSERT_EQUAL(file_exists(unit_path(path, sizeof path, "standby.signal")), standby);
        CU_ASSERT(file_exists(unit_path(path, sizeof path, "recovery.signal")));
        CU_ASSERT_FALSE(file_exists(unit_path(path, sizeof path, "raftmgr.id")));
    }
}

/* Nothing of the old cluster is left where raftmgrd looks for it, and nothing is lost. */
static void cluster_forgotten(void)
{
    static const char *const files[] = { "migrate_state/member", "migrate_state/start", "migrate_state/addresses" };
    char state[256];
    char path[256];
    char aside[256] = "";

    CU_ASSERT_EQUAL_FATAL(mkdir(unit_path(state, sizeof state, "migrate_state"), 0700), 0);
    CU_ASSERT_EQUAL_FATAL(mkdir(unit_path(path, sizeof path, "migrate_state/raft"), 0700), 0);
    write_text(unit_path(path, sizeof path, "migrate_state/raft/metadata1"), "votes");
    write_text(unit_path(path, sizeof path, "migrate_state/lock"), "");
    for (size_t i = 0; i < ARRAY_LEN(files); i++)
        write_text(unit_path(path, sizeof path, files[i]), "");
    say_configure(SAY_ERROR, true);
    CU_ASSERT_EQUAL(detach_forget_cluster(state, NULL), 0);
    say_configure(SAY_INFO, false);
    DIR *left = opendir(state);
    CU_ASSERT_PTR_NOT_NULL_FATAL(left);
    for (const struct dirent *file = readdir(left); file; file = readdir(left)) {
        if (file->d_name[0] == '.' || !strcmp(file->d_name, "lock"))
            continue;
        CU_ASSERT_EQUAL(strncmp(file->d_name, "detached-", 9), 0);
        (void)snprintf(aside, sizeof aside, "migrate_state/%.32s/raft/metadata1", file->d_name);
    }
    (void)closedir(left);
    CU_ASSERT(file_exists(unit_path(path, sizeof path, aside)));
    CU_ASSERT(file_exists(unit_path(path, sizeof path, "migrate_state/lock")));
}

static void unfinished_standby(void)
{
    static const struct {
        const char *standby;
        int32_t node_id; /* that detaches */
        int expected;
    } cases[] = {
        { "\"reachable\":true,\"streaming\":true", 1, 0 },
        { "\"reachable\":true,\"streaming\":false", 1, -ERR_REFUSED },
        { "\"reachable\":false,\"streaming\":false", 1, 0 },
        { "\"reachable\":true,\"streaming\":false", 2, 0 },
    };
    char text[512];
    char hint[HINT_SIZE];

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        (void)snprintf(text, sizeof text,
                       "{\"members\":[{\"node_id\":1,\"role\":\"primary\"},{\"node_id\":2,\"role\":\"standby\",%s},"
                       "{\"node_id\":3,\"role\":\"witness\",\"reachable\":true,\"streaming\":false}]}",
                       cases[i].standby);
        json_t *status = json_loads(text, 0, NULL);
        CU_ASSERT_PTR_NOT_NULL(status);
        CU_ASSERT_EQUAL(detach_check_standbys(decoded(status), cases[i].node_id, hint, NULL), cases[i].expected);
        json_decref(status);
    }
}

static const struct unit_test tests[] = {
    { "a primary's file has its settings, and those that get lost", primary },
    { "a standby joins the others, and a witness has no PostgreSQL", standby_and_witness },
    { "what raftmgrd would refuse is not written", refused },
    { "a standby keeps its delay and the places of its tablespaces", values_of_a_standby },
    { "raftmgr.conf has the readers of repmgr.conf", readers },
    { "a primary moves only if the other nodes allow it", other_nodes },
    { "the standby of a standby is warned", cascade },
    { "the running server names the directory of postgresql.conf", config_directory },
    { "the path of repmgr.conf leads to raftmgr.conf", old_path },
    { "so does the path of repmgr's file with any other name", old_path_of_any_name },
    { "a detached server keeps its role, and a copy recovers as asked", detached },
    { "the primary is not detached before its standbys stream", unfinished_standby },
    { "a detached node forgets its cluster", cluster_forgotten },
};
const struct unit_suite suite_migrate = UNIT_SUITE("migrate", tests);
