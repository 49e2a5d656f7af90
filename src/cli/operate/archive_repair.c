/*
 * archive_repair.c - rmctl archive repair: gives a streamed archive a history file for each timeline number that it
 * lacks (core/skipped.h). With --take-out or --resume, it sets files aside that keep an archive from going on.
 *
 * The archive is usually on a host without raftmgr. So a shell script does the work, there by ssh or here, and needs
 * nothing but the archive's own files.
 */
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/path.h"
#include "base/shell.h"
#include "base/text.h"
#include "cli/control.h"
#include "cli/host/system.h"
#include "cli/say.h"

#define COMMAND_BYTES_LIMIT 65536
#define SEGMENT_DIGITS 24
#define TIMELINE_DIGITS 8

/*
 * Each script gets the directory, the option's value, "yes" to write, the primary's history and the last skipped
 * number.
 *
 * A file for Barman goes into `streaming`, from where Barman takes it into `wals`. The value is the primary's
 * timeline here. It and its ancestors get their real history. A placeholder is never the newest one, which a restore
 * would follow.
 */
static const char script[] =
    "cd -- \"$1\" || exit 1\n"
    "case $PWD in */streaming | */wals) [ -d ../streaming ] && [ -d ../wals ] && cd .. ;; esac\n"
    "to=. from=.\n"
    "[ -d streaming ] && [ -d wals ] && to=streaming from='streaming wals'\n"
    "numbers=$(find $from -maxdepth 2 -name '[0-9A-F]*' | sed -n -e 's|.*/\\([0-9A-F]\\{8\\}\\)\\.history$|\\1|p' \\\n"
    "    -e 's|.*/\\([0-9A-F]\\{8\\}\\)[0-9A-F]\\{16\\}[.a-z0-9]*$|\\1|p' | LC_ALL=C sort -u)\n"
    "[ -n \"$numbers\" ] || { echo \"there is no WAL archive in $PWD\" >&2; exit 1; }\n"
    "at=$((0x$(echo \"$numbers\" | head -n 1))) last=$((0x$(echo \"$numbers\" | tail -n 1)))\n"
    "while [ $((at += 1)) -le $last ]; do\n"
    "    name=$(printf %08X.history $at)\n"
    "    find $from -maxdepth 1 -name \"$name*\" ! -name '*.tmp' | grep -q . && continue\n"
    "    echo \"$PWD lacks $name\" >&2\n"
    "    rows=$(printf %s \"$4\" | awk -v at=$at -v own=\"$2\" '$1 == at { real = 1 }\n"
    "        $1 ~ /^[0-9]+$/ && $1 < at { rows = rows $0 \"\\n\" } END { if (real || own == at) printf \"%s\", rows "
    "}')\n"
    "    [ -n \"$rows\" ] || [ $at -lt $last ] || {\n"
    "        echo \"the history of timeline $at is not known here: run this on the cluster's primary\" >&2; exit 1; }\n"
    "    [ \"$3\" = yes ] || continue\n"
    "    printf '%s\\n' \"${rows:-$(printf '1\\t0/28\\treserved')}\" >$to/$name.tmp && sync $to/$name.tmp &&\n"
    "        mv $to/$name.tmp $to/$name && sync $to || exit 1\n"
    "done\n"
    "[ $last -gt \"$5\" ] || { echo \"$PWD ends at timeline $last: let its receiver catch up\" >&2; exit 1; }\n"
    "[ $to = . ] || [ \"$3\" != yes ] || echo 'the next run of \"barman cron\" takes new files in' >&2\n";

/* Each run gets a folder of its own, in which a file keeps its path. */
#define SET_ASIDE                                                                                                      \
    "cd -- \"$1\" || exit 1\n"                                                                                         \
    "writes=$3 top=$PWD to=\n"                                                                                         \
    "aside() {\n"                                                                                                      \
    "    echo \"$PWD/${1#./} goes to $top.raftmgr-aside\" >&2\n"                                                       \
    "    [ $writes = yes ] || return 0\n"                                                                              \
    "    if [ -z \"$to\" ]; then\n"                                                                                    \
    "        to=$top.raftmgr-aside\n"                                                                                  \
    "        mkdir -p \"$to\" 2>/dev/null || { to=$top/raftmgr-aside; mkdir -p \"$to\"; echo \"it is in $to\" >&2; "   \
    "}\n"                                                                                                              \
    "        to=$(mktemp -d \"$to/$(date +%s)-XXXXXX\") || exit 1\n"                                                   \
    "    fi\n"                                                                                                         \
    "    mkdir -p \"$to/${1%/*}\" && mv -- \"$1\" \"$to/$1\" && sync \"$to/${1%/*}\" \"${1%/*}\" || exit 1\n"          \
    "}\n"

/*
 * The files of all clusters have the same names, so the directory must have only one archive. pgBackRest and Barman
 * divide theirs into folders. A base backup has such files too, in its pg_wal.
 *
 * A placeholder takes the place of a history file, unless that was the newest: a restore would stop at the gap.
 */
static const char take_out_script[] = SET_ASIDE
    "all=$(find . -name '*raftmgr-aside' -prune -o -name pg_wal -prune -o -type f -print |\n"
    "    LC_ALL=C grep -E '/[0-9A-F]{8}([.]history|[0-9A-F]{16})[^/]*$')\n"
    "archives=$(printf '%s\\n' \"$all\" | LC_ALL=C sed -E -e 's,/[^/]*$,,' -e 's,/[0-9A-F]{16}$,,' \\\n"
    "    -e 's,/(wals|streaming|incoming|errors)$,,' | sort -u)\n"
    "[ \"$(printf '%s\\n' \"$archives\" | wc -l)\" -le 1 ] || {\n"
    "    printf '%s has several archives. Name the one of this cluster:\\n%s\\n' \"$PWD\" \"$archives\" >&2; exit 1; "
    "}\n"
    "files=$(printf '%s\\n' \"$all\" | grep \"/$2[^/]*\\$\" | grep -v '[.]backup[^/]*$')\n"
    "[ -n \"$files\" ] || { echo \"there is no file $2 in $PWD\" >&2; exit 1; }\n"
    "IFS='\n'\n"
    "for file in $files; do\n"
    "    newest=$(LC_ALL=C ls \"${file%/*}\" | grep '^[0-9A-F]*[.]history$' | tail -n 1)\n"
    "    aside \"$file\"\n"
    "    [ $writes = yes ] && [ \"${file##*/}\" = \"$2.history\" ] && [ \"$newest\" != \"$2.history\" ] || continue\n"
    "    printf '1\\t0/28\\treserved\\n' >\"$file\" && sync \"$file\" || exit 1\n"
    "done\n";

/*
 * pg_receivewal begins at its highest segment, of whichever timeline. It fetches only the history of that timeline and
 * of the later ones that it streams. Each other number, up to the last skipped one ($5), gets the rows before it.
 */
static const char resume_script[] = SET_ASIDE
    "[ -d streaming ] && [ -d wals ] && cd streaming && top=$PWD\n"
    "from=${2%:*} at=${2#*:}\n"
    "for file in $(LC_ALL=C ls | LC_ALL=C awk -v from=\"x$from\" '/^[0-9A-F]+([.]|$)/ && !/history/ &&\n"
    "    (\"x\" $0 >= from || \"x\" substr($0, 9) >= \"x\" substr(from, 10))'); do\n"
    "    aside \"./$file\"\n"
    "done\n"
    "[ $writes = yes ] || exit 0\n"
    "for number in $(printf %s \"$4\" | awk -v at=$((0x${at%????????????????})) -v skipped=\"$5\" '\n"
    "    NR > 1 && $2 != end { while (++n < $1 && n <= skipped) print n }\n"
    "    NR > 1 && $1 < at { print $1 }\n"
    "    { n = $1; end = $2 }\n"
    "    END { while (NR && ++n <= skipped) print n }'); do\n"
    "    name=$(printf %08X.history \"$number\")\n"
    "    [ -e $name ] || [ -e ../wals/$name ] && continue\n"
    "    printf %s \"$4\" | awk -v last=\"$number\" '$1 < last' >$name.tmp && sync $name.tmp && mv $name.tmp $name ||\n"
    "        exit 1\n"
    "done\n"
    ": >\"$at.partial\" && sync .\n";

static int run_there(const char *place, size_t host_length, const char *const *words, struct err *err)
{
    char host[TEXT_SIZE];
    char command[COMMAND_BYTES_LIMIT] = "";
    bool fits = true;

    for (; *words && fits; words++)
        fits = text_append(command, sizeof command, " ") && shell_append(command, sizeof command, *words);
    if (!fits || !text_print(host, sizeof host, "%.*s", (int)host_length, place))
        return err_set(err, ERR_TOO_BIG, "the name of the archive is too long");
    return system_run((const char *const[]){ "ssh", "--", host, command, NULL }, err);
}

static int run_script(const char *text, const char *place, const char *value, const char *history, json_int_t skipped,
                      bool writes, struct err *err)
{
    size_t length = strcspn(place, ":/");
    bool remote = length > 0 && place[length] == ':';
    struct stat directory;
    char number[24];

    (void)snprintf(number, sizeof number, "%" JSON_INTEGER_FORMAT, skipped);
    const char *words[] = { "runuser",
                            "-u",
                            NULL,
                            "--",
                            "sh",
                            "-c",
                            text,
                            "sh",
                            remote ? place + length + 1 : place,
                            value,
                            writes ? "yes" : "no",
                            history,
                            number,
                            NULL };
    if (remote)
        return run_there(place, length, words + 4, err);
    if (stat(place, &directory) < 0 || !S_ISDIR(directory.st_mode))
        return err_set(err, ERR_NOT_FOUND, "there is no directory '%s'", place);
    const struct passwd *owner = geteuid() == 0 && directory.st_uid != 0 ? getpwuid(directory.st_uid) : NULL;
    words[2] = owner ? owner->pw_name : NULL;
    return system_run(owner ? words : words + 4, err);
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
        return err_set(err, ERR_USAGE, "name the archive's directory, and one option as \"rmctl status\" prints it");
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
        failed = run_script(options->resume ? resume_script : take_out_script, place, value,
                            result_text(result, "history"), skipped, !options->dry_run, err);
    if (!failed && !options->dry_run)
        say(SAY_NOTICE, "%s",
            options->resume ? "start the program if it does not run, and take a base backup"
                            : "the files are out of the archive");
    return failed || options->dry_run || skipped == 0 ? failed : ask_cluster(cli, skipped, &skipped, err);
}

/* The file itself if this node has it. Else the rows that the primary reports, unless it has dropped some. */
static int fill_histories(struct cli *cli, const char *place, bool asks, json_int_t skipped, struct err *err)
{
    json_auto_t *result = NULL;
    struct system_user owner;
    AUTO(buf) file = { 0 };

    if (asks)
        (void)control_ask(control_socket_path(&cli->settings, (char[PATH_SIZE]){ "" }), "archive_repair",
                          json_pack("{s:s}", "advice", "none"), CONTROL_WAIT_MS, &result, cli->hint, NULL);
    cli->hint[0] = '\0';
    int64_t timeline = result_number(result, "timeline", 0);
    const struct path path = path_of("%s/pg_wal/%08" PRIX64 ".history", cli->settings.data_directory, timeline);
    /* Root reads no file by a path that another user can change. */
    bool is_root = geteuid() == 0;
    bool has_file = timeline > 1 &&
                    (!is_root || (system_find_owner(cli->settings.data_directory, &owner, NULL) == 0 &&
                                  system_act_as(&owner, NULL) == 0)) &&
                    file_read_text(path.text, COMMAND_BYTES_LIMIT / 2, &file, NULL) == 0;
    if (is_root && geteuid() != 0)
        system_act_as_root();
    const char *history = result_true(result, "whole") ? result_text(result, "history") : "";
    int failed = run_script(script, place, text_of("%" PRId64, timeline).text,
                            has_file ? (const char *)file.bytes : history, skipped, !cli->options.dry_run, err);
    return failed;
}

int run_archive_repair(struct cli *cli, struct err *err)
{
    const char *place = cli->options.argument_count > 0 ? cli->options.arguments[0] : NULL;
    json_int_t skipped = 0;
    struct err unasked = { 0 };

    if (cli->options.take_out || cli->options.resume)
        return follow_advice(cli, place, err);
    if (!place && !cli->options.force)
        return err_set(err, ERR_USAGE, "name the archive's directory, or give --force if no archive needs the repair");
    bool asked = ask_cluster(cli, 0, &skipped, place ? &unasked : err) == 0;
    if (!place && !asked)
        return -(int)err->code;
    cli->hint[0] = '\0';
    int failed = place ? fill_histories(cli, place, asked, skipped, err) : 0;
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
