/* hosts_file.c - see hosts_file.h. */
#include "pg/files/hosts_file.h"

#include <sys/stat.h>

#include "base/file.h"
#include "pg/files/hba_line.h"
#include "pg/files/settings_file.h"

#define FILES_MAX 1000 /* files that include each other, which PostgreSQL refuses, must not take for ever */

enum { FIELD_NAMES, FIELD_CERTIFICATE, FIELD_KEY, FIELD_AUTHORITY, FIELD_COMMAND, FIELDS };

struct hosts_walk {
    const char *data_directory;
    const struct hosts_visitor *visitor;
    unsigned depth, files;
    bool has_entry;
};

struct path hosts_file_default(const struct pg_config *config)
{
    const struct path beside = path_beside(settings_file_main_path(config).text, HOSTS_FILE);

    return file_exists(beside.text) ? beside : path_in(config->data_directory, HOSTS_FILE);
}

bool hosts_file_is_field(const char *what)
{
    return strcmp(what, HOSTS_CERTIFICATE) == 0 || strcmp(what, HOSTS_AUTHORITY) == 0 || strcmp(what, HOSTS_KEY) == 0;
}

static void hosts_tell(const struct hosts_walk *walk, const char *what, const char *path)
{
    if (walk->visitor->path)
        walk->visitor->path(walk->visitor->context, what, path);
}

/* The server works in its data directory. A field of the form "@FILE" has its value in another file. */
static void hosts_take_field(const struct hosts_walk *walk, const char *what, struct hba_span field)
{
    struct hba_name name;

    if (field.at && hba_next_name(&field, &name) && name.text[0] && !hba_file_of(&name))
        hosts_tell(walk, what, path_in(walk->data_directory, name.text).text);
}

/* `from` is NULL for a text. The key comes last, because one file may have all three. */
static void hosts_take_entry(struct hosts_walk *walk, const char *from, struct hba_span line)
{
    struct hba_span fields[FIELDS] = { { 0 } };
    struct hba_span field;
    struct hba_name name;

    for (struct hba_span rest = line; from && hba_next_name(&rest, &name);)
        if (hba_file_of(&name))
            hosts_tell(walk, "include", path_beside(from, hba_file_of(&name)).text);
    for (size_t i = 0; i < FIELDS && hba_next_field(&line, &field); i++)
        fields[i] = field;
    walk->has_entry = walk->has_entry || fields[FIELD_NAMES].at;
    hosts_take_field(walk, HOSTS_CERTIFICATE, fields[FIELD_CERTIFICATE]);
    hosts_take_field(walk, HOSTS_AUTHORITY, fields[FIELD_AUTHORITY]);
    hosts_take_field(walk, HOSTS_KEY, fields[FIELD_KEY]);
    if (walk->visitor->command && fields[FIELD_COMMAND].at && hba_next_name(&fields[FIELD_COMMAND], &name))
        walk->visitor->command(walk->visitor->context, "passphrase_command", name.text);
}

static void hosts_read(struct hosts_walk *walk, const char *path);

static int hosts_read_listed(void *context, const char *path, struct err *err)
{
    (void)err;
    hosts_tell(context, "include", path);
    hosts_read(context, path);
    return 0;
}

static void hosts_take_text(struct hosts_walk *walk, const char *from, const char *text)
{
    AUTO(buf) joined = { .max = SETTINGS_BYTES_MAX };
    struct hba_name name;

    while (hba_next_line(&text, true, &joined)) {
        const struct hba_span line = hba_span_of((const char *)joined.bytes);
        const char *directive = hba_directive_of(line, &name);
        walk->has_entry = walk->has_entry || (directive && !from);
        if (!directive)
            hosts_take_entry(walk, from, line);
        if (!directive || !from)
            continue;
        const struct path path = path_beside(from, name.text);
        hosts_tell(walk, directive, path.text);
        if (strcmp(directive, "include_dir") == 0)
            (void)folder_each_conf(path.text, hosts_read_listed, walk, NULL);
        else
            hosts_read(walk, path.text);
    }
}

static void hosts_read(struct hosts_walk *walk, const char *path)
{
    AUTO(buf) text = { 0 };
    struct stat found;

    if (walk->depth > HBA_DEPTH_MAX || ++walk->files > FILES_MAX || stat(path, &found) < 0 || !S_ISREG(found.st_mode) ||
        file_read_text(path, SETTINGS_BYTES_MAX, &text, NULL) < 0)
        return;
    walk->depth++;
    hosts_take_text(walk, path, (const char *)text.bytes);
    walk->depth--;
}

bool hosts_file_visit(const char *data_directory, const char *path, const struct hosts_visitor *visitor)
{
    struct hosts_walk walk = { .data_directory = data_directory, .visitor = visitor };

    hosts_read(&walk, path);
    return walk.has_entry;
}

bool hosts_file_visit_text(const char *data_directory, const char *text, const struct hosts_visitor *visitor)
{
    struct hosts_walk walk = { .data_directory = data_directory, .visitor = visitor };

    hosts_take_text(&walk, NULL, text);
    return walk.has_entry;
}
