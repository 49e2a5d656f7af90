/* test_our_file.c - the table of own files claims no file of an operator, and keeps the order that crashes need. */
#include "base/our_file.h"

#include "unit.h"

static void each_path_leads_back_to_its_row(void)
{
    for (enum our_file file = 0; file < OUR_FILE_COUNT; file++) {
        const struct our_file_row *row = our_file_row(file);
        CU_ASSERT_PTR_EQUAL(our_file_find(row->place, our_file_numbered(file, "", 12).text + 1), row);
        CU_ASSERT(row->place == OUR_IN_STATE || row->leaving == LEAVING_NEVER);
    }
    CU_ASSERT_STRING_EQUAL(our_file_numbered(OUR_FILE_LATCH_CONF, "/run", 12).text, "/run/latch-12.conf");
}

static void similar_names_are_foreign(void)
{
    static const char *const names[] = {
        "raftmgr.conf", "raftmgr.id.bak", "raftmgr.started-.conf", "raftmgr.started-1.conf.old", "member", ""
    };

    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        CU_ASSERT_PTR_NULL(our_file_find(OUR_IN_DATA, names[i]));
}

/* A Raft log without `member` stops the daemon, and a rewind's files are only understood beside `unfinished`. */
static void files_go_in_a_safe_order(void)
{
    CU_ASSERT(OUR_FILE_RAFT < OUR_FILE_MEMBER && OUR_FILE_MEMBER < OUR_FILE_START);
    for (enum our_file file = OUR_FILE_UNFINISHED + 1; file < OUR_FILE_COUNT; file++)
        CU_ASSERT(our_file_row(file)->place != OUR_IN_STATE || our_file_row(file)->new_data != NEW_DATA_REMOVED);
}

static const struct unit_test tests[] = {
    { "each path leads back to its row", each_path_leads_back_to_its_row },
    { "similar names are foreign", similar_names_are_foreign },
    { "files go in a safe order", files_go_in_a_safe_order },
};

const struct unit_suite suite_our_file = UNIT_SUITE("our_file", tests);
