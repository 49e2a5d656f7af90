/* risks.c - see risks.h. */
#include "core/problems/risks.h"

#include "base/text.h"

#define PGBACKREST_FIRST_ERROR 25
#define PGBACKREST_BAD_OPTION 31
#define PGBACKREST_BAD_VALUE 32
#define STATUS_OF_TIMEOUT 124 /* of the program "timeout" */
#define BARMAN_NO_CONNECTION 2
#define BARMAN_CLOUD_LAST_ERROR 4

void risks_list_settings(struct unsafe_settings settings, struct problems *problems)
{
    if (settings.fsync_off)
        problems_add(problems, PROBLEM_FSYNC_OFF,
                     "fsync is off, so a power failure can lose acknowledged commits and corrupt the data. Turn it on "
                     "in this node's PostgreSQL configuration, and reload");
    if (settings.full_page_writes_off)
        problems_add(problems, PROBLEM_FULL_PAGE_WRITES_OFF,
                     "full_page_writes is off, so pg_rewind cannot rejoin an old primary, and a power failure can "
                     "corrupt the data. Turn it on in this node's PostgreSQL configuration, and reload");
}

void risks_list_archive(const struct archive_faults *faults, struct problems *problems)
{
    if (faults->archive_program[0])
        problems_add(problems, PROBLEM_ARCHIVE_PROGRAM_MISSING,
                     "archive_command needs the program '%s', which is missing or not executable, so this node cannot "
                     "archive WAL as the primary. Install and configure it",
                     faults->archive_program);
    else if (faults->archive_status != 0)
        problems_add(problems, PROBLEM_ARCHIVE_PROGRAM_FAILS,
                     "pgBackRest cannot read the archive (exit code %d), so archive_command may fail when this node "
                     "becomes the primary. Check its configuration and its access to the repository",
                     (int)faults->archive_status);
    if (faults->restore_program[0])
        problems_add(problems, PROBLEM_RESTORE_PROGRAM_MISSING,
                     "restore_command needs the program '%s', which is missing or not executable, so this node cannot "
                     "fetch WAL from the archive. Install and configure it",
                     faults->restore_program);
    else if (faults->restore_status != 0)
        problems_add(problems, PROBLEM_RESTORE_COMMAND_FAILS,
                     "restore_command fails with exit code %d, so this node cannot fetch WAL from the archive, and may "
                     "fail to archive as the primary. To see the error, run that command as PostgreSQL's user",
                     (int)faults->restore_status);
}

/* Returns whether the command has these words, and no later program that would replace their exit status. */
static bool risks_runs_last(const char *command, const char *words)
{
    const char *found = strstr(command, words);

    return found && found[strcspn(found, ";|\n")] == '\0';
}

bool risks_fetch_failed(const char *command, int status, const char *output)
{
    char pgbackrest_error[NAME_SIZE];

    if (status >= RISKS_FATAL_STATUS)
        return true;
    if (strstr(command, "||"))
        return false; /* the status may be that of another tool */
    /* With --parallel, barman-wal-restore has this status for an absent file too, so only its message tells. */
    if (status == BARMAN_NO_CONNECTION && strstr(output, "Connection problem with ssh"))
        return true;
    /* The request was derived from archive_command, and archive-get may not know one of its options. */
    if (strstr(command, "archive-push ") && (status == PGBACKREST_BAD_OPTION || status == PGBACKREST_BAD_VALUE))
        return false;
    /* pgBackRest repeats its status in its message, which identifies it within a script. */
    (void)text_print(pgbackrest_error, sizeof pgbackrest_error, "ERROR: [%03d]", status);
    if (status >= PGBACKREST_FIRST_ERROR && strstr(output, pgbackrest_error))
        return true;
    if (risks_runs_last(command, "barman-cloud-wal-restore"))
        return status >= BARMAN_NO_CONNECTION && status <= BARMAN_CLOUD_LAST_ERROR;
    /* The name alone is not enough: "wal-g pgbackrest wal-fetch" has WAL-G's statuses. */
    return status >= PGBACKREST_FIRST_ERROR && status < STATUS_OF_TIMEOUT && strstr(command, "pgbackrest") &&
           (risks_runs_last(command, " archive-get ") || risks_runs_last(command, " archive-push "));
}
