/* archive_check.c - see archive_check.h. */
#include "pg/archive_check.h"

#include <stdlib.h>

#include "base/clock.h"
#include "base/our_file.h"
#include "base/text.h"
#include "pg/adapter.h"
#include "pg/files/archive_reader.h"

#define EVERY_US INT64_C(15000000)
#define WITHOUT_WAL_US INT64_C(4000000) /* well within the 10 s after which missing WAL counts as lost */
#define FETCH_EVERY_US INT64_C(300000000)
#define PROGRAM_US INT64_C(20000000)
#define RETRY_US INT64_C(20000000) /* to try a repaired command, before a clone may begin */
#define STEADY_US INT64_C(2000000) /* a WAL receiver seems to stream for a moment even if its request fails */
#define ABSENT_FILE "7FFFFFFF.history"
#define STANDBY_RESTORES_MAJOR 14

static const char fetch_script[] =
#include "pg/archive_check.sh.inc"
    ;

static struct archive_check *archive_check_of(const struct action *action)
{
    return &((struct pg *)action->ctx)->archive_check;
}

/* A password with a blank, ";" or "&" and without quotes ends its word, and the rest of it is taken for a program. */
static bool archive_check_may_name(const char *command, const char *program)
{
    static const char tools[] = " pgbackrest wal-g aws gsutil az rsync scp ssh gzip gunzip zstd lz4 xz bzip2 pigz ";
    const size_t first = strspn(command, " "), length = strcspn(command + first, " ");
    const struct path begins = text_of("%.*s", (int)length, command + first);

    return !program[0] || strstr(tools, label_of(" %s ", program).text) || strstr(program, "barman") == program ||
           (!strchr(begins.text, '=') && strcmp(path_name(begins.text), path_name(program)) == 0) ||
           (program[0] == '/' && strchr(program + 1, '/') && strstr(command, text_of(" %s ", program).text));
}

/* A program that was just installed may still lack its configuration, so the archive is asked after each change. */
static int archive_check_note(struct action *action, char program[RISKS_PROGRAM_SIZE], const char *command,
                              const char *missing)
{
    missing = archive_check_may_name(command, missing) ? missing : "...";
    if (strncmp(program, missing, RISKS_PROGRAM_SIZE - 1) != 0)
        archive_check_of(action)->fetch_at_us = 0;
    (void)text_copy(program, RISKS_PROGRAM_SIZE, missing);
    return 0;
}

static int archive_check_have_archiver(struct action *action, const struct child_end *end, struct err *err)
{
    (void)err;
    return archive_check_note(action, archive_check_of(action)->faults.archive_program,
                              archive_check_of(action)->commands.archive, end->output);
}

static int archive_check_have_restorer(struct action *action, const struct child_end *end, struct err *err)
{
    (void)err;
    return archive_check_note(action, archive_check_of(action)->faults.restore_program,
                              archive_check_of(action)->commands.restore, end->output);
}

/* A child process does the lookup, because a directory in PATH may be on a file system that hangs. */
static int archive_check_look_up(struct action *action, const char *command, program_fn then, struct err *err)
{
    struct words lookup = { 0 };

    if (!archive_commands_lookup(command, action->config->data_directory, true, &lookup))
        return then(action, &(struct child_end){ .output = "" }, err);
    action->run_limit_us = PROGRAM_US;
    return action_run(action, lookup.items, NULL, then);
}

/* The primary's archiver reports its own failures. */
static int archive_check_find_archiver(struct action *action, struct err *err)
{
    const char *command = action->probe->status.state == PG_PRIMARY ? "" : archive_check_of(action)->commands.archive;

    return archive_check_look_up(action, command, archive_check_have_archiver, err);
}

static int archive_check_find_restorer(struct action *action, struct err *err)
{
    return archive_check_look_up(action, archive_check_of(action)->commands.restore, archive_check_have_restorer, err);
}

static int archive_check_fetched(struct action *action, const struct child_end *end, struct err *err)
{
    struct archive_check *check = archive_check_of(action);
    const bool restores = check->commands.restore[0] != '\0';
    const bool failed =
        risks_fetch_failed(restores ? check->commands.restore : check->commands.archive, end->status, end->errors);

    (void)err;
    check->fetches = false;
    check->faults.restore_status = failed && restores ? end->status : 0;
    check->faults.archive_status = failed && !restores ? end->status : 0;
    check->fetch_at_us = failed ? 0 : clock_boot_us() + FETCH_EVERY_US;
    return 0;
}

/* Without a restore_command, pgBackRest's archive-get is derived from archive_command (archive_reader.h). */
static int archive_check_fetch(struct action *action, struct err *err)
{
    const struct archive_commands *commands = &archive_check_of(action)->commands;
    const struct path copy = our_file_path(OUR_FILE_ARCHIVE_CHECK, action->config->runtime_directory);
    struct archive_reader reader;
    char command[ARCHIVE_COMMAND_SIZE];

    archive_reader_open(&reader, action->config, commands->archive, commands->restore);
    const char *text = commands->restore[0] ? commands->restore : reader.restore_command;
    /* A command with a fixed file name, or without %p, might fetch something into the server's own files. */
    if (!strstr(text, "%f") || !strstr(text, "%p") ||
        !archive_reader_fill(text, strlen(text), ABSENT_FILE, copy.text, command))
        return archive_check_fetched(action, &(struct child_end){ .errors = "" }, err);
    const char *data = action->config->data_directory;
    const struct path last = our_file_path(OUR_FILE_RESTORE_STATUS, data);
    const char *argv[] = { "/bin/sh", "-c", fetch_script, "sh", data, copy.text, command, last.text, NULL };
    archive_check_of(action)->fetches = true;
    action->run_limit_us = PROGRAM_US;
    return action_run(action, argv, NULL, archive_check_fetched);
}

/* The command's messages are in the server's log, so a status that a test has shown to be a failure stays one. */
static int archive_check_have_last_call(struct action *action, const struct child_end *end, struct err *err)
{
    struct archive_check *check = archive_check_of(action);
    const int status = (int)strtol(end->output, NULL, 10);

    (void)err;
    if (strchr(end->output, '\n') && status != check->faults.restore_status)
        check->faults.restore_status = risks_fetch_failed(check->commands.restore, status, "") ? status : 0;
    return 0;
}

static int archive_check_read_last_call(struct action *action, struct err *err)
{
    const struct path last = our_file_path(OUR_FILE_RESTORE_STATUS, action->config->data_directory);
    const char *argv[] = { "/bin/cat", last.text, NULL };

    (void)err;
    action->run_limit_us = PROGRAM_US;
    return action_run(action, argv, NULL, archive_check_have_last_call);
}

/* Returns whether the server may run restore_command itself. A test would then only make it wait. */
static bool archive_check_server_calls(const struct archive_check *check)
{
    return check->commands.restore[0] && clock_boot_us() < check->server_calls_until_us;
}

static bool archive_check_follows(const struct pg_status *status)
{
    return (status->state == PG_STANDBY || status->state == PG_STARTING) && status->conf.upstream != 0;
}

/* A stopped node repeats only a request that has failed, because its rewind may be waiting for the repair. */
static bool archive_check_wants_result(const struct action *action)
{
    const struct archive_check *check = archive_check_of(action);

    return check->faults.restore_status != 0 ||
           (archive_check_follows(&action->probe->status) && clock_boot_us() >= check->fetch_at_us);
}

static bool archive_check_wants_last_call(const struct action *action)
{
    return archive_check_wants_result(action) && archive_check_server_calls(archive_check_of(action));
}

static bool archive_check_wants_fetch(const struct action *action)
{
    return archive_check_wants_result(action) && !archive_check_server_calls(archive_check_of(action));
}

static const struct step check_steps[] = {
    { "reading files", action_read_ahead, ALWAYS },
    { "looking up the programs of restore_command", archive_check_find_restorer, ALWAYS },
    { "looking up the programs of archive_command", archive_check_find_archiver, ALWAYS },
    { "reading the result of the server's last call", archive_check_read_last_call, archive_check_wants_last_call },
    { "asking the archive for an absent file", archive_check_fetch, archive_check_wants_fetch },
};
static const struct procedure check_procedure = { check_steps, ARRAY_LEN(check_steps), 0, NULL };

static void archive_check_ended(void *ctx, const struct pg_result *result)
{
    struct pg *pg = ctx;

    (void)result;
    pg->archive_check.fetches = false;
    pg->archive_check.ran_at_us = clock_boot_us();
    if (memcmp(&pg->survey.traits.archive, &pg->archive_check.faults, sizeof pg->archive_check.faults) != 0)
        pg_refresh(pg);
}

/* An edit counts once the server has reloaded it. Without a session that is not visible, so the files count. */
static void archive_check_read_commands(struct pg *pg)
{
    struct archive_check *check = &pg->archive_check;
    const struct pg_status *status = &pg->probe.status;
    struct archive_commands read;

    if (status->answering && !status->from_files && check->loaded_us == pg->probe.answer.loaded_us)
        return;
    check->loaded_us = pg->probe.answer.loaded_us;
    archive_commands_read(&read, &pg->config);
    if (strcmp(read.archive, check->commands.archive) != 0 || strcmp(read.restore, check->commands.restore) != 0)
        check->fetch_at_us = 0;
    check->commands = read;
}

/* Ends a running test when the server needs the command, which may take long over an absent file. */
static void archive_check_give_way(struct pg *pg, int64_t now_us)
{
    struct archive_check *check = &pg->archive_check;
    const struct pg_status *status = &pg->probe.status;

    if ((status->state == PG_STANDBY || status->state == PG_STARTING) && !status->receiver_streaming &&
        status->programs_major >= STANDBY_RESTORES_MAJOR)
        check->server_calls_until_us = now_us + STEADY_US;
    if (check->fetches && archive_check_server_calls(check)) {
        action_drop(&pg->asides[ASIDE_ARCHIVE]);
        check->fetches = false;
    }
}

void archive_check_turn(struct pg *pg, uint64_t round)
{
    struct archive_check *check = &pg->archive_check;
    struct pg_status *status = &pg->probe.status;
    const int64_t now_us = clock_boot_us();

    archive_check_give_way(pg, now_us);
    const bool lacks_wal =
        archive_check_follows(status) && pg->probe.check_log_at_us != 0 && archive_check_server_calls(check);
    if (status->state == PG_PRIMARY)
        check->faults.archive_status = check->faults.restore_status = 0;
    if (check->faults.restore_program[0] || check->faults.restore_status >= RISKS_FATAL_STATUS)
        check->broken_until_us = now_us + RETRY_US;
    status->restore_broken = now_us < check->broken_until_us && status->programs_major >= STANDBY_RESTORES_MAJOR;
    if (pg->asides[ASIDE_ARCHIVE].running || status->state == PG_UNKNOWN || status->state == PG_ABSENT || status->hung)
        return;
    if (round == check->round && check->ran_at_us != 0 &&
        now_us - check->ran_at_us < (lacks_wal ? WITHOUT_WAL_US : EVERY_US))
        return;
    if (round != check->round || lacks_wal)
        check->fetch_at_us = 0;
    check->round = round;
    check->ran_at_us = now_us;
    archive_check_read_commands(pg);
    (void)pg_begin_aside(pg, ASIDE_ARCHIVE, &check_procedure, 4 * PROGRAM_US, archive_check_ended);
}
