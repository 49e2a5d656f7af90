/* login.c - explains refused logins. See login.h. refusal_text() has put these messages into English. */
#include "pg/status/login.h"

#include <sys/stat.h>

#include "base/shell.h"
#include "base/text.h"
#include "core/trust/password.h"

static const struct {
    const char *before; /* a name in PostgreSQL's message stands between these texts */
    const char *after;
    const char *statement; /* and in the statement that helps, too */
    const char *rest;
} login_refusals[] = {
    { "role \"", "\" is not permitted to log in", "ALTER ROLE \"", "\" LOGIN" },
    { "database \"", "\" does not exist", "CREATE DATABASE \"", "\"" },
};

/* libpq says so on standard error only. */
static bool login_ignores_passfile(const char *problem, const char *passfile)
{
    struct stat file;

    return strstr(problem, "no password supplied") && stat(passfile, &file) == 0 && (file.st_mode & 077) != 0;
}

void login_explain_password(const char *role, const char *user, const char *passfile, char *text, size_t size)
{
    (void)text_print(text, size, PASSWORD_FAILED "%s\": the password in %s is refused" PASSWORD_REMEDY "%s%s\"",
                     user[0] ? user : role, passfile[0] ? passfile : "~/.pgpass", user[0] ? " -U " : "",
                     user[0] ? shell_word(user).text : "");
}

void login_explain(const char *problem, const char *passfile, char *text, size_t size)
{
    const char *failed = strstr(problem, PASSWORD_FAILED);
    char role[NAME_SIZE];

    if (failed) {
        failed += strlen(PASSWORD_FAILED);
        (void)text_print(role, sizeof role, "%.*s", (int)strcspn(failed, "\""), failed);
        login_explain_password(role, "", passfile, text, size);
        return;
    }
    if (login_ignores_passfile(problem, passfile)) {
        (void)text_print(text, size,
                         "no password: libpq ignores the passfile, because other users have access to it. "
                         "Run \"chmod 600 %s\"",
                         shell_word(passfile).text);
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(login_refusals); i++) {
        const char *message = strstr(problem, login_refusals[i].before);
        const char *end = message ? strstr(message, login_refusals[i].after) : NULL;
        if (!end)
            continue;
        const char *name = message + strlen(login_refusals[i].before);
        (void)text_print(text, size, "%.*s. On the primary, run as a superuser: %s%.*s%s",
                         (int)(end + strlen(login_refusals[i].after) - message), message, login_refusals[i].statement,
                         (int)(end - name), name, login_refusals[i].rest);
        return;
    }
    (void)text_copy(text, size, problem);
}
