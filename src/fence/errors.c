/*
 * errors.c - counts the logins and statements that fail through the server's fault, for raftmgrd to report.
 *
 * An error is seen in two places. The log hook has the format string of its message, which says what has happened and
 * contains no value. But log_min_messages or another library can keep an error from that hook, and one of a parallel
 * worker has lost its format string. Those are taken from the message to the client, and are counted without a text.
 *
 * A process that fails may hold any lock, and may have no memory left. So the table has a fixed size, and takes no
 * lock. Two processes may begin a row for the same error at once, which raftmgrd adds up.
 *
 * The log hook also passes each message to the parts that watch the server's end, its logins and its own processes.
 */
#include "fence/streak.h"

#include <access/xact.h>
#include <libpq/libpq-be.h>
#include <miscadmin.h>
#include <nodes/nodes.h>
#include <utils/guc.h>

#include <time.h>

#include "fence/protocol.h"

#define QUIET_US (FENCE_ERRORS_QUIET_S * INT64_C(1000000))
#define LINE_BYTES (2 * NAMEDATALEN + FENCE_ROUTINE_SIZE + FENCE_FORMAT_SIZE + 128)
#define KEY_OF_REST 1

static emit_log_hook_type next_emit_log;
static char *errors_setting;
static char *failures_setting;
static bool logged_in;
static bool hook_has_seen; /* the error that is sent next */
static int naming_statements;
static bool changes_files;

/* A hash of all that tells one row from another. 0 marks a row that is being written. */
static uint64 error_key(const struct fence_error *error)
{
    const uint64 key = fence_hash((uint64)MyDatabaseId << 32 | (uint64)error->code << 2 |
                                      (uint64)fence_may_be_provoked(error) << 1 | error->at_login,
                                  error->function);

    return Max(key, KEY_OF_REST + 1);
}

static bool is_recent(int64 at_us, int64 now_us)
{
    return at_us != 0 && now_us - at_us < QUIET_US;
}

/* Once the login has found its database, the name that the client has sent is that of the catalog. */
static void row_describe(struct fence_error_row *row, const struct fence_error *error)
{
    (void)snprintf(row->database, sizeof row->database, "%s",
                   OidIsValid(MyDatabaseId) ? MyProcPort->database_name : "");
    (void)snprintf(row->routine, sizeof row->routine, "%s", error->function);
    (void)snprintf(row->format, sizeof row->format, "%s", fence_is_plain(error->format) ? error->format : "");
    row->code = error->code;
    row->os_error = error->os_error;
    row->at_login = error->at_login;
    row->unprovoked = !fence_may_be_provoked(error);
}

/* Adds to a row that has this key. Returns false if it has another one, or if its errors have ended. */
static bool row_add(struct fence_error_row *row, uint64 key, int64 now_us)
{
    if (row->key != key || !is_recent(row->last_at_us, now_us))
        return false;
    row->count++;
    row->last_at_us = now_us;
    row->last_s = time(NULL);
    return true;
}

/* Takes a row whose errors have ended. Without `error`, it gets no description. */
static bool row_begin(struct fence_error_row *row, uint64 key, const struct fence_error *error, int64 now_us)
{
    int64 last_at_us = row->last_at_us;

    if (is_recent(last_at_us, now_us) || !atomic_compare_exchange_strong(&row->last_at_us, &last_at_us, now_us))
        return false;
    row->key = 0;
    if (error)
        row_describe(row, error);
    row->count = 1;
    row->first_s = row->last_s = time(NULL);
    row->key = key;
    return true;
}

static void count_error(struct fence_error *error)
{
    struct fence_error_row *rows = fence_shared->errors;
    struct fence_error_row *rest = &rows[FENCE_ERROR_ROWS - 1];

    error->at_login = !logged_in;
    error->names_files = naming_statements > 0;
    error->changes_files = changes_files;
    if (MyBackendType != B_BACKEND || !MyProcPort || fence_output_is_exempt() || !fence_blames_server(error))
        return;
    const uint64 key = error_key(error);
    const int64 now_us = fence_now_us();
    for (struct fence_error_row *row = rows; row < rest; row++)
        if (row_add(row, key, now_us))
            return;
    for (struct fence_error_row *row = rows; row < rest; row++)
        if (row_begin(row, key, error, now_us))
            return;
    if (!row_begin(rest, KEY_OF_REST, NULL, now_us))
        (void)row_add(rest, KEY_OF_REST, now_us);
}

static void errors_take_report(const ErrorData *report)
{
    struct fence_error error = { .level = report->elevel,
                                 .code = report->sqlerrcode,
                                 .os_error = report->saved_errno,
                                 .file = report->filename,
                                 .function = report->funcname,
                                 .format = report->message_id,
                                 .message = report->message ? report->message : "",
                                 .detail = report->detail ? report->detail : "",
                                 .context = report->context ? report->context : "",
                                 .at_login = MyProcPort ? !logged_in : IsInitProcessingMode() };

    fence_crash_note(&error);
    if (!MyProcPort)
        fence_background_note(&error);
    else if (!logged_in)
        fence_logins_note(&error);
    if (report->elevel >= ERROR && report->output_to_client) {
        count_error(&error);
        hook_has_seen = true;
    }
}

/* An error that a parallel worker has passed on has no message_id. */
static void errors_emit_log(ErrorData *report)
{
    const int saved = errno;

    if (report->message_id && report->filename && report->funcname)
        errors_take_report(report);
    errno = saved;
    if (next_emit_log)
        next_emit_log(report);
}

const char *fence_error_field(const char *fields, size_t length, char type)
{
    for (size_t at = 0; at < length && fields[at]; at += strlen(fields + at) + 1)
        if (fields[at] == type)
            return fields + at + 1;
    return "";
}

void fence_errors_note_sent(const char *fields, size_t length)
{
    const char *state = fence_error_field(fields, length, PG_DIAG_SQLSTATE);

    if (!hook_has_seen && strlen(state) == strlen("XX000"))
        count_error(&(struct fence_error){ .code = MAKE_SQLSTATE(state[0], state[1], state[2], state[3], state[4]),
                                           .file = fence_error_field(fields, length, PG_DIAG_SOURCE_FILE),
                                           .function = fence_error_field(fields, length, PG_DIAG_SOURCE_FUNCTION),
                                           .format = "",
                                           .message = fence_error_field(fields, length, PG_DIAG_MESSAGE_PRIMARY),
                                           .detail = fence_error_field(fields, length, PG_DIAG_MESSAGE_DETAIL),
                                           .context = "" });
    hook_has_seen = false;
}

void fence_errors_note_ready(void)
{
    if (unlikely(!logged_in))
        fence_logins_note_success();
    logged_in = true;
    naming_statements = 0;
    changes_files = changes_files && IsTransactionOrTransactionBlock();
}

/* What such a statement runs within it is seen by itself. */
static bool statement_leaves_files(NodeTag statement)
{
    static const NodeTag harmless[] = { T_TransactionStmt, T_VariableSetStmt, T_VariableShowStmt, T_CopyStmt,
                                        T_PrepareStmt,     T_ExecuteStmt,     T_DeallocateStmt,   T_DeclareCursorStmt,
                                        T_FetchStmt,       T_ClosePortalStmt, T_DoStmt,           T_CallStmt,
                                        T_LockStmt };

    for (size_t i = 0; i < lengthof(harmless); i++)
        if (statement == harmless[i])
            return true;
    return false;
}

void fence_errors_note_utility(NodeTag statement, int step)
{
    if (statement == T_LoadStmt || statement == T_CreateFunctionStmt || statement == T_DefineStmt ||
        statement == T_AlterTSDictionaryStmt || statement == T_CreatedbStmt)
        naming_statements += step;
    changes_files = changes_files || !statement_leaves_files(statement);
}

static int row_print(const struct fence_error_row *row, char *to)
{
    char database[2 * NAMEDATALEN];

    fence_write_hex(row->database, database);
    return snprintf(to, LINE_BYTES, "%lld\t%lld\t%lld\t%d\t%d\t%s\t%s\t%.*s\t%.*s\t%d\n", (long long)row->count,
                    (long long)row->first_s, (long long)row->last_s, row->at_login, row->os_error,
                    row->code ? unpack_sql_state(row->code) : "", database, FENCE_ROUTINE_SIZE - 1, row->routine,
                    FENCE_FORMAT_SIZE - 1, row->format, row->unprovoked);
}

static const char *show_errors(void)
{
    static char text[FENCE_ERROR_ROWS * LINE_BYTES];
    const int64 now_us = fence_now_us();
    int used = 0;

    for (int i = 0; i < FENCE_ERROR_ROWS; i++) {
        const struct fence_error_row *row = &fence_shared->errors[i];
        const uint64 key = row->key;
        const int length = key != 0 && is_recent(row->last_at_us, now_us) ? row_print(row, text + used) : 0;
        used += row->key == key ? length : 0;
    }
    text[used] = '\0';
    return text;
}

static const char *show_failures(void)
{
    static struct fence_lines lines;
    const int64 now_us = fence_now_us();

    lines.count = lines.used = 0;
    lines.text[0] = '\0';
    fence_background_print(&lines, now_us);
    fence_logins_print(&lines, now_us);
    if (lines.count > FENCE_FAILURES_LISTED)
        (void)snprintf(lines.text + lines.used, FENCE_STREAK_LINE_BYTES, "%c\t%d\n", FENCE_FAILURES_UNLISTED,
                       lines.count - FENCE_FAILURES_LISTED);
    return lines.text;
}

void fence_errors_begin(void)
{
    DefineCustomStringVariable(FENCE_FAILURES_SETTING, "Processes and logins that keep failing.", NULL,
                               &failures_setting, "", PGC_INTERNAL, GUC_DISALLOW_IN_FILE | GUC_NO_SHOW_ALL, NULL, NULL,
                               show_failures);
    fence_logins_begin();
    DefineCustomStringVariable(FENCE_ERRORS_SETTING, "Recent errors of clients that are the server's fault.", NULL,
                               &errors_setting, "", PGC_INTERNAL, GUC_DISALLOW_IN_FILE | GUC_NO_SHOW_ALL, NULL, NULL,
                               show_errors);
    next_emit_log = emit_log_hook;
    emit_log_hook = errors_emit_log;
}
