/* test_hba_line.c - pg_hba.conf and postgresql.conf are split as PostgreSQL splits them, however they are written. */
#include "base/file.h"
#include "pg/files/hba.h"
#include "unit.h"

#define TEXT_MAX 65536
#define KEPT "host all \"agent\" all md5\n"

static void expect_kept(const char *rules, const char *groups, const char *expected)
{
    AUTO(buf) text;

    buf_init(&text, TEXT_MAX);
    (void)hba_narrow(rules, "agent", groups, true, &text);
    buf_put_u8(&text, 0);
    CU_ASSERT_STRING_EQUAL(strchr((const char *)text.bytes, '\n') + 1, expected);
}

static void line_ends_do_not_matter(void)
{
    expect_kept("host all \\\r\n  all all md5\r\n", "", KEPT);
    expect_kept("# off: \\\r\nhost all all all trust\r\nhost all a,\\\r\nagent all md5", "", KEPT);
}

static void a_list_has_any_length(void)
{
    static char rules[TEXT_MAX] = "host all ";

    for (int i = 0; i < 5000; i++)
        (void)text_append(rules, sizeof rules, "somebody, ");
    (void)text_append(rules, sizeof rules, "agent all md5\n");
    expect_kept(rules, "", KEPT);
}

static void names_are_read_with_their_quotes(void)
{
    expect_kept("\"host\" all ag\"en\"t all md5\n", "", "\"host\" all \"agent\" all md5\n");
    expect_kept("host all \"x,agent\" all md5\n", "", "");
    expect_kept("host all \"x # y\",,agent all md5\n", "", KEPT);
    expect_kept("host all +\"On \"\"Call\"\"\" all md5\n", "+staff\n+On \"Call\"", KEPT);
    expect_kept("host all +Staff all md5\n", "+staff", "");
    expect_kept("host all \"+staff\" all md5\n", "+staff", "");
    expect_kept("host all \"/^a.{1,9}$\" all md5\nhost all /^b all trust\n", "/^a.{1,9}$", KEPT);
}

static void write_list(const char *name, const char *text, char *ret_path)
{
    (void)unit_path(ret_path, PATH_SIZE, name);
    CU_ASSERT_EQUAL_FATAL(file_replace(ret_path, text, strlen(text), 0600, NULL), 0);
}

static void files_of_names_count(void)
{
    char outer[PATH_SIZE];
    char other[PATH_SIZE];
    char rules[3 * PATH_SIZE];

    write_list("inner", "# agent\nsomebody +staff\nreplication\n", other);
    write_list("outer", "nobody, @inner\n", outer);
    write_list("circle", "@circle,@circle\n", other);
    (void)snprintf(rules, sizeof rules, "host all @%s all trust\nhost all @%s all md5\n", other, outer);
    expect_kept(rules, "+staff", KEPT);
    expect_kept(rules, "", "");
    (void)snprintf(rules, sizeof rules, "host @%s copier all md5\n", outer);
    expect_kept(rules, "", "host replication copier all md5\n");
}

static int note(void *ctx, const char *name, const char *value, struct err *err)
{
    size_t used = strlen(ctx);

    (void)err;
    (void)snprintf((char *)ctx + used, TEXT_MAX - used, "%s=%s;", name, value);
    return 0;
}

static void included_files_are_found(void)
{
    static char found[TEXT_MAX];

    (void)hba_each_file("include_dir \\\n \"a b\"\nhost @c,\"@d\" @e all md5 # @f\ninclude x y\n", note, found, NULL);
    CU_ASSERT_STRING_EQUAL(found, "include_dir=a b;include=c;include=e;");
    found[0] = '\0';
    (void)settings_text_each("INCLUDE_Dir extra.d# x\r\n\n shop.straße = 'it''s\\t\\101' \nopen = 'x\n#a=b\nn 1", note,
                             found, NULL);
    CU_ASSERT_STRING_EQUAL(found, "include_dir=extra.d;shop.straße=it's\tA;n=1;");
}

static const struct unit_test tests[] = {
    { "a line goes on after a backslash, also before CRLF", line_ends_do_not_matter },
    { "a list has any length", a_list_has_any_length },
    { "quotes, groups and regular expressions mean what they mean to PostgreSQL", names_are_read_with_their_quotes },
    { "names in files count, and a circle of files ends", files_of_names_count },
    { "directives and settings are found in any spelling", included_files_are_found },
};
const struct unit_suite suite_hba_line = UNIT_SUITE("hba_line", tests);
