/* invitation.c - prints an invitation, and reads one. See invitation.h. */
#include "cli/setup/invitation.h"

#include <jansson.h>
#include <unistd.h>

#include "base/file.h"
#include "base/json_text.h"
#include "base/key.h"
#include "base/shell.h"
#include "base/text.h"
#include "base/utf8.h"
#include "pg/actions/prepare.h"

#define INVITATION_SIZE (4 * PASSFILE_SIZE)
#define INVITATION_LINES_MAX 1024
#define CHECK_SIZE 9

/* The text has to fit, because a part of a secret is worse than none. */
/* The names become parts of a connection string and of pg_hba.conf. */
static bool invitation_take_name(const json_t *object, const char *name, char *ret)
{
    return json_copy_text(object, name, ret, NAME_SIZE) && prepare_is_plain(ret);
}

bool invitation_ends(const char *secret)
{
    return strncmp(secret, KEY_INVITATION_PREFIX, strlen(KEY_INVITATION_PREFIX)) == 0;
}

bool invitation_leaves_secret(const char *path, bool dry_run)
{
    char text[SECRET_TEXT_MAX];
    bool invited = secret_read(path, text, NULL) == 0 && invitation_ends(text);

    secret_wipe(text, sizeof text);
    if (invited && !dry_run)
        (void)file_drop(path, NULL); /* if it stays, the next write says why */
    return !invited && file_exists(path);
}

/*
 * A digest (FNV-1a), which finds accidents and not forgeries. Without an end it covers only the two texts in which
 * nobody would notice a change: scripts may adapt the others.
 */
static const char *invitation_check(const struct invitation *invitation, char ret[CHECK_SIZE])
{
    const char *const texts[] = { invitation->secret,
                                  "\n",
                                  invitation->passfile,
                                  invitation->join,
                                  "\n",
                                  invitation->host,
                                  "\n",
                                  invitation->port,
                                  "\n",
                                  invitation->user,
                                  "\n",
                                  invitation->dbname };
    size_t count = invitation_ends(invitation->secret) ? ARRAY_LEN(texts) : 3;
    uint32_t sum = 2166136261u;

    for (size_t i = 0; i < count; i++)
        for (const char *at = texts[i]; *at; at++)
            sum = (sum ^ (unsigned char)*at) * 16777619u;
    (void)snprintf(ret, CHECK_SIZE, "%08" PRIx32, sum);
    return ret;
}

int invitation_read(const char *line, struct invitation *ret, struct err *err)
{
    char check[CHECK_SIZE];
    json_t *object = json_loads(line, JSON_DISABLE_EOF_CHECK, NULL);
    const char *given = json_string_value(json_object_get(object, "check")); /* the first releases print none */
    bool whole = json_copy_text(object, "join", ret->join, sizeof ret->join) &&
                 invitation_take_name(object, "user", ret->user) &&
                 invitation_take_name(object, "dbname", ret->dbname) &&
                 json_copy_text(object, "secret", ret->secret, sizeof ret->secret) &&
                 json_copy_text(object, "passfile", ret->passfile, sizeof ret->passfile) &&
                 strlen(ret->secret) >= SECRET_TEXT_MIN;

    if (!json_copy_text(object, "host", ret->host, sizeof ret->host))
        ret->host[0] = '\0';
    if (!json_copy_text(object, "port", ret->port, sizeof ret->port))
        ret->port[0] = '\0';
    bool changed = whole && (given ? strcmp(given, invitation_check(ret, check)) != 0 : invitation_ends(ret->secret));
    json_decref(object);
    if (changed)
        return err_set(err, ERR_USAGE, "%s was changed on its way: copy it again",
                       invitation_ends(ret->secret) ? "this invitation"
                                                    : "the secret or the password in this invitation");
    return whole ? 0
                 : err_set(err, ERR_USAGE,
                           "this is not an invitation: it is the whole line that 'rmctl member invite' prints");
}

/* Appends a line without its end. An invitation is printed in ASCII: other quotes and blanks were made on its way. */
static void invitation_append(char *text, const char *line, bool plain)
{
    const char *end = line + strcspn(line, "\r\n");
    size_t used = strlen(text);

    while (line < end && used + 5 < INVITATION_SIZE) {
        const char *from = line;
        uint32_t code = utf8_next(&line, end);
        if (plain && (utf8_quote_kind(code) == 2 || utf8_is_hidden_blank(code))) {
            text[used++] = utf8_quote_kind(code) ? '"' : ' ';
            continue;
        }
        memcpy(text + used, from, (size_t)(line - from));
        used += (size_t)(line - from);
    }
    text[used] = '\0';
}

int invitation_receive(FILE *in, struct invitation *ret, struct err *err)
{
    /* The first releases print passwords in UTF-8. So the text is tried as it is, and then with plain quotes. */
    static char line[INVITATION_SIZE], texts[2][INVITATION_SIZE];
    int failed = err_set(err, ERR_USAGE, "there is no invitation on standard input");

    for (int count = 0; failed && count < INVITATION_LINES_MAX && fgets(line, sizeof line, in); count++) {
        bool begun = texts[0][0] != '\0';
        const char *part = begun ? line : strchr(line, '{');
        bool empty = line[strspn(line, " \t\r\n")] == '\0';
        if (empty && !begun)
            continue;
        for (size_t i = 0; i < ARRAY_LEN(texts) && failed; i++) {
            invitation_append(texts[i], part ? part : "", i == 1);
            failed = invitation_read(texts[i], ret, err);
        }
        /* On a terminal, more lines are awaited only for an invitation that has begun and not ended. */
        if (empty || (isatty(fileno(in)) && (!part || strstr(texts[1], "\"}"))))
            break;
    }
    secret_wipe(line, sizeof line);
    secret_wipe((char *)texts, sizeof texts);
    return failed;
}

int invitation_ask(struct invitation *ret, struct err *err)
{
    if (isatty(STDIN_FILENO))
        fputs("Invitation ('rmctl member invite' prints it on a member): ", stderr);
    return invitation_receive(stdin, ret, err);
}

const char *invitation_clone_command(const struct invitation *invitation, char *ret)
{
    const char *port = invitation->port;

    (void)text_print(ret, INVITED_COMMAND_SIZE, "rmctl standby clone --force -h %s%s%s",
                     shell_word(invitation->host[0] ? invitation->host : "PRIMARY").text, port[0] ? " -p " : "",
                     port[0] ? shell_word(port).text : "");
    return ret;
}

bool invitation_find_password(const char *passfile, const char *start, char *ret, size_t size)
{
    const char *at = passfile;
    size_t used = 0;

    while (*at && strncmp(at, start, strlen(start)) != 0) {
        at += strcspn(at, "\n");
        at += *at == '\n';
    }
    for (at += *at ? strlen(start) : 0; *at && !strchr(":\r\n", *at) && used < size; at++) {
        at += *at == '\\' && !strchr("\r\n", at[1]);
        ret[used++] = *at;
    }
    if (used == 0 || used == size)
        return false;
    ret[used] = '\0';
    return true;
}

int invitation_print(const struct invitation *invitation, const char *expires, struct err *err)
{
    char check[CHECK_SIZE];
    json_auto_t *object = json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s*, s:s}", "join", invitation->join, "host",
                                    invitation->host, "port", invitation->port, "user", invitation->user, "dbname",
                                    invitation->dbname, "secret", invitation->secret, "passfile", invitation->passfile,
                                    "expires", expires, "check", invitation_check(invitation, check));

    if (!object)
        return err_set(err, ERR_CONFIG, "a file has text that is not valid (UTF-8)");
    int failed = json_dumpf(object, stdout, JSON_COMPACT | JSON_ENSURE_ASCII);
    printf("\n");
    return failed ? err_set(err, ERR_SYSTEM, "could not print the invitation") : 0;
}
