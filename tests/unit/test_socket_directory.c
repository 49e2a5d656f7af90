/* test_socket_directory.c - libpq gets a directory for each form of unix_socket_directories, or else none. */
#include "unit.h"

#include "base/path.h"
#include "pg/connections/postmaster.h"

static void resolves_the_socket_directory(void)
{
    static const char *const cases[][3] = {
        { "/data", ".", "/data/." }, { "/data", "..", "/data/.." }, { "/data", "/run/pg", "/run/pg" },
        { "/data", "@pg", "@pg" },   { "/data", "", "" },
    };
    struct postmaster_file file = { .port = 5432 };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        (void)text_copy(file.socket_directory, sizeof file.socket_directory, cases[i][1]);
        postmaster_resolve_socket(cases[i][0], &file);
        CU_ASSERT_STRING_EQUAL(file.socket_directory, cases[i][2]);
    }
    /* With "/./.s.PGSQL.5432", a data directory of 91 bytes gives the longest path of a socket. */
    for (int length = 91; length <= 92; length++) {
        (void)text_copy(file.socket_directory, sizeof file.socket_directory, ".");
        postmaster_resolve_socket(path_of("/%0*d", length - 1, 0).text, &file);
        CU_ASSERT_EQUAL(file.socket_directory[0] != '\0', length == 91);
    }
}

static const struct unit_test tests[] = {
    { "a relative socket directory is below the data directory", resolves_the_socket_directory },
};
const struct unit_suite suite_socket_directory = UNIT_SUITE("socket_directory", tests);
