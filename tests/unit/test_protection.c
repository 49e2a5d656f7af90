/* test_protection.c - what a login demands of a server, and what pg_hba.conf allows. */
#include <errno.h>
#include <unistd.h>

#include "core/trust/protection.h"
#include "pg/connections/known_servers.h"
#include "pg/files/hba_match.h"
#include "unit.h"

#define PLAIN PROTECTION_PLAIN
#define ENCRYPTED PROTECTION_ENCRYPTED
#define PROVED PROTECTION_PROVED
#define UNKNOWN PROTECTION_UNKNOWN

static enum protection of_member(struct member_protection facts)
{
    return protection_of_member(&facts);
}

static enum protection of_own(struct own_protection facts)
{
    return protection_of_own_server(&facts);
}

static void only_a_members_report_lowers_the_demand(void)
{
    CU_ASSERT_EQUAL(of_member((struct member_protection){ .recorded = PROVED }), PROVED);
    CU_ASSERT_EQUAL(of_member((struct member_protection){ PROVED, true, UNKNOWN, true }), PROVED);
    CU_ASSERT_EQUAL(of_member((struct member_protection){ PROVED, true, ENCRYPTED, true }), ENCRYPTED);
    CU_ASSERT_EQUAL(of_member((struct member_protection){ PROVED, true, 0, true }), PLAIN);
    CU_ASSERT_EQUAL(of_member((struct member_protection){ .recorded = PLAIN }), PLAIN);
}

static void a_silent_stranger_must_prove_itself_unless_it_is_followed(void)
{
    CU_ASSERT_EQUAL(of_member((struct member_protection){ .recorded = UNKNOWN }), PROVED);
    CU_ASSERT_EQUAL(of_member((struct member_protection){ .recorded = UNKNOWN, .is_followed = true }), UNKNOWN);
}

static void the_own_level_rises_by_a_login_and_falls_by_the_files(void)
{
    CU_ASSERT_EQUAL(of_own((struct own_protection){ .recorded = PLAIN, .possible = PROVED }), PLAIN);
    CU_ASSERT_EQUAL(of_own((struct own_protection){ .recorded = UNKNOWN, .possible = PROVED }), UNKNOWN);
    CU_ASSERT_EQUAL(of_own((struct own_protection){ .recorded = UNKNOWN, .possible = ENCRYPTED }), PLAIN);
    CU_ASSERT_EQUAL(of_own((struct own_protection){ PLAIN, PROVED, false, PROTECTION_WORKS, 0 }), PROVED);
    CU_ASSERT_EQUAL(of_own((struct own_protection){ PLAIN, PROVED, true, PROTECTION_HASH_UNFIT, PROTECTION_WORKS }),
                    ENCRYPTED);
    CU_ASSERT_EQUAL(of_own((struct own_protection){ .recorded = PROVED, .possible = ENCRYPTED }), ENCRYPTED);
    CU_ASSERT_EQUAL(of_own((struct own_protection){ .recorded = PROVED, .possible = PLAIN }), PLAIN);
    CU_ASSERT_EQUAL(of_own((struct own_protection){ PROVED, PROVED, true, PROTECTION_FAILS, 0 }), PROVED);
    CU_ASSERT_EQUAL(of_own((struct own_protection){ PROVED, PROVED, false, PROTECTION_HASH_UNFIT, 0 }), PROVED);
    CU_ASSERT_EQUAL(of_own((struct own_protection){ PROVED, PROVED, true, PROTECTION_HASH_UNFIT, 0 }), ENCRYPTED);
}

static enum protection allowed(const char *rules, const char *host)
{
    struct hba_verdict verdict = { .possible = PROVED };

    hba_match_login(rules, true, &(struct hba_login){ "repmgr", "repmgr", host, false }, &verdict);
    hba_match_login(rules, true, &(struct hba_login){ NULL, "repmgr", host, false }, &verdict);
    return verdict.possible;
}

#define SCRAM "host repmgr,replication repmgr 192.0.2.0/24 scram-sha-256\n"

static void the_first_rule_for_a_member_decides(void)
{
    static const struct {
        const char *rules;
        enum protection level;
    } cases[] = {
        { SCRAM "host all all all trust\n", PROVED },
        { "local all all trust\nhost all all 127.0.0.1/32 trust\nhost all all ::1/128 trust\n" SCRAM, PROVED },
        { "host all all 192.0.2.128/25 trust\nhost all app all trust\nhost shop all all ldap\n" SCRAM, PROVED },
        { "hostnossl all all all reject\nhost all all localhost trust\n" SCRAM, PROVED },
        { "host all all 192.0.2.0/25 trust\n" SCRAM, ENCRYPTED },
        { "host replication all 192.0.2.7 255.255.255.255 trust\n" SCRAM, ENCRYPTED },
        { "hostssl all +staff all cert\n" SCRAM, PLAIN },
        { "hostssl all all all scram-sha-256 clientcert=verify-ca\n" SCRAM, PLAIN },
        { "hostssl all app all scram-sha-256 clientcert=verify-ca\nhostssl all all all md5\n" SCRAM, PROVED },
        { "host all all .example.com password\n" SCRAM, ENCRYPTED },
        { "host all,replication repmgr 198.51.100.1/32 trust\n", ENCRYPTED }, /* behind NAT */
        { "hostnossl all,replication repmgr all scram-sha-256\n", PLAIN },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        CU_ASSERT_EQUAL(allowed(cases[i].rules, "192.0.2.7"), cases[i].level);
    CU_ASSERT_EQUAL(allowed("host all all 2001:db8::/33 trust\nhost all all all md5\n", "2001:db8:7fff::1"), ENCRYPTED);
    CU_ASSERT_EQUAL(allowed("host all all 2001:db8::/33 trust\nhost all all all md5\n", "2001:db8:8000::1"), PROVED);
}

static void a_rule_for_tls_is_a_demand_only_with_tls(void)
{
    CU_ASSERT_FALSE(hba_demands_tls(SCRAM "# hostnossl all all all reject\n", true, true));
    CU_ASSERT_FALSE(hba_demands_tls("hostssl all all all md5\n", true, false));
    CU_ASSERT_TRUE(hba_demands_tls("hostssl all all all md5\n", true, true));
    CU_ASSERT_TRUE(hba_demands_tls("hostnossl all all 0.0.0.0 0.0.0.0 reject\n", true, false));
}

static bool becomes(const char *given, const char *wanted)
{
    char conninfo[CONNINFO_SIZE];

    (void)text_copy(conninfo, sizeof conninfo, given);
    known_server_add_demands(conninfo);
    return strcmp(conninfo, wanted ? wanted : given) == 0;
}

/* libpq fails on a root certificate that is a directory, and /nonexistent is the home of some users. */
static void no_file_cannot_be_created(void)
{
    CU_ASSERT(access(CONNINFO_NO_FILE, F_OK) < 0 && errno == ENOTDIR);
}

static void demands_never_weaken_or_override_a_choice(void)
{
    known_servers_use("");
    known_server_note(SERVERS_OF_MEMBERS, "host=db1 user=repmgr", PROVED);
    known_server_note(SERVERS_OF_MEMBERS, "postgresql://db2:5433/repmgr", ENCRYPTED);
    CU_ASSERT(becomes("host=db1 port=5432", "host=db1 port=5432 sslmode=require sslrootcert=/dev/null/none "
                                            "channel_binding=require gssencmode=disable"));
    CU_ASSERT(becomes("host=db1 sslmode=verify-full",
                      "host=db1 sslmode=verify-full channel_binding=require gssencmode=disable"));
    CU_ASSERT(
        becomes("host=db2 port=5433 sslmode=allow", "host=db2 port=5433 sslmode=require sslrootcert=/dev/null/none"));
    CU_ASSERT(becomes("host=db2 port=5433 sslrootcert=/ca", "host=db2 port=5433 sslrootcert=/ca sslmode=require"));
    CU_ASSERT(becomes("host=db2 port=5433 sslmode=require", NULL));
    CU_ASSERT(becomes("host=db1 channel_binding=prefer", NULL));
    CU_ASSERT(becomes("host=db1 sslmode=disable", NULL));
    CU_ASSERT(becomes("host=db1 port=5433", NULL));
    CU_ASSERT(becomes("host=/run/postgresql", NULL));
    known_servers_use("");
}

static const struct unit_test tests[] = {
    { "nobody can create the path that stands for no certificate", no_file_cannot_be_created },
    { "only a member's report lowers the demand", only_a_members_report_lowers_the_demand },
    { "a silent stranger must prove itself", a_silent_stranger_must_prove_itself_unless_it_is_followed },
    { "the own level rises by a login, and falls by the files", the_own_level_rises_by_a_login_and_falls_by_the_files },
    { "the first rule for a member decides", the_first_rule_for_a_member_decides },
    { "a rule for TLS is a demand only with TLS", a_rule_for_tls_is_a_demand_only_with_tls },
    { "demands never weaken or override a choice", demands_never_weaken_or_override_a_choice },
};

const struct unit_suite suite_protection = UNIT_SUITE("protection", tests);
