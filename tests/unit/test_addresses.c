/*
 * test_addresses.c - where the other members are reached: after their restart with another address, after this daemon's
 * own restart, and while an old state is applied again.
 */
#include "daemon/membership/addresses.h"

#include "agreed_epoch.h"
#include "agreed_steps.h"

#include <sys/stat.h>
#include <unistd.h>

static char directory[PATH_SIZE];
static struct cluster cluster;
static struct addresses addresses;

static void begin(const char *name)
{
    (void)unit_path(directory, sizeof directory, name);
    CU_ASSERT_EQUAL(mkdir(directory, 0700), 0);
    agreed_four(&cluster, 0);
    addresses = (struct addresses){ .directory = directory };
    addresses_open(&addresses);
    CU_ASSERT_EQUAL(addresses.count, 0);
    addresses_agreed(&addresses, &cluster);
}

static bool greet(int32_t node_id, uint64_t start_no, const char *address)
{
    struct net_hello hello = { .kind = NET_RAFT, .start_no = start_no };

    hello.raft_id = cluster_member(&cluster, node_id)->raft_id;
    (void)text_copy(hello.address, sizeof hello.address, address);
    return addresses_greeted(&addresses, &hello);
}

static const char *address_of(int32_t node_id)
{
    return addresses_find(&addresses, cluster.epoch, cluster_member(&cluster, node_id)->raft_id, "none");
}

static void a_new_address_counts_before_its_hello(void)
{
    begin("moved");
    CU_ASSERT_STRING_EQUAL(address_of(B), "10.0.0.2:7654");
    CU_ASSERT_FALSE(greet(B, 1, "old:1")); /* of the start that the log knows */
    CU_ASSERT_FALSE(greet(B, 2, ""));
    CU_ASSERT_FALSE(greet(B, 2, "two\nlines"));
    CU_ASSERT_TRUE(greet(B, 3, "new:1"));
    CU_ASSERT_FALSE(greet(B, 2, "old:1")); /* late */
    ACCEPTED(&cluster, agreed_hello(&cluster, C, 2));
    addresses_agreed(&addresses, &cluster);
    CU_ASSERT_STRING_EQUAL(address_of(B), "new:1");
    ACCEPTED(&cluster, agreed_hello(&cluster, B, 4));
    addresses_agreed(&addresses, &cluster);
    CU_ASSERT_STRING_EQUAL(address_of(B), "10.0.0.2:7654");
    CU_ASSERT_STRING_EQUAL(addresses_find(&addresses, 0, 99, "none"), "none");
}

/* A restarted daemon begins with an old state, or with none. Its members' newest addresses are those in the file. */
static void the_file_outlives_the_daemon(void)
{
    struct cluster old;

    begin("kept");
    old = cluster;
    CU_ASSERT_TRUE(greet(B, 2, "new:1"));
    CU_ASSERT_TRUE(greet(W, 2, "[::1]:7654"));
    addresses = (struct addresses){ .directory = directory };
    addresses_open(&addresses);
    CU_ASSERT_EQUAL(addresses.count, 4);
    CU_ASSERT_STRING_EQUAL(address_of(B), "new:1");
    CU_ASSERT_TRUE(greet(B, 3, "newer:1")); /* before the agreed state is known */
    addresses_agreed(&addresses, &old);
    CU_ASSERT_STRING_EQUAL(address_of(B), "newer:1");
    CU_ASSERT_STRING_EQUAL(address_of(W), "[::1]:7654");
    CU_ASSERT_STRING_EQUAL(address_of(C), "10.0.0.3:7654");
}

static const char *number_of(int32_t node_id)
{
    for (uint32_t i = 0; i < addresses.count; i++)
        if (addresses.known[i].raft_id == cluster_member(&cluster, node_id)->raft_id)
            return addresses.known[i].number;
    return "none";
}

/* A file without numbers is as good as before. */
static void the_file_has_the_numbers_of_names(void)
{
    begin("numbers");
    CU_ASSERT_TRUE(greet(B, 2, "b.example:7654"));
    addresses_reached(&addresses, "b.example:7654", "10.0.0.2:7654");
    addresses_reached(&addresses, "10.0.0.3:7654", "10.0.0.3:7654");
    addresses_reached(&addresses, "other.example:1", "10.0.0.4:1");
    ACCEPTED(&cluster, agreed_hello(&cluster, C, 2));
    addresses_agreed(&addresses, &cluster);
    addresses = (struct addresses){ .directory = directory };
    addresses_open(&addresses);
    CU_ASSERT_EQUAL(addresses.count, 4);
    CU_ASSERT_STRING_EQUAL(address_of(B), "b.example:7654");
    CU_ASSERT_STRING_EQUAL(number_of(B), "10.0.0.2:7654");
    CU_ASSERT_STRING_EQUAL(address_of(C), "10.0.0.3:7654");
    CU_ASSERT_STRING_EQUAL(number_of(C), "");
    CU_ASSERT_TRUE(greet(B, 3, "moved.example:7654"));
    CU_ASSERT_STRING_EQUAL(number_of(B), "");
}

/* `join` may be empty, or name a host that was lost. After its removal a node still knows which members to ask. */
static void a_removed_node_knows_whom_to_ask(void)
{
    char join[48] = "";

    begin("removed");
    addresses_append_others(&addresses, 0, cluster_member(&cluster, A)->raft_id, "moved:7654", join, sizeof join);
    CU_ASSERT_STRING_EQUAL(join, "10.0.0.2:7654,10.0.0.3:7654,10.0.0.9:7654");
    (void)text_copy(join, sizeof join, "10.0.0.3:7654");
    addresses_append_others(&addresses, 0, 0, "10.0.0.1:7654", join, sizeof join); /* it has lost its log */
    CU_ASSERT_STRING_EQUAL(join, "10.0.0.3:7654,10.0.0.2:7654,10.0.0.9:7654");
    (void)text_copy(join, sizeof join, "lost:7654");
    addresses_append_others(&addresses, 0, cluster_member(&cluster, A)->raft_id, "", join, 41);
    CU_ASSERT_STRING_EQUAL(join, "lost:7654,10.0.0.2:7654,10.0.0.3:7654");
    addresses_forget(&addresses);
    addresses_open(&addresses);
    CU_ASSERT_EQUAL(addresses.count, 0);
}

/* A node that goes on alone calls those that it left behind, also after a restart, until they have joined again. */
static void members_of_an_older_epoch_stay_known(void)
{
    begin("left-behind");
    uint64_t left = cluster_member(&cluster, C)->raft_id;
    ACCEPTED(&cluster, agreed_begin_anew(&cluster, B, epoch_next(0, 7)));
    addresses_agreed(&addresses, &cluster);
    CU_ASSERT_EQUAL(addresses.count, 4);
    addresses = (struct addresses){ .directory = directory };
    addresses_open(&addresses);
    addresses_agreed(&addresses, &cluster);
    CU_ASSERT_EQUAL(addresses.count, 4);
    CU_ASSERT_STRING_EQUAL(addresses_find(&addresses, 0, left, "none"), "10.0.0.3:7654");
    cluster.members[1] = cluster.members[0];
    cluster.members[1].raft_id = 777;
    (void)text_copy(cluster.members[1].address, ADDRESS_SIZE, "10.0.0.3:7654");
    cluster.member_count = 2;
    addresses_agreed(&addresses, &cluster);
    CU_ASSERT_EQUAL(addresses.count, 4);
    CU_ASSERT_STRING_EQUAL(addresses_find(&addresses, 0, left, "none"), "none");
    /* An ordinary removal. */
    cluster.member_count = 1;
    addresses_agreed(&addresses, &cluster);
    CU_ASSERT_EQUAL(addresses.count, 3);
}

/* This member is asked to call back, and the answer says that the cluster has gone on without it. */
static void a_caller_of_a_newer_epoch_is_called_back(void)
{
    struct net_hello hello = { .kind = NET_PEER, .start_no = 3, .epoch = epoch_next(0, 7) };

    begin("met");
    hello.raft_id = cluster_member(&cluster, B)->raft_id; /* another node got the same number there */
    CU_ASSERT_FALSE(addresses_met(&addresses, &hello));
    (void)text_copy(hello.address, sizeof hello.address, "other:1");
    CU_ASSERT_TRUE(addresses_met(&addresses, &hello));
    CU_ASSERT_FALSE(addresses_met(&addresses, &hello));
    addresses_agreed(&addresses, &cluster);
    CU_ASSERT_STRING_EQUAL(addresses_find(&addresses, hello.epoch, hello.raft_id, "none"), "other:1");
    CU_ASSERT_STRING_EQUAL(address_of(B), "10.0.0.2:7654");
    for (int i = 0; i <= ADDRESSES_MAX; i++) {
        (void)snprintf(hello.address, sizeof hello.address, "other:%d", i);
        (void)addresses_met(&addresses, &hello);
    }
    CU_ASSERT_EQUAL(addresses.count, ADDRESSES_MAX);
}

/* Its new cluster gives out the raft ids of the old one again. The old one may go on, and has to be called. */
static void a_node_that_joins_another_epoch_calls_the_old_one(void)
{
    begin("changed-sides");
    struct cluster joined = cluster;
    joined.epoch = epoch_next(0, 7);
    joined.member_count = 2;
    (void)text_copy(joined.members[1].address, ADDRESS_SIZE, "10.0.0.5:7654");
    CU_ASSERT_TRUE(greet(B, 9, "new:1"));
    addresses_agreed(&addresses, &joined);
    uint64_t same = joined.members[1].raft_id;
    CU_ASSERT_STRING_EQUAL(addresses_find(&addresses, joined.epoch, same, "none"), "10.0.0.5:7654");
    CU_ASSERT_STRING_EQUAL(addresses_find(&addresses, 0, same, "none"), "new:1");
    CU_ASSERT_EQUAL(addresses.count, 2 + 3);
}

static const struct unit_test tests[] = {
    { "a new address counts before its HELLO", a_new_address_counts_before_its_hello },
    { "the file outlives the daemon", the_file_outlives_the_daemon },
    { "the file has the numbers of names", the_file_has_the_numbers_of_names },
    { "a removed node knows whom to ask", a_removed_node_knows_whom_to_ask },
    { "members of an older epoch stay known", members_of_an_older_epoch_stay_known },
    { "a caller of a newer epoch is called back", a_caller_of_a_newer_epoch_is_called_back },
    { "a node that joins another epoch calls the old one", a_node_that_joins_another_epoch_calls_the_old_one },
};
const struct unit_suite suite_addresses = UNIT_SUITE("addresses", tests);
