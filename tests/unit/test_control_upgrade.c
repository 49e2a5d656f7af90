/* test_control_upgrade.c - requests that an upgrade of raftmgr concerns: the pin, old exports and the revision. */
#include "control_leads.h"

static int open_member(void)
{
    open_leads();
    return dial();
}

static void only_removes_the_pin(void)
{
    int fd = open_member();

    say(fd, "{\"command\":\"config_set\",\"name\":\"format_max\",\"value\":\"7\"}\n");
    expect(fd, "CONFIG");
    CU_ASSERT(shared_set(&served.manager.cluster.shared, FORMAT_MAX_PARAMETER, "7"));
    say(fd, "{\"command\":\"config_set\",\"name\":\"format_max\",\"value\":\"8\"}\n");
    expect(fd, "CONFIG");
    say(fd, "{\"command\":\"config_set\",\"name\":\"format_max\",\"value\":\"7\"}\n");
    expect(fd, "");
    CU_ASSERT_STRING_EQUAL(served.manager.cluster.shared.text, FORMAT_MAX_PARAMETER "=7\n");
    say(fd, "{\"command\":\"config_set\",\"name\":\"format_max\",\"value\":\"none\"}\n");
    expect(fd, "");
    CU_ASSERT_STRING_EQUAL(served.manager.cluster.shared.text, "");
    close_leads(fd);
}

static void an_old_export_imports_without_its_choices(void)
{
    int fd = open_member();

    say(fd, "{\"command\":\"config_import\",\"file\":\"f\",\"text\":\"format_max = 7\\ncompatibility = '0.3.0'\\n"
            "voters_max = 7\\nend = 'of settings'\\n\",\"dry_run\":true}\n");
    expect(fd, "");
    say(fd,
        "{\"command\":\"config_import\",\"file\":\"f\",\"text\":\"compatibility = 0.2\\nend = 'of settings'\\n\"}\n");
    expect(fd, "CONFIG");
    CU_ASSERT(shared_set(&served.manager.cluster.shared, FORMAT_MAX_PARAMETER, "7"));
    say(fd, "{\"command\":\"config_import\",\"file\":\"f\",\"text\":\"format_max = 8\\nend = 'of settings'\\n\"}\n");
    expect(fd, "CONFIG");
    close_leads(fd);
}

/* rmctl asks so for the revision, before each order. */
static void a_status_at_once_awaits_no_comparisons(void)
{
    int fd = open_member();

    served.manager.peers[0].report.checks_put_off = true;
    CU_ASSERT(manager_watch(&served.manager, served_now_us));
    say(fd, "{\"command\":\"status\",\"at_once\":true}\n");
    expect(fd, "");
    close_leads(fd);
}

static const struct unit_test tests[] = {
    { "format_max can only be removed", only_removes_the_pin },
    { "an import ignores the pin and the old compatibility of an export", an_old_export_imports_without_its_choices },
    { "a status that is wanted at once waits for no comparisons", a_status_at_once_awaits_no_comparisons },
};
const struct unit_suite suite_control_upgrade = UNIT_SUITE("control_upgrade", tests);
