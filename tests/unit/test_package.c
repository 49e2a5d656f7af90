/* test_package.c - the unit of a distribution's server is recognised, and no other one. */
#include "pg/files/package.h"

#include "unit.h"

static void finds_the_unit_in_cgroups(void)
{
    static const struct {
        const char *cgroups, *unit;
    } rows[] = {
        { "0::/system.slice/system-postgresql.slice/postgresql@15-main.service\n", "postgresql@15-main.service" },
        { "2:cpu:/\n1:name=systemd:/system.slice/postgresql-16.service\n0::/\n", "postgresql-16.service" },
        { "0::/postgresql.slice/postgresql.service/main\n", "postgresql.service" },
        { "0::/system.slice/raftmgrd.service\n", NULL },
        { "0::/postgresql.slice/raftmgrd.service\n", NULL },
        { "0::/postgresql", NULL },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        char unit[PACKAGE_UNIT_SIZE] = "";
        CU_ASSERT_EQUAL(package_parse_unit(rows[i].cgroups, unit), rows[i].unit != NULL);
        CU_ASSERT_STRING_EQUAL(unit, rows[i].unit ? rows[i].unit : "");
    }
}

static const struct unit_test tests[] = {
    { "the distribution's unit is found in a process's cgroups", finds_the_unit_in_cgroups },
};

const struct unit_suite suite_package = UNIT_SUITE("package", tests);
