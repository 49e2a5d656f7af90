/* generation_file.c - see generation_file.h. */
#include "pg/files/generation_file.h"

#include <unistd.h>

#include "base/our_file.h"
#include "base/path.h"
#include "base/state_file.h"
#include "base/text.h"
#include "pg/connections/programs.h"

static const struct {
    const char *name;
    const char *name_was;
    size_t offset;
} paths[GENERATION_PATHS] = {
    { "data_directory", "data_directory_was", offsetof(struct settings, data_directory) },
    { "config_directory", "config_directory_was", offsetof(struct settings, config_directory) },
    { "pg_bindir", "pg_bindir_was", offsetof(struct settings, pg_bindir) },
    { "waldir", "waldir_was", offsetof(struct settings, waldir) },
    { "server_log_file", "server_log_file_was", offsetof(struct settings, server_log_file) },
    { "passfile", "passfile_was", offsetof(struct settings, passfile) },
};

const char *generation_file_name(enum generation_path which)
{
    return paths[which].name;
}

char *generation_file_value(struct settings *settings, enum generation_path which)
{
    return (char *)settings + paths[which].offset;
}

int generation_file_read(const char *state_directory, struct generation_file *ret, struct err *err)
{
    const struct path path = our_file_path(OUR_FILE_GENERATION, state_directory);
    uint64_t numbers[3] = { 0 };
    AUTO(buf) text = { 0 };

    memset(ret, 0, sizeof *ret);
    int failed = state_file_read(path.text, &text, err);
    if (failed)
        return failed == -ERR_NOT_FOUND ? 0 : failed;
    bool whole = state_file_number(&text, "number", &numbers[0]) &&
                 state_file_number(&text, "switching", &numbers[1]) && state_file_number(&text, "made", &ret->made) &&
                 state_file_number(&text, "has_data", &numbers[2]);
    for (size_t i = 0; i < GENERATION_PATHS; i++)
        whole = whole && state_file_text(&text, paths[i].name, ret->now[i], PATH_SIZE) &&
                state_file_text(&text, paths[i].name_was, ret->was[i], PATH_SIZE);
    if (!whole)
        return err_set(err, ERR_CORRUPT, "file '%s' is damaged: put the present paths into raftmgr.conf, and remove it",
                       path.text);
    (void)state_file_number(&text, "major_before", &ret->major_before);
    (void)state_file_text(&text, "data_before", ret->data_before, PATH_SIZE);
    ret->no = (uint32_t)numbers[0];
    ret->switching = numbers[1] != 0;
    ret->has_data = numbers[2] != 0;
    return 0;
}

int generation_file_write(const char *state_directory, const struct generation_file *file, struct err *err)
{
    char text[(GENERATION_PATHS + 1) * 2 * (PATH_SIZE + NAME_SIZE)];
    size_t used = text_print(text, sizeof text, "number %" PRIx32 "\nmade %" PRIx64 "\nswitching %d\nhas_data %d\n",
                             file->no, file->made, file->switching, file->has_data);

    used += text_print(text + used, sizeof text - used, "major_before %" PRIx64 "\ndata_before %s\n",
                       file->major_before, file->data_before);
    for (size_t i = 0; i < GENERATION_PATHS; i++)
        used += text_print(text + used, sizeof text - used, "%s %s\n%s %s\n", paths[i].name, file->now[i],
                           paths[i].name_was, file->was[i]);
    return state_file_write(our_file_path(OUR_FILE_GENERATION, state_directory).text, text, NULL, err);
}

bool generation_file_outdates(const struct generation_file *file, struct settings *settings, enum generation_path which)
{
    const char *value = generation_file_value(settings, which);
    char found[PATH_SIZE];

    if (strcmp(value, file->was[which]) != 0 || strcmp(value, file->now[which]) == 0)
        return false;
    /* Debian's log follows config_directory by itself. */
    if (which == GENERATION_LOG && path_is_within(value, "/var/log/postgresql"))
        return !generation_file_outdates(file, settings, GENERATION_CONFIG);
    return which != GENERATION_BINDIR || value[0] || programs_find("", file->now[GENERATION_DATA], found, NULL) < 0 ||
           strcmp(found, file->now[which]) != 0;
}

int generation_file_apply(struct settings *settings, struct err *err)
{
    struct generation_file file;

    if (access(our_file_path(OUR_FILE_GENERATION, settings->state_directory).text, R_OK) < 0)
        return 0;
    int failed = generation_file_read(settings->state_directory, &file, err);
    for (enum generation_path i = 0; i < GENERATION_PATHS && !failed; i++)
        if (strcmp(generation_file_value(settings, i), file.was[i]) == 0)
            (void)text_copy(generation_file_value(settings, i), PATH_SIZE, file.now[i]);
    return failed;
}
