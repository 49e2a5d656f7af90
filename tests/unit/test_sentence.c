/* test_sentence.c - the sentences that the daemon's log has for its events. */
#include "unit.h"

#include "daemon/common/sentence.h"

static void a_local_client_has_no_address(void)
{
    char text[SENTENCE_SIZE];

    CU_ASSERT(sentence_make(EVENT_BACKUP_BEGIN, "node=1 name=barman address=", NULL, "db1", text));
    CU_ASSERT_STRING_EQUAL(text, "db1 begins to send a base backup to barman at the Unix socket");
    CU_ASSERT(sentence_make(EVENT_BACKUP_END, "node=1 name=barman address=::1", NULL, "db1", text));
    CU_ASSERT_STRING_EQUAL(text, "db1 has stopped sending a base backup to barman at ::1");
}

static const struct unit_test tests[] = {
    { "a local client has no address", a_local_client_has_no_address },
};
const struct unit_suite suite_sentence = UNIT_SUITE("sentence", tests);
