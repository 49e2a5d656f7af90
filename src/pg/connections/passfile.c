/* passfile.c - see passfile.h. */
#include "pg/connections/passfile.h"

#include "base/ip.h"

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
            if (used + 1 < PASSWORD_SIZE)
                ret->fields[field][used++] = text[at];
        }
        ret->password_end = at;
        ret->valid = at < end || field == FIELD_PASSWORD;
    }
}

static bool passfile_fits(const struct passfile_line *line, size_t field, const char *value)
{
    return line->any[field] || strcmp(line->fields[field], value) == 0;
}

void passfile_find(const char *text, const struct passfile_login *login, char ret_password[PASSWORD_SIZE])
{
    struct passfile_line line;

    ret_password[0] = '\0';
    for (; *text; text += line.length) {
        passfile_read_line(text, &line);
        if (line.valid && passfile_fits(&line, FIELD_HOST, login->host) &&
            passfile_fits(&line, FIELD_PORT, login->port) && passfile_fits(&line, FIELD_DATABASE, login->database) &&
            passfile_fits(&line, FIELD_USER, login->user)) {
            (void)text_copy(ret_password, PASSWORD_SIZE, line.fields[FIELD_PASSWORD]);
            return;
        }
    }
}

bool passfile_has_wildcard(const char *text, const char *user)
{
    struct passfile_line line;

    for (; *text; text += line.length) {
        passfile_read_line(text, &line);
        if (line.valid && (line.any[FIELD_HOST] || line.any[FIELD_PORT]) &&
            strcmp(line.fields[FIELD_USER], user) == 0 &&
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

/* Returns a bit for each user that has a line for the servers. */
static unsigned passfile_replace(const char *text, const struct passfile_change *change, struct buf *ret)
{
    struct passfile_line line;
    unsigned found = 0;

    for (bool marked = false; *text; text += line.length) {
        passfile_read_line(text, &line);
        enum password_login which = passfile_find_user(&line, change);
        bool dropped = marked && which != PASSWORD_LOGINS;
        marked = strncmp(text, MARK, strlen(MARK)) == 0;
        if (marked || dropped)
            continue;
        if (which == PASSWORD_LOGINS || !change->passwords[which][0] || !passfile_is_for_servers(&line, change)) {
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
    size_t users = strcmp(change->users[PASSWORD_ROLE], change->users[PASSWORD_REPLICATION]) == 0 ? 1 : PASSWORD_LOGINS;
    char password[PASSWORD_SIZE];

    for (size_t which = 0; which < users && !ret->failed; which++)
        if (change->passwords[which][0] && !(found >> which & 1))
            passfile_prepend(ret, "",
                             (const char *[]){ "*", "*", "*", change->users[which], change->passwords[which] });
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
