/* test_manifest.c - the settings as a file, and the command that replaces all of them in one step or not at all. */
#include "agreed_members.h"
#include "agreed_settings.h"
#include "agreed_steps.h"
#include "base/path.h"
#include "core/settings/manifest.h"
#include "core/settings/shared_rules.h"
#include "core/wal/skipped.h"

#define END "end = 'of settings'\n"

static struct cluster cluster;
static struct manifest manifest;

static int read_text(const char *text)
{
    struct err err;

    manifest_begin(&manifest);
    int failed = ini_parse(text, strlen(text), "file", manifest_accept, &manifest, &err);
    return failed ? failed : manifest_finish(&manifest, "file", &err);
}

static struct command import_of(const char *text)
{
    struct command command = agreed_by(&cluster, A, COMMAND_SETTINGS);

    CU_ASSERT_EQUAL_FATAL(read_text(text), 0);
    CU_ASSERT_EQUAL(manifest_to_command(&manifest, &cluster, &command.settings, NULL), 0);
    return command;
}

static enum apply_result take(struct command command)
{
    return cluster_apply(&cluster, &command, NULL);
}

static void every_cut_file_is_refused(void)
{
    static const char whole[] = "voters_max = 7\nhttp_listen = 8008\nhba = 'host a b all trust'\nend = 'of settings'";
    char cut[sizeof whole];

    for (int length = 0; length < (int)strlen(whole); length++) {
        (void)snprintf(cut, sizeof cut, "%.*s", length, whole);
        CU_ASSERT_EQUAL(read_text(cut), -(int)ERR_CONFIG);
    }
    CU_ASSERT_EQUAL(read_text(whole), 0);
}

static void a_change_in_between_refuses_all_of_it(void)
{
    for (int other = 0; other < 4; other++) {
        agreed_four(&cluster, 1);
        struct command import = import_of("voters_max = 7\npostgresql.work_mem = 1MB\nhttp_listen = 1\n" END);
        const struct command others[] = { agreed_lease(&cluster, 4000), agreed_parameter(&cluster, "jit", "on"),
                                          agreed_member_set(&cluster, B, 7), import_of("http_listen = 2\n" END) };
        CU_ASSERT_EQUAL(take(others[other]), APPLY_OK);
        CU_ASSERT_EQUAL(take(import), APPLY_REFUSED);
        CU_ASSERT(cluster.policy.voters_max == 5 && !strstr(cluster.shared.text, "work_mem"));
        CU_ASSERT_STRING_NOT_EQUAL(cluster.common.http_listen, "*:1");
    }
}

static void a_value_that_is_given_back_waits_for_the_file(void)
{
    agreed_four(&cluster, 1);
    CU_ASSERT_EQUAL(take(agreed_member_set(&cluster, B, 7)), APPLY_OK);
    CU_ASSERT_EQUAL(take(agreed_parameter(&cluster, SKIPPED_REPAIRED_PARAMETER, "4")), APPLY_OK);
    CU_ASSERT_EQUAL(take(import_of(END)), APPLY_OK);
    CU_ASSERT(cluster_member(&cluster, B)->priority == 7 && cluster_member(&cluster, B)->set_by_operator == 0);
    CU_ASSERT_STRING_EQUAL(cluster.shared.text, SKIPPED_REPAIRED_PARAMETER "=4\n");
    struct command file = agreed_by(&cluster, B, COMMAND_FILE_VALUES);
    file.file_values = (struct member_values){ .priority = 90, .manual = true };
    CU_ASSERT_EQUAL(take(file), APPLY_OK);
    CU_ASSERT(cluster_member(&cluster, B)->priority == 90 && !cluster_member(&cluster, B)->manual);
    CU_ASSERT_EQUAL(take(file), APPLY_NOTHING);
}

static void a_new_rule_goes_behind_many_imported_ones(void)
{
    struct shared_parameter row = { .value = "host last" };
    char text[4096] = "";

    for (int i = 0; i < 100; i++)
        (void)snprintf(text + strlen(text), sizeof text - strlen(text), "hba = 'host %d'\n", i);
    (void)text_append(text, sizeof text, END);
    agreed_four(&cluster, 1);
    CU_ASSERT_EQUAL(take(import_of(text)), APPLY_OK);
    CU_ASSERT(!shared_find_rule(&cluster.shared, &row) && shared_set(&cluster.shared, row.name, row.value));
    CU_ASSERT_STRING_EQUAL(strrchr(cluster.shared.text, '='), "=host last\n");
    CU_ASSERT_PTR_NOT_NULL(strstr(cluster.shared.text, "=host 99\n"));
}

static void an_export_is_read_back_unchanged(void)
{
    static const char whole[] = MANIFEST_HEAD "\n\ndurability = 'strict'\nformat_max = '5'\nhttp_listen = '*:8008'\n\n"
                                              "member = 'a priority 7'\nmember = 'b location south'\n\n"
                                              "postgresql.search_path = 'it''s \\\\ \\302\\240'\n\n"
                                              "hba = 'host b b all trust'\nhba = 'host a a all trust'\n\n" END;
    AUTO(buf) text = { 0 };

    agreed_four(&cluster, 1);
    (void)text_copy(cluster.members[0].name, NAME_SIZE, "b");
    (void)text_copy(cluster.members[1].name, NAME_SIZE, "a");
    CU_ASSERT_EQUAL(take(import_of(whole)), APPLY_OK);
    manifest_of_cluster(&cluster, &manifest);
    buf_init(&text, MANIFEST_BYTES_MAX);
    manifest_write(&manifest, &text);
    buf_put_u8(&text, 0);
    CU_ASSERT_STRING_EQUAL((const char *)text.bytes, whole);
}

static void a_wrong_line_is_refused(void)
{
    static const char *const lines[] = {
        "work_mem = 1MB\n",
        "node_name = a\n",
        "voters_max = 7\nvoters_max = 5\n",
        "postgresql.jit = on\npostgresql.JIT = off\n",
        "postgresql.jit = 'a\\nb'\n",
        "format_max = 99\n",
        "hba = ''\n",
        "member = 'a'\n",
        "member = 'a priority high'\n",
        "member = 'a address 10.0.0.1:7654'\n",
        "member = 'a priority 1'\nmember = 'a priority 2'\n",
        END,
    };

    for (size_t i = 0; i < ARRAY_LEN(lines); i++)
        CU_ASSERT_EQUAL(read_text(text_of("%s" END, lines[i]).text), -(int)ERR_CONFIG);
}

static void add_difference(void *context, char sign, const char *line, size_t length)
{
    text_add(context, TEXT_SIZE, " ", "%c%.*s", sign, (int)length, line);
}

static void a_comparison_names_each_changed_line(void)
{
    static const struct {
        const char *before, *after, *told;
        uint32_t count;
    } rows[] = {
        { "a\n\nb\n", "a\nb\n", "", 0 },          { "a\nc\n", "a\nb\nc\n", "+b", 1 },
        { "a\nb\nc\n", "a\nc\n", "-b", 1 },       { "a\nb\nz\n", "a\nc\nz\n", "-b +c", 2 },
        { "a\nb\nz\n", "b\na\nz\n", "-a +a", 2 },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        char told[TEXT_SIZE] = "";
        CU_ASSERT_EQUAL(manifest_compare(rows[i].before, rows[i].after, add_difference, told), rows[i].count);
        CU_ASSERT_STRING_EQUAL(told, rows[i].told);
    }
}

static const struct unit_test tests[] = {
    { "an export is read back unchanged", an_export_is_read_back_unchanged },
    { "a wrong line is refused", a_wrong_line_is_refused },
    { "a comparison names each changed line", a_comparison_names_each_changed_line },
    { "every cut file is refused", every_cut_file_is_refused },
    { "a change in between refuses all of it", a_change_in_between_refuses_all_of_it },
    { "a value that is given back waits for the file", a_value_that_is_given_back_waits_for_the_file },
    { "a new rule goes behind many imported ones", a_new_rule_goes_behind_many_imported_ones },
};
const struct unit_suite suite_manifest = UNIT_SUITE("manifest", tests);
