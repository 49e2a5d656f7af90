/* test_fence_module.c - how raftmgrd names the fence module to a server, and reads what the module says. */
#include "pg/files/fence_module.h"

#include "unit.h"

#define PATH "/lib/a, b/raftmgr-fence-15.so"

static void the_library_comes_last(void)
{
    static const struct {
        const char *libraries, *argument;
    } rows[] = {
        { "", "shared_preload_libraries=\"" PATH "\"" },
        { " \t", "shared_preload_libraries=\"" PATH "\"" },
        { "citus, \"b c\" ", "shared_preload_libraries=citus, \"b c\" ,\"" PATH "\"" },
    };
    char argument[FENCE_MODULE_ARGUMENT_SIZE];

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        CU_ASSERT_EQUAL(fence_module_argument(rows[i].libraries, PATH, argument, NULL), 0);
        CU_ASSERT_STRING_EQUAL(argument, rows[i].argument);
    }
}

static void a_list_is_never_cut(void)
{
    char libraries[FENCE_MODULE_ARGUMENT_SIZE - 40] = "";
    char argument[FENCE_MODULE_ARGUMENT_SIZE];

    memset(libraries, 'a', sizeof libraries - 1);
    CU_ASSERT(fence_module_argument(libraries, PATH, argument, NULL) == -ERR_TOO_BIG && !argument[0]);
    CU_ASSERT(fence_module_argument("", "/a\"b/raftmgr-fence-15.so", argument, NULL) == -ERR_TOO_BIG && !argument[0]);
}

static void a_refusal_is_read(void)
{
    struct walsender_status refused;

    fence_module_parse_refused("", &refused);
    CU_ASSERT_EQUAL(refused.pid, 0);
    fence_module_parse_refused("42 fe80::1 db 2", &refused);
    CU_ASSERT(refused.pid == 42 && strcmp(refused.address, "fe80::1") == 0 && strcmp(refused.name, "db 2") == 0);
    fence_module_parse_refused("43 [local] db2", &refused);
    CU_ASSERT(refused.pid == 43 && !refused.address[0] && strcmp(refused.name, "db2") == 0);
}

static const struct unit_test tests[] = {
    { "the library comes last", the_library_comes_last },
    { "a list is never cut", a_list_is_never_cut },
    { "a refusal is read", a_refusal_is_read },
};
const struct unit_suite suite_fence_module = UNIT_SUITE("fence_module", tests);
