/*
 * refusal.c - see refusal.h.
 *
 * A server refuses a login in its own language: the options of a session apply only after the login. libpq has no
 * result object for such an error. But its verbose message has two parts that are never translated:
 *
 *     connection to server at "db1", port 5432 failed: FATAL:  28000: role "repmgr" is not permitted to log in
 *     LOCATION:  InitializeSessionUserId, ...
 */
#include "pg/connections/refusal.h"

#include <string.h>

#include "base/text.h"

#define AFTER_SEVERITY ":  "
#define LOCATION "LOCATION:  "
#define CODE_LENGTH 5

/* The SQLSTATE in the line that ends at `end`, or NULL. */
static const char *refusal_code(const char *line, const char *end)
{
    const char *found = strstr(line, AFTER_SEVERITY);

    if (!found || found >= end)
        return NULL;
    const char *code = found + strlen(AFTER_SEVERITY);
    bool is_code = strspn(code, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ") == CODE_LENGTH;
    return is_code && strncmp(code + CODE_LENGTH, ": ", 2) == 0 ? code : NULL;
}

/* 28000 is also the code of a missing rule in pg_hba.conf. A role that does not exist has the same code and place, but
 * only a login without a password gets so far: in English it keeps its own words. */
static bool refusal_is_no_login(const char *code)
{
    const char *location = strstr(code, LOCATION);

    return strncmp(code, "28000", CODE_LENGTH) == 0 && location && !strstr(code, "\" does not exist") &&
           strncmp(location, LOCATION "InitializeSessionUserId,", strlen(LOCATION "InitializeSessionUserId,")) == 0;
}

/* 3D000 with a detail is a database whose directory is missing, or that was dropped this very moment. */
static bool refusal_is_no_database(const char *code, const char *end)
{
    return strncmp(code, "3D000", CODE_LENGTH) == 0 && strncmp(end, "\n" LOCATION, strlen("\n" LOCATION)) == 0;
}

/* The same code from other places means a limit of the role or the database. */
bool refusal_is_of_full_server(const char *verbose)
{
    const char *code = strstr(verbose, AFTER_SEVERITY "53300: ");

    return code && (strstr(code, LOCATION "InitPostgres,") || strstr(code, LOCATION "InitProcess,"));
}

/* Only a refusal that is known to be about raftmgr's role, database or options says nothing about clients. */
enum login refusal_judge(const char *verbose)
{
    static const struct {
        const char *code;  /* its beginning; NULL: the message has none, and is libpq's */
        const char *words; /* in the message */
        enum login login;
    } rows[] = {
        { "", "\nCONTEXT:  PL/", LOGIN_FAILS }, /* a login trigger can raise any error, and for one role alone */
        { "", "\nCONTEXT:  SQL", LOGIN_FAILS },
        { "42501", LOCATION "aclcheck_", LOGIN_FAILS },
        { "42501", LOCATION "check_restricted_library_name,", LOGIN_FAILS },
        { "", LOCATION "exec_stmt_", LOGIN_FAILS },
        { "28000", LOCATION "ClientAuthentication,", LOGIN_NO_RULE },
        { "28", "", LOGIN_OWN },
        { "3D000", "", LOGIN_OWN },
        { "53300", "", LOGIN_OWN },
        { "55000", "", LOGIN_OWN },
        { "08P01", LOCATION "auth_failed,", LOGIN_OWN },
        { "22023", LOCATION "CheckMyDatabase,", LOGIN_LACKS }, /* a locale is missing */
        { "42501", LOCATION "CheckMyDatabase,", LOGIN_OWN },
        { "42501", LOCATION "InitPostgres,", LOGIN_OWN },
        { "", LOCATION "set_config_", LOGIN_OWN },
        { "", LOCATION "internal_load_library,", LOGIN_LACKS },
        { "42501", LOCATION "dsm_", LOGIN_NO_SHARED },
        { "42501", "", LOGIN_LACKS }, /* the rights of a file */
        { "53", "", LOGIN_USED_UP },
        { "58", LOCATION "dsm_", LOGIN_NO_SHARED },
        { "58", "", LOGIN_BROKEN },
        { "XX", "", LOGIN_BROKEN },
        { NULL, "could not fork", LOGIN_NO_FORK },
        { NULL, "error response during SSL exchange", LOGIN_NO_FORK }, /* the same, before the handshake */
        { NULL, "closed the connection unexpectedly", LOGIN_BROKEN },
        { NULL, "SSL SYSCALL", LOGIN_BROKEN },
        { NULL, "password", LOGIN_OWN },
        { NULL, "authenticat", LOGIN_OWN },
        { NULL, "certificate", LOGIN_OWN },
        { NULL, "key file", LOGIN_OWN },
        { NULL, "channel binding", LOGIN_OWN },
        { NULL, "alert", LOGIN_OWN }, /* of TLS: about the client's certificate */
    };
    const char *code = refusal_code(verbose, verbose + strlen(verbose));

    if (refusal_is_of_full_server(verbose))
        return LOGIN_FULL;
    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        if ((code && rows[i].code ? strncmp(code, rows[i].code, strlen(rows[i].code)) == 0 : code == rows[i].code) &&
            strstr(verbose, rows[i].words))
            return rows[i].login;
    return LOGIN_FAILS;
}

bool refusal_is_of_password(const char *verbose)
{
    return strstr(verbose, AFTER_SEVERITY "28P01: ") != NULL;
}

bool refusal_is_of_rule(const char *verbose)
{
    return strstr(verbose, AFTER_SEVERITY "28000: ") && !refusal_is_of_password(verbose);
}

bool refusal_is_of_server(const char *message)
{
    return strstr(message, AFTER_SEVERITY) != NULL;
}

void refusal_text(const char *verbose, const char *user, const char *database, char *text, size_t size)
{
    text[0] = '\0';
    for (const char *line = verbose, *end; *line; line = *end ? end + 1 : end) {
        end = line + strcspn(line, "\n");
        if (strncmp(line, LOCATION, strlen(LOCATION)) == 0)
            continue;
        const char *code = refusal_code(line, end);
        const char *rest = code ? code + CODE_LENGTH + 2 : end;
        int head = (int)((code ? code : end) - line);
        size_t used = strlen(text);
        if (code && refusal_is_no_login(code))
            (void)text_print(text + used, size - used, "%.*srole \"%s\" is not permitted to log in\n", head, line,
                             user);
        else if (code && strncmp(code, "28P01", CODE_LENGTH) == 0)
            (void)text_print(text + used, size - used, "%.*spassword authentication failed for user \"%s\"\n", head,
                             line, user);
        else if (code && refusal_is_no_database(code, end))
            (void)text_print(text + used, size - used, "%.*sdatabase \"%s\" does not exist\n", head, line, database);
        else
            (void)text_print(text + used, size - used, "%.*s%.*s\n", head, line, (int)(end - rest), rest);
    }
}
