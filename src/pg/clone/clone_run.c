/* clone_run.c - runs the program that makes the copy, and turns the copy into a standby. Blocking. See clone.h. */
#include "pg/clone/clone.h"

#include <errno.h>
#include <ftw.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/ini.h"
#include "base/path.h"
#include "base/program.h"
#include "pg/connections/environment.h"
#include "pg/connections/programs.h"
#include "pg/files/archive_reader.h"
#include "pg/files/clone_paths.h"
#include "pg/files/data_directory.h"
#include "pg/files/settings_file.h"
#include "pg/files/signal_files.h"
#include "pg/files/wal.h"

#define LINE_SIZE 512

/* last gets the first line that names an error, or else the last line. */
static void clone_run_read_output(int fd, char *last, void (*line)(void *ctx, const char *text), void *ctx)
{
    char text[LINE_SIZE];
    bool named = false;
    FILE *file = fdopen(fd, "r");

    last[0] = '\0';
    while (file && fgets(text, sizeof text, file)) {
        text[strcspn(text, "\r\n")] = '\0';
        if (text[0] && !named)
            (void)text_copy(last, LINE_SIZE, text);
        named = named || program_names_error(text, strlen(text));
        if (line)
            line(ctx, text);
    }
    if (file)
        (void)fclose(file);
    else
        (void)close(fd);
}

bool clone_read_progress(const char *line, uint64_t *ret_done_kb, uint64_t *ret_total_kb)
{
    if (sscanf(line, " %" SCNu64 "/%" SCNu64 " kB", ret_done_kb, ret_total_kb) != 2 || *ret_total_kb == 0)
        return false;
    if (*ret_done_kb > *ret_total_kb) /* the total is an estimate */
        *ret_done_kb = *ret_total_kb;
    return true;
}

/* Sets "NAME=value" in the environment of this process, which is a command line program. pair may be empty. */
static void clone_run_set_environment(const char *pair)
{
    char name[INI_NAME_SIZE];
    const char *equals = strchr(pair, '=');

    if (!equals)
        return;
    (void)snprintf(name, sizeof name, "%.*s", (int)(equals - pair), pair);
    (void)setenv(name, equals + 1, 1);
}

/* Runs a program to its end. ERR_BACKUP with the error that it printed. */
static int clone_run_program(const struct clone_command *command, void (*line)(void *ctx, const char *text), void *ctx,
                             struct err *err)
{
    const char *path = command->words.items[0];
    const char *name = strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
    char last[LINE_SIZE];
    int output;
    pid_t pid;
    int status = -1;

    int failed = programs_start(command->words.items, true, &output, &pid, err);
    if (failed)
        return failed;
    clone_run_read_output(output, last, line, ctx);
    while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
        ;
    if (WIFSIGNALED(status)) /* its last lines only report progress */
        return err_set(err, ERR_BACKUP, "%s was killed by signal %d", name, WTERMSIG(status));
    if (status != 0)
        return err_set(err, ERR_BACKUP, "%s failed: %s", name, last[0] ? last : "it printed no message");
    return 0;
}

int clone_run(const struct clone_options *options, void (*line)(void *ctx, const char *text), void *ctx,
              struct err *err)
{
    struct clone_command command;
    AUTO(environment) environment = { 0 };

    int failed = clone_command_make(&command, options, err);
    if (failed)
        return failed;
    environment_of_program(&environment, options->environment_file);
    for (size_t i = 0; i < environment.count; i++)
        clone_run_set_environment(environment.pairs[i]);
    clone_run_set_environment(command.environment);
    clone_run_set_environment(options->mark);
    return clone_run_program(&command, line, ctx, err);
}

int clone_verify(const struct clone_options *options, struct err *err)
{
    struct clone_command command = { .words = { .count = 0 } };
    char bindir[PATH_SIZE];
    char program[PROGRAM_PATH_SIZE];
    char copy[PATH_SIZE];

    int failed = programs_find(options->bindir, options->data_directory, bindir, err);
    if (!failed)
        failed = words_add(&command.words, programs_path(bindir, "pg_verifybackup", program), err);
    (void)clone_paths_copy(options->data_directory, copy);
    if (!failed)
        failed = words_add(&command.words, copy, err);
    return failed ? failed : clone_run_program(&command, NULL, NULL, err);
}

int clone_check_copy(const char *data_directory, uint64_t system_identifier, struct err *err)
{
    struct control control;
    struct err why;

    if (programs_major(data_directory) == 0 || control_read(data_directory, &control, &why) < 0)
        return err_set(err, ERR_BACKUP, "'%s' holds no complete data directory of PostgreSQL", data_directory);
    if (system_identifier == 0 || control.system_identifier == system_identifier)
        return 0;
    return err_set(err, ERR_BACKUP, "'%s' holds the data of another PostgreSQL system (%" PRIu64 ", not %" PRIu64 ")",
                   data_directory, control.system_identifier, system_identifier);
}

int clone_fetch_history(const struct pg_config *config, struct err *err)
{
    static struct archive_file file;
    struct clone_command command = { .words = { .count = 0 } };
    struct archive_reader reader;
    struct control control;
    char path[HISTORY_PATH_SIZE];

    int failed = control_read(config->data_directory, &control, err);
    if (failed || control.timeline.no == 1 || history_exists(config->data_directory, control.timeline))
        return failed;
    history_path(config->data_directory, control.timeline, path);
    archive_reader_open(&reader, config, "", "");
    archive_reader_find(&reader, path_name(path), path, &file);
    if (!file.restore[0])
        return err_set(err, ERR_BACKUP, "raftmgr.conf has no restore_command");
    const char *const argv[] = { "sh", "-c", "cd \"$1\" && eval \"$2\"", "sh", config->data_directory, file.restore };
    for (size_t i = 0; i < ARRAY_LEN(argv) && !failed; i++)
        failed = words_add(&command.words, argv[i], err);
    return failed ? failed : clone_run_program(&command, NULL, NULL, err);
}

static int clone_run_remove_entry(const char *path, const struct stat *found, int kind, struct FTW *where)
{
    (void)found;
    (void)kind;
    (void)where;
    return remove(path);
}

int clone_remove_tree(const char *path, struct err *err)
{
    if (nftw(path, clone_run_remove_entry, 16, FTW_DEPTH | FTW_PHYS) == 0)
        return 0;
    return err_set_errno(err, errno, "could not remove '%s'", path);
}

int clone_finish(const struct pg_config *config, const struct pg_conf *conf, struct err *err)
{
    static const char *const foreign[] = { "raftmgr.pg_hba.conf", "promote" };
    char path[FILE_PATH_SIZE];
    uint64_t written;

    int failed = signal_files_make_standby(config->data_directory, err);
    for (size_t i = 0; i < ARRAY_LEN(foreign); i++) {
        (void)snprintf(path, sizeof path, "%s/%s", config->data_directory, foreign[i]);
        (void)unlink(path); /* usually it does not exist */
    }
    if (!failed)
        failed = settings_file_strip_auto_conf(config, err);
    if (!failed)
        failed = settings_file_write(config, conf, &written, err);
    data_directory_adapt_modes(config->data_directory);
    return failed;
}
