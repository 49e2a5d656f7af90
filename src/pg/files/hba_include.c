/*
 * hba_include.c - pg_hba.conf with the files that it includes in their places. See hba.h.
 *
 * PostgreSQL 16 brought the include directives. raftmgr's copy of the file is in another directory, where relative
 * names would lead to other files. The included rules also have to be reduced to the agent. Before version 16 no rule
 * begins with these words. Names of files with lists of names ("@admins", every version) are made absolute for the same
 * reason.
 */
#include <ctype.h>

#include "base/file.h"
#include "pg/files/hba.h"
#include "pg/files/settings_text.h"

static int hba_include_file(const char *path, unsigned depth, struct buf *ret, struct err *err);

/* True for "@" before a relative name: the directory has to be put in between. */
static bool hba_include_names_file(const char *at, const char *end)
{
    const char *name = at + 1 + (at + 1 < end && at[1] == '"');

    return at[0] == '@' && name < end && *name != '/' && *name != ',' && *name != '"' && !isspace((unsigned char)*name);
}

/* Appends a rule as it is written, perhaps in several lines, and makes the names of files in it absolute. */
static void hba_include_put_rule(const char *from, const char *line, const char *end, struct buf *ret)
{
    bool begins = true;
    bool quoted = false;
    bool comment = false;

    for (const char *at = line; at < end; at++) {
        comment = *at != '\n' && (comment || (*at == '#' && !quoted));
        if (comment) {
            buf_put(ret, at, 1);
            continue;
        }
        bool file = begins && !quoted && hba_include_names_file(at, end);
        quoted = quoted != (*at == '"');
        begins = !quoted && (*at == ',' || isspace((unsigned char)*at));
        buf_put(ret, at, 1);
        if (!file)
            continue;
        buf_put(ret, "\"", 1);
        buf_put(ret, from, (size_t)(path_name(from) - from));
        if (at[1] == '"') { /* the name's own quotes: two in a row would mean a quote in the name */
            quoted = true;
            at++;
        } else {
            buf_put(ret, "\"", 1);
        }
    }
    if (end[-1] != '\n')
        buf_put(ret, "\n", 1);
    while (end > line && (end[-1] == '\n' || end[-1] == '\r'))
        end--;
    if (end > line && end[-1] == '\\') /* at the end of its file: it must not go on in the next one */
        buf_put(ret, "\n", 1);
}

struct hba_including {
    unsigned depth;
    struct buf *ret;
};

static int hba_include_listed(void *context, const char *path, struct err *err)
{
    const struct hba_including *including = context;

    return file_is_directory(path) ? 0 : hba_include_file(path, including->depth, including->ret, err);
}

static int hba_include_follow(const char *from, const char *directive, const char *name, unsigned depth,
                              struct buf *ret, struct err *err)
{
    const struct path path = path_beside(from, name);

    if (strcmp(directive, "include_dir") == 0)
        return folder_each_conf(path.text, hba_include_listed, &(struct hba_including){ depth + 1, ret }, err);
    if (strcmp(directive, "include_if_exists") == 0 && !file_exists(path.text))
        return 0;
    return hba_include_file(path.text, depth + 1, ret, err);
}

/* A server loads no rule whose file of names is missing. */
static int hba_include_check_lists(const char *from, struct hba_span line, struct err *err)
{
    struct hba_name name;

    while (hba_next_name(&line, &name)) {
        if (!hba_file_of(&name))
            continue;
        const struct path path = path_beside(from, hba_file_of(&name));
        if (!file_exists(path.text))
            return err_set(err, ERR_NOT_FOUND, "file '%s', which '%s' names, does not exist", path.text, from);
    }
    return 0;
}

static int hba_include_file(const char *path, unsigned depth, struct buf *ret, struct err *err)
{
    struct hba_name name;
    AUTO(buf) text = { .max = SETTINGS_BYTES_MAX };
    AUTO(buf) line = { .max = SETTINGS_BYTES_MAX };

    if (depth > HBA_DEPTH_MAX)
        return err_set(err, ERR_CONFIG, "file '%s' is included too deep", path);
    int failed = file_read(path, &text, err);
    if (failed)
        return failed;
    buf_put_u8(&text, 0);
    if (text.failed)
        return err_set(err, ERR_TOO_BIG, "file '%s' is too large", path);
    const char *at = (const char *)text.bytes;
    for (const char *written = at; !failed && hba_next_line(&at, true, &line); written = at) {
        struct hba_span joined = hba_span_of((const char *)line.bytes);
        const char *directive = hba_directive_of(joined, &name);
        failed = directive ? hba_include_follow(path, directive, name.text, depth, ret, err)
                           : hba_include_check_lists(path, joined, err);
        if (!directive)
            hba_include_put_rule(path, written, at, ret);
    }
    return failed;
}

int hba_read(const char *path, struct buf *ret, struct err *err)
{
    int failed = hba_include_file(path, 0, ret, err);

    if (!failed && ret->failed)
        failed = err_set(err, ERR_TOO_BIG, "the rules of '%s' are too large", path);
    return failed;
}
