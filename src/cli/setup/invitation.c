/* invitation.c - rmctl member invite, and the reader of what it prints. See invitation.h. */
#include "cli/setup/invitation.h"

#include <jansson.h>
#include <unistd.h>

#include "base/file.h"
#include "base/utf8.h"
#include "cli/command.h"
#include "cli/host/system.h"
#include "cli/say.h"
#include "pg/actions/prepare.h"
#include "pg/connections/conninfo.h"

#define INVITATION_SIZE (4 * PASSFILE_SIZE)
#define INVITATION_LINES_MAX 1024
#define CHECK_SIZE 9

/* The text has to fit, because a part of a secret is worse than none. */
static bool invitation_take(const json_t *object, const char *name, char *ret, size_t size)
{
    const char *text = json_string_value(json_object_get(object, name));

    return text && text_copy(ret, size, text);
}

/* The names become parts of a connection string and of pg_hba.conf. */
static bool invitation_take_name(const json_t *object, const char *name, char *ret)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-";

    return invitation_take(object, name, ret, NAME_SIZE) && *ret && !ret[strspn(ret, plain)];
}

/* A digest (FNV-1a) of the two texts in which nobody would notice a change. It finds accidents, not forgeries. */
static const char *invitation_check(const char *secret, const char *passfile, char ret[CHECK_SIZE])
{
    const char *const texts[] = { secret, "\n", passfile };
    uint32_t sum = 2166136261u;

    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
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
    bool whole = invitation_take(object, "join", ret->join, sizeof ret->join) &&
                 invitation_take_name(object, "user", ret->user) &&
                 invitation_take_name(object, "dbname", ret->dbname) &&
                 invitation_take(object, "secret", ret->secret, sizeof ret->secret) &&
                 invitation_take(object, "passfile", ret->passfile, sizeof ret->passfile) &&
                 strlen(ret->secret) >= SECRET_TEXT_MIN;

    if (!invitation_take(object, "host", ret->host, sizeof ret->host))
        ret->host[0] = '\0';
    if (!invitation_take(object, "port", ret->port, sizeof ret->port))
        ret->port[0] = '\0';
    bool changed = whole && given && strcmp(given, invitation_check(ret->secret, ret->passfile, check)) != 0;
    json_decref(object);
    if (changed)
        return err_set(err, ERR_USAGE,
                       "the secret or the password in this invitation was changed on its way: copy it again");
    return whole ? 0
                 : err_set(err, ERR_USAGE,
                           "this is no invitation: it is the whole line that \"rmctl member invite\" "
                           "prints");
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
        fputs("Invitation (\"rmctl member invite\" prints it on a member): ", stderr);
    return invitation_receive(stdin, ret, err);
}

const char *invitation_clone_command(const struct invitation *invitation, char *ret)
{
    const char *port = invitation->port;

    (void)snprintf(ret, INVITED_COMMAND_SIZE, "rmctl standby clone --force -h %s%s%s",
                   invitation->host[0] ? invitation->host : "PRIMARY", port[0] ? " -p " : "", port);
    return ret;
}

/* The user of a line of a password file: its fourth field, up to the next colon without a backslash before it. */
static size_t invitation_find_user(const char *line, size_t length, const char **ret_user)
{
    size_t colons = 0;
    size_t begin = 0;

    for (size_t i = 0; i < length; i++) {
        if (line[i] == '\\' && i + 1 < length) {
            i++;
        } else if (line[i] == ':' && ++colons == 3) {
            begin = i + 1;
        } else if (line[i] == ':' && colons == 4) {
            *ret_user = line + begin;
            return i - begin;
        }
    }
    return 0;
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

void invitation_keep_roles(char *passfile, const char *role, const char *replication_role)
{
    char *to = passfile;

    for (char *line = passfile; *line;) {
        size_t length = strcspn(line, "\n");
        size_t whole = length + (line[length] == '\n');
        const char *user = NULL;
        size_t size = invitation_find_user(line, length, &user);
        bool wanted = size > 0 && line[0] != '#' &&
                      ((size == 1 && *user == '*') || (size == strlen(role) && !memcmp(user, role, size)) ||
                       (size == strlen(replication_role) && !memcmp(user, replication_role, size)));
        if (wanted) {
            memmove(to, line, whole);
            to += whole;
        }
        line += whole;
    }
    *to = '\0';
}

int run_member_invite(struct cli *cli, struct err *err)
{
    const struct settings *settings = &cli->settings;
    struct conninfo_facts server = { 0 };
    char secret[SECRET_TEXT_MAX];
    char check[CHECK_SIZE];
    AUTO(buf) passfile = { 0 };

    int failed = cli_load_settings(cli, err);
    if (!failed && !settings->secret_file[0])
        failed = err_set(err, ERR_CONFIG, "this cluster has no secret: give the new node a certificate instead");
    if (!failed && geteuid() == 0)
        failed = system_become_owner(settings->state_directory, err);
    if (!failed)
        failed = secret_read(settings->secret_file, secret, err);
    if (!failed && settings->passfile[0])
        failed = file_read_text(settings->passfile, PASSFILE_BYTES_MAX, &passfile, err);
    if (!failed)
        failed = conninfo_read(settings->conninfo, &server, err); /* a witness has none */
    if (failed)
        return failed;
    if (passfile.bytes)
        invitation_keep_roles((char *)passfile.bytes, server.user, settings->replication_user);
    const char *passwords = passfile.bytes ? (const char *)passfile.bytes : "";
    if (strlen(passwords) >= PASSFILE_SIZE) {
        secret_wipe(secret, sizeof secret);
        return err_set(err, ERR_TOO_BIG, "the lines of '%s' for raftmgr's roles and for * have more than %d bytes",
                       settings->passfile, PASSFILE_SIZE - 1);
    }
    json_t *object = json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s}", "join", settings->peer_advertise, "host",
                               server.host[0] ? server.host : server.hostaddr, "port", server.port, "user",
                               server.user[0] ? server.user : PREPARE_ROLE, "dbname",
                               server.dbname[0] ? server.dbname : PREPARE_ROLE, "secret", secret, "passfile", passwords,
                               "check", invitation_check(secret, passwords, check));
    secret_wipe(secret, sizeof secret);
    if (!object)
        return err_set(err, ERR_CONFIG, "a file has text that is not valid (UTF-8)");
    failed = json_dumpf(object, stdout, JSON_COMPACT | JSON_ENSURE_ASCII);
    json_decref(object);
    printf("\n");
    say(SAY_HINT, "give this line to \"rmctl init --join\" on a new host, or to \"rmctl migrate\" on a node of repmgr; "
                  "keep it secret");
    return failed ? err_set(err, ERR_SYSTEM, "could not print the invitation") : 0;
}
