/* parts.c - see parts.h. */
#include "cli/report/parts.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "base/file.h"
#include "base/ini.h"
#include "base/our_file.h"
#include "base/program.h"
#include "base/text.h"
#include "cli/host/system.h"
#include "cli/report/daemon_log.h"
#include "cli/report/journal.h"
#include "cli/report/server_log.h"
#include "cli/report/threads.h"
#include "cli/report/values.h"
#include "cli/rights/rights.h"
#include "core/log/format.h"
#include "pg/connections/programs.h"

#define TAIL_BYTES (8u << 20) /* of each log */
#define JOURNAL_LINES "20000"
#define LOG_FILES_MAX 6
#define STATUS_TIMED_OUT 124                 /* timeout(1) */
#define TIME_LIMIT "timeout", "-k", "1", "8" /* so that no program outlives rmctl */

typedef bool parts_line_fn(const void *context, const char *line, struct buf *ret);

/* Filters a text line by line, and changes it meanwhile. */
static void parts_filter(char *text, parts_line_fn *put, const void *context, struct buf *ret)
{
    size_t dropped = 0;

    for (char *rest = NULL, *line = strtok_r(text, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest))
        dropped += !put(context, line, ret);
    if (dropped > 0)
        buf_print(ret, "# %zu other lines were left out.\n", dropped);
}

static int parts_filter_file(const char *path, parts_line_fn *put, const void *context, struct buf *ret,
                             struct err *err)
{
    struct stat file;

    if (stat(path, &file) < 0)
        return err_set_errno(err, errno, "could not read '%s'", path);
    if (!S_ISREG(file.st_mode))
        return err_set(err, ERR_REFUSED, "'%s' is not a regular file", path);
    char *text = malloc(TAIL_BYTES);
    ssize_t length = text ? file_read_end(path, 0, text, TAIL_BYTES) : -1;
    int failed = length < 0 ? err_set_errno(err, errno, "could not read '%s'", path) : 0;
    for (ssize_t i = 0; i < length; i++)
        if (text[i] == '\0') /* a power cut leaves zeroes */
            text[i] = '\n';
    if (length >= 0) {
        buf_print(ret, "# From %s\n", path);
        parts_filter(text + (file.st_size >= TAIL_BYTES ? strcspn(text, "\n") : 0), put, context, ret);
    }
    free(text);
    return failed;
}

static int parts_read_output(const char *const *argv, const char *name, struct buf *ret, struct err *err)
{
    int status = 0;
    const struct program program = { .argv = argv,
                                     .ret_status = &status,
                                     .name = name,
                                     .output = ret,
                                     .log = PROGRAM_SILENT,
                                     .english = true,
                                     .tied = true,
                                     .directory = "/" };

    int failed = program_run(&program, err);
    return status == STATUS_TIMED_OUT ? err_set(err, ERR_TIMEOUT, "%s did not end in time", name) : failed;
}

static int parts_filter_output(const char *const *argv, const char *name, parts_line_fn *put, const void *context,
                               struct buf *ret, struct err *err)
{
    AUTO(buf) output = { .max = PART_BYTES_MAX };

    int failed = parts_read_output(argv, name, &output, err);
    if (!failed && output.length > 0)
        parts_filter((char *)output.bytes, put, context, ret);
    return failed;
}

/* For the output of programs that print no secret. */
static bool parts_put_line(const void *context, const char *line, struct buf *ret)
{
    (void)context;
    buf_print(ret, "%s\n", line);
    return true;
}

static int parts_run_postgresql(const struct settings *settings, const char *name, const char *argument,
                                parts_line_fn *put, struct buf *ret, struct err *err)
{
    char bindir[PATH_SIZE];
    char path[PROGRAM_PATH_SIZE];
    struct stat data;

    if (stat(settings->data_directory, &data) < 0)
        return err_set_errno(err, errno, "could not read '%s'", settings->data_directory);
    int failed = programs_find(settings->pg_bindir, settings->data_directory, bindir, err);
    if (failed)
        return failed;
    if (data.st_uid == 0 || geteuid() == 0)
        return err_set(err, ERR_REFUSED, "'%s' belongs to root", settings->data_directory);
    programs_path(bindir, name, path);
    const char *const argv[] = { TIME_LIMIT, path, argument, NULL };
    return parts_filter_output(argv, name, put, NULL, ret, err);
}

/* -- versions and settings ---------------------------------------------------------------------------------------- */

static int parts_collect_versions(const struct report_source *source, struct buf *ret, struct err *err)
{
    struct utsname system;
    char release[4096] = "";

    buf_print(ret, "rmctl (raftmgr) %s, format %u\n", RAFTMGR_VERSION, FORMAT_NEWEST);
    if (uname(&system) == 0)
        buf_print(ret, "%s %s %s\n", system.sysname, system.release, system.machine);
    const char *name = file_read_start(AT_FDCWD, "/etc/os-release", release, sizeof release) > 0
                           ? strstr(release, "PRETTY_NAME=")
                           : NULL;
    if (name)
        buf_print(ret, "%.*s\n", (int)strcspn(name, "\n"), name);
    if (source->settings.node_kind != NODE_DATA)
        return 0;
    return parts_run_postgresql(&source->settings, "postgres", "--version", parts_put_line, ret, err);
}

static int parts_collect_settings(const struct report_source *source, struct buf *ret, struct err *err)
{
    char value[SETTING_TEXT_SIZE];
    const struct setting *row;

    (void)err;
    buf_print(ret, "# From %s, with the defaults. cluster-settings.conf has the values in effect.\n",
              source->config_path);
    for (size_t i = 0; (row = settings_row(i)) != NULL; i++) {
        settings_get(&source->settings, row, value, sizeof value);
        values_put_setting(&source->redactor, row->name, value, ret);
    }
    return 0;
}

/* Reads the files in the server's order, so that the last line for a parameter is the one in effect. */
static int parts_read_parameters(const struct settings *settings, ini_accept *accept, void *context, struct err *err)
{
    const char *directory = settings->config_directory[0] ? settings->config_directory : settings->data_directory;

    int failed = ini_load_literally(path_of("%s/postgresql.conf", directory).text, accept, context, err);
    int also = ini_load_literally(path_of("%s/postgresql.auto.conf", settings->data_directory).text, accept, context,
                                  failed ? NULL : err);
    return failed ? failed : also;
}

struct parts_parameters {
    const struct redactor *redactor;
    struct buf *to;
    struct path file; /* of the previous line */
};

static int parts_put_parameter(void *context, const struct ini_entry *entry, struct err *err)
{
    struct parts_parameters *parameters = context;

    (void)err;
    if (strcmp(parameters->file.text, entry->file) != 0)
        buf_print(parameters->to, "# From %s\n", entry->file);
    parameters->file = path_of("%s", entry->file);
    values_put_parameter(parameters->redactor, entry->name, entry->value, parameters->to);
    return 0;
}

static int parts_collect_parameters(const struct report_source *source, struct buf *ret, struct err *err)
{
    struct parts_parameters parameters = { .redactor = &source->redactor, .to = ret };

    return parts_read_parameters(&source->settings, parts_put_parameter, &parameters, err);
}

/* The nonce hides from clients which roles exist. */
static bool parts_put_control_line(const void *context, const char *line, struct buf *ret)
{
    return !strstr(line, "nonce") && parts_put_line(context, line, ret);
}

static int parts_collect_control_file(const struct report_source *source, struct buf *ret, struct err *err)
{
    return parts_run_postgresql(&source->settings, "pg_controldata", source->settings.data_directory,
                                parts_put_control_line, ret, err);
}

/* -- the log of raftmgrd ------------------------------------------------------------------------------------------ */

static bool parts_put_daemon_line(const void *redactor, const char *line, struct buf *ret)
{
    return daemon_log_put(redactor, line, ret);
}

/* Begins with the file that logrotate has last set aside, if it is not compressed. */
static int parts_filter_rotated(const char *path, parts_line_fn *put, const void *context, struct buf *ret,
                                struct err *err)
{
    (void)parts_filter_file(path_of("%s.1", path).text, put, context, ret, NULL);
    return parts_filter_file(path, put, context, ret, err);
}

int journal_read(const char *unit, struct buf *ret, struct err *err)
{
    const char *const argv[] = { TIME_LIMIT, "journalctl",  "--quiet", "--no-pager", "--all", "--output=cat",
                                 "--lines",  JOURNAL_LINES, "--unit",  unit,         NULL };

    return parts_read_output(argv, "journalctl", ret, err);
}

static int parts_collect_daemon_log(const struct report_source *source, struct buf *ret, struct err *err)
{
    AUTO(buf) journal = { .max = PART_BYTES_MAX };

    if (source->settings.log_file[0])
        return parts_filter_rotated(source->settings.log_file, parts_put_daemon_line, &source->redactor, ret, err);
    if (!system_has_systemd() || !system_has_service(source->config_path))
        return err_set(
            err, ERR_NOT_FOUND,
            "raftmgrd writes to standard error, because log_file is not set, and it is not a service of systemd");
    int failed = rights_of_root() ? root_ask(ROOT_JOURNAL, NULL, NULL, &journal, err)
                                  : journal_read(system_service(source->config_path).text, &journal, err);
    if (!failed && journal.length > 0)
        parts_filter((char *)journal.bytes, parts_put_daemon_line, &source->redactor, ret);
    if (!failed && ret->length == 0)
        return err_set(err, ERR_NOT_FOUND,
                       "the journal has no lines of raftmgrd that this user may read: run the command as root");
    return failed;
}

/* In a container, this copy is all that can be read of the log. */
static int parts_collect_backtrace(const struct report_source *source, struct buf *ret, struct err *err)
{
    const struct path path = our_file_path(OUR_FILE_BACKTRACE, source->settings.runtime_directory);

    return file_exists(path.text) ? parts_filter_file(path.text, parts_put_daemon_line, &source->redactor, ret, err)
                                  : 0;
}

/* How the last run has ended is known only to systemd. */
static int parts_collect_service(const struct report_source *source, struct buf *ret, struct err *err)
{
    const struct path unit = system_service(source->config_path);
    const char *const argv[] = {
        TIME_LIMIT,
        "systemctl",
        "show",
        "--property=Id,ActiveState,SubState,Result,NRestarts,ExecMainCode,ExecMainStatus,ExecMainStartTimestamp",
        unit.text,
        NULL
    };

    if (!system_has_systemd() || !system_has_service(source->config_path))
        return 0;
    return parts_filter_output(argv, "systemctl", parts_put_line, NULL, ret, err);
}

/* -- the logs of PostgreSQL --------------------------------------------------------------------------------------- */

static bool parts_put_server_line(const void *log, const char *line, struct buf *ret)
{
    return server_log_put(log, line, ret);
}

/* Debian has the catalogs in the system's directory, and other builds have them beside the programs. */
static void parts_learn_languages(const struct settings *settings, struct server_log *log)
{
    unsigned major = programs_major(settings->data_directory);
    const struct label file = major ? label_of("postgres-%u.mo", major) : label_of("postgres-*.mo");
    char bindir[PATH_SIZE];

    server_log_learn(log, path_of("/usr/share/locale/*/LC_MESSAGES/%s", file.text).text);
    if (programs_find(settings->pg_bindir, settings->data_directory, bindir, NULL) == 0)
        server_log_learn(log, path_of("%s/../share/locale/*/LC_MESSAGES/%s", bindir, file.text).text);
}

static int parts_collect_server_log(const struct report_source *source, struct buf *ret, struct err *err)
{
    const struct settings *settings = &source->settings;
    const struct path path = path_in(settings->data_directory,
                                     settings->server_log_file[0] ? settings->server_log_file : "raftmgr-server.log");
    AUTO(server_log) log = { .redactor = &source->redactor };

    parts_learn_languages(settings, &log);
    return parts_filter_rotated(path.text, parts_put_server_line, &log, ret, err);
}

struct parts_collector {
    bool on, syslog;
    struct path directory;
};

static int parts_note_collector(void *context, const struct ini_entry *entry, struct err *err)
{
    struct parts_collector *collector = context;

    (void)err;
    if (text_is_same(entry->name, "logging_collector"))
        collector->on = text_is_same(entry->value, "on") || (entry->value[0] && strchr("tTyY1", entry->value[0]));
    if (text_is_same(entry->name, "log_destination"))
        collector->syslog = text_is_same(entry->value, "syslog");
    if (text_is_same(entry->name, "log_directory"))
        collector->directory = path_of("%s", entry->value);
    return 0;
}

struct parts_log_file {
    struct path path;
    int64_t changed_s;
};

/* Fills `ret` with the newest files, newest first. Returns their number, or a negative code. */
static int parts_find_newest(const char *directory, struct parts_log_file ret[LOG_FILES_MAX + 1], struct err *err)
{
    AUTO(folder) folder = { 0 };
    struct stat file;
    int count = 0;

    int failed = folder_open(&folder, directory, err);
    while (!failed && folder_next(&folder)) {
        if (stat(folder.path.text, &file) < 0 || !S_ISREG(file.st_mode) || file.st_size == 0 ||
            strstr(folder.name, ".gz"))
            continue;
        int at = count;
        for (; at > 0 && ret[at - 1].changed_s < file.st_mtime; at--)
            ret[at] = ret[at - 1];
        ret[at] = (struct parts_log_file){ folder.path, file.st_mtime };
        count += count < LOG_FILES_MAX;
    }
    return failed ? failed : count;
}

static int parts_collect_collector_log(const struct report_source *source, struct buf *ret, struct err *err)
{
    const struct settings *settings = &source->settings;
    struct parts_collector collector = { .directory = path_of("log") };
    struct parts_log_file files[LOG_FILES_MAX + 1];
    AUTO(server_log) log = { .redactor = &source->redactor };

    int failed = parts_read_parameters(settings, parts_note_collector, &collector, err);
    if (collector.syslog)
        return err_set(err, ERR_NOT_FOUND, "PostgreSQL writes its log to syslog, which this command does not read");
    if (!collector.on && !file_exists(path_of("%s/current_logfiles", settings->data_directory).text))
        return failed;
    int count = parts_find_newest(path_in(settings->data_directory, collector.directory.text).text, files, err);
    parts_learn_languages(settings, &log);
    failed = count < 0 ? count : 0;
    while (count-- > 0)
        if (parts_filter_file(files[count].path.text, parts_put_server_line, &log, ret, err) < 0)
            failed = -(int)err->code;
    return failed;
}

const struct report_part report_parts[] = {
    { "versions.txt", false, parts_collect_versions },
    { "raftmgr.conf", false, parts_collect_settings },
    { "service.txt", false, parts_collect_service },
    { "raftmgrd.log", false, parts_collect_daemon_log },
    { "backtrace.log", false, parts_collect_backtrace },
    { "threads.txt", false, threads_collect },
    { "postgresql.conf", true, parts_collect_parameters },
    { "pg_controldata.txt", true, parts_collect_control_file },
    { "postgresql.log", true, parts_collect_server_log },
    { "postgresql-collector.log", true, parts_collect_collector_log },
    { NULL, false, NULL },
};
