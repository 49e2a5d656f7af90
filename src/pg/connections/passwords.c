/* passwords.c - see passwords.h. */
#include "pg/connections/passwords.h"

#include "base/file.h"
#include "pg/connections/conninfo.h"
#include "pg/connections/passfile.h"

/* The user of a line of a password file: its fourth field, up to the next colon without a backslash before it. */
static size_t passwords_find_user(const char *line, size_t length, const char **ret_user)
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

void passwords_keep_roles(char *passfile, const char *role, const char *replication_role)
{
    char *to = passfile;

    for (char *line = passfile; *line;) {
        size_t length = strcspn(line, "\n");
        size_t whole = length + (line[length] == '\n');
        const char *user = NULL;
        size_t size = passwords_find_user(line, length, &user);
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

int passwords_read(const struct settings *settings, char ret_lines[PASSFILE_SIZE], struct err *err)
{
    struct conninfo_facts server = { 0 };
    AUTO(buf) text = { 0 };

    ret_lines[0] = '\0';
    if (!settings->passfile[0])
        return 0;
    int failed = file_read_text(settings->passfile, PASSFILE_BYTES_MAX, &text, err);
    if (!failed)
        failed = conninfo_read(settings->conninfo, &server, err);
    if (failed)
        return failed;
    const struct passfile_change change = {
        .users = { server.user, settings->replication_user[0] ? settings->replication_user : server.user },
        .owner = settings->state_directory,
    };
    AUTO(buf) lines = { .max = PASSFILE_BYTES_MAX };
    passfile_generalize((const char *)text.bytes, &change, &lines);
    if (!lines.failed)
        passwords_keep_roles((char *)lines.bytes, server.user, settings->replication_user);
    if (lines.failed || !text_copy(ret_lines, PASSFILE_SIZE, (const char *)lines.bytes))
        return err_set(err, ERR_TOO_BIG, "the lines of '%s' for raftmgr's roles and for * have more than %d bytes",
                       settings->passfile, PASSFILE_SIZE - 1);
    return 0;
}
