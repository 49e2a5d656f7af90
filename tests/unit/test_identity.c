/*
 * test_identity.c - facts that a node must not forget, after repeated starts, lost and damaged files, and with a copied
 * data directory.
 */
#include "daemon/membership/identity.h"

#include "base/file.h"
#include "unit.h"

#include <sys/stat.h>
#include <unistd.h>

#define NODE 2
#define CLUSTER 0xfeedbeef12345678u

static struct settings settings;
static struct identity node;

/* The same host after another start: only its files are left. */
static int start_node(const char *name, struct err *err)
{
    if (node.lock_fd > 0)
        (void)close(node.lock_fd);
    memset(&node, 0, sizeof node);
    node.settings = &settings;
    node.config_path = "raftmgr.conf";
    settings.node_id = NODE;
    (void)unit_path(settings.state_directory, sizeof settings.state_directory, name);
    (void)unit_path(settings.data_directory, sizeof settings.data_directory, name);
    return identity_open(&node, err);
}

static void write_file(const char *name, const char *text)
{
    char path[PATH_SIZE + 16];

    (void)snprintf(path, sizeof path, "%s/%s", settings.state_directory, name);
    FILE *file = fopen(path, "w");
    CU_ASSERT_PTR_NOT_NULL_FATAL(file);
    (void)fputs(text, file);
    (void)fclose(file);
}

static void remove_file(const char *name)
{
    char path[PATH_SIZE + 16];

    (void)snprintf(path, sizeof path, "%s/%s", settings.state_directory, name);
    (void)unlink(path);
}

static void become_member(void)
{
    struct identity identity = node;
    struct err err = { 0 };

    identity.cluster_id = CLUSTER;
    identity.raft_id = 0x1f;
    identity.epoch = 3;
    identity.system_identifier = 7301234567890123456u;
    identity.founder = true;
    identity.raft_election_timeout_ms = 700;
    identity.raft_heartbeat_ms = 70;
    CU_ASSERT_EQUAL(identity_save(&node, &identity, &err), 0);
}

static void end_node(void)
{
    (void)close(node.lock_fd);
    node.lock_fd = -1;
}

static void counts_every_start(void)
{
    struct err err = { 0 };

    for (uint64_t expected = 1; expected <= 20; expected++) {
        CU_ASSERT_EQUAL_FATAL(start_node("counted", &err), 0);
        CU_ASSERT_EQUAL(node.start_no, expected);
        CU_ASSERT_EQUAL(node.raft_id, 0);
    }
    end_node();
}

static void remembers_its_identity(void)
{
    struct err err = { 0 };

    CU_ASSERT_EQUAL_FATAL(start_node("member", &err), 0);
    become_member();
    CU_ASSERT_EQUAL(node.cluster_id, CLUSTER);
    CU_ASSERT_EQUAL_FATAL(start_node("member", &err), 0);
    CU_ASSERT(node.cluster_id == CLUSTER && node.raft_id == 0x1f && node.epoch == 3);
    CU_ASSERT_EQUAL(node.system_identifier, 7301234567890123456u);
    CU_ASSERT(node.founder && !node.begun);
    CU_ASSERT(node.raft_election_timeout_ms == 700 && node.raft_heartbeat_ms == 70);
    CU_ASSERT_EQUAL(node.start_no, 2);
    end_node();
}

static void one_daemon_a_state_directory(void)
{
    struct identity other = { .settings = &settings };
    struct err err = { 0 };

    CU_ASSERT_EQUAL_FATAL(start_node("locked", &err), 0);
    CU_ASSERT_EQUAL(identity_open(&other, &err), -(int)ERR_REFUSED);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "another raftmgrd"));
    (void)close(other.lock_fd);
    end_node();
    CU_ASSERT_EQUAL(start_node("locked", &err), 0);
    CU_ASSERT_EQUAL(node.start_no, 2); /* the one that was refused counted nothing */
    end_node();
}

static void a_lost_counter_is_no_new_beginning(void)
{
    static const char *const damaged[] = {
        "",          "start\n",   "start \n", "start -1\n", "start 1", "start 0x7\n", "start 11111111111111111\n",
        "begin 3\n", "start 3 \n"
    };
    struct err err = { 0 };

    CU_ASSERT_EQUAL_FATAL(start_node("counter", &err), 0);
    become_member();
    remove_file("start");
    CU_ASSERT_EQUAL(start_node("counter", &err), -(int)ERR_CORRUPT);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "register --force"));
    for (size_t i = 0; i < ARRAY_LEN(damaged); i++) {
        write_file("start", damaged[i]);
        CU_ASSERT_EQUAL(start_node("counter", &err), -(int)ERR_CORRUPT);
    }
    write_file("start", "start ff\n");
    CU_ASSERT_EQUAL_FATAL(start_node("counter", &err), 0);
    CU_ASSERT_EQUAL(node.start_no, 0x100);
    end_node();
}

static void a_damaged_member_file_is_no_new_member(void)
{
    static const char *const damaged[] = {
        "",
        "cluster 5\n",
        "cluster 5\nraft_id 1\nepoch 0\nsystem 9\nfounder 0\nbegun ",
        "cluster 5\nraft_id 1\nepoch 0\nsystem 9\nfounder 0\nbegun 1",
        "cluster 0\nraft_id 1\nepoch 0\nsystem 9\nfounder 0\nbegun 1\n",
        "cluster 5\nraft_id 0\nepoch 0\nsystem 9\nfounder 0\nbegun 1\n",
        "cluster 5\nraft_id 1\nepoch 100000000\nsystem 9\nfounder 0\nbegun 1\n",
        "cluster 5\nraft_id z\nepoch 0\nsystem 9\nfounder 0\nbegun 1\n",
    };
    struct err err = { 0 };

    CU_ASSERT_EQUAL_FATAL(start_node("damaged", &err), 0);
    for (size_t i = 0; i < ARRAY_LEN(damaged); i++) {
        write_file("member", damaged[i]);
        CU_ASSERT_EQUAL(start_node("damaged", &err), -(int)ERR_CORRUPT);
        CU_ASSERT_EQUAL(node.raft_id, 0);
    }
    write_file("member", "cluster 5\nraft_id 1\nepoch 0\nsystem 9\nfounder 0\nbegun 1\n");
    CU_ASSERT_EQUAL_FATAL(start_node("damaged", &err), 0);
    CU_ASSERT(node.raft_id == 1 && node.begun);
    CU_ASSERT_EQUAL(node.raft_election_timeout_ms, 0); /* a file without: the configuration's count */
    end_node();
}

static void a_lost_member_file_beside_a_log_is_reported(void)
{
    char path[PATH_SIZE + 16];
    struct err err = { 0 };

    CU_ASSERT_EQUAL_FATAL(start_node("lost", &err), 0);
    (void)snprintf(path, sizeof path, "%s/raft", settings.state_directory);
    CU_ASSERT_EQUAL(mkdir(path, 0700), 0);
    CU_ASSERT_EQUAL(start_node("lost", &err), 0); /* an empty one says nothing */
    write_file("raft/open-1", "");
    CU_ASSERT_EQUAL(start_node("lost", &err), 0); /* nor does one that a member made and never wrote to */
    write_file("raft/open-1", "12345678");
    CU_ASSERT_EQUAL(start_node("lost", &err), -(int)ERR_CORRUPT);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "register --force"));
    end_node();
}

static void a_failed_write_changes_nothing(void)
{
    char path[PATH_SIZE + 32];
    struct err err = { 0 };

    CU_ASSERT_EQUAL_FATAL(start_node("unwritable", &err), 0);
    (void)snprintf(path, sizeof path, "%s/member.raftmgr-new", settings.state_directory);
    CU_ASSERT_EQUAL(mkdir(path, 0700), 0); /* nothing can be written where this lies, by root neither */
    struct identity identity = { .settings = &settings, .cluster_id = 5, .raft_id = 1 };
    CU_ASSERT(identity_save(&node, &identity, &err) < 0);
    CU_ASSERT_EQUAL(node.cluster_id, 0);
    (void)snprintf(path, sizeof path, "%s/start.raftmgr-new", settings.state_directory);
    CU_ASSERT_EQUAL(mkdir(path, 0700), 0);
    CU_ASSERT(start_node("unwritable", &err) < 0);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "could not write the number of this start"));
    end_node();
}

static void the_data_directory_names_its_member(void)
{
    struct directory_id directory = { 77 };
    uint64_t cluster_id = 1;
    struct err err = { 0 };

    CU_ASSERT_EQUAL_FATAL(start_node("data", &err), 0);
    CU_ASSERT_EQUAL(identity_read_directory(&node, &cluster_id, &directory, &err), 0);
    CU_ASSERT(cluster_id == 0 && directory.no == 0);
    become_member();
    CU_ASSERT_EQUAL(identity_save_directory(&node, (struct directory_id){ 0xabc }, &err), 0);
    CU_ASSERT_EQUAL(identity_read_directory(&node, &cluster_id, &directory, &err), 0);
    CU_ASSERT(cluster_id == CLUSTER && directory.no == 0xabc);
    settings.node_id = NODE + 1; /* a copy of it on another node: the cluster's, but no member's directory */
    CU_ASSERT_EQUAL(identity_read_directory(&node, &cluster_id, &directory, &err), 0);
    CU_ASSERT(cluster_id == CLUSTER && directory.no == 0);
    node.settings = &settings;
    node.config_path = "raftmgr.conf";
    settings.node_id = NODE;
    write_file("raftmgr.id", "cluster 5\nnode 2\ndirectory ab"); /* cut off: not directory 0xab */
    CU_ASSERT_EQUAL(identity_read_directory(&node, &cluster_id, &directory, &err), 0);
    CU_ASSERT(cluster_id == 5 && directory.no == 0);
    CU_ASSERT_EQUAL(identity_save_directory(&node, (struct directory_id){ 0 }, &err), 0);
    CU_ASSERT_EQUAL(identity_save_directory(&node, (struct directory_id){ 0 }, &err), 0);
    CU_ASSERT_EQUAL(identity_read_directory(&node, &cluster_id, &directory, &err), 0);
    CU_ASSERT(cluster_id == 0 && directory.no == 0);
    end_node();
}

static void a_data_directory_that_is_gone_has_no_identity(void)
{
    char nowhere[PATH_SIZE + 16];
    struct err err = { 0 };

    CU_ASSERT_EQUAL_FATAL(start_node("identity", &err), 0);
    become_member();
    (void)snprintf(nowhere, sizeof nowhere, "%s/nowhere", settings.state_directory);
    (void)text_copy(settings.data_directory, PATH_SIZE, nowhere);
    CU_ASSERT_EQUAL(identity_save_directory(&node, (struct directory_id){ 0 }, &err), 0);
    CU_ASSERT_EQUAL(symlink("gone", nowhere), 0); /* its target has been moved away for a clone */
    CU_ASSERT_EQUAL(identity_save_directory(&node, (struct directory_id){ 0 }, &err), 0);
    (void)unlink(nowhere);
    end_node();
}

static bool file_has(const char *name, const char *part)
{
    char path[PATH_SIZE + 16];
    AUTO(buf) text = { 0 };

    (void)snprintf(path, sizeof path, "%s/%s", settings.state_directory, name);
    return file_read_text(path, 4096, &text, NULL) == 0 && strstr((const char *)text.bytes, part);
}

static void unknown_lines_survive(void)
{
    struct err err = { 0 };

    CU_ASSERT_EQUAL(start_node("unknown", &err), 0);
    write_file("member", "cluster 5\nraft_id 2\nepoch 0\nsystem 7\nfounder 0\nbegun 1\nkey x\n");
    write_file("start", "start 4\nboot y\n");
    write_file("raftmgr.id", "cluster 5\nnode 2\ndirectory ab\nvolume z\n");
    CU_ASSERT_EQUAL(start_node("unknown", &err), 0);
    become_member();
    CU_ASSERT_EQUAL(identity_save_directory(&node, (struct directory_id){ 7 }, &err), 0);
    CU_ASSERT_TRUE(file_has("member", "\nkey x\n") && file_has("start", "start 5\nboot y\n"));
    CU_ASSERT_TRUE(file_has("raftmgr.id", "directory 7\nlabel 0\nvolume z\n"));
    /* Not those that came with a copy of another node. */
    write_file("raftmgr.id", "cluster 5\nnode 3\ndirectory ab\nvolume z\n# version 2\n");
    CU_ASSERT_EQUAL(identity_save_directory(&node, (struct directory_id){ 7 }, &err), 0);
    CU_ASSERT_FALSE(file_has("raftmgr.id", "volume"));
    end_node();
}

static void a_newer_file_refuses_the_start(void)
{
    static const char *const names[] = { "member", "start", "addresses", "unfinished", "clone-places", "post_promote" };
    struct err err = { 0 };

    CU_ASSERT_EQUAL(start_node("newer", &err), 0);
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        write_file(names[i], "# version 2\n");
        CU_ASSERT_EQUAL(start_node("newer", &err), -ERR_STALE);
        CU_ASSERT(strstr(err.text, "this program is older") && strstr(err.text, names[i]));
        remove_file(names[i]);
    }
    end_node();
}

static const struct unit_test tests[] = {
    { "counts every start", counts_every_start },
    { "remembers its identity", remembers_its_identity },
    { "unknown lines survive a save", unknown_lines_survive },
    { "a newer file refuses the start", a_newer_file_refuses_the_start },
    { "one daemon a state directory", one_daemon_a_state_directory },
    { "a lost or damaged counter is no new beginning", a_lost_counter_is_no_new_beginning },
    { "a damaged member file is no new member", a_damaged_member_file_is_no_new_member },
    { "a lost member file beside a log is reported", a_lost_member_file_beside_a_log_is_reported },
    { "a failed write changes nothing", a_failed_write_changes_nothing },
    { "the data directory names its member", the_data_directory_names_its_member },
    { "a data directory that is gone has no identity", a_data_directory_that_is_gone_has_no_identity },
};
const struct unit_suite suite_identity = UNIT_SUITE("identity", tests);
