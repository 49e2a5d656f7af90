/* test_host_cluster.c - the names of a host's clusters, advice that names one, and what init reads of other layouts. */
#include <unistd.h>

#include "cli/host/system.h"
#include "cli/host/units.h"
#include "unit.h"

static void names(void)
{
    static const char *const bad[] = { "",         "..",     "a/b",    "-a",
                                       "a b",      "a@b",    "a.b",    "a\"",
                                       "\xc3\xa4", "secret", "pgpass", "a1234567890123456789012345678901234567890" };

    for (size_t i = 0; i < ARRAY_LEN(bad); i++)
        CU_ASSERT_EQUAL(host_cluster_check_name(bad[i], NULL), -ERR_USAGE);
    CU_ASSERT_EQUAL(host_cluster_check_name("15-Shop_eu", NULL), 0);
    CU_ASSERT_STRING_EQUAL(host_cluster_config("shop").text, "/etc/raftmgr/shop/raftmgr.conf");
    CU_ASSERT_STRING_EQUAL(host_cluster_config("default").text, "/etc/raftmgr/raftmgr.conf");
    CU_ASSERT_STRING_EQUAL(host_cluster_state("shop").text, "/var/lib/raftmgr-shop");
    CU_ASSERT_STRING_EQUAL(host_cluster_runtime("").text, "/run/raftmgr");
    CU_ASSERT_STRING_EQUAL(system_service("/srv/shop/raftmgr.conf").text, "raftmgrd");
}

static void advice(void)
{
    static const char *const rows[][3] = {
        { "a", "see \"rmctl why\", or run: rmctl pause",
          "see \"rmctl --cluster a why\", or run: rmctl --cluster a pause" },
        { "a", "run 'systemctl restart raftmgr-address'", "run 'systemctl restart raftmgr-address@a'" },
        { "a", "sudo systemctl disable --now raftmgrd", "sudo systemctl disable --now raftmgrd@a" },
        { "a", "run rmctl as root; this rmctl is older; \"rmctl clusters\"", NULL },
        { "a", "\"systemctl stop\" leaves raftmgrd; systemctl disable --now repmgrd", NULL },
        { "default", "\"rmctl why\", systemctl start raftmgrd",
          "\"rmctl --cluster default why\", systemctl start raftmgrd" },
        { "", "\"rmctl why\", systemctl start raftmgrd", NULL },
    };
    char text[TEXT_SIZE];
    char tight[] = "\"rmctl why\"";

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        host_cluster_use(rows[i][0]);
        (void)text_copy(text, sizeof text, rows[i][1]);
        host_cluster_advise_in(text, sizeof text);
        host_cluster_advise_in(text, sizeof text);
        CU_ASSERT_STRING_EQUAL(text, rows[i][2] ? rows[i][2] : rows[i][1]);
        host_cluster_advise_in(tight, sizeof tight);
        CU_ASSERT_STRING_EQUAL(tight, "\"rmctl why\"");
    }
}

static void units(void)
{
    char text[] =
        "MainPID=41\nExecStart={ path=/usr/pgsql-17/bin/postgres ; argv[]=/usr/pgsql-17/bin/postgres -D ${PGDATA} ; }\n"
        "Environment=A=1 \"PGDATA=/srv/my data/\" PGPORT=5440\nId=postgresql-17.service\nUnitFileState=enabled\n\n"
        "ExecStart={ path=/opt/pg/bin/pg_ctl ; argv[]=/opt/pg/bin/pg_ctl start --pgdata=/d -o -p 5441 ; }\n"
        "Environment=PGDATA=/other\nUser=pg\nId=db.service\nActiveState=active\nUnitFileState=disabled\n\n"
        "ExecStart={ path=/usr/bin/backup ; argv[]=/usr/bin/backup -D /d ; "
        "}\nEnvironment=PGDATA=/d\nId=backup.service\n";
    struct server_unit unit;
    char *shown = text;

    CU_ASSERT_TRUE_FATAL(units_next(&shown, &unit));
    CU_ASSERT_STRING_EQUAL(unit.data_directory, "/srv/my data/");
    CU_ASSERT_STRING_EQUAL(unit.bindir, "/usr/pgsql-17/bin");
    CU_ASSERT(unit.main_pid == 41 && unit.port == 5440 && unit.enabled && !unit.active);
    CU_ASSERT_TRUE(units_next(&shown, &unit));
    CU_ASSERT_STRING_EQUAL(unit.data_directory, "/d");
    CU_ASSERT_STRING_EQUAL(unit.user, "pg");
    CU_ASSERT(unit.port == 5441 && !unit.enabled && unit.active);
    CU_ASSERT_TRUE(units_next(&shown, &unit));
    CU_ASSERT_STRING_EQUAL(unit.data_directory, "");
    CU_ASSERT_FALSE(units_next(&shown, &unit));
}

static void paths(void)
{
    char link[PATH_SIZE];

    CU_ASSERT_EQUAL(symlink("/usr", unit_path(link, sizeof link, "link-to-usr")), 0);
    CU_ASSERT_STRING_EQUAL(system_real_path(path_of("%s//not/../there/./d/", link).text).text, "/usr/there/d");
    CU_ASSERT_STRING_EQUAL(system_real_path("/..").text, "/");
    CU_ASSERT_EQUAL(unlink(link), 0);
}

static const struct unit_test tests[] = {
    { "a name is safe in a path, a unit and a label", names },
    { "advice names the cluster once, and only in commands", advice },
    { "a unit names a data directory only if it runs PostgreSQL", units },
    { "a directory that is still to be made has one path", paths },
};

const struct unit_suite suite_host_cluster = UNIT_SUITE("host_cluster", tests);
