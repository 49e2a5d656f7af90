/* test_standby_end.c - a standby that has had no receiver keeps its end of WAL until it may have got more (R5). */
#include "unit.h"

#include "pg/status/standby_end.h"

#define END 0x3000100

static struct pg_config config;
static struct probe probe;
static struct status_answer answer;

static bool is_final(void)
{
    standby_end_find(&probe, &answer, &probe.status);
    probe.answer = answer;
    return probe.status.end_final;
}

/* The server has no upstream, and its startup process is running. */
static void wake_up(void)
{
    probe.status = (struct pg_status){ .conf_present = true };
    answer = (struct status_answer){ .in_recovery = true, .replayed.at = END, .segment_bytes = 16 << 20 };
}

static void reach_end(void)
{
    (void)unit_path(config.data_directory, sizeof config.data_directory, "standby-end");
    probe = (struct probe){ .config = &config };
    wake_up();
    CU_ASSERT(!is_final());
    CU_ASSERT(!is_final());
    answer.waiting = true;
    CU_ASSERT(is_final());
    wake_up();
}

static void a_wakeup_keeps_the_end(void)
{
    reach_end();
    for (int query = 0; query < 3; query++)
        CU_ASSERT(is_final() && probe.status.end.at == END);
}

/* Returns whether the end is unknown now, and still unknown when the cause has gone. */
static bool is_forgotten(void)
{
    const bool was_final = is_final();

    wake_up();
    return !was_final && !is_final();
}

#define FORGETS(change) CU_ASSERT((reach_end(), (change), is_forgotten()))

static void more_wal_withdraws_the_end(void)
{
    FORGETS(answer.replayed.at = END + 8);
    FORGETS(answer.receiver = true);
    FORGETS(answer.received.at = 0x4000000);
    FORGETS(answer.replay_paused = true);
    FORGETS(answer.delayed = true);
    FORGETS(answer.blocked = true);
    FORGETS(probe.status.end_hidden = true);
    FORGETS(probe.status.conf.upstream = 2);
    FORGETS(probe.status.conf_present = false);
    FORGETS(probe.answer = (struct status_answer){ 0 });
}

static void the_files_go_first(void)
{
    reach_end();
    probe.wal_end = (struct wal_end){ .replayed.at = END, .end.at = END + 800 };
    CU_ASSERT(is_final() && probe.status.end.at == END + 800);
}

static const struct unit_test tests[] = {
    { "the end stays final while the startup process looks for files", a_wakeup_keeps_the_end },
    { "a restart, or any sign of more WAL, withdraws the end", more_wal_withdraws_the_end },
    { "a later end that pg_waldump has read counts", the_files_go_first },
};

const struct unit_suite suite_standby_end = UNIT_SUITE("standby_end", tests);
