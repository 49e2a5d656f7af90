/* passfile.c - see passfile.h. */
#include "pg/connections/passfile.h"

#include "base/ip.h"
#include "base/path.h"

#define MARK "# raftmgrd keeps the next line while that server needs another password than the others\n"

enum { FIELD_HOST, FIELD_PORT, FIELD_DATABASE, FIELD_USER, FIELD_PASSWORD, FIELDS };

struct passfile_line {
    char fields[FIELDS][PASSWORD_SIZE];
    bool any[FIELDS];
    bool valid;
    size_t password_at, password_end;
    size_t length; /* with its line end */
};

static void passfile_read_line(const char *text, struct passfile_line *ret)
{
    size_t end = strcspn(text, "\n");
    size_t at = 0;

    *ret = (struct passfile_line){ .length = end + (text[end] == '\n'), .valid = text[0] != '#' };
    while (end > 0 && text[end - 1] == '\r')
        end--;
    for (size_t field = 0; field < FIELDS && ret->valid; field++, at++) {
        size_t used = 0;
        ret->password_at = at;
        ret->any[field] = strncmp(text + at, "*:", 2) == 0;
        for (; at < end && text[at] != ':'; at++) {
            at += text[at] == '\\' && at + 1 < end;
            if (++used < PASSWORD_SIZE)
                ret->fields[field][used - 1] = text[at];
        }
        /* A part of a password is a wrong one. An empty one counts as unknown, so libpq reads the file itself. */
        if (used >= PASSWORD_SIZE)
            ret->fields[field][0] = '\0';
        ret->password_end = at;
        ret->valid = at < end || field == FIELD_PASSWORD;
    }
}

static bool passfile_fits(const struct passfile_line *line, size_t field, const char *value)
{
    return line->any[field] || strcmp(line->fields[field], value) == 0;
}

/* Finds the line that libpq would take. */
static bool passfile_find_line(const char *text, const struct passfile_login *login, struct passfile_line *ret)
{
    for (; *text; text += ret->length) {
        passfile_read_line(text, ret);
        if (ret->valid && passfile_fits(ret, FIELD_HOST, login->host) && passfile_fits(ret, FIELD_PORT, login->port) &&
            passfile_fits(ret, FIELD_DATABASE, login->database) && passfile_fits(ret, FIELD_USER, login->user))
            return true;
    }
    return false;
}

void passfile_find(const char *text, const struct passfile_login *login, char ret_password[PASSWORD_SIZE])
{
    struct passfile_line line;

    (void)text_copy(ret_password, PASSWORD_SIZE,
                    passfile_find_line(text, login, &line) ? line.fields[FIELD_PASSWORD] : "");
}

static bool passfile_is_wildcard(const struct passfile_line *line)
{
    return line->any[FIELD_HOST] || line->any[FIELD_PORT];
}

bool passfile_has_wildcard(const char *text, const char *user)
{
    struct passfile_line line;

    for (; *text; text += line.length) {
        passfile_read_line(text, &line);
        if (line.valid && passfile_is_wildcard(&line) && strcmp(line.fields[FIELD_USER], user) == 0 &&
            strcmp(line.fields[FIELD_DATABASE], PASSFILE_POOLER_DATABASE) != 0)
            return true;
    }
    return false;
}

/* Other programs reach the servers by these too. */
static bool passfile_is_other_name(const char *host, const char *virtual_address)
{
    struct ip_list addresses = { 0 };
    bool found = host[0] == '/' || !strcmp(host, "localhost") || !strcmp(host, "127.0.0.1") || !strcmp(host, "::1");

    (void)ip_list_read(virtual_address, &addresses, NULL);
    for (size_t i = 0; i < addresses.count; i++)
        found = found || strcmp(addresses.at[i].text, host) == 0;
    return found;
}

/* A pooler, or another cluster, may have a user of the same name. */
static bool passfile_is_for_servers(const struct passfile_line *line, const struct passfile_change *change)
{
    for (const struct passfile_login *login = change->logins; login < change->logins + change->count; login++)
        if (strcmp(login->database, PASSFILE_POOLER_DATABASE) != 0 && passfile_fits(line, FIELD_PORT, login->port) &&
            (passfile_fits(line, FIELD_HOST, login->host) ||
             passfile_is_other_name(line->fields[FIELD_HOST], change->addresses)))
            return strcmp(line->fields[FIELD_DATABASE], PASSFILE_POOLER_DATABASE) != 0;
    return false;
}

/* PASSWORD_LOGINS: the line is for another user. */
static enum password_login passfile_find_user(const struct passfile_line *line, const struct passfile_change *change)
{
    enum password_login which = PASSWORD_ROLE;

    while (which < PASSWORD_LOGINS && !(line->valid && strcmp(line->fields[FIELD_USER], change->users[which]) == 0))
        which++;
    return which;
}

static void passfile_put_field(struct buf *text, const char *value)
{
    for (; *value; value++) {
        if (*value == ':' || *value == '\\')
            buf_put_u8(text, '\\');
        buf_put_u8(text, (uint8_t)*value);
    }
}

static void passfile_prepend(struct buf *text, const char *mark, const char *const fields[FIELDS])
{
    struct buf longer = { .max = text->max };

    buf_add(&longer, mark);
    for (size_t field = 0; field < FIELDS; field++) {
        passfile_put_field(&longer, fields[field]);
        buf_put_u8(&longer, field == FIELD_PASSWORD ? '\n' : ':');
    }
    buf_put(&longer, text->bytes, text->length);
    buf_release(text);
    *text = longer;
}

/* -- lines of the cluster in a file that it shares ----------------------------------------------------------------- */

static struct path passfile_owners_mark(const struct passfile_change *change)
{
    return text_of("# The raftmgrd of %s keeps the password in the next line up to date\n",
                   change->owner ? change->owner : "");
}

/* The password of the owner's first line for this user; "": it has none. */
static void passfile_find_owned(const char *text, const struct passfile_change *change, enum password_login which,
                                char ret_password[PASSWORD_SIZE])
{
    const struct path mark = passfile_owners_mark(change);
    struct passfile_line line;

    ret_password[0] = '\0';
    while (!ret_password[0] && (text = strstr(text, mark.text)) != NULL) {
        text += strlen(mark.text);
        passfile_read_line(text, &line);
        if (line.valid && strcmp(line.fields[FIELD_USER], change->users[which]) == 0)
            (void)text_copy(ret_password, PASSWORD_SIZE, line.fields[FIELD_PASSWORD]);
    }
}

/* Adds a line if a line with "*" would answer this login. needed: also if no line would. */
static void passfile_own(struct buf *text, const struct passfile_change *change, const struct passfile_login *login,
                         const char *password, bool needed)
{
    struct passfile_line line;

    if (text->failed)
        return;
    bool found = passfile_find_line((const char *)text->bytes, login, &line);
    if (found ? passfile_is_wildcard(&line) || line.any[FIELD_USER] : needed)
        passfile_prepend(text, passfile_owners_mark(change).text,
                         (const char *[]){ login->host, login->port, "*", login->user, password });
}

/* Scripts also reach the cluster through the Unix socket, which counts as localhost, and through the virtual IP. */
static void passfile_own_all(struct buf *text, const struct passfile_change *change, enum password_login which,
                             const char *password)
{
    struct ip_list addresses = { 0 };

    (void)ip_list_read(change->addresses, &addresses, NULL);
    for (const struct passfile_login *login = change->logins; login < change->logins + change->count; login++) {
        if (strcmp(login->user, change->users[which]) != 0 || strcmp(login->database, PASSFILE_POOLER_DATABASE) == 0)
            continue;
        struct passfile_login other = *login;
        passfile_own(text, change, login, password, true);
        for (size_t i = 0; i < addresses.count; i++)
            if (text_copy(other.host, sizeof other.host, addresses.at[i].text))
                passfile_own(text, change, &other, password, false);
        if (text_copy(other.host, sizeof other.host, "localhost") && strcmp(login->port, change->local_port) == 0)
            passfile_own(text, change, &other, password, false);
    }
}

void passfile_extend(const char *text, const struct passfile_change *change, struct buf *ret)
{
    char password[PASSWORD_SIZE];

    buf_put(ret, text, strlen(text) + 1);
    for (enum password_login which = 0; which < PASSWORD_LOGINS && change->owner; which++) {
        passfile_find_owned(text, change, which, password);
        if (password[0])
            passfile_own_all(ret, change, which, password);
    }
}

static size_t passfile_count_users(const struct passfile_change *change)
{
    return strcmp(change->users[PASSWORD_ROLE], change->users[PASSWORD_REPLICATION]) == 0 ? 1 : PASSWORD_LOGINS;
}

void passfile_generalize(const char *text, const struct passfile_change *change, struct buf *ret)
{
    char password[PASSWORD_SIZE];

    buf_put(ret, text, strlen(text) + 1);
    for (enum password_login which = 0; which < passfile_count_users(change) && !ret->failed; which++) {
        passfile_find_owned(text, change, which, password);
        if (password[0])
            passfile_prepend(ret, "", (const char *[]){ "*", "*", "*", change->users[which], password });
    }
}

/* -- a new password ----------------------------------------------------------------------------------------------- */

static bool passfile_keeps_wildcards(const struct passfile_change *change)
{
    return change->owner && !change->changes_wildcards;
}

/* Returns a bit for each user that has a line for the servers. */
static unsigned passfile_replace(const char *text, const struct passfile_change *change, struct buf *ret)
{
    const struct path owners_mark = passfile_owners_mark(change);
    struct passfile_line line;
    unsigned found = 0;

    for (bool marked = false, owned = false; *text; text += line.length) {
        passfile_read_line(text, &line);
        enum password_login which = passfile_find_user(&line, change);
        bool dropped = marked && which != PASSWORD_LOGINS;
        bool ours = owned || (passfile_is_for_servers(&line, change) &&
                              !(passfile_keeps_wildcards(change) && passfile_is_wildcard(&line)));
        marked = strncmp(text, MARK, strlen(MARK)) == 0;
        owned = strncmp(text, owners_mark.text, strlen(owners_mark.text)) == 0;
        if (marked || dropped)
            continue;
        if (which == PASSWORD_LOGINS || !change->passwords[which][0] || !ours) {
            buf_put(ret, text, line.length);
            continue;
        }
        found |= 1u << which;
        buf_put(ret, text, line.password_at);
        passfile_put_field(ret, change->passwords[which]);
        buf_put(ret, text + line.password_end, line.length - line.password_end);
    }
    buf_put_u8(ret, 0);
    return found;
}

void passfile_rewrite(const char *text, const struct passfile_change *change, struct buf *ret)
{
    unsigned found = passfile_replace(text, change, ret);
    char password[PASSWORD_SIZE];

    for (enum password_login which = 0; which < passfile_count_users(change) && !ret->failed; which++) {
        if (change->passwords[which][0] && passfile_keeps_wildcards(change))
            passfile_own_all(ret, change, which, change->passwords[which]);
        else if (change->passwords[which][0] && !(found >> which & 1))
            passfile_prepend(ret, "",
                             (const char *[]){ "*", "*", "*", change->users[which], change->passwords[which] });
    }
    for (const struct passfile_login *login = change->logins; login < change->logins + change->count && !ret->failed;
         login++) {
        bool special = !strcmp(login->database, PASSFILE_POOLER_DATABASE) ||
                       !strcmp(login->database, PASSFILE_REPLICATION_DATABASE);
        passfile_find((const char *)ret->bytes, login, password);
        if (login->password[0] && strcmp(password, login->password) != 0)
            passfile_prepend(ret, MARK,
                             (const char *[]){ login->host, login->port, special ? login->database : "*", login->user,
                                               login->password });
    }
}
