/* test_unreadable.c - messages that cannot be decoded are logged, once a minute. */
#include "daemon/common/unreadable.h"

#include <fcntl.h>

#include "base/file.h"
#include "base/log.h"
#include "unit.h"

static void one_line_a_minute(void)
{
    struct unreadable unreadable = { 0 };
    char path[1024];
    char text[1024];
    unsigned lines = 0;

    CU_ASSERT_EQUAL_FATAL(log_set_file(unit_path(path, sizeof path, "log")), 0);
    for (int64_t second = 1; second <= 61; second++)
        lines += unreadable_note(&unreadable, 7, "bytes are left over", second * 1000000);
    (void)log_set_file(NULL);
    CU_ASSERT_EQUAL(lines, 2);
    CU_ASSERT_FATAL(file_read_start(AT_FDCWD, path, text, sizeof text) > 0);
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "peer.unreadable raft_id=7 count=1 error=\"bytes are left over\""));
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "count=60"));
}

static const struct unit_test tests[] = {
    { "messages that cannot be decoded get one line a minute", one_line_a_minute },
};

const struct unit_suite suite_unreadable = UNIT_SUITE("unreadable", tests);
