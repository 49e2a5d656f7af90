/* test_holders.c - a process is ended only while a stop waits for it, and a crash comes last. */
#include "core/server/holders.h"

#include "unit.h"

#define MS INT64_C(1000)

static void each_process_gets_its_remedy(void)
{
    static const struct {
        struct stop_holder holder;
        enum stop_phase phase;
        int64_t ms;
        enum holder_remedy planned, unplanned;
    } rows[] = {
        { { .kind = HOLDER_DECODER, .state = 'S' }, STOP_SENDERS, 500, REMEDY_WAIT, REMEDY_WAIT },
        { { .kind = HOLDER_DECODER, .state = 'R' }, STOP_SENDERS, 700, REMEDY_END, REMEDY_END },
        { { .kind = HOLDER_DECODER, .state = 'S' }, STOP_SESSIONS, 2000, REMEDY_WAIT, REMEDY_WAIT },
        { { .kind = HOLDER_CLIENT, .state = 'S' }, STOP_SENDERS, 2000, REMEDY_WAIT, REMEDY_WAIT },
        { { .kind = HOLDER_CLIENT, .state = 'S', .congested = true }, STOP_SENDERS, 700, REMEDY_END, REMEDY_END },
        { { .kind = HOLDER_CLIENT, .state = 'S' }, STOP_CHECKPOINT, 60000, REMEDY_WAIT, REMEDY_WAIT },
        { { .kind = HOLDER_CLIENT, .state = 'S' }, STOP_LAST, 700, REMEDY_END, REMEDY_END },
        { { .kind = HOLDER_STANDBY, .state = 'S' }, STOP_LAST, 2100, REMEDY_END, REMEDY_WAIT },
        { { .kind = HOLDER_TARGET, .state = 'S', .congested = true }, STOP_LAST, 60000, REMEDY_WAIT, REMEDY_WAIT },
        { { .kind = HOLDER_TARGET, .state = 'T' }, STOP_LAST, 700, REMEDY_CONTINUE, REMEDY_WAIT },
        { { .kind = HOLDER_SESSION, .state = 'S', .program_us = 1 }, STOP_SESSIONS, 700, REMEDY_END_BOTH, REMEDY_WAIT },
        { { .kind = HOLDER_SESSION, .state = 'S' }, STOP_SESSIONS, 3200, REMEDY_GIVE_UP, REMEDY_WAIT },
        { { .kind = HOLDER_SESSION, .state = 'R' }, STOP_SESSIONS, 3200, REMEDY_END, REMEDY_WAIT },
        { { .kind = HOLDER_SESSION, .state = 'D' }, STOP_SESSIONS, 60000, REMEDY_WAIT, REMEDY_WAIT },
        { { .kind = HOLDER_SESSION, .state = 'S' }, STOP_AHEAD, 60000, REMEDY_WAIT, REMEDY_WAIT },
        { { .kind = HOLDER_SUMMARIZER, .state = 'S' }, STOP_SESSIONS, 10500, REMEDY_END, REMEDY_WAIT },
        { { .kind = HOLDER_SUMMARIZER, .state = 'S' }, STOP_SESSIONS, 12000, REMEDY_GIVE_UP, REMEDY_WAIT },
        { { .kind = HOLDER_ARCHIVER, .state = 'S', .program_us = MS }, STOP_LAST, 5100, REMEDY_END, REMEDY_WAIT },
        { { .kind = HOLDER_ARCHIVER, .state = 'S', .program_us = 6000 * MS },
          STOP_LAST,
          700,
          REMEDY_END_BOTH,
          REMEDY_WAIT },
        { { .kind = HOLDER_CHECKPOINTER, .state = 'S', .program_us = 6000 * MS },
          STOP_AHEAD,
          2100,
          REMEDY_END_PROGRAMS,
          REMEDY_END_PROGRAMS },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct stop_progress stop = { true, true, rows[i].phase, rows[i].ms * MS, rows[i].ms * MS, false, 0 };
        CU_ASSERT_EQUAL(holder_decide(&rows[i].holder, &stop), rows[i].planned);
        stop.planned = stop.clients_wait = false;
        CU_ASSERT_EQUAL(holder_decide(&rows[i].holder, &stop), rows[i].unplanned);
    }
}

static void a_promotion_ends_only_what_may_hold_it_up(void)
{
    static const struct {
        struct stop_holder holder;
        int64_t ms;
        enum holder_remedy sleeping, replaying; /* the startup process */
    } rows[] = {
        { { .kind = HOLDER_CHECKPOINTER, .state = 'T' }, 0, REMEDY_CONTINUE, REMEDY_CONTINUE },
        { { .kind = HOLDER_CHECKPOINTER, .program_us = 700 * MS }, 0, REMEDY_END_PROGRAMS, REMEDY_END_PROGRAMS },
        { { .kind = HOLDER_CHECKPOINTER, .state = 'S' }, 60000, REMEDY_WAIT, REMEDY_WAIT },
        { { .kind = HOLDER_SESSION, .state = 'S' }, 900, REMEDY_WAIT, REMEDY_WAIT },
        { { .kind = HOLDER_SESSION, .state = 'S' }, 60000, REMEDY_END, REMEDY_WAIT },
        { { .kind = HOLDER_SESSION, .program_us = 1 }, 1000, REMEDY_END_BOTH, REMEDY_WAIT },
        { { .kind = HOLDER_ARCHIVER, .program_us = 1 }, 1000, REMEDY_END_PROGRAMS, REMEDY_WAIT },
        { { .kind = HOLDER_CLIENT, .congested = true }, 1000, REMEDY_END, REMEDY_WAIT },
        { { .kind = HOLDER_STANDBY, .state = 'S' }, 60000, REMEDY_WAIT, REMEDY_WAIT },
        { { .kind = HOLDER_SUMMARIZER, .state = 'S' }, 60000, REMEDY_WAIT, REMEDY_WAIT },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct stop_progress stop = { .phase = STOP_RECOVERY, .phase_us = rows[i].ms * MS };
        CU_ASSERT_EQUAL(holder_decide(&rows[i].holder, &stop), rows[i].replaying);
        stop.startup_sleeps = true;
        CU_ASSERT_EQUAL(holder_decide(&rows[i].holder, &stop), rows[i].sleeping);
    }
}

static void an_upgrade_waits_for_consumers(void)
{
    const struct stop_holder decoder = { .kind = HOLDER_DECODER, .state = 'S' };
    const struct stop_holder standby = { .kind = HOLDER_STANDBY, .state = 'S', .still_us = 9000 * MS };
    struct stop_progress stop = {
        .planned = true, .phase = STOP_SENDERS, .phase_us = 9000 * MS, .decoders_us = 10000 * MS
    };

    CU_ASSERT(holder_decide(&decoder, &stop) == REMEDY_WAIT && holder_decide(&standby, &stop) == REMEDY_WAIT);
    stop.phase_us = 11000 * MS;
    CU_ASSERT(holder_decide(&decoder, &stop) == REMEDY_END && holder_decide(&standby, &stop) == REMEDY_WAIT);
}

static const struct unit_test tests[] = {
    { "the stop for an upgrade waits for the consumers of slots", an_upgrade_waits_for_consumers },
    { "each process gets its remedy", each_process_gets_its_remedy },
    { "a promotion ends only what may hold it up", a_promotion_ends_only_what_may_hold_it_up },
};

const struct unit_suite suite_holders = UNIT_SUITE("holders", tests);
