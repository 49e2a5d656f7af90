/* test_identity_file.c - a member keeps its identity whatever raftmgr.conf says, and may still move. */
#include "pg/files/identity_file.h"

#include <sys/stat.h>

#include "base/path.h"
#include "base/state_file.h"
#include "base/text.h"
#include "unit.h"

static struct settings settings;
static char directory[PATH_SIZE];
static char told[1024];

static void put(const char *name, const char *value)
{
    CU_ASSERT_EQUAL(settings_put(&settings, settings_find(name), value, NULL), 0);
}

static void put_file(const char *name, const char *lines)
{
    CU_ASSERT_EQUAL(state_file_write(path_of("%s/%s", directory, name).text, lines, NULL, NULL), 0);
}

static void begin(const char *name)
{
    (void)unit_path(directory, sizeof directory, name);
    CU_ASSERT_EQUAL_FATAL(mkdir(directory, 0700), 0);
    settings_init(&settings);
    put("state_directory", directory);
    put("node_id", "12");
    put("node_name", "db2");
    put("peer_advertise", "db2:7654");
    put("conninfo", "host=db2");
    put("data_directory", "/data");
    put_file("member", "cluster a1\nraft_id 2\nremoved 0\n");
    put_file("addresses", "1 1 0 203.0.113.1:7654\n2 1 0 db2:7654\n");
    CU_ASSERT_EQUAL(identity_file_write(&settings, 0xa1, 2, NULL), 1);
}

static void note(void *ctx, const char *name, const char *written, const char *kept)
{
    (void)ctx;
    text_add(told, sizeof told, ", ", "%s %s>%s", name, written, kept);
}

static const char *apply(void)
{
    told[0] = '\0';
    identity_file_apply(&settings, note, NULL);
    return told;
}

static void the_recorded_identity_wins(void)
{
    begin("identity-wins");
    CU_ASSERT_STRING_EQUAL(apply(), "");
    CU_ASSERT_EQUAL(identity_file_write(&settings, 0xa1, 2, NULL), 0);
    put("node_id", "1");
    put("node_name", "db1");
    CU_ASSERT_STRING_EQUAL(apply(), "node_id 1>12, node_name db1>db2");
    CU_ASSERT(settings.node_id == 12 && strcmp(settings.node_name, "db2") == 0);
    put("node_kind", "witness");
    put("data_directory", "");
    CU_ASSERT_STRING_EQUAL(apply(), "node_kind witness>data, data_directory >/data");
}

static void only_a_copied_file_loses_its_addresses(void)
{
    begin("identity-moves");
    put("peer_advertise", "203.0.113.1:7654");
    put("conninfo", "host=db1");
    CU_ASSERT_STRING_EQUAL(apply(), "");
    put("node_id", "1");
    CU_ASSERT_STRING_EQUAL(apply(),
                           "node_id 1>12, peer_advertise 203.0.113.1:7654>db2:7654, conninfo host=db1>host=db2");
}

static void another_id_at_a_new_address_is_a_new_node(void)
{
    begin("identity-image");
    put("peer_advertise", "b1:7654");
    put("node_name", "db7");
    CU_ASSERT_STRING_EQUAL(apply(), "node_name db7>db2");
    put("node_id", "7");
    put("node_name", "db7");
    CU_ASSERT(apply()[0] == '\0' && settings.node_id == 7);
}

/* The recorded member has `kept`, and raftmgr.conf is that of a member with `written`. Returns the ID that applies. */
static int32_t apply_file_of_other(const char *name, const char *setting, const char *kept, const char *written)
{
    begin(name);
    put("peer_advertise", "203.0.113.2:7654");
    put(setting, kept);
    CU_ASSERT_EQUAL(identity_file_write(&settings, 0xa1, 2, NULL), 1);
    put("node_id", "1");
    put("peer_advertise", "203.0.113.1:7654");
    put(setting, written);
    put_file("addresses", text_of("1 1 0 %s\n", settings.peer_advertise).text);
    (void)apply();
    return settings.node_id;
}

static void a_replacement_has_the_written_address_alone(void)
{
    CU_ASSERT_EQUAL(apply_file_of_other("replaced", "peer_advertise", "203.0.113.2:7654", "127.0.0.1:7654"), 1);
    CU_ASSERT_EQUAL(apply_file_of_other("by-name", "peer_advertise", "[2001:db8::2]:7654", "localhost:7654"), 1);
    CU_ASSERT_EQUAL(apply_file_of_other("behind-nat", "peer_listen", "198.51.100.2:7654", "127.0.0.1:7654"), 1);
    CU_ASSERT_EQUAL(apply_file_of_other("copied-file", "peer_advertise", "127.0.0.1:7654", "203.0.113.1:7654"), 12);
    CU_ASSERT_EQUAL(apply_file_of_other("has-both", "peer_advertise", "127.0.0.1:7654", "127.0.0.1:7655"), 12);
    CU_ASSERT_EQUAL(apply_file_of_other("has-neither", "peer_advertise", "203.0.113.2:7654", "203.0.113.1:7654"), 12);
    CU_ASSERT_EQUAL(apply_file_of_other("wildcard", "peer_listen", "0.0.0.0:7654", "127.0.0.1:7654"), 12);
}

static void the_record_ends_with_the_membership(void)
{
    static const char *const members[] = { "cluster a1\nraft_id 2\nremoved 1\n", "cluster a1\nraft_id 3\nremoved 0\n",
                                           "cluster a2\nraft_id 2\nremoved 0\n" };

    begin("identity-ends");
    put("node_id", "4");
    for (size_t i = 0; i < ARRAY_LEN(members); i++) {
        put_file("member", members[i]);
        CU_ASSERT(apply()[0] == '\0' && settings.node_id == 4);
    }
}

static const struct unit_test tests[] = {
    { "the recorded identity overrides raftmgr.conf", the_recorded_identity_wins },
    { "a member may move, but takes no address from another member's file", only_a_copied_file_loses_its_addresses },
    { "another ID at a new address is a new node", another_id_at_a_new_address_is_a_new_node },
    { "a host with only the written address is a replacement", a_replacement_has_the_written_address_alone },
    { "the record ends with the membership", the_record_ends_with_the_membership },
};
const struct unit_suite suite_identity_file = UNIT_SUITE("identity_file", tests);
