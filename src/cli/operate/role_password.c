/* role_password.c - rmctl role password. */
#include <errno.h>
#include <stdlib.h>
#include <termios.h>
#include <unistd.h>

#include "base/path.h"
#include "base/shell.h"
#include "base/text.h"
#include "cli/control.h"
#include "cli/rights/given_path.h"
#include "cli/say.h"
#include "core/trust/password.h"

#define BYTE_ORDER_MARK "\xef\xbb\xbf"
#define TEXT_BYTES ((size_t)2 * PASSWORD_SIZE)

/* A terminal gives one line, and does not show it. */
static size_t password_ask(char text[TEXT_BYTES])
{
    struct termios before = { 0 };

    (void)tcgetattr(STDIN_FILENO, &before);
    struct termios hidden = before;
    hidden.c_lflag = (hidden.c_lflag & ~(tcflag_t)ECHO) | ECHONL;
    (void)tcsetattr(STDIN_FILENO, TCSAFLUSH, &hidden);
    (void)fputs("New password: ", stderr);
    size_t length = fgets(text, TEXT_BYTES, stdin) ? strlen(text) : 0;
    (void)tcsetattr(STDIN_FILENO, TCSAFLUSH, &before);
    return length;
}

/* The path is not quoted in an error: somebody may have typed the password in its place. */
static int password_read(const char *path, char text[TEXT_BYTES], struct err *err)
{
    FILE *file = strcmp(path, "-") == 0 ? stdin : given_path_open(path);

    if (!file)
        return err_set(err, ERR_USAGE, "could not open the file with the password: %s", strerror(errno));
    size_t length = file == stdin && isatty(STDIN_FILENO) ? password_ask(text) : fread(text, 1, TEXT_BYTES - 1, file);
    if (file != stdin)
        (void)fclose(file);
    text[length] = '\0';
    if (strlen(text) != length)
        return err_set(err, ERR_USAGE, "the password is not text, or is in UTF-16: save it as UTF-8");
    while (length > 0 && strchr("\r\n", text[length - 1]))
        text[--length] = '\0';
    if (strncmp(text, BYTE_ORDER_MARK, strlen(BYTE_ORDER_MARK)) == 0)
        memmove(text, text + strlen(BYTE_ORDER_MARK), length + 1 - strlen(BYTE_ORDER_MARK));
    if (!text[0] || strlen(text) >= PASSWORD_SIZE || strpbrk(text, "\r\n"))
        return err_set(err, ERR_USAGE, "the password must be one line of 1 to %d bytes", PASSWORD_SIZE - 1);
    return 0;
}

/* Reads a variable of the container image as its entry point does: from the file NAME_FILE, or else from NAME. */
static bool password_read_variable(const char *name, char text[TEXT_BYTES])
{
    const char *path = getenv(text_of("%s_FILE", name).text);
    const char *value = getenv(name);

    if (path && path[0])
        return password_read(path, text, NULL) == 0;
    return value && value[0] && text_copy(text, TEXT_BYTES, value);
}

/* Whether a container with a new volume would get another password. Each one has one of these variables. */
static bool password_differs_in_container(const char *password)
{
    char value[TEXT_BYTES] = "";

    if (!password_read_variable("REPMGR_PRIMARY_HOST", value) && !getenv("RAFTMGR_CONTAINER"))
        return false;
    bool same = password_read_variable("REPMGR_PASSWORD", value) && strcmp(value, password) == 0;
    explicit_bzero(value, sizeof value);
    return !same;
}

static void password_warn_in_container(const char *password)
{
    say(SAY_WARNING, "a container with a new volume cannot join until REPMGR_PASSWORD has the new password. With the "
                     "Helm chart, that is repmgr-password in a Secret: see \"Containers\" in the manual");
    if (!password[0])
        say(SAY_HINT, "the generated password is the last field in /etc/raftmgr/pgpass on each data node");
}

static void password_tell(const json_t *result, const char *password, bool container_differs)
{
    const char *user = result_text(result, "user");

    if (!result_true(result, "changed")) {
        say(SAY_INFO, "would change the password of role \"%s\"", user);
        return;
    }
    say(SAY_NOTICE, "role \"%s\" has a new password, which is in the password files of the nodes", user);
    if (result_has(result, "replication_user"))
        say_advice(
            SAY_HINT,
            advice_anywhere("rmctl role password -U %s", shell_word(result_text(result, "replication_user")).text),
            "the replication user keeps its password. To change it, run");
    say(SAY_HINT, "other programs that log in as this role need it too");
    if (container_differs)
        password_warn_in_container(password);
}

int run_role_password(struct cli *cli, struct err *err)
{
    const struct options *options = &cli->options;
    char password[TEXT_BYTES] = "";
    json_auto_t *result = NULL;

    int failed = options->arguments[0] ? password_read(options->arguments[0], password, err) : 0;
    const bool container_differs = password_differs_in_container(password); /* its file may be root's alone */
    json_t *arguments =
        failed ? NULL
               : json_pack("{s:s, s:s*, s:s*, s:s*, s:b, s:b, s:i}", "password", password, "user", options->username,
                           "superuser", options->superuser, "valid_until", options->valid_until, "force",
                           options->force, "dry_run", options->dry_run, "timeout_ms", options->timeout_s * 1000);
    if (!arguments && !failed)
        failed = err_set(err, ERR_USAGE, "the password or an option is not valid text (UTF-8)");
    if (!failed)
        failed = control_command(cli, "role_password", arguments, CONTROL_WAIT_MS, &result, err);
    if (!failed)
        password_tell(result, password, container_differs);
    explicit_bzero(password, sizeof password);
    return failed;
}
