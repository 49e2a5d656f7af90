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
        const struct passfile_change change = { { "r", "r" }, { "n:w", "n:w" }, "10.0.0.9/24", logins, 2, NULL, false,
                                                "5432" };
        AUTO(buf) text = { .max = 4096 };
        (void)text_copy(logins[0].password, PASSWORD_SIZE, rows[i].of_db2);
        (void)text_copy(logins[1].password, PASSWORD_SIZE, rows[i].of_pooler);
        passfile_rewrite(rows[i].before, &change, &text);
        CU_ASSERT_STRING_EQUAL((const char *)text.bytes, rows[i].after);
    }
}

static void expect_password(const struct buf *text, const char *host, const char *port, const char *wanted)
{
    struct passfile_login login = { .database = "d", .user = "r" };
    char password[PASSWORD_SIZE];

    CU_ASSERT(text_copy(login.host, sizeof login.host, host) && text_copy(login.port, sizeof login.port, port));
    passfile_find((const char *)text->bytes, &login, password);
    CU_ASSERT_STRING_EQUAL(password, wanted);
}

static void wildcards_of_a_shared_file_stay(void)
{
    static const char *const files[] = { "*:*:*:r:old\n", "*:*:*:*:old\n", "db1:*:*:r:old\n*:*:d:r:old" };
    const struct passfile_login logins[] = { { "db1", "5432", "d", "r", "new" }, { "db3", "5432", "d", "r", "" } };

    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        struct passfile_change change = { { "r", "r" }, { "new", "new" }, "10.0.0.9/24", logins, 1, "/one", false,
                                          "5432" };
        AUTO(buf) text = { .max = 4096 };
        AUTO(buf) again = { .max = 4096 };
        AUTO(buf) joined = { .max = 4096 };
        AUTO(buf) foreign = { .max = 4096 };
        AUTO(buf) invitation = { .max = 4096 };
        passfile_rewrite(files[i], &change, &text);
        CU_ASSERT_PTR_NOT_NULL(strstr((const char *)text.bytes, files[i]));
        expect_password(&text, "db1", "5432", "new");
        expect_password(&text, "localhost", "5432", "new");
        expect_password(&text, "10.0.0.9", "5432", "new");
        expect_password(&text, "db1", "5433", "old");
        expect_password(&text, "localhost", "5433", "old");
        expect_password(&text, "db3", "5432", "old");
        passfile_rewrite((const char *)text.bytes, &change, &again);
        CU_ASSERT_STRING_EQUAL((const char *)again.bytes, (const char *)text.bytes);
        passfile_generalize((const char *)text.bytes, &change, &invitation);
        expect_password(&invitation, "db3", "5432", "new");
        change.count = 2;
        passfile_extend((const char *)text.bytes, &change, &joined);
        expect_password(&joined, "db3", "5432", "new");
        change.owner = "/another";
        passfile_extend((const char *)text.bytes, &change, &foreign);
        CU_ASSERT_STRING_EQUAL((const char *)foreign.bytes, (const char *)text.bytes);
    }
}

static const struct unit_test tests[] = {
    { "the wildcards of a shared file stay", wildcards_of_a_shared_file_stay },
    { "lines are rewritten", lines_are_rewritten },
};
const struct unit_suite suite_passfile = UNIT_SUITE("passfile", tests);
