/* test_host_settings.c - a copied postgresql.conf must not name the paths and addresses of the host that it came from.
 */
#include "pg/files/host_settings.h"

#include "unit.h"

static void write_to(struct buf *ret, const char *text, const char *port)
{
    struct host_settings own = { .count = 0 };

    buf_init(ret, 4096);
    if (port)
        host_settings_add(&own, "port", port);
    host_settings_write(&own, text, ret);
    buf_put_u8(ret, 0);
}

static void own_values_come_last(void)
{
    AUTO(buf) first;
    AUTO(buf) second;
    AUTO(buf) third;

    write_to(&first, "port = 1 # of db1\nwork_mem = 5MB", "2");
    const char *text = (const char *)first.bytes;
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "port = 1 # of db1\nwork_mem = 5MB\n# "));
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "\nport = '2'\n# "));
    CU_ASSERT(host_settings_in_block(text, "port") && !host_settings_in_block(text, "work_mem"));
    write_to(&second, text, "3"); /* a copy of the copy */
    text = (const char *)second.bytes;
    CU_ASSERT_PTR_NULL(strstr(text, "port = '2'"));
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "\nport = '3'\n# "));
    write_to(&third, text, NULL);
    CU_ASSERT_STRING_EQUAL((const char *)third.bytes, "port = 1 # of db1\nwork_mem = 5MB\n");
}

static void alter_system_does_not_win(void)
{
    struct host_settings own = { .count = 0 };
    AUTO(buf) text;

    buf_init(&text, 4096);
    host_settings_add(&own, "port", "2");
    CU_ASSERT_EQUAL(host_settings_strip(&own, "# note\nPort = '1'\nwork_mem = '5MB'\n", &text), 1);
    buf_put_u8(&text, 0);
    CU_ASSERT_STRING_EQUAL((const char *)text.bytes, "# note\nwork_mem = '5MB'\n");
}

static const struct unit_test tests[] = {
    { "a host's own values come last, and once", own_values_come_last },
    { "ALTER SYSTEM on the other host does not win", alter_system_does_not_win },
};

const struct unit_suite suite_host_settings = UNIT_SUITE("host_settings", tests);
