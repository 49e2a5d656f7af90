/*
 * pgbackrest.c - backups of pgBackRest. Program, configuration and stanza come from a command that the node has anyway.
 *
 * Its configuration may name links and tablespaces for a restore in place, and a spool that the running server uses.
 * The command line overrides all of these.
 */
#include <jansson.h>
#include <stdlib.h>

#include "base/text.h"
#include "worker/restore/parts.h"

#define INFO_BYTES_MAX (64U << 20)
/* It finds the archive by the control file of that directory. */
#define ARCHIVE_GET "--pg1-path=\"$PWD\" --no-archive-async --log-level-console=warn archive-get %f \"%p\""

static void pgbackrest_release(json_t **json)
{
    json_decref(*json);
}

#define AUTO_JSON __attribute__((cleanup(pgbackrest_release))) json_t *

/* The options that say where the repository is. Each command takes them, and refuses those of other commands. */
static bool pgbackrest_is_common(const char *word)
{
    static const char *const others[] = { "-retention", "-bundle", "-block", "-hardlink", "-symlink" };

    for (size_t i = 0; i < ARRAY_LEN(others); i++)
        if (memmem(word, strcspn(word, "="), others[i], strlen(others[i])))
            return false;
    return strncmp(word, "--config", 8) == 0 || strncmp(word, "--no-config", 11) == 0 ||
           strncmp(word, "--stanza", 8) == 0 || strncmp(word, "--repo", 6) == 0;
}

/* Variables that the command sets for pgBackRest are kept, as arguments of env. */
static bool pgbackrest_take_command(struct words *program, const char *command)
{
    struct words words = { .count = 0 };
    size_t at = 0;

    (void)words_split(&words, command, NULL);
    while (at < words.count && strcmp(path_name(words.items[at]), "pgbackrest") != 0)
        at++;
    if (at == words.count)
        return false;
    for (size_t i = 0; i < at; i++)
        if (strncmp(words.items[i], "PGBACKREST_", 11) == 0)
            (void)source_add_words(program, (const char *[]){ "env", words.items[i], NULL }, NULL);
    (void)words_add(program, words.items[at], NULL);
    for (at++; at < words.count && !strchr(";&|", words.items[at][0]); at++) {
        if (!pgbackrest_is_common(words.items[at]))
            continue;
        (void)words_add(program, words.items[at], NULL);
        if (!strchr(words.items[at], '=') && strncmp(words.items[at], "--no-", 5) != 0 && at + 1 < words.count)
            (void)words_add(program, words.items[++at], NULL);
    }
    return true;
}

static int pgbackrest_begin(const struct restore *restore, struct words *ret, const char *const *more, struct err *err)
{
    int failed = source_add_words(ret, restore->program.items, err);

    return failed ? failed : source_add_words(ret, more, err);
}

static json_t *pgbackrest_ask(const struct restore *restore, const char *option, struct err *err)
{
    struct words words = { .count = 0 };
    AUTO(buf) output = { .max = INFO_BYTES_MAX };

    if (pgbackrest_begin(restore, &words,
                         (const char *[]){ "info", "--output=json", "--log-level-console=off",
                                           "--log-level-stderr=warn", option, NULL },
                         err) < 0 ||
        source_run(restore, words.items, &output, err) < 0)
        return NULL;
    json_t *info = json_loads((const char *)output.bytes, 0, NULL);
    if (!info)
        (void)err_set(err, ERR_COMMAND, "the answer of \"pgbackrest info\" cannot be read");
    return info;
}

static json_t *pgbackrest_get(const json_t *object, const char *first, const char *second)
{
    return json_object_get(json_object_get(object, first), second);
}

static const char *pgbackrest_text(const json_t *value)
{
    return json_is_string(value) ? json_string_value(value) : "";
}

static void pgbackrest_add(struct restore *restore, const json_t *stanza, const json_t *item)
{
    const char *wanted = restore->work->order.wish.backup;
    struct backup backup = {
        .begin = { wal_file_timeline(pgbackrest_text(pgbackrest_get(item, "archive", "start"))),
                   source_read_lsn(pgbackrest_text(pgbackrest_get(item, "lsn", "start"))) },
        .end = source_read_lsn(pgbackrest_text(pgbackrest_get(item, "lsn", "stop"))),
        .ended_us = json_integer_value(pgbackrest_get(item, "timestamp", "stop")) * SECOND_US,
        .bytes = (uint64_t)json_integer_value(pgbackrest_get(item, "info", "size")),
    };
    const json_t *systems = json_object_get(stanza, "db");

    (void)text_copy(backup.name, sizeof backup.name, pgbackrest_text(json_object_get(item, "label")));
    for (size_t i = 0; i < json_array_size(systems); i++) {
        const json_t *system = json_array_get(systems, i);
        if (!json_equal(json_object_get(system, "id"), pgbackrest_get(item, "database", "id")) ||
            json_integer_value(json_object_get(system, "repo-key")) !=
                json_integer_value(pgbackrest_get(item, "database", "repo-key")))
            continue;
        backup.system_identifier = (uint64_t)json_integer_value(json_object_get(system, "system-id"));
        backup.major = (unsigned)strtoul(pgbackrest_text(json_object_get(system, "version")), NULL, 10);
    }
    if (!wanted[0] || strcmp(wanted, backup.name) == 0)
        source_add(restore, &backup);
}

/* Of several stanzas, the one that knows a system of this cluster. */
static const json_t *pgbackrest_find_stanza(const struct work_order *order, const json_t *info)
{
    for (size_t i = 0; i < json_array_size(info); i++) {
        const json_t *systems = json_object_get(json_array_get(info, i), "db");
        for (size_t j = 0; j < json_array_size(systems); j++)
            for (uint32_t k = 0; k < order->branch_count; k++)
                if ((uint64_t)json_integer_value(json_object_get(json_array_get(systems, j), "system-id")) ==
                    order->branches[k].system_identifier)
                    return json_array_get(info, i);
    }
    return json_array_size(info) == 1 ? json_array_get(info, 0) : NULL;
}

/* A node whose configuration was lost with its data has no such command. pgBackRest's own configuration may do. */
static int pgbackrest_list(struct restore *restore, struct err *err)
{
    struct words *program = &restore->program;
    bool named = pgbackrest_take_command(program, restore->copy.archive.restore_command) ||
                 pgbackrest_take_command(program, restore->work->config.clone.command) ||
                 pgbackrest_take_command(program, restore->copy.archive.archive_command);
    bool has_stanza = false;

    if (!named)
        (void)words_add(program, "pgbackrest", NULL);
    AUTO_JSON info = pgbackrest_ask(restore, NULL, err);
    const json_t *stanza = pgbackrest_find_stanza(&restore->work->order, info);
    if (!stanza && !named)
        return -ERR_NOT_FOUND;
    if (!stanza)
        return info ? err_set(err, ERR_REFUSED, "pgBackRest has no stanza of this cluster: name one in restore_command")
                    : -(int)err->code;
    const json_t *items = json_object_get(stanza, "backup");
    for (size_t i = 0; i < json_array_size(items); i++)
        pgbackrest_add(restore, stanza, json_array_get(items, i));
    if (json_array_size(items) == 0)
        return err_set(err, ERR_REFUSED, "pgBackRest has no backup in stanza '%s' (%.100s): name one by --backup PATH",
                       pgbackrest_text(json_object_get(stanza, "name")),
                       pgbackrest_text(pgbackrest_get(stanza, "status", "message")));
    for (size_t i = 0; i < program->count; i++)
        has_stanza = has_stanza || strncmp(program->items[i], "--stanza", 8) == 0;
    return has_stanza
               ? 0
               : words_add(program, path_of("--stanza=%s", pgbackrest_text(json_object_get(stanza, "name"))).text, err);
}

/* A version that does not name the tablespaces puts them into the scratch folder, from where they are copied. */
static int pgbackrest_map_tablespaces(struct restore *restore, const char *set, struct words *words, struct err *err)
{
    AUTO_JSON info = pgbackrest_ask(restore, set, NULL);
    const json_t *item = json_array_get(json_object_get(json_array_get(info, 0), "backup"), 0);
    const json_t *spaces = json_object_get(item, "tablespace");
    int failed = json_array_size(spaces) == 0 ? words_add(words, "--reset-tablespace-map", err) : 0;

    for (size_t i = 0; i < json_array_size(spaces) && !failed; i++) {
        const json_t *space = json_array_get(spaces, i);
        uint32_t oid = (uint32_t)json_integer_value(json_object_get(space, "oid"));
        struct path place;
        failed = places_tablespace(restore->work, &restore->places, oid,
                                   pgbackrest_text(json_object_get(space, "destination")), &place, err);
        if (!failed)
            failed = words_add(words, path_of("--tablespace-map=%" PRIu32 "=%s", oid, place.text).text, err);
    }
    return failed;
}

static int pgbackrest_unpack(struct restore *restore, struct err *err)
{
    const struct path set = path_of("--set=%s", restore->copy.backup.name);
    const struct path data = path_of("--pg1-path=%s", restore->places.data.text);
    const struct path spaces = path_of("--tablespace-map-all=%s", copy_scratch(restore, "spaces").text);
    const struct path spool = path_of("--spool-path=%s", copy_scratch(restore, "spool").text);
    const char *const options[] = { "restore",
                                    set.text,
                                    data.text,
                                    spaces.text,
                                    spool.text,
                                    "--no-link-all",
                                    "--reset-link-map",
                                    "--reset-db-include",
                                    "--reset-db-exclude",
                                    "--reset-recovery-option",
                                    "--no-delta",
                                    "--log-level-console=warn",
                                    NULL };
    struct words words = { .count = 0 };

    int failed = pgbackrest_begin(restore, &words, options, err);
    if (!failed)
        failed = pgbackrest_map_tablespaces(restore, set.text, &words, err);
    return failed ? failed : source_run(restore, words.items, NULL, err);
}

static void pgbackrest_name_archive(struct restore *restore)
{
    if (!restore->copy.archive.restore_command[0])
        source_join_words(&restore->program, ARCHIVE_GET, restore->copy.archive.restore_command);
}

void pgbackrest_adapt_archive(struct archive_reader *archive)
{
    struct words program = { .count = 0 };

    if (pgbackrest_take_command(&program,
                                archive->restore_command[0] ? archive->restore_command : archive->archive_command))
        source_join_words(&program, ARCHIVE_GET, archive->restore_command);
}

const struct source source_pgbackrest = { "pgBackRest", pgbackrest_list, NULL, pgbackrest_unpack,
                                          pgbackrest_name_archive };
