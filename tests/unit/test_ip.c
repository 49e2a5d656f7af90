/* test_ip.c - lists of IP addresses. */
#include "base/ip.h"
#include "unit.h"

static void reads_what_people_write(void)
{
    struct ip_list list;

    CU_ASSERT_EQUAL(ip_list_read(" ", &list, NULL), 0);
    CU_ASSERT_EQUAL(list.count, 0);
    CU_ASSERT_EQUAL_FATAL(ip_list_read("10.0.0.100,FD00:0::1/64%bond0.7 10.0.0.9%eth0/24, ", &list, NULL), 0);
    CU_ASSERT_EQUAL_FATAL(list.count, 3);
    CU_ASSERT(!list.at[0].is_v6 && list.at[0].prefix == 32 && list.at[0].bytes[3] == 100 && !list.at[0].interface[0]);
    CU_ASSERT(list.at[1].is_v6 && list.at[1].prefix == 64);
    CU_ASSERT_STRING_EQUAL(list.at[1].text, "fd00::1");
    CU_ASSERT_STRING_EQUAL(list.at[1].interface, "bond0.7");
    CU_ASSERT_STRING_EQUAL(list.at[2].interface, "eth0");
    CU_ASSERT_EQUAL(list.at[2].prefix, 24);
}

static void refuses_what_no_host_can_have(void)
{
    static const char *const texts[] = {
        "db.example",
        "10.0.0.1:5432",
        "10.0.0",
        "10.0.0.1/33",
        "10.0.0.1/0",
        "10.0.0.1/",
        "10.0.0.1/255.255.255.0",
        "10.0.0.1%",
        "10.0.0.1%a-name-that-is-too-long",
        "0.0.0.0",
        "127.0.0.1",
        "224.0.0.1",
        "::",
        "::1",
        "ff02::1",
        "fd00::1 FD00::1",
        "10.0.0.1 10.0.0.2 10.0.0.3 10.0.0.4 10.0.0.5",
    };
    struct ip_list list;

    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        CU_ASSERT_EQUAL(ip_list_read(texts[i], &list, NULL), -ERR_CONFIG);
}

static void a_network_may_end_within_a_byte(void)
{
    static const uint8_t host[] = { 10, 0, 0, 1 };
    struct ip_list list;

    CU_ASSERT_EQUAL_FATAL(ip_list_read("10.0.0.100", &list, NULL), 0);
    CU_ASSERT(ip_is_in(&list.at[0], host, 25));
    CU_ASSERT_FALSE(ip_is_in(&list.at[0], host, 26));
}

static const struct unit_test tests[] = {
    { "reads what people write", reads_what_people_write },
    { "refuses what no host can have", refuses_what_no_host_can_have },
    { "a network may end within a byte", a_network_may_end_within_a_byte },
};
const struct unit_suite suite_ip = UNIT_SUITE("ip", tests);
