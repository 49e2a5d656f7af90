/*
 * archive_repair.c - rmctl archive repair: gives a streamed archive a history file for each timeline number that it
 * lacks (core/wal/skipped.h). With --take-out or --resume, it sets files aside that keep an archive from going on.
 *
 * The archive is usually on a host without raftmgr. So a shell script does the work, there by ssh or here, and needs
 * nothing but the archive's own files.
 */

#include "base/file.h"
#include "base/path.h"
#include "base/text.h"
#include "cli/control.h"
#include "cli/operate/archive_script.h"
#include "cli/rights/rights.h"
#include "cli/say.h"

#define SEGMENT_DIGITS 24
#define TIMELINE_DIGITS 8

/* Root's command leaves this to root, who has the keys for ssh and can become the archive's owner. */
static int run_script(const struct cli *cli, int64_t timeline, const char *history, int64_t skipped, struct err *err)
{
    AUTO(buf) data = { .max = ARCHIVE_COMMAND_BYTES_MAX };

    if (!rights_of_root())
        return archive_script_run(&cli->options, timeline, history, skipped, err);
    buf_put(&data, history, strlen(history) + 1);
    return root_ask(ROOT_ARCHIVE,
                    ROOT_WORDS_OF(label_of("%" PRId64, timeline).text, label_of("%" PRId64, skipped).text), &data, NULL,
                    err);
}

static int ask_cluster(struct cli *cli, json_int_t repaired, json_int_t *ret_skipped, struct err *err)
{
    json_auto_t *result = NULL;
    int failed =
        control_command(cli, "archive_repair", json_pack("{s:I}", "repaired", repaired), CONTROL_WAIT_MS, &result, err);

    *ret_skipped = json_integer_value(json_object_get(result, "skipped"));
    return failed;
}

/* Names of WAL files, a history file or a timeline, as status prints them. */
static bool is_advice(const char *value, bool resumes)
{
    static const char digits[] = "0123456789ABCDEF";
    size_t length = strspn(value, digits);

    if (resumes)
        return length == SEGMENT_DIGITS && value[length] == ':' && strspn(value + length + 1, digits) == length &&
               !value[2 * length + 1];
    return (length == SEGMENT_DIGITS && (!value[length] || strcmp(value + length, ".partial") == 0)) ||
           (length == TIMELINE_DIGITS && (!value[length] || strcmp(value + length, ".history") == 0));
}

/* Done twice, or with a wrong name, this would take good WAL out of the archive. So the cluster must still ask for it.
 */
static int follow_advice(struct cli *cli, const char *place, struct err *err)
{
    const struct options *options = &cli->options;
    const char *value = options->resume ? options->resume : options->take_out;
    char advice[TEXT_SIZE];
    json_auto_t *result = NULL;
    json_int_t skipped = 0;

    if (!place || (options->resume && options->take_out) || !is_advice(value, options->resume))
        return err_set(err, ERR_USAGE, "specify the archive's directory, and one option as \"rmctl status\" prints it");
    (void)text_print(advice, sizeof advice, "--%s %s\"", options->resume ? "resume" : "take-out", value);
    int failed =
        control_command(cli, "archive_repair", json_pack("{s:s}", "advice", advice), CONTROL_WAIT_MS, &result, err);
    if (!failed && options->resume)
        failed = ask_cluster(cli, 0, &skipped, err);
    if (!failed && !result_true(result, "named"))
        failed = err_set(err, ERR_REFUSED, "\"rmctl status\" does not ask for this repair");
    (void)text_copy(cli->hint, sizeof cli->hint,
                    failed && !options->force ? "with --force, the cluster need not agree" : "");
    if (!failed || options->force)
        failed = run_script(cli, 0, result_text(result, "history"), skipped, err);
    if (!failed && !options->dry_run)
        say(SAY_NOTICE, "%s",
            options->resume ? "start the program if it does not run, and take a base backup"
                            : "the files are out of the archive");
    return failed || options->dry_run || skipped == 0 ? failed : ask_cluster(cli, skipped, &skipped, err);
}

/* The file itself if this node has it. Else the rows that the primary reports, unless it has dropped some. */
static int fill_histories(struct cli *cli, bool asks, json_int_t skipped, struct err *err)
{
    json_auto_t *result = NULL;
    AUTO(buf) file = { 0 };

    if (asks)
        (void)control_ask(control_socket_path(&cli->settings, (char[PATH_SIZE]){ "" }), "archive_repair",
                          json_pack("{s:s}", "advice", "none"), CONTROL_WAIT_MS, &result, cli->hint, NULL);
    cli->hint[0] = '\0';
    int64_t timeline = result_number(result, "timeline", 0);
    const struct path path = path_of("%s/pg_wal/%08" PRIX64 ".history", cli->settings.data_directory, timeline);
    bool has_file = timeline > 1 && rights_check_owner(cli->settings.data_directory, NULL) == 0 &&
                    file_read_text(path.text, ARCHIVE_COMMAND_BYTES_MAX / 2, &file, NULL) == 0;
    const char *history = result_true(result, "whole") ? result_text(result, "history") : "";
    return run_script(cli, timeline, has_file ? (const char *)file.bytes : history, skipped, err);
}

int run_archive_repair(struct cli *cli, struct err *err)
{
    const char *place = cli->options.argument_count > 0 ? cli->options.arguments[0] : NULL;
    json_int_t skipped = 0;
    struct err unasked = { 0 };

    if (cli->options.take_out || cli->options.resume)
        return follow_advice(cli, place, err);
    if (!place && !cli->options.force)
        return err_set(err, ERR_USAGE,
                       "specify the archive's directory, or give --force if no archive needs the repair");
    bool asked = ask_cluster(cli, 0, &skipped, place ? &unasked : err) == 0;
    if (!place && !asked)
        return -(int)err->code;
    cli->hint[0] = '\0';
    int failed = place ? fill_histories(cli, asked, skipped, err) : 0;
    if (failed || cli->options.dry_run)
        return failed ? err_wrap(err, "the archive is not repaired") : 0;
    if (place)
        say(SAY_NOTICE, "the archive has a history file for each timeline number");
    if (!asked) {
        say(SAY_NOTICE, "no cluster was told (%s): \"rmctl archive repair --force\" on a node ends its warning",
            unasked.text);
        return 0;
    }
    return skipped != 0 ? ask_cluster(cli, skipped, &skipped, err) : 0;
}
