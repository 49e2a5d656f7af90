/* test_required_files.c - a configuration is refused only for a missing file without which no connection can work. */
#include "pg/connections/required_files.h"

#include "unit.h"

#define ABSENT "/nonexistent/file"
#define PRESENT "/dev/null"

static void files_without_which_nothing_connects(void)
{
    static const struct {
        const char *secret, *authority, *conninfo, *problem; /* NULL: none */
    } cases[] = {
        { PRESENT, "", "host=a", NULL },
        { ABSENT, "", "host=a", "secret_file" },
        { "", ABSENT, "host=a", "tls_ca_file" },
        { PRESENT, "", "host", "missing \"=\"" },
        { PRESENT, "", "host=a password=one hunter2", "after \"...\"" },
        { PRESENT, "", "host=a password=one hunter2=x", "option \"...\"" },
        { PRESENT, "", "hots=a", "option \"hots\"" },
        { PRESENT, "", "host=a user=b,password=hunter2", "its user seems to contain a password" },
        { PRESENT, "", "postgresql://b:one@hunter2@a/c", "its host seems to contain a password" },
        { PRESENT, "", "postgresql://b%40site@a/c%40d", NULL },
        { PRESENT, "", "host=@a user=b@site", NULL },
        { PRESENT, "", "host=a sslmode=verify-full sslrootcert=" ABSENT, "sslrootcert" },
        { PRESENT, "", "hostaddr=::1 sslmode=verify-ca sslrootcert=" ABSENT, "sslrootcert" },
        { PRESENT, "", "host=a sslmode=verify-full sslrootcert=system", NULL },
        { PRESENT, "", "host=a sslmode=require sslrootcert=" ABSENT, NULL },
        { PRESENT, "", "host=/run sslmode=verify-full sslrootcert=" ABSENT, NULL },
        { PRESENT, "", "host=a sslmode=require sslcert=" PRESENT " sslkey=" ABSENT, "sslkey" },
        { PRESENT, "", "host=a sslmode=require sslcert=" PRESENT " sslkey=pkcs11:key", NULL },
        { PRESENT, "", "host=a sslcert=" PRESENT " sslkey=" ABSENT, NULL },
        { PRESENT, "", "host=a sslmode=require sslcert=" ABSENT " sslkey=" ABSENT, NULL },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct settings settings;
        struct err err = { .text = "" };
        settings_init(&settings);
        (void)text_copy(settings.secret_file, sizeof settings.secret_file, cases[i].secret);
        (void)text_copy(settings.tls_ca_file, sizeof settings.tls_ca_file, cases[i].authority);
        (void)text_copy(settings.conninfo, sizeof settings.conninfo, cases[i].conninfo);
        int failed = required_files_of_members(&settings, &err);
        if (!failed)
            failed = required_files_of_conninfo(&settings, &err);
        CU_ASSERT_EQUAL(failed, cases[i].problem ? -ERR_CONFIG : 0);
        if (!failed == !cases[i].problem && (!failed || strstr(err.text, cases[i].problem)))
            continue;
        printf("case %zu: %s\n", i, err.text);
        CU_FAIL("another problem was expected");
    }
}

static const struct unit_test tests[] = {
    { "only files are demanded without which nothing connects", files_without_which_nothing_connects },
};

const struct unit_suite suite_required_files = UNIT_SUITE("required_files", tests);
