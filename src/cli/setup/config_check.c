/* config_check.c - rmctl config check: errors of a configuration file, and what becomes of repmgr's parameters. */
#include <sys/stat.h>

#include "cli/control.h"
#include "cli/host/neighbours.h"
#include "cli/repmgr.h"
#include "cli/rights/apart.h"
#include "cli/rights/entry.h"
#include "cli/rights/rights.h"
#include "cli/say.h"
#include "cli/setup/migrate.h"
#include "cli/warnings.h"
#include "pg/connections/conninfo.h"
#include "pg/files/cluster_file.h"
#include "pg/files/generation_file.h"
#include "pg/node_config.h"

#define ANSWER_MS 3000

/* What a raftmgr.conf needs and a repmgr.conf cannot have. Returns true if the file looks like a repmgr.conf. */
static bool complete_repmgrs_file(struct settings *settings)
{
    if (settings->secret_file[0] || settings->tls_cert_file[0] || settings->tls_key_file[0] || settings->tls_ca_file[0])
        return false;
    (void)text_copy(settings->secret_file, sizeof settings->secret_file, "/etc/raftmgr/secret");
    if (!settings->peer_advertise[0])
        (void)text_copy(settings->peer_advertise, sizeof settings->peer_advertise, "host:7654");
    return true;
}

/* Prints the notes of one level below a heading, if there are any. */
static void print_level(const struct settings_reader *reader, enum note_level level, const char *heading)
{
    bool any = false;

    for (uint32_t i = 0; i < reader->note_count; i++) {
        if (reader->notes[i].level != level)
            continue;
        printf("%s%s%s  %s\n", any ? "" : "\n", any ? "" : heading, any ? "" : ":\n", reader->notes[i].text);
        any = true;
    }
}

/* Prints the settings of a repmgr.conf for which find_reason() has a reason. */
static void print_reasons(const struct settings *settings, const char *heading,
                          const char *(*find_reason)(const char *))
{
    char value[SETTING_TEXT_SIZE];
    const struct setting *row;

    for (size_t i = 0; (row = settings_row(i)); i++) {
        const char *why = find_reason(row->name);
        settings_get(settings, row, value, sizeof value);
        if (!why || !value[0])
            continue;
        printf("%s  %s: %s\n", heading, row->name, why);
        heading = "";
    }
}

static void print_lost_events(const char *events)
{
    const char *heading = "\nThese notifications are never sent:\n";
    char text[ERR_TEXT_MAX];

    for (; repmgr_next_lost_event(&events, text, sizeof text); heading = "")
        printf("%s  %s\n", heading, text);
}

struct config_inspection {
    bool is_done;
    struct http_faults faults;
    struct err problem;
};

struct config_check {
    struct config_inspection inspection;
    struct settings_reader reader;
    /* A log_file with a relative path is an error only in a raftmgr.conf, which the whole file has to show. */
    struct ini_entry log_file;
    char log_file_in[PATH_SIZE];
    bool repmgrs;
    struct err problem; /* that no note has: of conninfo, or of a file of this host */
};

static int config_check_accept(void *context, const struct ini_entry *entry, struct err *err)
{
    struct config_check *check = context;
    char *log_file = check->reader.settings->log_file;
    struct conninfo_facts facts;

    if (strcmp(entry->name, "conninfo") == 0) {
        check->problem.code = ERR_OK; /* the last line counts */
        if (conninfo_read(entry->value, &facts, &check->problem) < 0)
            (void)err_wrap(&check->problem, "%s:%u: conninfo", entry->file, entry->line);
    }
    if (strcmp(entry->name, "log_file") != 0 || entry->value[0] == '/' || !entry->value[0])
        return settings_accept(&check->reader, entry, err);
    (void)text_copy(log_file, PATH_SIZE, entry->value);
    (void)text_copy(check->log_file_in, sizeof check->log_file_in, entry->file);
    check->log_file = (struct ini_entry){ "log_file", log_file, check->log_file_in, entry->line };
    return 0;
}

static void config_check_remark(const char *text)
{
    say(SAY_WARNING, "%s", text);
}

/* Runs as the node's user. */
static int config_check_inspect_as_user(void *context, struct buf *ret, struct err *err)
{
    struct cli *cli = context;
    struct http_faults faults = { 0 };

    int failed = generation_file_apply(&cli->settings, err);
    if (!failed)
        failed = node_config_check_host(cli->config_given, &cli->settings, HOST_CHECKER_INSPECTOR, config_check_remark,
                                        &faults, err);
    buf_put(ret, &faults, sizeof faults);
    return failed;
}

/*
 * Runs in a child process of root. For a file of another service, such as a deployment's, the command becomes that
 * service's user, who cannot see the node's files.
 */
static int config_check_inspect(const void *context, void *ret, struct err *err)
{
    static struct settings_reader reader; /* too large for the stack */
    static struct cli cli;
    struct config_inspection *inspection = ret;
    AUTO(buf) faults = { .max = sizeof inspection->faults + 1 };
    struct stat found;

    cli = *(const struct cli *)context;
    if (stat(cli.config_given, &found) < 0 || !S_ISREG(found.st_mode) ||
        node_config_read_file(cli.config_given, &cli.settings, &reader, err) < 0)
        return 0;
    const struct node_user_facts facts = node_user_gather(cli.config_given, &cli.settings, NODE_USER_BY_DATA, true);
    inspection->is_done = node_user_may_inspect(&facts);
    if (inspection->is_done &&
        apart_run(facts.owner, config_check_inspect_as_user, &cli, &faults, &inspection->problem) == 0 &&
        faults.length == sizeof inspection->faults)
        memcpy(&inspection->faults, faults.bytes, faults.length);
    return 0;
}

static int config_check_host(struct cli *cli, struct config_check *check, struct http_faults *ret_faults)
{
    const struct config_inspection *inspection = &check->inspection;
    struct err *problem = &check->problem;

    int failed = inspection->is_done ? 0 : generation_file_apply(&cli->settings, problem);
    if (!failed && cli->cluster[0])
        failed = neighbours_check(cli->cluster, &cli->settings, problem);
    if (failed)
        return failed;
    if (!inspection->is_done)
        return node_config_check_host(cli->config_given, &cli->settings,
                                      rights_of_root() ? HOST_CHECKER_OF_ROOT : HOST_CHECKER_ANYONE,
                                      config_check_remark, ret_faults, problem);
    *ret_faults = inspection->faults;
    *problem = inspection->problem;
    return -(int)problem->code;
}

/* Returns whether the node is known to have an HTTP port with these settings, by its own file or by the cluster's. */
static bool config_check_has_port(const struct settings *settings)
{
    static struct inheritance copy; /* too large for the stack */
    json_auto_t *result = NULL;
    char path[PATH_SIZE];
    char hint[HINT_SIZE];
    struct err ignored;

    if (settings_in_file(settings, settings_find("http_listen")))
        return settings->http_listen[0] != '\0';
    if (control_ask(control_socket_path(settings, path), "config_show", NULL, ANSWER_MS, &result, hint, &ignored) == 0)
        return result_text(json_object_get(result, "all_nodes"), "http_listen")[0] != '\0';
    return settings->node_kind == NODE_DATA && cluster_file_read(settings->data_directory, &copy, &ignored) == 0 &&
           copy.common.http_listen[0];
}

/* Without a port, these files only cause warnings, because they may be installed before it is turned on. */
static int config_check_http(const struct settings *settings, struct http_faults faults, struct err *err)
{
    if (!(faults.tls || faults.login) || !config_check_has_port(settings))
        return 0;
    return err_set(err, ERR_CONFIG, "%s%s%s: see the warnings",
                   faults.tls ? "the HTTP port cannot use http_cert_file and http_key_file" : "",
                   faults.tls && faults.login ? ", and " : "",
                   faults.login ? "the HTTP port would refuse all logins" : "");
}

/* Returns the verdict. *ret_well: it is a good one. */
static const char *config_check_judge(struct cli *cli, struct config_check *check, bool *ret_well)
{
    static struct settings literal;
    struct http_faults faults = { 0 };
    struct err noted;
    char outdated[ERR_TEXT_MAX];

    check->repmgrs = complete_repmgrs_file(&cli->settings);
    if (!check->repmgrs && check->log_file.name)
        (void)settings_accept(&check->reader, &check->log_file, &noted);
    int failed = settings_finish(&check->reader, &noted);
    *ret_well = false;
    if (failed && node_config_read_literally(cli->config_given, &literal))
        return "this configuration has an error. A member's raftmgrd starts with it all the same, and may misread it";
    if (failed || check->problem.code != ERR_OK)
        return "raftmgrd refuses this configuration";
    node_config_find_outdated(cli->config_given, outdated, sizeof outdated);
    entry_finish(cli->config_given, &cli->settings, NODE_USER_BY_DATA);
    if (outdated[0])
        config_check_remark(outdated);
    if (!check->repmgrs && config_check_host(cli, check, &faults) < 0)
        return "raftmgrd cannot work with this configuration on this host";
    warnings_of_node(&cli->settings);
    if (config_check_http(&cli->settings, faults, &check->problem) < 0)
        return "raftmgrd cannot serve HTTP with this configuration on this host";
    *ret_well = true;
    return check->repmgrs
               ? "this repmgr.conf can be used: \"rmctl migrate\" makes a raftmgr.conf of it, and adds what is missing"
               : "this configuration is valid";
}

int run_config_check(struct cli *cli, struct err *err)
{
    static struct config_check check; /* too large for the stack */
    const struct settings_reader *reader = &check.reader;
    bool well;

    if (cli->options.argument_count > 0)
        cli->options.config_file = cli->options.arguments[0];
    int failed = cli_find_config(cli, err);
    if (!failed && rights_must_drop() && cli->options.config_file)
        failed = apart_fill(config_check_inspect, cli, &check.inspection, sizeof check.inspection, err);
    if (failed)
        return failed;
    entry_begin_unless_closed(cli->config_given, NODE_USER_BY_DATA);
    node_config_begin(cli->config_given, &check.reader, &cli->settings);
    failed = ini_load(cli->config_given, config_check_accept, &check, err);
    if (failed)
        return failed;
    const char *verdict = config_check_judge(cli, &check, &well);
    printf("%s: %s\n", cli->config_path, verdict);
    print_level(reader, NOTE_ERROR, "Errors");
    if (check.problem.code != ERR_OK)
        printf("%s  %s\n", reader->error_count ? "" : "\nErrors:\n", check.problem.text);
    print_level(reader, NOTE_LOST, "repmgr does something with these values, and raftmgr does not");
    print_lost_events(cli->settings.event_notifications);
    if (check.repmgrs) {
        print_reasons(&cli->settings, "\nNot taken over by \"rmctl migrate\":\n", migrate_leaves_behind);
        print_reasons(&cli->settings, "\nDifferent in raftmgr:\n", migrate_difference);
    }
    print_level(reader, NOTE_WARNING, "Warnings");
    print_level(reader, NOTE_NOTICE, "Not needed any more");
    return well ? 0 : err_exit_status(ERR_CONFIG);
}
