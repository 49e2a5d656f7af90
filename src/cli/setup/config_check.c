/* config_check.c - rmctl config check: errors of a configuration file, and what becomes of repmgr's parameters. */
#include "cli/repmgr.h"
#include "cli/setup/migrate.h"
#include "pg/connections/required_files.h"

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

int run_config_check(struct cli *cli, struct err *err)
{
    static struct settings_reader reader; /* too large for the stack */

    if (cli->options.argument_count > 0)
        cli->options.config_file = cli->options.arguments[0];
    int failed = cli_find_config(cli, err);
    if (failed)
        return failed;
    settings_begin(&reader, &cli->settings);
    failed = ini_load(cli->config_path, settings_accept, &reader, err);
    if (failed)
        return failed;
    bool repmgrs = complete_repmgrs_file(&cli->settings);
    failed = settings_finish(&reader, err);
    bool incomplete =
        !failed && !repmgrs &&
        (required_files_of_members(&cli->settings, err) < 0 || required_files_of_conninfo(&cli->settings, err) < 0);
    printf("%s: %s\n", cli->config_path,
           failed       ? "raftmgrd refuses this configuration"
           : incomplete ? "raftmgrd cannot work with this configuration on this host"
           : repmgrs
               ? "this repmgr.conf can be used: \"rmctl migrate\" makes a raftmgr.conf of it, and adds what is missing"
               : "this configuration is valid");
    print_level(&reader, NOTE_ERROR, "Errors");
    if (incomplete)
        printf("\nErrors:\n  %s\n", err->text);
    print_level(&reader, NOTE_LOST, "repmgr does something with these values, and raftmgr does not");
    print_lost_events(cli->settings.event_notifications);
    if (repmgrs) {
        print_reasons(&cli->settings, "\nNot taken over by \"rmctl migrate\":\n", migrate_leaves_behind);
        print_reasons(&cli->settings, "\nDifferent in raftmgr:\n", migrate_difference);
    }
    print_level(&reader, NOTE_WARNING, "Warnings");
    print_level(&reader, NOTE_NOTICE, "Not needed any more");
    return failed || incomplete ? err_exit_status(ERR_CONFIG) : 0;
}
