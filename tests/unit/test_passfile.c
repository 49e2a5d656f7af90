/* test_passfile.c - a new password changes the lines of the role for this cluster, and no login of anybody else. */
#include "pg/connections/passfile.h"
#include "unit.h"

#define MARK "# raftmgrd keeps the next line while that server needs another password than the others\n"

static void lines_are_rewritten(void)
{
    static const struct {
        const char *before;
        const char *of_db2, *of_pooler; /* "": not known */
        const char *after;
    } rows[] = {
        { "*:*:*:r:old\r\n#*:*:*:r:old\n*:*:*:x:old", "n:w", "", "*:*:*:r:n\\:w\r\n#*:*:*:r:old\n*:*:*:x:old" },
        { "", "n:w", "", "*:*:*:r:n\\:w\n" },
        { "*:*:*:*:old\n", "n:w", "", "*:*:*:r:n\\:w\n*:*:*:*:old\n" },
        { "far:*:*:r:a\nlocalhost:5432:*:r:b\n10.0.0.9:*:*:r:c\n*:6432:*:r:d\n*:*:pgbouncer:r:e\ndb2:*:*:r:f", "n:w",
          "",
          "far:*:*:r:a\nlocalhost:5432:*:r:n\\:w\n10.0.0.9:*:*:r:n\\:w\n*:6432:*:r:d\n*:*:pgbouncer:r:e\ndb2:*:*:r:n\\:"
          "w" },
        { "*:*:*:r:old\n", "old", "", MARK "db2:5432:*:r:old\n*:*:*:r:n\\:w\n" },
        { MARK "db2:5432:*:r:old\n*:*:*:r:n\\:w\n", "n:w", "", "*:*:*:r:n\\:w\n" },
        { "*:*:*:r:old\n", "n:w", "old", MARK "app:6432:pgbouncer:r:old\n*:*:*:r:n\\:w\n" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct passfile_login logins[] = { { "db2", "5432", "d", "r", "" }, { "app", "6432", "pgbouncer", "r", "" } };
        const struct passfile_change change = { { "r", "r" }, { "n:w", "n:w" }, "10.0.0.9/24", logins, 2 };
        AUTO(buf) text = { .max = 4096 };
        (void)text_copy(logins[0].password, PASSWORD_SIZE, rows[i].of_db2);
        (void)text_copy(logins[1].password, PASSWORD_SIZE, rows[i].of_pooler);
        passfile_rewrite(rows[i].before, &change, &text);
        CU_ASSERT_STRING_EQUAL((const char *)text.bytes, rows[i].after);
    }
}

static const struct unit_test tests[] = {
    { "lines are rewritten", lines_are_rewritten },
};
const struct unit_suite suite_passfile = UNIT_SUITE("passfile", tests);
