/* fuzz_proxy.c - what daemons and proxies tell each other, a proxy's invitation, and PgBouncer's list of users. */
#include "fuzz.h"

#include <stdlib.h>

#include "cli/setup/proxy_users.h"
#include "core/proxy/invitation.h"
#include "core/proxy/route.h"

enum parser { PARSER_NEWS, PARSER_REPORT, PARSER_INVITATION, PARSER_USERS, PARSERS };

static struct proxy_news news;

static void make_seeds(void)
{
    static const char users[] = "; comment\r\n\"a\"\"b\" \"secret\"\n";
    AUTO(buf) told = { .max = PROXY_NEWS_BYTES_MAX };
    AUTO(buf) report = { .max = PROXY_NEWS_BYTES_MAX };
    AUTO(buf) scratch = { .max = PROXY_NEWS_BYTES_MAX };
    char word[PROXY_INVITATION_SIZE];

    news = (struct proxy_news){
        .teller = 1,
        .claim = { .reads = PROXY_READS_OFFERED, .lost_count = 1, .lost = { 2 } },
        .map = { .cluster_id = 7, .phase = PROXY_ACTIVE, .primary = 2, .member_count = 2, .authority_count = 1 }
    };
    news.map.members[0] = (struct proxy_member){ .node_id = 1, .address = "db1:7654", .server = "db1:5432" };
    news.map.members[1] = (struct proxy_member){ .node_id = 2, .address = "db2:7654", .server = "db2:5432" };
    proxy_news_encode(&news, &told);
    fuzz_seed_for(PARSER_NEWS, told.bytes, told.length);
    proxy_report_encode(&(struct proxy_report){ .instance = 1, .name = "app1" }, &report);
    fuzz_seed_for(PARSER_REPORT, report.bytes, report.length);
    proxy_invitation_write(&news.map, &scratch, word);
    fuzz_seed_for(PARSER_INVITATION, word, strlen(word));
    fuzz_seed_for(PARSER_USERS, users, strlen(users));
}

/* Whatever the news say, a session goes only to a member, and an invitation can be made of them. */
static void run_news(const uint8_t *bytes, size_t length)
{
    static struct proxy_sight sight;
    AUTO(buf) scratch = { .max = PROXY_NEWS_BYTES_MAX };
    char word[PROXY_INVITATION_SIZE];

    if (!proxy_news_decode(bytes, length, &news))
        return;
    sight.map = news.map;
    for (size_t i = 0; i < MEMBERS_MAX; i++)
        sight.nodes[i] = (struct proxy_node){ .claim = news.claim, .connectable = true, .silent = i % 2 };
    const struct proxy_choice choice = proxy_route_read(&sight, news.teller, (uint32_t)length);
    assert(choice.node_id == 0 || proxy_map_member(&sight.map, choice.node_id));
    (void)proxy_route_ends(&sight, choice);
    proxy_invitation_write(&news.map, &scratch, word);
}

static void run(const uint8_t *bytes, size_t length)
{
    AUTO(buf) tidy = { .max = PROXY_USERS_BYTES_MAX };
    struct proxy_report report;

    if (length == 0)
        return;
    char *text = fuzz_text(bytes + 1, length - 1);
    if (bytes[0] % PARSERS == PARSER_NEWS)
        run_news(bytes + 1, length - 1);
    else if (bytes[0] % PARSERS == PARSER_REPORT)
        assert(!proxy_report_decode(bytes + 1, length - 1, &report) || !strpbrk(report.name, "\"\\\n<"));
    else if (bytes[0] % PARSERS == PARSER_INVITATION)
        (void)proxy_invitation_read(text, &news.map, NULL);
    else
        assert(proxy_users_tidy(text, &tidy, NULL) < 0 || tidy.bytes[0] == '"');
    free(text);
}

const struct fuzz_target target_proxy = { make_seeds, run };
