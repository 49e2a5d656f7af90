/* test_column_versions.c - the option pg_attver goes from a dump, whose length and other texts stay as they are. */
#include "worker/upgrade/column_versions.h"

#include "unit.h"

static void expect_blanked(const char *dump, const char *expected)
{
    char text[256];

    (void)text_copy(text, sizeof text, dump);
    column_versions_blank(text, strlen(text));
    CU_ASSERT_STRING_EQUAL(text, expected);
}

static void takes_only_the_version_out(void)
{
    expect_blanked("\"a\" SET (pg_attver=1);\n", "\"a\" RESET (pg_attver);\n");
    expect_blanked("\"a\" SET (pg_attver=123);\n\"b\" SET (pg_attver=45);\n",
                   "\"a\" RESET (pg_attver)  ;\n\"b\" RESET (pg_attver) ;\n");
    expect_blanked("\"a\" SET (pg_attver=12, n_distinct=-0.5);\n", "\"a\" SET (              n_distinct=-0.5);\n");
    expect_blanked("\"a\" SET (n_distinct=5, pg_attver=12);\n", "\"a\" SET (n_distinct=5              );\n");
}

static void leaves_other_texts_alone(void)
{
    static const char *const texts[] = {
        "\"a\" SET (n_distinct=5);\n",
        "COMMENT IS 'pg_attver=12';\n",
        "\"a\" SET (pg_attver=);\n",
        "\"a\" SET (pg_attver=12)",
        "\"a\" SET (xpg_attver=12);\n",
        "\"a\" SET (pg_attver=12x);\n",
        "\"a\" SET (",
    };

    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        expect_blanked(texts[i], texts[i]);
}

static const struct unit_test tests[] = {
    { "only the version is taken out", takes_only_the_version_out },
    { "other texts stay", leaves_other_texts_alone },
};

const struct unit_suite suite_column_versions = UNIT_SUITE("column_versions", tests);
