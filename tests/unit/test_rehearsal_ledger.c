/* test_rehearsal_ledger.c - a rehearsal finds each outage and each lost row, and takes nothing else for one. */
#include "unit.h"

#include "cli/rehearse/ledger.h"

#define MS INT64_C(1000)

static const struct answering_server first = { .host = "db", .started = "10:00", .timeline = 1 };
static const struct answering_server second = { .host = "db", .started = "10:00", .timeline = 2 };

static void commit(struct ledger *ledger, enum commit_outcome outcome, const struct answering_server *server,
                   int64_t at_ms)
{
    CU_ASSERT(ledger_send(ledger) == ledger->outcomes.length);
    ledger_answer(ledger, outcome, server, at_ms * MS);
}

static void outages_are_found(void)
{
    AUTO(ledger) ledger;

    ledger_init(&ledger, 1000 * MS);
    commit(&ledger, COMMIT_ACKNOWLEDGED, &first, 5000);
    commit(&ledger, COMMIT_ACKNOWLEDGED, &first, 5999);
    CU_ASSERT_EQUAL(ledger.outage_count, 0);
    commit(&ledger, COMMIT_ACKNOWLEDGED, &first, 6999);
    commit(&ledger, COMMIT_ACKNOWLEDGED, &second, 7100);
    commit(&ledger, COMMIT_UNANSWERED, NULL, 7110);
    ledger_note_error(&ledger, "first error");
    ledger_note_error(&ledger, "second error");
    commit(&ledger, COMMIT_ACKNOWLEDGED, &second, 7150);
    ledger_close(&ledger, 7160 * MS);
    CU_ASSERT_EQUAL_FATAL(ledger.outage_count, 3);
    CU_ASSERT(ledger_outage(&ledger, 0)->length_us == 1000 * MS && !ledger_outage(&ledger, 0)->error[0]);
    CU_ASSERT(ledger_outage(&ledger, 1)->before.timeline == 1 && ledger_outage(&ledger, 1)->after.timeline == 2);
    CU_ASSERT(ledger_outage(&ledger, 2)->begun_us == 7100 * MS && ledger_outage(&ledger, 2)->length_us == 50 * MS);
    CU_ASSERT_STRING_EQUAL(ledger_outage(&ledger, 2)->error, "first error");
    CU_ASSERT(ledger.longest_us == 1000 * MS && ledger.total_us == 1151 * MS && !ledger_outage(&ledger, 3));
}

static void an_outage_may_not_end(void)
{
    AUTO(ledger) ledger;

    ledger_init(&ledger, 1000 * MS);
    commit(&ledger, COMMIT_ACKNOWLEDGED, &first, 0);
    CU_ASSERT_EQUAL(ledger_send(&ledger), 2);
    ledger_close(&ledger, 3000 * MS);
    CU_ASSERT_EQUAL_FATAL(ledger.outage_count, 1);
    CU_ASSERT(ledger_outage(&ledger, 0)->is_open && ledger.longest_us == 3000 * MS && ledger.unanswered == 1);
}

static void only_acknowledged_rows_can_be_lost(void)
{
    static const enum commit_outcome outcomes[] = { COMMIT_ACKNOWLEDGED, COMMIT_ACKNOWLEDGED, COMMIT_UNANSWERED,
                                                    COMMIT_REFUSED,      COMMIT_UNANSWERED,   COMMIT_ACKNOWLEDGED,
                                                    COMMIT_ACKNOWLEDGED };
    static const uint8_t present[] = { 1, 0, 0, 0, 1, 0, 0 };
    AUTO(ledger) ledger;

    ledger_init(&ledger, 1000 * MS);
    for (size_t i = 0; i < ARRAY_LEN(outcomes); i++)
        commit(&ledger, outcomes[i], &first, 0);
    const struct row_check check = ledger_check(&ledger, present, 6); /* the last row came after the search */
    CU_ASSERT(check.acknowledged == 3 && check.lost == 2 && check.first_lost == 2 && check.last_lost == 6);
    CU_ASSERT(ledger.unanswered == 2 && check.unanswered_present == 1);
}

static const struct unit_test tests[] = {
    { "an error, a long wait and another server each make an outage", outages_are_found },
    { "a commit that hangs at the end is an outage, and unanswered", an_outage_may_not_end },
    { "only acknowledged rows can be lost", only_acknowledged_rows_can_be_lost },
};

const struct unit_suite suite_rehearsal_ledger = UNIT_SUITE("rehearsal_ledger", tests);
