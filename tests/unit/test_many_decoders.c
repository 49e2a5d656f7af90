/* test_many_decoders.c - neither the status of a server nor an upgrade depends on the number of logical consumers. */
#include "unit.h"

#include "base/file.h"
#include "base/path.h"
#include "base/text.h"
#include "pg/files/drained.h"
#include "pg/status/status_query.h"
#include "worker/upgrade/parts.h"

#define MANY 300

static void each_logical_walsender_is_listed(void)
{
    AUTO(buf) text = { .max = 1U << 20 };
    AUTO(buf) list = { 0 };

    buf_add(&text,
            "logical\t7\t1\t1\t1\t1\t1\t1\t1\tlogical\t::1\t0\tphysical\nbackup\t8\t1\t1\t0\t1\t1\t1\t1\t-\t\t0");
    for (int i = 0; i < MANY; i++)
        buf_print(&text, "\napp\t%d\t1\t%d\t0\t1\t1\t1\t1\ttenant_%d\t\t0\tlogical", 100 + i, i > 0, i);
    buf_put_u8(&text, 0);
    status_query_parse_decoders((const char *)text.bytes, &list);
    CU_ASSERT_EQUAL_FATAL(list.length, MANY * sizeof(struct decoder));
    const struct decoder *decoders = (void *)list.bytes;
    CU_ASSERT(!decoders[0].drains && decoders[MANY - 1].drains && decoders[MANY - 1].pid == 399);
    CU_ASSERT_STRING_EQUAL(decoders[MANY - 1].slot, "tenant_299");
    status_query_parse_decoders("", &list);
    CU_ASSERT_EQUAL(list.length, 0);
}

static void a_standby_that_leaves_a_full_list_is_missed(void)
{
    static struct status_answer before = { .walsender_count = MEMBERS_MAX };
    static struct status_answer now = { .walsender_count = MEMBERS_MAX };

    for (int i = 0; i < MEMBERS_MAX; i++)
        before.walsenders[i].pid = now.walsenders[MEMBERS_MAX - 1 - i].pid = i + 1;
    CU_ASSERT_FALSE(status_query_lacks_walsender(&now, before.walsenders, MEMBERS_MAX));
    now.walsenders[MEMBERS_MAX - 1].pid = 99;
    CU_ASSERT(status_query_lacks_walsender(&now, before.walsenders, MEMBERS_MAX));
}

static void the_note_keeps_all_drained_slots(void)
{
    AUTO(drained) written = { .end = { 5000 }, .took_us = 7, .slots.max = DRAINED_BYTES_MAX };
    AUTO(drained) same = { 0 };
    AUTO(drained) other = { 0 };
    char state[PATH_SIZE];

    (void)unit_path(state, sizeof state, ".");
    CU_ASSERT_EQUAL_FATAL(file_make_directory(path_of("%s/change", state).text, 0700, NULL), 0);
    for (int i = 0; i < MANY; i++)
        buf_print(&written.slots, ",%063d", i);
    buf_put_u8(&written.slots, 0);
    drained_write(state, &written);
    drained_read(state, written.end, &same);
    CU_ASSERT_FATAL(same.slots.bytes && same.took_us == 7);
    CU_ASSERT_STRING_EQUAL((const char *)same.slots.bytes + 1, (const char *)written.slots.bytes);
    drained_read(state, (struct lsn){ 6000 }, &other);
    CU_ASSERT_PTR_NULL(other.slots.bytes);
}

static void a_long_list_of_names_counts_the_rest(void)
{
    struct names names = { 0 };

    names_add(&names, "a");
    names_add(&names, "b\n");
    CU_ASSERT_STRING_EQUAL(names.text, "a, b ");
    for (int i = 0; i < MANY; i++)
        names_add(&names, label_of("tenant_%03d", i).text);
    CU_ASSERT_PTR_NOT_NULL(strstr(names.text, ", tenant_017 and 282 more"));
    struct names other = names;
    names_add(&names, "x");
    names_add(&other, "y");
    CU_ASSERT(strcmp(names.text, other.text) == 0 && names.sum != other.sum);
}

static const struct unit_test tests[] = {
    { "each logical walsender is listed", each_logical_walsender_is_listed },
    { "a standby that leaves a full list is missed", a_standby_that_leaves_a_full_list_is_missed },
    { "the note keeps all drained slots", the_note_keeps_all_drained_slots },
    { "a long list of names counts the rest", a_long_list_of_names_counts_the_rest },
};
const struct unit_suite suite_many_decoders = UNIT_SUITE("many_decoders", tests);
