/* main.c - raftmgrd: command line, configuration file, signals, the loop. */
#include "base/clock.h"
#include "base/host_cluster.h"
#include "base/log.h"
#include "base/no_core.h"
#include "base/notify.h"
#include "base/our_file.h"
#include "base/path_user.h"
#include "base/text.h"
#include "base/user.h"
#include "base/utf8.h"
#include "daemon/common/event_log.h"
#include "daemon/crash.h"
#include "daemon/disk_calls.h"
#include "daemon/failure_note.h"
#include "daemon/hang_watch.h"
#include "daemon/library_output.h"
#include "daemon/membership/identity_keeper.h"
#include "daemon/membership/state_aside.h"
#include "daemon/priority.h"
#include "daemon/resident.h"
#include "daemon/restart.h"
#include "daemon/run.h"
#include "daemon/upgrade_check.h"
#include "guard/launch.h"
#include "pg/connections/required_files.h"
#include "pg/node_config.h"

#include <errno.h>
#include <getopt.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#ifndef RAFTMGR_VERSION
#define RAFTMGR_VERSION "unknown"
#endif

static void main_print_usage(FILE *to)
{
    (void)fputs("usage: raftmgrd -f FILE [--check-config | --check-upgrade]\n"
                "\n"
                "Runs in the foreground; events go to standard error as one line each.\n"
                "\n"
                "  -f, --config-file FILE   the configuration, raftmgr.conf\n"
                "      --check-config       read and check the configuration, then end\n"
                "      --check-upgrade      check whether this release may replace the installed one, then end\n"
                "  -V, --version            print the version\n"
                "  -?, --help               print this\n"
                "\n"
                "SIGHUP reads the file again; SIGTERM ends the daemon, PostgreSQL and guard stay;\n"
                "SIGPWR, for a host that shuts down, ends them as well.\n",
                to);
}

/* What the last reading of the configuration file has found. Too large for the stack. */
static struct settings_reader file_reader;

/* The settings in force are from a file with an error, which was read literally. */
static bool reads_literally;

/*
 * An error of the file is a problem in the status: the daemon goes on with what the operator may not have meant, or
 * would not start again. A running daemon that has read its file as it was meant never begins to read it literally.
 */
static int read_settings(struct daemon *daemon, bool starts, struct settings *settings, struct err *err)
{
    char text[TEXT_SIZE] = "";
    int failed = node_config_read(daemon->config_path, settings, &file_reader, err);
    bool literal = failed && (starts || reads_literally) && node_config_read_literally(daemon->config_path, settings);

    if (failed)
        (void)text_print(text, sizeof text, "its configuration is %s (\"rmctl config check\"): %s",
                         literal ? "taken literally, and may be misread" : "not loaded until you correct it",
                         err->text);
    manager_problem(daemon->manager, SOURCE_CONFIG, text);
    node_config_find_outdated(daemon->config_path, text, sizeof text);
    manager_problem(daemon->manager, SOURCE_FORMER_PATHS, text);
    if (failed && !literal)
        return failed;
    reads_literally = literal;
    return 0;
}

/* Prints a line on stderr. The text may quote the configuration, whose owner must not control root's terminal. */
static void main_print(const char *level, const char *text)
{
    struct path printable = text_of("%s", text);

    utf8_make_printable(printable.text, "\n\t");
    (void)fprintf(stderr, "%s: %s\n", level, printable.text);
}

/* Prints the notes on stderr, but none that is less important than this level. */
static void print_notes(enum note_level least)
{
    static const char *const levels[] = { "ERROR", "WARNING", "WARNING", "NOTICE" };

    for (uint32_t i = 0; i < file_reader.note_count; i++)
        if (file_reader.notes[i].level <= least)
            main_print(levels[file_reader.notes[i].level], file_reader.notes[i].text);
}

/* A value without effect may have done something important in repmgr, so the warning must be in the log as well. */
static void log_warnings(void)
{
    for (uint32_t i = 0; i < file_reader.note_count; i++)
        if (file_reader.notes[i].level == NOTE_WARNING || file_reader.notes[i].level == NOTE_LOST)
            event_log(EVENT_CONFIG_NOTICE, "text=%s", log_quoted(file_reader.notes[i].text).text);
}

static char first_exposed[TEXT_SIZE];

static void log_exposed(const char *text)
{
    event_log(EVENT_CONFIG_NOTICE, "text=%s", log_quoted(text).text);
    if (!first_exposed[0])
        (void)text_copy(first_exposed, sizeof first_exposed, text);
}

/* The log gets all of it, and status one after the other. */
static void note_exposed(struct daemon *daemon)
{
    first_exposed[0] = '\0';
    node_config_tell_exposed(daemon->config_path, &daemon->settings, log_exposed);
    manager_problem(daemon->manager, SOURCE_EXPOSED, first_exposed);
}

static enum log_level level_of(const struct settings *settings)
{
    static const enum log_level levels[] = { LOG_ERROR, LOG_WARN, LOG_INFO, LOG_DEBUG };

    return settings->log_level < ARRAY_LEN(levels) ? levels[settings->log_level] : LOG_INFO;
}

static int use_log(const struct settings *settings, struct err *err)
{
    int failed = log_set_file(settings->log_file[0] ? settings->log_file : NULL);
    if (failed)
        return err_set_errno(err, -failed, "could not open log_file '%s'", settings->log_file);
    log_set_level(level_of(settings));
    return 0;
}

static void main_reload_settings(struct daemon *daemon)
{
    struct settings *fresh = calloc(1, sizeof *fresh);
    struct err err = { 0 };
    char names[TEXT_SIZE];

    if (!fresh)
        return;
    if (read_settings(daemon, false, fresh, &err) < 0 || use_log(fresh, &err) < 0) {
        event_log(EVENT_CONFIG_NOTICE, "text=%s", log_quoted(err.text).text);
        daemon_wake(daemon);
        free(fresh);
        return;
    }
    log_warnings();
    if (settings_need_restart(&daemon->settings, fresh, names, sizeof names))
        event_log(EVENT_CONFIG_NOTICE, "text=\"these settings need a restart of raftmgrd: %s\"", names);
    settings_reload(&daemon->settings, fresh);
    settings_keeper_turn(&daemon->settings_keeper, clock_boot_us());
    note_exposed(daemon);
    identity_keeper_report(daemon->config_path, daemon->manager);
    if (daemon->pg)
        pg_set_module(daemon->pg, &daemon->settings);
    daemon->certificate_keeper.loaded_at_us = 0;
    daemon->http_keeper.reload = true;
    daemon->backup_keeper.hurried = true;
    post_promote_repeat(daemon->post_promote);
    role_change_repeat(daemon->role_change);
    daemon_wake(daemon);
    event_log(EVENT_DAEMON_RELOAD, "file=\"%s\"", daemon->config_path);
    free(fresh);
}

static void main_handle_signal(uv_signal_t *handle, int number)
{
    struct daemon *daemon = handle->data;

    if (number == SIGHUP)
        main_reload_settings(daemon);
    else if (daemon_is_managed(daemon))
        departure_begin(&daemon->departure, number == SIGPWR);
    else
        daemon_stop(daemon);
}

static void watch_signals(struct daemon *daemon)
{
    uv_signal_init(&daemon->loop, &daemon->sigterm);
    uv_signal_init(&daemon->loop, &daemon->sigint);
    uv_signal_init(&daemon->loop, &daemon->sighup);
    uv_signal_init(&daemon->loop, &daemon->sigpwr);
    daemon->sigterm.data = daemon->sigint.data = daemon->sighup.data = daemon->sigpwr.data = daemon;
    uv_signal_start(&daemon->sigterm, main_handle_signal, SIGTERM);
    uv_signal_start(&daemon->sigint, main_handle_signal, SIGINT);
    uv_signal_start(&daemon->sighup, main_handle_signal, SIGHUP);
    uv_signal_start(&daemon->sigpwr, main_handle_signal, SIGPWR);
    (void)signal(SIGPIPE, SIG_IGN);
}

/* Returns only on failure. */
static void main_execute_again(const struct daemon *daemon, char *const *argv)
{
    unsigned count = restart_counted(daemon->restart_count, clock_boot_us() - daemon->begun_us);
    unsigned pause_ms = daemon->work_keeper.switched ? 0 : restart_pause_ms(count); /* writes wait for that one */

    if (daemon->work_keeper.switched)
        event_log(EVENT_DAEMON_SWITCHED, "node=%d", daemon->settings.node_id);
    else
        event_log(EVENT_DAEMON_RESTART, "node=%d in_ms=%u time=%u planned=%s", daemon->settings.node_id, pause_ms,
                  count + 1, daemon->planned ? "yes" : "no");
    if (daemon->has_led)
        restart_note_lead();
    identity_keeper_end();
    log_flush();
    hang_watch_end();
    restart_execute(argv, count, pause_ms);
}

static int main_run_daemon(struct daemon *daemon, char *const *argv)
{
    struct err err = { 0 };

    if (uv_loop_init(&daemon->loop) != 0)
        return err_exit_status(ERR_SYSTEM);
    watch_signals(daemon);
    event_log_names(daemon->settings.node_name, daemon->manager);
    event_log(EVENT_DAEMON_START, "node=%d name=\"%s\" version=%s", daemon->settings.node_id,
              daemon->settings.node_name, RAFTMGR_VERSION);
    control_live(daemon, &daemon->control);
    disk_calls_begin(daemon);
    if (daemon_open(daemon, &err) < 0) {
        bool lost = err.code == ERR_CORRUPT && strstr(err.text, CONSENSUS_LOST);
        bool retries = restart_after_start(daemon->restart_count, err.code);
        daemon->planned = !retries && lost && state_aside_after_start(daemon->settings.state_directory, true);
        daemon->again = retries || daemon->planned;
        daemon_fail(daemon, &err);
    } else {
        (void)state_aside_after_start(daemon->settings.state_directory, false);
        failure_note_begin(&daemon->settings, daemon->manager);
        (void)notify_ready();
    }
    hang_watch_begin(daemon);
    uv_run(&daemon->loop, UV_RUN_DEFAULT);
    hang_watch_close_timer();
    uv_close((uv_handle_t *)&daemon->timer, NULL);
    uv_run(&daemon->loop, UV_RUN_NOWAIT);
    uv_loop_close(&daemon->loop);
    if (daemon->again && !daemon->stopping)
        main_execute_again(daemon, argv);
    return daemon->exit_status;
}

static const struct option long_options[] = {
    { "config-file", required_argument, NULL, 'f' },
    { "check-config", no_argument, NULL, 'c' },
    { "check-upgrade", no_argument, NULL, 'u' },
    { "version", no_argument, NULL, 'V' },
    { "help", no_argument, NULL, 'h' },
    { NULL, 0, NULL, 0 },
};

/* Returns -1 to continue, otherwise the exit status. */
static int read_arguments(int argc, char **argv, const char **ret_path, bool *ret_check, bool *ret_upgrade)
{
    int option;

    opterr = 0;
    while ((option = getopt_long(argc, argv, "f:V", long_options, NULL)) != -1) {
        switch (option) {
        case 'f':
            *ret_path = optarg;
            break;
        case 'c':
            *ret_check = true;
            break;
        case 'u':
            *ret_upgrade = true;
            break;
        case 'V':
            (void)printf("raftmgrd %s\n", RAFTMGR_VERSION);
            return 0;
        default:
            /* getopt knows no option -?, and reports it as an unknown one. */
            if (option == 'h' || optopt == '?') {
                main_print_usage(stdout);
                return 0;
            }
            (void)fprintf(stderr, "ERROR: an option is unknown, or lacks its value: %s\n", argv[optind - 1]);
            main_print_usage(stderr);
            return err_exit_status(ERR_USAGE);
        }
    }
    if (!*ret_path || optind < argc || (*ret_check && *ret_upgrade)) {
        main_print_usage(stderr);
        return err_exit_status(ERR_USAGE);
    }
    return -1;
}

static void main_print_remark(const char *text)
{
    main_print("WARNING", text);
}

/* An rmctl that a hook or an archive_command runs means this daemon's cluster. */
static void main_name_cluster(const char *path)
{
    char name[HOST_CLUSTER_SIZE];

    if (!host_cluster_of_config(path, name) || !host_cluster_is_set_up(name))
        return;
    (void)setenv(HOST_CLUSTER_VARIABLE, name, 1);
    if (host_cluster_is_named(name))
        host_cluster_use(name);
}

static int main_leave_root(uid_t user, struct err *err)
{
    if (user == 0)
        return 0;
    path_user_leave_terminal();
    return user_become(user, err);
}

/* Returns the first user other than root who can change a file or directory that a witness uses, or 0. */
static uid_t main_find_witness_user(const struct settings *settings)
{
    const char *const paths[] = { settings->state_directory, settings->runtime_directory,  settings->control_socket,
                                  settings->log_file,        settings->secret_file,        settings->tls_cert_file,
                                  settings->tls_key_file,    settings->tls_ca_file,        settings->tls_crl_file,
                                  settings->http_cert_file,  settings->http_password_file, settings->http_key_file };
    uid_t user = 0;

    for (size_t i = 0; i < ARRAY_LEN(paths) && user == 0; i++)
        user = paths[i][0] ? path_user_find(paths[i]) : 0;
    return user;
}

/*
 * Continues a start as root once the settings are read. A witness stays root only if all that it uses is root's,
 * because it runs hooks and writes files. A check changes its user later, and then runs that user's
 * programs.
 */
static int main_settle_user(const struct settings *settings, bool check, struct err *err)
{
    bool witness = settings->node_kind != NODE_DATA;
    struct stat member;

    if (!witness && !check)
        return err_set(
            err, ERR_CONFIG,
            "raftmgrd must not run as root on a node with PostgreSQL: run it as the owner of data_directory");
    if (check) {
        path_user_leave_terminal();
        return 0;
    }
    int failed = geteuid() == 0 ? main_leave_root(main_find_witness_user(settings), err) : 0;
    if (failed || geteuid() == 0)
        return failed;
    /* A state that this user cannot read must not count as lost. */
    bool unusable = lstat(our_file_path(OUR_FILE_MEMBER, settings->state_directory).text, &member) == 0
                        ? member.st_uid == 0
                        : errno == EACCES;
    if (unusable)
        return err_set(err, ERR_CONFIG,
                       "user %u can change the files of this witness, so raftmgrd does not run as root, but '%s' has "
                       "root's state: give that to this user, or give the configuration and its directories to root",
                       (unsigned)geteuid(), settings->state_directory);
    main_print("NOTICE", text_of("raftmgrd runs as user %u, who can change its files", (unsigned)geteuid()).text);
    return 0;
}

/* Prints what is wrong. check: also what would only stop the daemon later, or keep it from its PostgreSQL. */
static int main_load_settings(struct daemon *daemon, const char *path, bool check, struct err *err)
{
    bool as_root = geteuid() == 0;
    int failed = node_config_path(path, daemon->config_path, err);

    /* Root does not read a file that another user can change: it names programs, files to write, and the user to
     * become. A check only reads its settings before it changes the user. */
    if (!failed && as_root && !check)
        failed = main_leave_root(path_user_of_config(daemon->config_path), err);
    main_name_cluster(daemon->config_path);
    if (!failed)
        failed = read_settings(daemon, true, &daemon->settings, err);
    print_notes(check || failed ? NOTE_NOTICE : NOTE_LOST);
    if ((failed || reads_literally) && !file_reader.error_count)
        main_print("ERROR", err->text);
    if (!failed && as_root) {
        failed = main_settle_user(&daemon->settings, check, err);
        if (failed)
            main_print("ERROR", err->text);
    }
    if (failed)
        return failed;
    if (reads_literally)
        (void)fputs("WARNING: this node is a member, so raftmgrd starts all the same, and takes the file literally\n",
                    stderr);
    /* Containers and units start the daemon only if this check passes, so the files of HTTP must not fail it. */
    struct http_faults tolerated;
    failed = check ? node_config_check_host(daemon->config_path, &daemon->settings, HOST_CHECKER_ANYONE,
                                            main_print_remark, &tolerated, err)
                   : required_files_of_members(&daemon->settings, err);
    /* A member still votes while PostgreSQL cannot be reached. */
    if (failed || (!check && required_files_of_conninfo(&daemon->settings, err) < 0))
        main_print("ERROR", err->text);
    if (failed && !check)
        failure_note_leave(&daemon->settings, err);
    return failed;
}

/* Returns the exit status. Root first becomes the user who can change the files that it would read. */
static int main_check_upgrade(struct daemon *daemon, const char *path)
{
    struct err err = { 0 };
    int failed = node_config_path(path, daemon->config_path, &err);

    if (!failed && geteuid() == 0)
        failed = main_leave_root(path_user_of_config(daemon->config_path), &err);
    main_name_cluster(daemon->config_path);
    if (!failed)
        failed = read_settings(daemon, true, &daemon->settings, &err);
    if (!failed && geteuid() == 0)
        failed = main_leave_root(path_user_find(daemon->settings.state_directory), &err);
    if (!failed)
        failed = upgrade_check_host(&daemon->settings, &err);
    if (failed)
        main_print("ERROR", err.text);
    else
        (void)puts("this host may be upgraded to raftmgr " RAFTMGR_VERSION);
    return failed ? err_exit_status(err.code) : 0;
}

int main(int argc, char **argv)
{
    static struct daemon daemon;
    const char *path = NULL;
    bool check = false;
    bool upgrade = false;
    struct err err = { 0 };

    no_core_begin();
    crash_begin();
    daemon.manager = manager_new();
    daemon.restart_count = restart_count();
    daemon.has_led = restart_has_led();
    identity_keeper_begin();
    daemon.begun_us = clock_boot_us();
    int status = read_arguments(argc, argv, &path, &check, &upgrade);
    if (status >= 0)
        return status;
    if (upgrade)
        return main_check_upgrade(&daemon, path);
    int failed = main_load_settings(&daemon, path, check, &err);
    if (failed)
        return err_exit_status(err.code);
    if (check) {
        utf8_make_printable(daemon.settings.node_name, "");
        (void)printf("%s: the configuration of node '%s' (ID: %d) %s\n", path, daemon.settings.node_name,
                     daemon.settings.node_id, reads_literally ? "has an error, and can be started" : "is valid");
        return 0;
    }
    if (use_log(&daemon.settings, &err) < 0) {
        main_print("ERROR", err.text);
        failure_note_leave(&daemon.settings, &err);
        return err_exit_status(err.code);
    }
    if (daemon.settings.log_file[0])
        log_warnings();
    /* Up to four lookups of names may hang, and the Raft log needs a thread too. */
    (void)setenv("UV_THREADPOOL_SIZE", "5", 0);
    crash_keep_in(daemon.settings.runtime_directory, daemon.settings.control_socket);
    library_output_begin();
    priority_raise();
    resident_lock_code();
    log_begin_relay(priority_start_thread);
    note_exposed(&daemon);
    identity_keeper_report(daemon.config_path, daemon.manager);
    launch_keep_privileges();
    daemon_end_process(main_run_daemon(&daemon, argv));
}
