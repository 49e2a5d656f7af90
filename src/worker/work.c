/* work.c - progress, notes, and the programs that a task runs. See work.h. */
#include "worker/work.h"

#include "base/file.h"
#include "base/text.h"
#include "pg/files/named_paths.h"
#include "pg/files/settings_text.h"

void work_progress(const char *format, ...)
{
    char text[TEXT_SIZE];

    TEXT_PRINT_ARGUMENTS(text, sizeof text, format);
    (void)printf("progress=%.*s\n", (int)strcspn(text, "\n"), text);
    (void)fflush(stdout);
}

void work_note(struct work *work, const char *format, ...)
{
    char text[2 * TEXT_SIZE];

    TEXT_PRINT_ARGUMENTS(text, sizeof text, format);
    (void)text_append(work->result.notes, sizeof work->result.notes, text);
    (void)text_append(work->result.notes, sizeof work->result.notes, "\n");
}

void work_refuse(struct work *work, const char *format, ...)
{
    char text[2 * TEXT_SIZE];

    TEXT_PRINT_ARGUMENTS(text, sizeof text, format);
    const struct path line = text_of("%.*s\n", (int)strcspn(text, "\n"), text);
    if (work->result.refusals[0] && !work->order.all_compare) /* only an upgrade lists them all */
        work_note(work, "Also: %s", text);
    if (!strstr(work->result.refusals, line.text))
        (void)text_append(work->result.refusals, sizeof work->result.refusals, line.text);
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
