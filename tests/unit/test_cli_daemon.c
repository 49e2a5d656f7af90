/* test_cli_daemon.c - what `rmctl daemon start` and `rmctl daemon stop` refuse to run. */
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "cli/host/daemon_service.h"
#include "cli/say.h"
#include "played_daemon.h"

static struct cli cli;

/* Runs `daemon start` with a command in a file that has this mode. Returns whether the command has run. */
static bool runs_command_of(unsigned mode)
{
    const struct path marker = path_of("%s", at_host("marker"));
    const struct path text = text_of("node_id=3\nnode_name=w\nnode_kind=witness\npeer_advertise=h\nsecret_file='%s'\n"
                                     "state_directory='%s'\nruntime_directory='%s'\n"
                                     "repmgrd_service_start_command='touch %s'\n",
                                     at_host("secret"), at_host("state"), at_host("run"), marker.text);

    (void)unlink(marker.text);
    CU_ASSERT_EQUAL(file_replace(at_host("cli.conf"), text.text, strlen(text.text), mode, NULL), 0);
    RMCTL(NULL, "daemon", "start", "--no-wait");
    return access(marker.text, F_OK) == 0;
}

static void foreign_file(void)
{
    CU_ASSERT(runs_command_of(0644));
    if (geteuid() != 0) {
        unit_skip("the refusals need root");
        return;
    }
    CU_ASSERT_EQUAL(chmod(at_host(""), 0755), 0);
    CU_ASSERT_FALSE(runs_command_of(0666));
    CU_ASSERT_PTR_NOT_NULL(strstr(run.errors, "root does not run the command"));
}

/* The service on this host may belong to another cluster. --dry-run keeps a mistake from starting anything. */
static void service_of_another(void)
{
    struct err err = { 0 };

    memset(&cli, 0, sizeof cli);
    cli.options.dry_run = true;
    (void)text_copy(cli.config_path, sizeof cli.config_path, "/etc/other/raftmgr.conf");
    (void)text_copy(cli.config_given, sizeof cli.config_given, "/etc/other/raftmgr.conf");
    (void)unit_path(cli.settings.control_socket, sizeof cli.settings.control_socket, "no.sock");
    CU_ASSERT_EQUAL(run_daemon_start(&cli, &err), -(int)ERR_REFUSED);
}

/* A raftmgr.conf may have the commands of the repmgr.conf that it was made from. --dry-run keeps a mistake from
 * starting anything. */
static void start_of_repmgrd(void)
{
    static const struct {
        const char *command;
        bool runs;
    } cases[] = {
        { "sudo systemctl start repmgrd", false },
        { "systemctl start repmgr-15.service", false },
        { "/usr/bin/repmgrd -f /etc/repmgr.conf --daemonize", false },
        { "sh -c 'repmgrd'", false },
        { "sudo systemctl start raftmgrd", true },
        { "/etc/repmgr/start-raftmgrd -f /etc/repmgr.conf", true },
    };
    struct err err = { 0 };

    say_configure(SAY_ERROR, true);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        memset(&cli, 0, sizeof cli);
        cli.options.dry_run = true;
        (void)text_copy(cli.config_path, sizeof cli.config_path, "/etc/other/raftmgr.conf");
        (void)text_copy(cli.config_given, sizeof cli.config_given, "/etc/other/raftmgr.conf");
        (void)unit_path(cli.settings.control_socket, sizeof cli.settings.control_socket, "no.sock");
        (void)text_copy(cli.settings.repmgrd_service_start_command, CONNINFO_SIZE, cases[i].command);
        int failed = run_daemon_start(&cli, &err);
        /* Without a command, this file is that of another service. Root does not trust its directory. */
        CU_ASSERT_EQUAL(failed, cases[i].runs && geteuid() != 0 ? 0 : -(int)ERR_REFUSED);
        CU_ASSERT_EQUAL(strstr(err.text, "is not the configuration of the service") == NULL, cases[i].runs);
        err.text[0] = '\0';
    }
    say_configure(SAY_INFO, false);
}

/* A daemon that hangs, or refuses this user, runs. */
static void stop_of_a_silent_one(void)
{
    static const char hangs[] = "{\"ok\":false,\"code\":\"TIMEOUT\",\"error\":\"no answer\"}\n";

    write_config("witness");
    rmctl((const char *const[]){ NULL }, (const char *const[]){ "daemon", "stop", NULL });
    CU_ASSERT_EQUAL(run.status, err_exit_status(ERR_DAEMON));
    SAYS("raftmgrd is not running");
    rmctl((const char *const[]){ NULL }, (const char *const[]){ "archive", "repair", "--force", NULL });
    CU_ASSERT_EQUAL(run.status, err_exit_status(ERR_DAEMON));
    SAYS("ERROR: ");
    RMCTL("{\"ok\":false,\"code\":\"REFUSED\",\"error\":\"not you\"}\n", "daemon", "stop", "--force");
    SAYS("ERROR: not you");
    RMCTL(hangs, "daemon", "stop");
    SAYS("ERROR: no answer");
    SAYS("--force");
    RMCTL(hangs, "daemon", "stop", "--force"); /* goes on to the command, which this host does not have */
    SAYS("WARNING: raftmgrd does not answer");
    SAYS("is not the configuration of the service");
}

/* "node service --action=stop" moves the primary first. It must not find out afterwards that only root may stop
 * raftmgrd. */
static void stop_after_a_switchover(void)
{
    static const char primary[] = "{\"ok\":true,\"result\":{\"node\":{\"node_id\":2},\"primary\":{\"node_id\":2}}}\n";
    uid_t user = geteuid();
    struct err err = { 0 };

    write_config("data");
    rmctl((const char *const[]){ primary, primary, primary, NULL },
          (const char *const[]){ "node", "service", "--action=stop", NULL });
    SAYS("is not the configuration of the service");
    CU_ASSERT_PTR_NOT_NULL(strstr(run.request, "\"status\"")); /* the last request, and not a switchover */

    memset(&cli, 0, sizeof cli);
    (void)text_copy(cli.config_path, sizeof cli.config_path, "/etc/raftmgr/raftmgr.conf");
    (void)text_copy(cli.config_given, sizeof cli.config_given, "/etc/raftmgr/raftmgr.conf");
    CU_ASSERT(user != 0 || daemon_check_stop(&cli, &err) == 0);
    CU_ASSERT_EQUAL_FATAL(seteuid(user ? user : 65534), 0);
    CU_ASSERT_EQUAL(daemon_check_stop(&cli, &err), -(int)ERR_REFUSED);
    CU_ASSERT_PTR_NOT_NULL(strstr(cli.hint, "as root"));
    (void)text_copy(cli.settings.repmgrd_service_stop_command, CONNINFO_SIZE, "sudo systemctl stop raftmgrd");
    CU_ASSERT_EQUAL(daemon_check_stop(&cli, &err), 0);
    CU_ASSERT_EQUAL_FATAL(seteuid(user), 0);
}

static const struct unit_test tests[] = {
    { "root runs commands only from a file that is root's", foreign_file },
    { "the service is left alone if it has another configuration", service_of_another },
    { "a command that starts repmgrd is not run", start_of_repmgrd },
    { "a daemon that hangs is only stopped by force", stop_of_a_silent_one },
    { "only root begins a stop that systemd makes", stop_after_a_switchover },
};

const struct unit_suite suite_cli_daemon = UNIT_SUITE("cli_daemon", tests);
