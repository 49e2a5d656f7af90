/* test_wait_channel.c - a wait that the kernel does not name is unknown, and neither a disk nor an idle loop. */
#include "base/wait_channel.h"
#include "unit.h"

static void names_are_told_apart(void)
{
    static const struct {
        const char *name;
        enum wait_channel channel;
    } rows[] = {
        { "0", CHANNEL_UNKNOWN },
        { "", CHANNEL_UNKNOWN },
        { "18446744071579845632", CHANNEL_UNKNOWN }, /* an address without a symbol */
        { "percpu_rwsem_wait", CHANNEL_FROZEN },
        { "__sb_start_write", CHANNEL_FROZEN },
        { "__refrigerator", CHANNEL_FROZEN },
        { "kernel_clone", CHANNEL_CHILD },
        { "ep_poll", CHANNEL_EPOLL },
        { "do_epoll_wait", CHANNEL_EPOLL },
        { "poll_schedule_timeout.constprop.0", CHANNEL_SELECT },
        { "do_select", CHANNEL_SELECT },
        { "folio_wait_bit_common", CHANNEL_OTHER },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        CU_ASSERT_EQUAL(wait_channel_parse(rows[i].name), rows[i].channel);
    CU_ASSERT_EQUAL(wait_channel_read(0), CHANNEL_UNKNOWN);
}

static const struct unit_test tests[] = {
    { "names are told apart, and a missing one is unknown", names_are_told_apart },
};

const struct unit_suite suite_wait_channel = UNIT_SUITE("wait_channel", tests);
