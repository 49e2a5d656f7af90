/* test_proxy.c - a proxy follows the highest token, closes only what cannot go on, and believes only its cluster. */
#include "cli/setup/proxy_users.h"
#include "core/epoch.h"
#include "core/proxy/hold.h"
#include "core/proxy/invitation.h"
#include "core/proxy/route.h"
#include "core/proxy/target.h"
#include "view/proxy_view.h"

#include "unit.h"

#define IP4(a, b, c, d) ((struct proxy_ip){ 4, { a, b, c, d } })
#define IP6(first, last) ((struct proxy_ip){ 16, { [0] = (first), [15] = (last) } })

static struct proxy_sight sight;

/* Node 1 is the primary, and 2 and 3 are standbys. */
static void begin(void)
{
    sight = (struct proxy_sight){
        .map = { .cluster_id = 7, .token = 5, .version = 50, .phase = PROXY_ACTIVE, .primary = 1, .member_count = 3 }
    };
    for (uint8_t i = 0; i < 3; i++) {
        sight.map.members[i] = (struct proxy_member){
            .node_id = i + 1, .raft_id = i + 1, .key = { { (uint8_t)(i + 1) } }, .server = "a:1"
        };
        sight.nodes[i].connectable = true;
        sight.nodes[i].claim.writes = i == 0 ? PROXY_WRITES_OPEN : PROXY_WRITES_CLOSED;
        sight.nodes[i].claim.reads = i == 0 ? PROXY_READS_NONE : PROXY_READS_OFFERED;
    }
    sight.map.raft_id_last = 4;
}

static bool ends(int32_t node_id, bool as_primary)
{
    return proxy_route_ends(&sight, (struct proxy_choice){ node_id, as_primary });
}

static void takes_the_highest_token(void)
{
    static struct proxy_map other;

    begin();
    other = sight.map;
    CU_ASSERT_TRUE(proxy_map_takes(&sight.map, &other));
    other.version = 49;
    CU_ASSERT_FALSE(proxy_map_takes(&sight.map, &other));
    other.token = epoch_token(1, 1);
    CU_ASSERT_TRUE(proxy_map_takes(&sight.map, &other));
    CU_ASSERT_FALSE(proxy_map_takes(&other, &sight.map));
    other.cluster_id = 8;
    CU_ASSERT_FALSE(proxy_map_takes(&sight.map, &other));
}

static void goes_back_only_with_the_cluster(void)
{
    static struct proxy_news news;

    begin();
    news = (struct proxy_news){ .lease_ms = 900, .teller = 2, .map = sight.map };
    news.map.token = 3;
    CU_ASSERT_FALSE(proxy_route_voids(&sight, &news)); /* it only reads its log */
    news.claim.writes = PROXY_WRITES_OPEN;
    CU_ASSERT_TRUE(proxy_route_voids(&sight, &news));
    sight.map.token = epoch_token(1, 1);
    CU_ASSERT_FALSE(proxy_route_voids(&sight, &news)); /* it was left behind, and still runs */
    sight.nodes[0].heard = true;
    CU_ASSERT_TRUE(proxy_route_voids(&sight, &news));
}

static void writes_wait_only_for_a_known_reason(void)
{
    begin();
    CU_ASSERT_EQUAL(proxy_route_write(&sight), 1);
    sight.nodes[0].claim = (struct proxy_claim){ 0 };
    sight.nodes[0].silent = true;
    CU_ASSERT_EQUAL(proxy_route_write(&sight), 1);
    CU_ASSERT_TRUE(proxy_route_is_sound(&sight));
    sight.nodes[1].claim.lost[sight.nodes[1].claim.lost_count++] = 1;
    CU_ASSERT_EQUAL(proxy_route_write(&sight), 1);
    CU_ASSERT_FALSE(proxy_route_is_sound(&sight) || ends(1, true));
    sight.nodes[1].claim.hold = 9; /* of a former primary */
    CU_ASSERT_EQUAL(proxy_route_write(&sight), 1);
    sight.nodes[0].claim.hold = 9;
    CU_ASSERT_EQUAL(proxy_route_write(&sight), 0);
    sight.draining = true;
    CU_ASSERT_EQUAL(proxy_route_write(&sight), 1);
    sight.nodes[0].claim.writes = PROXY_WRITES_CLOSED;
    CU_ASSERT_EQUAL(proxy_route_write(&sight), 0);
}

static void writes_wait_after_the_lease(void)
{
    begin();
    CU_ASSERT_EQUAL(proxy_route_lapsed_ms(0, 9000), 0);
    CU_ASSERT_EQUAL(proxy_route_lapsed_ms(20000, 9000), 0); /* as in a planned restart of the daemon */
    sight.nodes[0].lapsed_ms = proxy_route_lapsed_ms(9500, 9000);
    sight.nodes[1].heard = sight.nodes[2].heard = true;
    CU_ASSERT_EQUAL(proxy_route_write(&sight), 1); /* its heartbeat is rarer than its renewals */
    sight.nodes[0].claim = (struct proxy_claim){ 0 };
    CU_ASSERT_EQUAL(proxy_route_write(&sight), 0);
    sight.nodes[0].lapsed_ms = 3000;
    sight.nodes[1].claim.lost[sight.nodes[1].claim.lost_count++] = 1;
    CU_ASSERT_EQUAL(proxy_route_write(&sight), 1); /* node 3 hears it */
    sight.nodes[2].heard = false;
    CU_ASSERT_EQUAL(proxy_route_write(&sight), 0);
    sight.nodes[1] = (struct proxy_node){ 0 };
    CU_ASSERT_EQUAL(proxy_route_write(&sight), 1);
}

static void only_a_successor_ends_sessions(void)
{
    begin();
    sight.map.phase = PROXY_CHANGING;
    CU_ASSERT_EQUAL(proxy_route_write(&sight), 0);
    CU_ASSERT_FALSE(ends(1, true) || proxy_route_stands(&sight, (struct proxy_choice){ 1, true }));
    sight.map.primary = 2;
    sight.nodes[1].claim.reads = PROXY_READS_BARRED;
    CU_ASSERT_TRUE(ends(1, true));
    CU_ASSERT_FALSE(ends(2, false) || ends(3, false));
    sight.map.phase = PROXY_INVITED;
    CU_ASSERT_FALSE(ends(1, true) || ends(9, false));
}

static void a_standby_loses_its_sessions(void)
{
    begin();
    sight.nodes[1].claim.reads = PROXY_READS_BEHIND;
    CU_ASSERT_FALSE(ends(2, false));
    sight.nodes[1].claim.reads = PROXY_READS_BARRED;
    CU_ASSERT_TRUE(ends(2, false));
    sight.nodes[1].claim = (struct proxy_claim){ 0 };
    sight.nodes[1].silent = true;
    CU_ASSERT_FALSE(ends(2, false)); /* only the proxy misses it */
    sight.nodes[0].claim.lost[sight.nodes[0].claim.lost_count++] = 2;
    CU_ASSERT_TRUE(ends(2, false));
    sight.nodes[1].silent = false;
    CU_ASSERT_FALSE(ends(2, false)); /* only its daemon is down */
    CU_ASSERT_TRUE(ends(9, false));
}

static void reads_are_spread(void)
{
    begin();
    CU_ASSERT_NOT_EQUAL(proxy_route_read(&sight, 0, 0).node_id, proxy_route_read(&sight, 0, 1).node_id);
    for (uint32_t turn = 0; turn < 100; turn++)
        sight.nodes[proxy_route_read(&sight, 2, turn).node_id - 1].readers++;
    CU_ASSERT(sight.nodes[0].readers == 0 && sight.nodes[1].readers == 51 && sight.nodes[2].readers == 49);
    sight.nodes[2].connectable = false;
    CU_ASSERT_EQUAL(proxy_route_read(&sight, 3, 0).node_id, 2);
    sight.nodes[1].claim.reads = PROXY_READS_BEHIND;
    CU_ASSERT(proxy_route_read(&sight, 2, 0).node_id == 1 && proxy_route_read(&sight, 2, 0).as_primary);
    sight.map.phase = PROXY_FOLLOWING;
    sight.map.primary = 0;
    CU_ASSERT(proxy_route_read(&sight, 0, 0).node_id == 2 && proxy_route_write(&sight) == 0);
}

static bool is_signed(const struct key_chain *chain, uint32_t index)
{
    (void)chain;
    return index > 0;
}

static bool has_name(void *certificate, const char *name)
{
    return strcmp(certificate, name) == 0;
}

static void believes_only_members(void)
{
    static const struct key_checks checks = { is_signed, has_name };
    static struct key_proof proof;

    begin();
    proof = (struct key_proof){ .key = { { 2 } } };
    CU_ASSERT_TRUE(proxy_believes(&sight.map, &proof, &checks));
    proof = (struct key_proof){ .key = { { 9 } }, .secret = true };
    sight.map.members[2].key = (struct key){ { 0 } };
    CU_ASSERT_FALSE(proxy_believes(&sight.map, &proof, &checks));
    proof.chain = (struct key_chain){ 7, 2, { { .key = { { 1 } } }, { .raft_id = 5, .key = { { 9 } } } } };
    CU_ASSERT_TRUE(proxy_believes(&sight.map, &proof, &checks));
    proof.chain.links[1].raft_id = 4; /* it was removed, or is not trusted */
    CU_ASSERT_FALSE(proxy_believes(&sight.map, &proof, &checks));

    for (size_t i = 0; i < 3; i++) {
        sight.map.members[i].named = true;
        (void)snprintf(sight.map.members[i].name, NAME_SIZE, "db%zu", i + 1);
    }
    sight.map.authorities[sight.map.authority_count++] = (struct key){ { 4 } };
    proof = (struct key_proof){ .certificate = "db2", .authority = { { 4 } } };
    CU_ASSERT_TRUE(proxy_believes(&sight.map, &proof, &checks));
    proof.authority.bytes[0] = 5;
    CU_ASSERT_FALSE(proxy_believes(&sight.map, &proof, &checks));
    proof = (struct key_proof){ .certificate = "db9", .authority = { { 4 } } };
    CU_ASSERT_FALSE(proxy_believes(&sight.map, &proof, &checks));
}

static void invitation_has_room_and_a_checksum(void)
{
    static struct proxy_map read;
    AUTO(buf) scratch = { .max = PROXY_NEWS_BYTES_MAX };
    char word[PROXY_INVITATION_SIZE];
    struct err err;

    begin();
    sight.map.member_count = MEMBERS_MAX;
    sight.map.authority_count = PROXY_AUTHORITIES_MAX;
    for (int i = 0; i < MEMBERS_MAX; i++) {
        sight.map.members[i] = (struct proxy_member){ .node_id = i + 1, .server = { i == 9 } };
        memset(sight.map.members[i].name, 'n', NAME_SIZE - 1);
        memset(sight.map.members[i].address, 'a', ADDRESS_SIZE - 1);
    }
    proxy_invitation_write(&sight.map, &scratch, word);
    CU_ASSERT_EQUAL_FATAL(proxy_invitation_read(word, &read, &err), 0);
    CU_ASSERT(read.cluster_id == 7 && read.primary == 0 && read.members[0].node_id == 10);
    CU_ASSERT_TRUE(proxy_map_takes(&read, &sight.map));
    word[100] = word[100] == '0' ? '1' : '0';
    CU_ASSERT_EQUAL(proxy_invitation_read(word, &read, &err), -ERR_CONFIG);
    CU_ASSERT_EQUAL(proxy_invitation_read(PROXY_INVITATION_PREFIX, &read, &err), -ERR_CONFIG);
    CU_ASSERT_EQUAL(proxy_invitation_read("hunter2", &read, &err), -ERR_CONFIG);
    CU_ASSERT_PTR_NULL(strstr(err.text, "hunter2"));
}

static void news_may_grow(void)
{
    static struct proxy_news news, read;
    AUTO(buf) bytes = { .max = PROXY_NEWS_BYTES_MAX };

    begin();
    news = (struct proxy_news){ .teller = 2, .claim = { .hold = 3, .lost_count = 1, .lost = { 1 } }, .map = sight.map };
    proxy_news_encode(&news, &bytes);
    for (size_t length = 0; length < bytes.length; length++)
        CU_ASSERT_FALSE(proxy_news_decode(bytes.bytes, length, &read));
    buf_put_u64(&bytes, 1);
    CU_ASSERT_TRUE(proxy_news_decode(bytes.bytes, bytes.length, &read));
    CU_ASSERT(read.teller == 2 && read.claim.hold == 3 && read.claim.lost[0] == 1 && read.map.token == 5);
}

static void a_stop_waits_a_limited_time(void)
{
    const struct proxy_claim hold = { .hold = 9, .hold_ms = 5000 };

    CU_ASSERT_TRUE(proxy_hold_awaits(&(struct proxy_report){ .held = 8 }, &hold, 999, 0));
    CU_ASSERT_FALSE(proxy_hold_awaits(&(struct proxy_report){ .held = 9 }, &hold, 0, 0));
    CU_ASSERT_FALSE(proxy_hold_awaits(&(struct proxy_report){ 0 }, &hold, 1000, 0));
    CU_ASSERT_TRUE(proxy_hold_awaits(&(struct proxy_report){ .pgbouncer = true }, &hold, 5999, 1000));
    CU_ASSERT_FALSE(proxy_hold_awaits(&(struct proxy_report){ .pgbouncer = true }, &hold, 6000, 0));
    CU_ASSERT_FALSE(proxy_hold_awaits(&(struct proxy_report){ .pgbouncer = true }, &hold, 0, 1500));
}

static void the_proven_address_comes_first(void)
{
    struct proxy_target target = { .named = { 2, { IP4(10, 0, 0, 9), IP6(0xfd, 1) } }, .same_host = true };

    CU_ASSERT_EQUAL(proxy_target_list(&target).count, 0);
    target.called = true;
    CU_ASSERT_EQUAL(proxy_target_list(&target).count, 2);
    target.foreign = true;
    CU_ASSERT_EQUAL(proxy_target_list(&target).count, 0);
    target.proven = IP4(10, 0, 0, 1);
    CU_ASSERT(proxy_target_list(&target).count == 1 && proxy_target_list(&target).at[0].bytes[3] == 1);
    target.foreign = false;
    CU_ASSERT(proxy_target_list(&target).count == 2 && proxy_target_list(&target).at[1].length == 16);
    target.same_host = false; /* its server has a network of its own */
    CU_ASSERT_EQUAL(proxy_target_list(&target).at[0].bytes[3], 9);
    target.named.count = 0;
    CU_ASSERT_EQUAL(proxy_target_list(&target).at[0].bytes[3], 1);
}

static void no_remote_client_comes_from_loopback(void)
{
    const struct proxy_ip own = IP4(10, 0, 0, 1), remote = IP4(10, 0, 0, 7), none = { 0 };
    const struct proxy_ip loopbacks[] = { IP4(127, 0, 1, 1), IP4(0, 0, 0, 0), IP6(0, 1), IP6(0, 0) };

    for (const struct proxy_ip *loopback = loopbacks; loopback < loopbacks + ARRAY_LEN(loopbacks); loopback++) {
        const struct proxy_ip found[] = { proxy_target_for(loopback, &remote, &own),
                                          proxy_target_for(loopback, &remote, loopback),
                                          proxy_target_for(loopback, loopback, loopback),
                                          proxy_target_for(loopback, &none, &none) };
        CU_ASSERT(proxy_ip_is(&found[0], &own) && found[1].length == 0);
        CU_ASSERT(proxy_ip_is(&found[2], loopback) && proxy_ip_is(&found[3], loopback));
    }
    CU_ASSERT_EQUAL(proxy_target_for(&IP6(0xfd, 1), &remote, &own).length, 16);
}

static void status_counts_each_proxy_once(void)
{
    static struct proxy_guest guests[PROXIES_MAX], list[PROXIES_MAX];

    guests[1] = (struct proxy_guest){ { .instance = 1, .name = "b", .writing = 1 }, "10.0.0.7" };
    guests[2] = (struct proxy_guest){ { .instance = 1, .name = "b", .writing = 1 }, "fd00::7" };
    guests[3] = (struct proxy_guest){ { .instance = 2, .name = "b", .writing = 2 }, "10.0.0.7" };
    guests[4] = (struct proxy_guest){ { .instance = 3, .name = "a", .writing = 4 }, "10.0.0.7" };
    CU_ASSERT_EQUAL_FATAL(proxy_view_list(guests, list), 2);
    CU_ASSERT(list[0].report.writing == 4 && list[1].report.writing == 3);
}

static void users_as_people_save_them(void)
{
    static const char *const wrong[] = { "", "app secret\n", "\"app\"\n\"secret\"", "\"app\" \"sec\nret\"" };
    AUTO(buf) tidy = { .max = PROXY_USERS_BYTES_MAX };
    struct err err;

    CU_ASSERT_EQUAL(proxy_users_tidy("\xef\xbb\xbf; list\r\n \"a\"\"b\"\t\"x\" ; me\r\n\r\n\"c\" \"\"", &tidy, &err),
                    0);
    buf_put_u8(&tidy, 0);
    CU_ASSERT_STRING_EQUAL((char *)tidy.bytes, "\"a\"\"b\"\t\"x\"\n\"c\" \"\"\n");
    for (size_t i = 0; i < ARRAY_LEN(wrong); i++) {
        buf_release(&tidy);
        CU_ASSERT(proxy_users_tidy(wrong[i], &tidy, &err) == -ERR_CONFIG && !strstr(err.text, "sec"));
    }
}

static const struct unit_test tests[] = {
    { "it takes the highest token of its own cluster", takes_the_highest_token },
    { "it goes back to a lower token only with the cluster", goes_back_only_with_the_cluster },
    { "writes wait only for a known reason", writes_wait_only_for_a_known_reason },
    { "writes wait after the lease of a primary whose daemon is gone", writes_wait_after_the_lease },
    { "only a successor ends the primary's sessions", only_a_successor_ends_sessions },
    { "a standby loses its sessions if it is barred, lost or removed", a_standby_loses_its_sessions },
    { "reads are spread, and go to the primary last", reads_are_spread },
    { "it believes members and their successors only", believes_only_members },
    { "an invitation has room for the longest names, and a checksum", invitation_has_room_and_a_checksum },
    { "news may grow, but not be cut", news_may_grow },
    { "a stop waits for a proxy only for a limited time", a_stop_waits_a_limited_time },
    { "the address at which a member has proved itself comes first", the_proven_address_comes_first },
    { "no remote client comes from loopback", no_remote_client_comes_from_loopback },
    { "the status counts each proxy once", status_counts_each_proxy_once },
    { "a list of users reads as people save it", users_as_people_save_them },
};

const struct unit_suite suite_proxy = UNIT_SUITE("proxy", tests);
