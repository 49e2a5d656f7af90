/*
 * background.c - counts the errors of the server's own processes, such as the checkpointer.
 *
 * Most of them run no code of users, so each error counts, whatever its cause.
 */
#include "fence/streak.h"

#include <miscadmin.h>
#include <postmaster/bgworker.h>
#include <storage/proc.h>

/* These end the server with their first error, or raftmgrd watches their results itself. */
static bool process_is_watched_elsewhere(void)
{
#if PG_VERSION_NUM >= 170000
    if (MyBackendType == B_SLOTSYNC_WORKER || MyBackendType == B_WAL_SUMMARIZER)
        return true;
#endif
    return !IsUnderPostmaster || MyBackendType == B_STARTUP || MyBackendType == B_WAL_RECEIVER ||
           MyBackendType == B_ARCHIVER;
}

static bool process_vacuums(void)
{
#if PG_VERSION_NUM >= 140000
    return MyProc && MyProc->statusFlags & PROC_IN_VACUUM;
#else
    return MyPgXact && MyPgXact->vacuumFlags & PROC_IN_VACUUM;
#endif
}

/*
 * ANALYZE and the summaries of BRIN evaluate the expressions of indexes, which can do anything. Each function adds a
 * line of context to that of autovacuum itself, and to that in which VACUUM names its phase.
 */
static bool autovacuum_has_failed(const struct fence_error *error)
{
    const bool vacuums = process_vacuums();
    int lines = 1;

    for (const char *at = error->context; *at; at++)
        lines += *at == '\n';
    return lines <= 1 + vacuums && fence_blames_autovacuum(error, vacuums);
}

/*
 * A worker that the postmaster starts again is a service of the server. The others run a statement, a job or a
 * subscription for a user. But a service too can meet the rows, locks and functions of users, or a standby.
 */
static bool worker_has_failed(const struct fence_error *error)
{
    static const int of_users[] = {
        ERRCODE_DATA_EXCEPTION,       ERRCODE_INTEGRITY_CONSTRAINT_VIOLATION,   ERRCODE_INVALID_TRANSACTION_STATE,
        ERRCODE_TRANSACTION_ROLLBACK, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE, ERRCODE_OPERATOR_INTERVENTION
    };

    for (size_t i = 0; i < lengthof(of_users); i++)
        if (ERRCODE_TO_CATEGORY(error->code) == of_users[i])
            return false;
    return MyBgworkerEntry && MyBgworkerEntry->bgw_restart_time != BGW_NEVER_RESTART && !error->context[0];
}

static bool process_has_failed(const struct fence_error *error)
{
    if (error->level < ERROR || error->code == ERRCODE_ADMIN_SHUTDOWN || error->code == ERRCODE_QUERY_CANCELED)
        return false;
    if (MyBackendType == B_AUTOVAC_WORKER)
        return autovacuum_has_failed(error);
    return MyBackendType != B_BG_WORKER || worker_has_failed(error);
}

/* PostgreSQL 13 has one message for both. */
static bool checkpoint_has_ended(const char *format)
{
    return fence_begins_with(format, "checkpoint complete") || fence_begins_with(format, "restartpoint complete") ||
           fence_begins_with(format, "%s complete: wrote");
}

void fence_background_note(const struct fence_error *error)
{
    if ((int)MyBackendType >= FENCE_PROCESS_ROWS || process_is_watched_elsewhere())
        return;
    struct fence_process_row *row = &fence_shared->processes[MyBackendType];
    if (process_has_failed(error)) {
        (void)snprintf(row->name, sizeof row->name, "%.*s", NAMEDATALEN - 1,
                       MyBgworkerEntry ? MyBgworkerEntry->bgw_type : GetBackendTypeDesc(MyBackendType));
        fence_streak_add(&row->streak, error, true);
    } else if (MyBackendType == B_CHECKPOINTER && checkpoint_has_ended(error->format)) {
        row->streak.count = 0;
    }
}

void fence_background_print(struct fence_lines *lines, int64 now_us)
{
    for (int i = 0; i < FENCE_PROCESS_ROWS; i++) {
        const struct fence_process_row *row = &fence_shared->processes[i];
        if (fence_streak_goes_on(&row->streak, now_us))
            fence_streak_print(lines, FENCE_PROCESS_FAILS, &row->streak, row->name, "");
    }
}
