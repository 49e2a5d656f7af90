/* test_safeguards.c - an import keeps archiving and durability unless its file names them. */
#include "agreed_steps.h"
#include "base/path.h"
#include "core/settings/inheritance.h"
#include "core/settings/member_settings.h"
#include "core/settings/safeguards.h"

#define END "end = 'of settings'\n"
#define ARCHIVING "postgresql.archive_command = push\npostgresql.archive_mode = on\n"

static struct cluster cluster;
static struct manifest manifest;
static char told[TEXT_SIZE];

static void read_lines(const char *lines)
{
    const struct path text = text_of("%s" END, lines);

    manifest_begin(&manifest);
    CU_ASSERT_EQUAL_FATAL(ini_parse(text.text, strlen(text.text), "file", manifest_accept, &manifest, NULL), 0);
}

static void import_manifest(void)
{
    struct command command = agreed_by(&cluster, A, COMMAND_SETTINGS);

    CU_ASSERT_EQUAL_FATAL(manifest_to_command(&manifest, &cluster, &command.settings, NULL), 0);
    CU_ASSERT_NOT_EQUAL(cluster_apply(&cluster, &command, NULL), APPLY_REFUSED);
}

/* Makes a cluster with these settings, and names its second member "b". */
static void make_cluster(const char *lines)
{
    agreed_four(&cluster, 1);
    (void)text_copy(cluster.members[1].name, NAME_SIZE, "b");
    read_lines(lines);
    import_manifest();
}

static void tell(void *ctx, const char *name)
{
    (void)ctx;
    text_add(told, sizeof told, ", ", "%s", name);
}

static void an_import_keeps_what_protects_data(void)
{
    static const struct {
        const char *before, *file, *kept, *has, *lacks;
    } rows[] = {
        { "durability = strict\n", "", "durability", "durability = 'strict'", NULL },
        { "durability = strict\n", "durability = quorum\n", "", NULL, "durability" },
        { "durability = async\n", "", "", NULL, "durability" },
        { "synchronous_count = 2\n", "", "synchronous_count", "synchronous_count = '2'", NULL },
        { "maximum_lag_on_failover = 1kB\n", "", "maximum_lag_on_failover", "maximum_lag_on_failover", NULL },
        { "maximum_lag_on_failover = 1GB\n", "", "", NULL, "maximum_lag_on_failover" },
        { "synchronous_locations = other\nmember = 'b location south'\n", "",
          "synchronous_locations, the location of b", "b location south", NULL },
        { "synchronous_locations = other\nmember = 'b location south'\n", "member = 'b priority 7'\n",
          "synchronous_locations, the location of b", "b location south", NULL },
        { "synchronous_locations = other\nmember = 'b location south'\n", "member = 'b location east'\n",
          "synchronous_locations", "b location east", NULL },
        { "member = 'b location south'\n", "", "", NULL, "location" },
        { ARCHIVING, "", "postgresql.archive_command, postgresql.archive_mode", "archive_command = 'push'", NULL },
        { ARCHIVING, "postgresql.archive_mode = off\n", "", "archive_mode = 'off'", "archive_command" },
        { ARCHIVING, "postgresql.archive_command = ''\n", "postgresql.archive_mode", NULL, "push" },
        { ARCHIVING, "postgresql.archive_library = basic\n", "postgresql.archive_mode", NULL, "archive_command" },
        { "postgresql.archive_library = basic\n", "postgresql.archive_command = push\n", "", NULL, "archive_library" },
        { "postgresql.archive_library = basic\n", "postgresql.archive_command = ''\n", "postgresql.archive_library",
          "archive_library = 'basic'", NULL },
        { "postgresql.restore_command = get\n", "", "postgresql.restore_command", "restore_command = 'get'", NULL },
        { "postgresql.wal_sync_method = fsync\n", "", "postgresql.wal_sync_method", "wal_sync_method", NULL },
        { "postgresql.max_standby_archive_delay = 1\npostgresql.work_mem = 1MB\n", "", "", NULL, "postgresql." },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        AUTO(buf) exported = { 0 };
        make_cluster(rows[i].before);
        read_lines(rows[i].file);
        told[0] = '\0';
        safeguards_keep(&manifest, &cluster, tell, NULL);
        import_manifest();
        manifest_of_cluster(&cluster, &manifest);
        buf_init(&exported, MANIFEST_BYTES_MAX);
        manifest_write(&manifest, &exported);
        buf_put_u8(&exported, 0);
        const char *text = (const char *)exported.bytes;
        bool right = strcmp(told, rows[i].kept) == 0 && (!rows[i].has || strstr(text, rows[i].has)) &&
                     (!rows[i].lacks || !strstr(text, rows[i].lacks));
        if (!right)
            printf("row %zu kept \"%s\", and left:\n%s", i, told, text);
        CU_ASSERT(right);
    }
}

static void an_old_compatibility_is_only_cleared(void)
{
    static const char *const old_values[] = { "0.3", "0.3.0", "0.4", "0.4.0", "0.5" };
    static struct inheritance left;
    struct err err = { 0 };

    make_cluster("");
    for (size_t i = 0; i < ARRAY_LEN(old_values); i++) {
        const struct label line = label_of("compatibility = %s\n", old_values[i]);
        CU_ASSERT_EQUAL(settings_policy_set(&cluster.policy, "compatibility", old_values[i], NULL), -ERR_CONFIG);
        manifest_begin(&manifest);
        CU_ASSERT_EQUAL(ini_parse(line.text, strlen(line.text), "file", manifest_accept, &manifest, &err), -ERR_CONFIG);
        CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "adapt your scripts"));
    }
    cluster.policy.compatibility = COMPATIBILITY_0_3;
    inheritance_of_settings(&cluster, &left);
    CU_ASSERT_STRING_EQUAL(left.settings.text, "");
    read_lines("");
    safeguards_keep(&manifest, &cluster, tell, NULL);
    import_manifest();
    CU_ASSERT_EQUAL(cluster.policy.compatibility, COMPATIBILITY_0_3);
    read_lines("compatibility = 0.6\n");
    safeguards_keep(&manifest, &cluster, tell, NULL);
    import_manifest();
    CU_ASSERT_EQUAL(cluster.policy.compatibility, COMPATIBILITY_0_6);
}

static void a_new_cluster_inherits_only_what_was_set(void)
{
    static struct inheritance left;

    make_cluster("durability = strict\nmember = 'b priority 7'\nhttp_listen = 8008\npostgresql.work_mem = 1MB\n");
    inheritance_of_settings(&cluster, &left);
    CU_ASSERT_STRING_EQUAL(left.settings.text, "durability=strict\n");
    CU_ASSERT_STRING_EQUAL(left.members, "b priority 7\n");
    CU_ASSERT_STRING_EQUAL(left.common.http_listen, cluster.common.http_listen);
    CU_ASSERT_STRING_EQUAL(left.shared.text, "");
    for (int i = 0; i < INHERITED_MEMBERS_SIZE; i++)
        inheritance_add_member(&left, "b priority 7");
    CU_ASSERT_EQUAL(strlen(left.members) % strlen("b priority 7\n"), 0); /* no line is cut */
}

static const struct unit_test tests[] = {
    { "an import keeps what protects data", an_import_keeps_what_protects_data },
    { "an old compatibility can be cleared, but not chosen", an_old_compatibility_is_only_cleared },
    { "a new cluster inherits only what was set", a_new_cluster_inherits_only_what_was_set },
};
const struct unit_suite suite_safeguards = UNIT_SUITE("safeguards", tests);
