/* test_probe_settings.c - what the probe concludes from the number of the settings file that a server reports. */
#include "unit.h"

#include "pg/status/probe.h"

enum { NO_FILE = 0, OLD_FILE = 7, NEW_FILE = 8 };

static struct probe probe;

static void answers(uint64_t written, bool new_conn)
{
    const struct status_answer answer = { .in_recovery = true, .conf_written = written };

    probe.status_at_us = probe.confirmed_at_us + 1;
    probe_check_settings(&probe, &answer, new_conn);
    probe.answer = answer;
}

static void only_the_session_has_the_new_file(void)
{
    probe = (struct probe){ .status = { .state = PG_STANDBY, .conf_present = true }, .settings_written = NEW_FILE };
    answers(NEW_FILE, false);
    CU_ASSERT_EQUAL(probe.settings_loaded, NEW_FILE);
}

static void a_late_postmaster_is_no_override(void)
{
    only_the_session_has_the_new_file();
    answers(OLD_FILE, true);
    CU_ASSERT_STRING_EQUAL(probe.status.overridden, "");
    CU_ASSERT_EQUAL(probe.settings_loaded, OLD_FILE);
}

static void a_lost_file_is_reported(void)
{
    only_the_session_has_the_new_file();
    answers(NO_FILE, true);
    CU_ASSERT_STRING_EQUAL(probe.status.overridden, "raftmgr.written");

    only_the_session_has_the_new_file();
    answers(OLD_FILE, false);
    CU_ASSERT_STRING_EQUAL(probe.status.overridden, "raftmgr.written");

    only_the_session_has_the_new_file();
    answers(NEW_FILE, true);
    answers(NEW_FILE, false);
    answers(OLD_FILE, true);
    CU_ASSERT_STRING_EQUAL(probe.status.overridden, "raftmgr.written");

    only_the_session_has_the_new_file();
    probe_settings_loaded(&probe, NEW_FILE);
    answers(OLD_FILE, true);
    CU_ASSERT_STRING_EQUAL(probe.status.overridden, "raftmgr.written");
}

static const struct unit_test tests[] = {
    { "a postmaster that reads the file after a session is no override", a_late_postmaster_is_no_override },
    { "a process that had the file, and has lost it, is reported", a_lost_file_is_reported },
};

const struct unit_suite suite_probe_settings = UNIT_SUITE("probe_settings", tests);
