/* proxy_users.c - see proxy_users.h. */
#include "cli/setup/proxy_users.h"

#include <errno.h>
#include <unistd.h>

#include "base/file.h"
#include "cli/host/system.h"
#include "core/proxy/defaults.h"

#define BYTE_ORDER_MARK "\xef\xbb\xbf"
#define BLANKS " \t"

/* Returns what follows a word in double quotes, in which a quote is doubled. NULL: there is none in this line. */
static const char *users_skip_quoted(const char *at)
{
    if (*at != '"')
        return NULL;
    do {
        at += 1 + strcspn(at + 1, "\"\r\n");
        if (*at++ != '"')
            return NULL;
    } while (*at == '"');
    return at;
}

int proxy_users_tidy(const char *text, struct buf *ret_text, struct err *err)
{
    const char *at =
        strncmp(text, BYTE_ORDER_MARK, strlen(BYTE_ORDER_MARK)) == 0 ? text + strlen(BYTE_ORDER_MARK) : text;

    for (unsigned line = 1; *at; line++) {
        at += strspn(at, BLANKS);
        if (*at && !strchr(";#\r\n", *at)) {
            const char *name_end = users_skip_quoted(at);
            const char *end = name_end ? users_skip_quoted(name_end + strspn(name_end, BLANKS)) : NULL;
            if (!end)
                return err_set(err, ERR_CONFIG, "line %u is not of the form \"user\" \"password\"", line);
            buf_print(ret_text, "%.*s\n", (int)(end - at), at);
        }
        at += strcspn(at, "\r\n");
        at += at[0] == '\r' && at[1] == '\n' ? 2 : at[0] != '\0';
    }
    return ret_text->length > 0 ? 0 : err_set(err, ERR_CONFIG, "it has no user");
}

int proxy_users_copy(const char *from, const char *to, bool *ret_changed, struct err *err)
{
    AUTO(buf) given = { 0 };
    AUTO(buf) tidy = { .max = PROXY_USERS_BYTES_MAX };
    AUTO(buf) former = { .max = PROXY_USERS_BYTES_MAX };
    const struct path draft = path_of("%s" FILE_DRAFT, to);
    struct system_user user;

    if (system_find_user(PROXY_USER, &user, err) < 0 || file_read_text(from, PROXY_USERS_BYTES_MAX, &given, err) < 0)
        return -(int)err->code;
    if (proxy_users_tidy((const char *)given.bytes, &tidy, err) < 0)
        return err_wrap(err, "could not use '%s' as PgBouncer's list of users", from);
    if (file_read(to, &former, NULL) == 0 && tidy.length > 0 && former.length == tidy.length &&
        memcmp(former.bytes, tidy.bytes, tidy.length) == 0)
        return 0;
    *ret_changed = true;
    int failed = file_write(draft.text, tidy.bytes, tidy.length, 0640 | FILE_SYNC, err);
    if (!failed && chown(draft.text, 0, user.gid) < 0)
        failed = err_set_errno(err, errno, "could not give '%s' to the group " PROXY_USER, draft.text);
    return file_commit(draft.text, to, failed, err);
}
