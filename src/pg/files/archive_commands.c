/* archive_commands.c - see archive_commands.h. */
#include "pg/files/archive_commands.h"

#include "base/path.h"
#include "base/shell_programs.h"
#include "base/text.h"
#include "pg/files/named_paths.h"
#include "pg/files/settings_text.h"

static const char lookup_script[] =
#include "pg/files/archive_lookup.sh.inc"
    ;

void archive_commands_take(void *context, const char *file, const char *name, const char *value)
{
    struct archive_commands *commands = context;

    if (strcmp(name, "archive_mode") == 0) {
        commands->mode_on = settings_read_flag(value) != 0;
    } else if (strcmp(name, "archive_library") == 0) {
        commands->has_library = value[0] != '\0';
    } else if (strcmp(name, "archive_command") == 0) {
        if (!text_copy(commands->archive, sizeof commands->archive, value))
            commands->archive[0] = '\0';
    } else if (strcmp(name, "restore_command") == 0 && strcmp(path_name(file), SETTINGS_FILE) != 0) {
        (void)restore_filter_unwrap(value, commands->restore, sizeof commands->restore);
        commands->restore_altered = strcmp(path_name(file), "postgresql.auto.conf") == 0;
    }
}

void archive_commands_finish(struct archive_commands *commands, const struct pg_config *config)
{
    if (config->restore_command[0] && !commands->restore_altered)
        (void)text_copy(commands->restore, sizeof commands->restore, config->restore_command);
    if (!commands->mode_on || commands->has_library)
        commands->archive[0] = '\0';
}

void archive_commands_read(struct archive_commands *ret, const struct pg_config *config)
{
    *ret = (struct archive_commands){ 0 };
    named_paths_each_setting(config, archive_commands_take, ret);
    archive_commands_finish(ret, config);
}

bool archive_commands_lookup(const char *command, const char *data_directory, bool has_data, struct words *ret)
{
    const char *const shell[] = { "/bin/sh", "-c", lookup_script, "sh" };
    struct words programs = { 0 };

    for (size_t i = 0; i < ARRAY_LEN(shell); i++)
        (void)words_add(ret, shell[i], NULL);
    shell_programs_list(command, &programs);
    for (const char *const *program = programs.items; *program; program++) {
        const struct path path = strchr(*program, '/') ? path_in(data_directory, *program) : path_of("%s", *program);
        if (has_data || !path_is_within(path.text, data_directory))
            (void)words_add(ret, path.text, NULL);
    }
    return ret->count > ARRAY_LEN(shell);
}
