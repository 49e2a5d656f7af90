/* test_pg_preserve_files.c - the node's own files outlive what pg_rewind and a clone do to a data directory. */
#include "pg_host.h"

#include "base/text.h"
#include "pg/files/own_files.h"
#include "pg/files/tls_files.h"

static void in_data(const char *script)
{
    char command[4096];

    (void)snprintf(command, sizeof command, "set -e; cd '%s/data'; %s", host_top, script);
    CU_ASSERT_EQUAL(system(command), 0);
}

static void furnish(const char *name)
{
    host_begin(name);
    host_make_data();
    in_data("chmod 750 .; mkdir -m 750 conf.d tls log rules; echo outside >../real.crt; ln -s ../real.crt server.crt;"
            "echo \"include_dir = 'conf.d'\n"
            "no setting at all\ninclude 'site.inc'\ninclude_if_exists 'absent.conf'\" >postgresql.conf;"
            "echo \"ssl_key_file = 'tls/a.key'\" >conf.d/host.conf; echo ours >conf.d/only-ours.conf;"
            "echo \"archive_command = './push %p'\" >site.inc; echo ours >push; chmod 750 push;"
            "echo 'include rules/more\nhost all @admins all trust' >pg_hba.conf; echo ours >rules/more;"
            "echo ours >admins; echo ours >tls/a.key; chmod 400 tls/a.key; echo ours >log/a.log;"
            "echo ours >old.bak; chmod 444 old.bak; echo ours >unnamed");
}

/* As the real program, it fails at a link and at a file that it may not write. */
static const char strict_rewind[] =
    "#!/bin/sh\nset -e; cd \"$2\"\n"
    "echo 'servers diverged at WAL location 0/300028 on timeline 4' >&2\n"
    "test ! -L server.crt || { echo 'pg_rewind: error: file \"server.crt\" is of different type in source and "
    "target' >&2; exit 1; }\n"
    "case \"$*\" in *--dry-run*) exit 0 ;; esac\n"
    "test -z \"$(find . -type f ! -perm -200)\"; test ! -e log; grep -q outside server.crt\n"
    "rm -rf conf.d tls rules admins push; mkdir conf.d log\n"
    "for f in conf.d/host.conf conf.d/only-theirs.conf site.inc absent.conf server.crt old.bak log/b.log unnamed"
    " pg_hba.conf b.key; do echo theirs >$f; done; chmod 640 b.key\n"
    "echo \"ssl_key_file = 'b.key'\" >postgresql.conf\n"
    "test ! -e ../fails\n";

static void expect_own_files(void)
{
    in_data("grep -q a.key conf.d/host.conf; grep -q push site.inc; grep -q admins pg_hba.conf");
    in_data("for f in conf.d/only-ours.conf push rules/more admins tls/a.key old.bak; do grep -q ours $f; done");
    in_data("test ! -e conf.d/only-theirs.conf; test ! -e absent.conf");
    in_data("test \"$(readlink server.crt)\" = ../real.crt; grep -q outside ../real.crt");
    in_data("test \"$(stat -c %a tls/a.key push conf.d tls old.bak | xargs)\" = '400 750 750 750 444'");
}

static void own_files_outlive_a_rewind(void)
{
    const struct pg_action action = host_action(ACT_REWIND);

    furnish("preserve-rewind");
    host_put("pg_rewind", strict_rewind);
    struct pg *pg = host_open();
    host_run(pg, &action);
    CU_ASSERT_STRING_EQUAL(host.result.text, "");
    expect_own_files();
    in_data("grep -q ours log/a.log; test ! -e log/b.log; grep -q theirs unnamed; test ! -e ../data.own-7");
    in_data("test \"$(stat -c %a b.key standby.signal raftmgr.postgresql.conf | xargs)\" = '600 640 640'");
    host_close(pg);
}

static void own_files_outlive_a_rewind_that_fails(void)
{
    const struct pg_action action = host_action(ACT_REWIND);

    furnish("preserve-failed");
    host_put("pg_rewind", strict_rewind);
    host_put("fails", "");
    struct pg *pg = host_open();
    host_run(pg, &action);
    CU_ASSERT_EQUAL(host.result.code, -ERR_REJOIN);
    expect_own_files();
    host_close(pg);
}

static void own_files_outlive_a_clone(void)
{
    furnish("preserve-clone");
    const struct pg_action action = host_action(ACT_CLONE);
    host_put("pg_basebackup", "#!/bin/sh\nset -e; cd \"$4\"; mkdir conf.d; echo 15 >PG_VERSION\n"
                              "touch backup_label conf.d/only-theirs.conf absent.conf postgresql.conf site.inc\n"
                              "chmod 640 backup_label\n");
    struct pg *pg = host_open();
    host_run(pg, &action);
    CU_ASSERT_STRING_EQUAL(host.result.text, "");
    expect_own_files();
    in_data("test \"$(stat -c %a . standby.signal raftmgr.postgresql.conf | xargs)\" = '750 640 640'");
    host_close(pg);
}

static void an_obstacle_is_named_before_anything_changes(void)
{
    const struct pg_action action = host_action(ACT_REWIND);

    furnish("preserve-obstacle");
    in_data("chmod 550 rules");
    struct pg *pg = host_open();
    host_run(pg, &action);
    CU_ASSERT_PTR_NOT_NULL(strstr(host.result.text, "/data/rules' may not be changed"));
    CU_ASSERT_TRUE(host.result.unchanged);
    CU_ASSERT_FALSE(host_has("state/unfinished"));
    in_data("chmod 750 rules");
    host_close(pg);
}

/* To put an old copy of such a file back would destroy the data. */
static void files_of_postgres_are_never_the_nodes_own(void)
{
    static struct own_files files;
    struct pg_config config = { 0 };

    furnish("preserve-postgres");
    in_data("echo \"include_dir 'global'\ninclude_dir '.'\nlog_directory 'pg_wal'\n"
            "archive_command = 'test -f global/pg_control'\" >postgresql.conf; chmod 400 global/pg_control;"
            "mkdir ../xact; ln -s ../xact pg_xact");
    host_path("data", config.data_directory);
    own_files_find(&config, &files);
    for (unsigned i = 0; i < files.count; i++) {
        const char *name = files.list[i].name;
        CU_ASSERT_FALSE(strstr(name, "global") || strstr(name, "pg_wal") || strstr(name, "pg_xact") || name[0] == '.');
    }
    CU_ASSERT_PTR_NOT_NULL(strstr(files.obstacle, "/pg_xact' is a link"));
    host_end();
}

static void only_a_missing_segment_is_taken_for_lost_wal(void)
{
    static const struct {
        const char *error;
        bool gone;
    } rows[] = {
        { "could not open file \"/data/pg_wal/000000010000000000000002\": No such file or directory", true },
        { "could not open file \"/data/pg_wal/000000010000000000000002\": Permission denied", false },
        { "unexpected result: ERROR:  could not open file \"secret.bak\" for reading: Permission denied", false },
    };
    const struct pg_action action = host_action(ACT_REWIND);
    char script[256];

    furnish("preserve-hint");
    struct pg *pg = host_open();
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        (void)snprintf(script, sizeof script, "#!/bin/sh\necho 'pg_rewind: error: %s' >&2; exit 1\n", rows[i].error);
        host_put("pg_rewind", script);
        host_run(pg, &action);
        CU_ASSERT_EQUAL(host.result.code, -ERR_REJOIN);
        CU_ASSERT_EQUAL(strstr(host.result.text, "the WAL that it needs was removed") != NULL, rows[i].gone);
    }
    host_close(pg);
}

static bool is_own(const struct pg_config *config, const char *name)
{
    static struct own_files files;
    bool found = false;

    own_files_find(config, &files);
    for (unsigned i = 0; i < files.count; i++)
        found = found || strcmp(files.list[i].name, name) == 0;
    return found;
}

static void hosts_file_names_own_files(void)
{
    static const char *const names[] = { "a.crt", "a b.key", "ca.crt", "ask", "b.pem", "names", "sites/b.conf" };
    static struct pg_config config;
    struct err err = { 0 };

    host_begin("preserve-hosts");
    host_make_data();
    (void)text_print(config.data_directory, sizeof config.data_directory, "%s/data", host_top);
    in_data("echo 19 >PG_VERSION; mkdir sites; touch a.crt 'a b.key' ca.crt ask b.pem; echo 'x y.crt y.key' >names;"
            "echo '# z z.crt z.key' >pg_hosts.conf; echo 'ssl_sni = on' >postgresql.conf");
    CU_ASSERT(tls_files_check(&config, &err) < 0 && strstr(err.text, "ssl_cert_file"));
    in_data("echo '* a.crt \"a b.key\" ca.crt \"./ask now\" on\ninclude_dir sites' >>pg_hosts.conf;"
            "echo '@../names b.pem b.pem \"\"\ninclude ../pg_hosts.conf' >sites/b.conf");
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        CU_ASSERT(is_own(&config, names[i]));
    CU_ASSERT(!is_own(&config, "y.key") && !is_own(&config, "z.key"));
    CU_ASSERT_EQUAL(tls_files_check(&config, &err), 0);
    in_data("rm b.pem");
    CU_ASSERT(tls_files_check(&config, &err) < 0 && strstr(err.text, "b.pem"));
    in_data("echo '* a.crt c.key' >other; touch c.key; echo \"hosts_file = 'other'\" >>postgresql.conf");
    CU_ASSERT(is_own(&config, "c.key") && is_own(&config, "other") && tls_files_check(&config, &err) == 0);
    in_data("echo 'ssl_sni = off' >>postgresql.conf");
    CU_ASSERT(is_own(&config, "c.key") && tls_files_check(&config, &err) < 0);
    host_end();
}

static const struct unit_test tests[] = {
    { "all that the configuration names outlives a rewind, and links do not hinder it", own_files_outlive_a_rewind },
    { "it outlives a rewind that fails", own_files_outlive_a_rewind_that_fails },
    { "it outlives a clone, which has the mode of its source", own_files_outlive_a_clone },
    { "an obstacle is named before anything changes", an_obstacle_is_named_before_anything_changes },
    { "files of PostgreSQL are never the node's own", files_of_postgres_are_never_the_nodes_own },
    { "pg_hosts.conf names own files, which take the place of ssl_cert_file", hosts_file_names_own_files },
    { "only a missing segment is taken for lost WAL", only_a_missing_segment_is_taken_for_lost_wal },
};

const struct unit_suite suite_pg_preserve_files = UNIT_SUITE("pg_preserve_files", tests);
