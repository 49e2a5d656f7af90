/* work.c - progress, notes, and the programs that a task runs. See work.h. */
#include "worker/work.h"

#include "base/file.h"
#include "base/text.h"
#include "base/utf8.h"
#include "pg/files/named_paths.h"
#include "pg/files/settings_text.h"

#define NOTE_BYTES (2 * TEXT_SIZE + 2 * NAME_SIZE)
#define LAST_NOTE_BYTES 160   /* of work_end_notes() */
#define LATER_NOTES_BYTES 256 /* that a restore's MAKE adds to those of FETCH in the agreed state */

void work_progress(const char *format, ...)
{
    char text[TEXT_SIZE];

    TEXT_PRINT_ARGUMENTS(text, sizeof text, format);
    (void)printf("progress=%.*s\n", (int)strcspn(text, "\n"), text);
    (void)fflush(stdout);
}

/* Adds a whole line, or counts it and leaves it in the log. */
static void work_add_line(struct work *work, char lines[CHANGE_NOTES_SIZE], const char *text)
{
    const size_t spare = LAST_NOTE_BYTES + (work->order.wish.kind == CHANGE_RESTORE ? LATER_NOTES_BYTES : 0);
    struct path line = text_of("%s", text);

    utf8_make_printable(line.text, "");
    (void)text_append(line.text, sizeof line.text, "\n");
    if (strlen(lines) + strlen(line.text) + spare < CHANGE_NOTES_SIZE) {
        (void)text_append(lines, CHANGE_NOTES_SIZE, line.text);
        return;
    }
    work->omitted++;
    (void)file_write(path_of("%s/log", work->home.text).text, line.text, strlen(line.text), 0600 | FILE_APPEND, NULL);
}

void work_note(struct work *work, const char *format, ...)
{
    char text[NOTE_BYTES];

    TEXT_PRINT_ARGUMENTS(text, sizeof text, format);
    work_add_line(work, work->result.notes, text);
}

void work_end_notes(struct work *work)
{
    if (work->omitted > 0)
        text_add(work->result.notes, sizeof work->result.notes, "",
                 CHANGE_WARNING "further notes (%u) are in change/log in the state directory of %s.\n", work->omitted,
                 work->settings.node_name);
}

void work_refuse(struct work *work, const char *format, ...)
{
    char text[NOTE_BYTES];

    TEXT_PRINT_ARGUMENTS(text, sizeof text, format);
    if (work->result.refusals[0] && !work->order.all_compare) /* only an upgrade lists them all */
        work_note(work, "Also: %s", text);
    text[strcspn(text, "\n")] = '\0';
    if (!strstr(work->result.refusals, text_of("%s\n", text).text))
        work_add_line(work, work->result.refusals, text);
}

int work_verdict(struct work *work, int failed, struct err *err)
{
    const char *refusals = work->result.refusals;

    if (!refusals[0])
        return failed;
    if (failed)
        work_refuse(work, "%s", err->text);
    return err_set(err, ERR_REFUSED, "%.*s", (int)strcspn(refusals, "\n"), refusals);
}

struct wanted {
    const char *name;
    struct path value;
};

/* raftmgr's own file has what belongs to the server's role, such as an empty restore_command. */
static void work_take_setting(void *ctx, const char *file, const char *name, const char *value)
{
    struct wanted *wanted = ctx;

    if (strcmp(name, wanted->name) == 0 && strcmp(path_name(file), SETTINGS_FILE) != 0)
        wanted->value = path_of("%s", value);
}

struct path work_setting(const struct pg_config *config, const char *name)
{
    struct wanted wanted = { .name = name };

    named_paths_each_setting(config, work_take_setting, &wanted);
    return wanted.value;
}

bool work_setting_is_on(const struct pg_config *config, const char *name)
{
    static const char *const words[] = { "on", "true", "yes", "1", "t", "y", "always" };
    const struct path value = work_setting(config, name);

    for (size_t i = 0; i < ARRAY_LEN(words); i++)
        if (text_is_same(value.text, words[i]))
            return true;
    return false;
}

int work_run(const struct work *work, const struct program *given, struct err *err)
{
    const struct path log = path_of("%s/log", work->home.text);
    const struct path line = text_of("-- %s: %s\n", work_name(work->order.task), given->argv[0]);
    struct program program = *given;

    program.log = log.text;
    program.directory = given->directory ? given->directory : work->home.text;
    program.tied = program.english = true;
    (void)file_write(log.text, line.text, strlen(line.text), 0600 | FILE_APPEND, NULL);
    return program_run(&program, err);
}
