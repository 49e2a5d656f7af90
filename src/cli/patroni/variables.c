/* variables.c - asks systemd for the variables of a unit, and reads its files. See variables.h. */
#include "cli/patroni/variables.h"

#include <ctype.h>
#include <errno.h>
#include <pwd.h>
#include <unistd.h>

#include "base/file.h"
#include "base/ini.h"
#include "base/memory.h"
#include "base/words.h"

#define FILE_BYTES_MAX (1U << 20)
#define BLANKS " \t\r"

static void variables_put_pair(json_t *variables, const char *pair)
{
    size_t length = strcspn(pair, "=");

    if (pair[length])
        pick_put_text(variables, text_of("%.*s", (int)length, pair).text, pair + length + 1);
}

/* Copies a part in quotes, and returns what follows it. Within double quotes, only a few characters can be escaped. */
static const char *variables_take_quoted(const char *at, struct buf *value)
{
    const char quote = *at++;

    for (; *at && *at != quote; at++) {
        bool escapes = quote == '"' && at[0] == '\\' && at[1] && strchr("\"\\`$\n", at[1]);
        at += escapes;
        if (!escapes || *at != '\n')
            buf_put(value, at, 1);
    }
    return *at ? at + 1 : at;
}

/* Copies a value as systemd.exec(5) describes it, and returns the end of its last line. */
static const char *variables_take_value(const char *at, struct buf *value)
{
    at += strspn(at, BLANKS);
    while (*at == '"' || *at == '\'') {
        at = variables_take_quoted(at, value);
        at += strspn(at, BLANKS);
    }
    size_t kept = value->length;
    for (; *at && *at != '\n'; at++) {
        bool escapes = at[0] == '\\' && at[1];
        at += escapes;
        if (*at != '\n')
            buf_put(value, at, 1);
        if (escapes || !strchr(BLANKS, *at))
            kept = value->length;
    }
    value->length = kept;
    buf_put_u8(value, 0);
    return at;
}

void variables_parse_file(const char *text, json_t *variables)
{
    for (const char *at = text; *(at += strspn(at, BLANKS "\n"));) {
        const char *equals = at + strcspn(at, "=\n");
        AUTO(buf) value = { .max = FILE_BYTES_MAX };
        if (*equals != '=' || *at == '#' || *at == ';') {
            at += strcspn(at, "\n");
            continue;
        }
        size_t length = strcspn(at, BLANKS "=");
        const struct path name = text_of("%.*s", (int)length, at);
        bool is_name = at + length + strspn(at + length, BLANKS) == equals && !isdigit((unsigned char)*at);
        at = variables_take_value(equals + 1, &value);
        if (is_name && !value.failed)
            pick_put_text(variables, name.text, (const char *)value.bytes);
    }
}

void variables_add_file(const char *path, json_t *recorded, json_t *variables)
{
    AUTO(buf) text = { 0 };

    if (file_read_text(path, FILE_BYTES_MAX, &text, NULL) == 0)
        variables_parse_file((const char *)text.bytes, variables);
    else if (recorded && (access(path, F_OK) == 0 || errno != ENOENT))
        (void)json_object_update(variables, recorded);
}

static void variables_add_unit(const char *unit, json_t *recorded, json_t *variables)
{
    const char *const show[] = { "systemctl", "show", "-pEnvironment", "--value", "--", unit, NULL };
    const char *const list[] = { "systemctl", "show", "-pEnvironmentFiles", "--value", "--", unit, NULL };
    struct words *pairs = memory_new(sizeof *pairs);
    AUTO(buf) shown = { 0 };
    AUTO(buf) files = { 0 };

    char *rest = system_read(show, &shown);
    if (rest && words_split(pairs, strsep(&rest, "\n"), NULL) == 0)
        for (size_t i = 0; i < pairs->count; i++)
            variables_put_pair(variables, pairs->items[i]);
    free(pairs);
    rest = system_read(list, &files);
    for (char *line; (line = strsep(&rest, "\n"));) {
        const char *end = strstr(line, " (ignore_errors=");
        if (end)
            variables_add_file(text_of("%.*s", (int)(end - line), line).text, recorded, variables);
    }
}

static int variables_take_entry(void *variables, const struct ini_entry *entry, struct err *err)
{
    (void)err;
    pick_put_text(variables, entry->name, entry->value);
    return 0;
}

json_t *variables_of_next_server(const struct move *move)
{
    /* raftmgrd does not pass these on from its unit: see pg/connections/environment.c. */
    static const char *const withheld[] = { "PGHOSTADDR", "PGSERVICE", "PGTARGETSESSIONATTRS", "PGOPTIONS",
                                            "PGPASSWORD" };
    json_t *variables = json_object();
    AUTO(buf) shown = { 0 };

    char *rest = system_read((const char *const[]){ "systemctl", "show-environment", NULL }, &shown);
    for (char *line; (line = strsep(&rest, "\n"));)
        variables_put_pair(variables, line);
    const struct passwd *user = getpwuid(move->owner.uid);
    if (user) {
        pick_put_text(variables, "HOME", user->pw_dir);
        pick_put_text(variables, "SHELL", user->pw_shell);
    }
    pick_put_text(variables, "USER", move->owner.name);
    pick_put_text(variables, "LOGNAME", move->owner.name);
    variables_add_unit(host_cluster_unit(move->cli->cluster, "raftmgrd").text, NULL, variables);
    for (size_t i = 0; i < ARRAY_LEN(withheld); i++)
        (void)json_object_del(variables, withheld[i]);
    (void)ini_load(path_of("%s/environment", move->record.config_directory).text, variables_take_entry, variables,
                   NULL);
    pick_put_text(variables, "PGDATA", move->record.data_directory);
    return variables;
}

json_t *variables_of_next_patroni(const struct move *move)
{
    json_auto_t *recorded = json_object();
    json_t *pairs = json_array();
    const char *name;
    json_t *value;

    EACH (pair, move->record.environment)
        variables_put_pair(recorded, *pair);
    json_auto_t *variables = json_copy(recorded);
    variables_add_unit(move->record.unit, recorded, variables);
    json_object_foreach (variables, name, value)
        (void)json_array_append_new(pairs, json_sprintf("%s=%s", name, json_string_value(value)));
    return pairs;
}
