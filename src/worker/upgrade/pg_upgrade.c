/*
 * pg_upgrade.c - runs pg_upgrade, and finds the cause in what it has printed.
 *
 * It leaves the details in files in the candidate, which goes after a failure. So they are kept in one of our own.
 * After a success, what it has said and written is kept in a folder, and each warning becomes a note.
 */
#include "worker/upgrade/parts.h"

#include <fcntl.h>
#include <glob.h>
#include <unistd.h>

#include "base/file.h"
#include "base/tree.h"
#include "worker/candidate.h"

#define NO_SYNC_MAJOR 15
#define OUTPUT_FOLDER_MAJOR 15
#define FINDING_SIZE 150
#define OUTPUT_BYTES_MAX (16U << 20)
#define DETAILS_BYTES_MAX (256U << 20)
#define DETAILS_KEPT_BYTES 65536
#define CAUSE_SIZE 170 /* the path of the report has to fit behind it */

/* The last file of details that the output names: in quotes, or alone on a line. "": none. */
static struct path pg_upgrade_find_details(const struct work *work, const char *output)
{
    struct path found = { "" };

    for (const char *line = output; *line; line += strcspn(line, "\n"), line += *line == '\n') {
        bool quoted =
            strncmp(line, "Consult the last few lines of \"", strlen("Consult the last few lines of \"")) == 0;
        const char *name = quoted ? strchr(line, '"') + 1 : line + strspn(line, " ");
        int length = (int)strcspn(name, "\"\n");
        if (quoted || (name > line && length > 4 && strncmp(name + length - 4, ".txt", 4) == 0))
            found = name[0] == '/' ? path_of("%.*s", length, name) : path_of("%s/%.*s", work->home.text, length, name);
    }
    return found;
}

/* Appends text with single blanks in place of its line breaks. */
static void pg_upgrade_append(char *cause, const char *text, size_t length)
{
    size_t used = strlen(cause);

    for (size_t i = 0; i < length && text[i] && used + 1 < ERR_TEXT_MAX; i++) {
        bool blank = strchr(" \t\r\n", text[i]) != NULL;
        if (!blank || (used > 0 && cause[used - 1] != ' '))
            cause[used++] = (char)(blank ? ' ' : text[i]);
    }
    cause[used] = '\0';
}

/* A check has failed, and its file lists objects; or a program has, and its log has an error; or pg_upgrade says why.
 */
static void pg_upgrade_find_cause(const char *output, const char *details, char *cause)
{
    const char *fatal = strstr(output, "fatal\n");
    const char *finding = fatal ? fatal + strlen("fatal\n") : strstr(output, "Your installation contains");
    const char *error = strstr(details, "ERROR:  ") ? strstr(details, "ERROR:  ") : strstr(details, "FATAL:  ");
    const char *last = output;

    error = error ? error : strstr(details, "error: ");
    for (const char *at = output; (at = strstr(at, "ok\n")); at++)
        last = at + strlen("ok\n");
    if (finding) {
        pg_upgrade_append(cause, finding, strcspn(finding, ".") + 1);
        pg_upgrade_append(cause, " ", 1);
        pg_upgrade_append(cause, details, CAUSE_SIZE);
    } else if (error) {
        pg_upgrade_append(cause, error, strcspn(error, "\n"));
    } else {
        const char *end = strstr(last, "Failure, exiting");
        const char *paragraph = strstr(last, "\n\n");
        last = paragraph && end && paragraph + 2 < end ? paragraph : last;
        pg_upgrade_append(cause, last, end ? (size_t)(end - last) : strlen(last));
    }
}

static int pg_upgrade_explain(const struct work *work, struct buf *output, struct err *err)
{
    const struct path report = path_of("%s/pg_upgrade.log", work->home.text);
    AUTO(buf) details = { 0 };
    char cause[ERR_TEXT_MAX] = "";
    char shortened[CAUSE_SIZE];

    if (output->failed || output->length == 0)
        return -(int)err->code;
    const struct path file = pg_upgrade_find_details(work, (const char *)output->bytes);
    const char *text = file_read_text(file.text, DETAILS_BYTES_MAX, &details, NULL) == 0 ? (char *)details.bytes : "";
    text += strlen(text) > DETAILS_KEPT_BYTES ? strlen(text) - DETAILS_KEPT_BYTES : 0;
    pg_upgrade_find_cause((const char *)output->bytes, text, cause);
    buf_add(output, text);
    (void)file_replace(report.text, output->bytes, output->length, 0600, NULL);
    for (size_t length = strlen(cause); length > 0 && strchr(" .", cause[length - 1]); length--)
        cause[length - 1] = '\0';
    (void)text_copy(shortened, sizeof shortened, cause[0] ? cause : err->text);
    return err_set(err, ERR_COMMAND, "pg_upgrade: %s; see %s", shortened, report.text);
}

/* A step's line ends in its verdict, behind several blanks. */
static bool pg_upgrade_is_step(const char *line)
{
    const char *blanks = strstr(line, "  ");

    return line[0] != ' ' && blanks && !strchr(blanks + strspn(blanks, " "), ' ');
}

/* `text` is what follows the step. It may name a file that lists objects. */
static void pg_upgrade_note(struct work *work, const char *step, const char *text, const char *report)
{
    const struct path file = pg_upgrade_find_details(work, text);
    char listed[FINDING_SIZE];
    char words[ERR_TEXT_MAX] = "";

    pg_upgrade_append(words, text, strcspn(text, ".") + 1);
    if (file.text[0] && file_read_start(AT_FDCWD, file.text, listed, sizeof listed) > 0) {
        pg_upgrade_append(words, " ", 1);
        pg_upgrade_append(words, listed, sizeof listed);
    }
    work_note(work, "pg_upgrade (%.*s): %.250s See %s", (int)(strstr(step, "  ") - step), step, words, report);
}

static void pg_upgrade_tell(struct work *work, char *output, const char *report)
{
    struct path text = { "" };
    const char *step = NULL;

    for (char *rest = output, *line; (line = strsep(&rest, "\n"));) {
        bool next = pg_upgrade_is_step(line) || !rest;
        if (step && next)
            pg_upgrade_note(work, step, text.text, report);
        const char *verdict = strrchr(line, ' ');
        if (next) {
            step = rest && (strcmp(verdict, " warning") == 0 || strcmp(verdict, " notice") == 0) ? line : NULL;
            text.text[0] = '\0';
        } else if (step) {
            (void)text_append(text.text, sizeof text.text, text_of("%s\n", line).text);
        } else if (strncasecmp(line, "warning", strlen("warning")) == 0) {
            work_note(work, "pg_upgrade: %.250s. See %s", line, report);
        }
    }
}

/* Its script that deletes the old data would hit the new, which takes the same path. */
static int pg_upgrade_keep(const struct upgrade *upgrade, struct buf *output, struct err *err)
{
    struct work *work = upgrade->work;
    const struct path report = path_of("%s/pg_upgrade", work->home.text);
    const struct path folder = path_of("%s/pg_upgrade_output.d", upgrade->places.data.text);
    static const char *const endings[] = { "sql", "txt", "sh" };
    glob_t found = { 0 };

    (void)file_drop(path_of("%s/delete_old_cluster.sh", work->home.text).text, NULL);
    int failed = tree_remove(report.text, 0, err);
    if (!failed)
        failed = file_make_directory(report.text, 0700, err);
    if (!failed)
        failed = file_replace(path_of("%s/output", report.text).text, output->bytes, output->length, 0600, err);
    pg_upgrade_tell(work, (char *)output->bytes, report.text);
    (void)glob(path_of("%s/*/*.txt", folder.text).text, 0, NULL, &found);
    for (size_t i = 0; i < ARRAY_LEN(endings); i++)
        (void)glob(path_of("%s/*.%s", work->home.text, endings[i]).text, GLOB_APPEND, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc && !failed; i++) {
        failed =
            file_copy(found.gl_pathv[i], path_of("%s/%s", report.text, path_name(found.gl_pathv[i])).text, 0600, err);
        (void)file_drop(found.gl_pathv[i], NULL);
    }
    globfree(&found);
    return failed ? failed : tree_remove(folder.text, 0, err);
}

int pg_upgrade_run(const struct upgrade *upgrade, const struct local_login *live, struct err *err)
{
    const struct places *places = &upgrade->places;
    const struct path program = path_of("%s/pg_upgrade", places->bindir.text);
    const struct path sockets = candidate_socket_directory(upgrade->work);
    const struct path jobs = text_of("--jobs=%d", login_jobs(&upgrade->plan));
    AUTO(buf) output = { .max = OUTPUT_BYTES_MAX };
    struct path bindir;
    struct path old_options;
    struct path new_options;

    int failed = column_versions_bindir(upgrade, &bindir, err);
    if (!failed)
        failed = private_options(upgrade, true, &old_options, err);
    if (!failed)
        failed = private_options(upgrade, false, &new_options, err);
    if (failed)
        return failed;
    work_progress("running pg_upgrade%s", live ? " --check" : "");
    /* Beside a running server the two ports have to differ. */
    const char *new_port = live && strcmp(live->port, UPGRADE_PORT) == 0 ? "50433" : UPGRADE_PORT;
    const char *last = live ? "--check" : places->major >= NO_SYNC_MAJOR ? "--no-sync" : NULL;
    /* clang-format off */
    const char *const argv[] = {
        program.text, "--link", jobs.text, "--username", upgrade->plan.superuser, "--socketdir", sockets.text,
        "-b", upgrade->old_bindir, "-d", upgrade->old_data, "-p", live ? live->port : UPGRADE_PORT,
        "-B", bindir.text, "-D", places->data.text, "-P", new_port,
        "-o", old_options.text, "-O", new_options.text,
        places->major >= OUTPUT_FOLDER_MAJOR ? "--retain" : "--link", last, NULL
    };
    /* clang-format on */
    return private_run(upgrade->work, argv, &output, err) < 0 ? pg_upgrade_explain(upgrade->work, &output, err)
                                                              : pg_upgrade_keep(upgrade, &output, err);
}
