/*
 * pgbackrest.c - backups of pgBackRest. Program, configuration and stanza come from a command that the node has anyway.
 *
 * Its configuration may name links and tablespaces for a restore in place, and a spool that the running server uses.
 * The command line overrides all of these. What that command does to get its environment is kept, for the shell.
 */
#include <jansson.h>
#include <stdlib.h>

#include "base/json_text.h"
#include "base/text.h"
#include "core/words/units.h"
#include "worker/restore/parts.h"

#define INFO_BYTES_MAX (64U << 20)
/* It finds the archive by the control file of that directory. */
#define ARCHIVE_GET " --pg1-path=\"$RAFTMGR_DATA\" --no-archive-async --log-level-console=warn archive-get %f \"%p\""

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

#define BLANKS " \t"
#define OPERATORS ";&|"

/* The length of the word at the beginning of a command, with its quotes. Operators are words of their own. */
static size_t pgbackrest_measure_word(const char *at)
{
    size_t length = strspn(at, OPERATORS);
    char closer = '\0';

    if (length > 0)
        return length;
    for (; at[length] && (closer || !strchr(BLANKS OPERATORS, at[length])); length++) {
        const char *here = at + length;
        if (here[1] && ((here[0] == '\\' && closer != '\'') || (here[0] == '>' && here[1] == '&')))
            length++;
        else if (closer)
            closer = (char)(here[0] == closer ? '\0' : closer);
        else if (strchr("'\"`", here[0]) || (here[0] == '$' && here[1] == '('))
            closer = (char)(here[0] == '$' ? ')' : here[0]);
    }
    return length;
}

static const char *pgbackrest_skip_word(const char *at)
{
    at += pgbackrest_measure_word(at);
    return at + strspn(at, BLANKS);
}

/* Returns the beginning of a word, by which it is recognized. */
static struct path pgbackrest_word(const char *at)
{
    const size_t length = pgbackrest_measure_word(at);

    return path_of("%.*s", (int)(length < PATH_SIZE ? length : PATH_SIZE), at);
}

static struct path pgbackrest_unquote(const char *at)
{
    struct words words = { .count = 0 };
    char word[ARCHIVE_TEXT_SIZE];

    (void)text_print(word, sizeof word, "%.*s", (int)pgbackrest_measure_word(at), at);
    (void)words_split(&words, word, NULL);
    return path_of("%.*s", PATH_SIZE, words.count > 0 ? words.items[0] : "");
}

static bool pgbackrest_is_one_of(const char *at, const char *words)
{
    return strstr(words, text_of(" %s ", path_name(pgbackrest_word(at).text)).text) != NULL;
}

/* A file of variables may have the program's name too. NULL: the command does not run pgBackRest. */
static const char *pgbackrest_find_program(const char *command)
{
    for (const char *at = command + strspn(command, BLANKS); *at; at = pgbackrest_skip_word(at)) {
        const struct path word = pgbackrest_unquote(at);
        const struct path next = pgbackrest_unquote(pgbackrest_skip_word(at));
        if (strcmp(path_name(word.text), "pgbackrest") == 0 && !strchr(word.text, '=') &&
            (next.text[0] == '-' || pgbackrest_is_one_of(next.text, " archive-get archive-push restore ")))
            return at;
    }
    return NULL;
}

static void pgbackrest_append(char *text, const char *from, const char *to)
{
    const size_t used = strlen(text);

    (void)text_print(text + used, ARCHIVE_TEXT_SIZE - used, "%.*s", (int)(to - from), from);
}

/*
 * What precedes the program, as far as it makes the environment. Other commands are about one file of WAL, and a time
 * limit or a lock for that would not fit a whole backup.
 */
static void pgbackrest_take_environment(char *text, const char *command, const char *program)
{
    const char *first = command + strspn(command, BLANKS);

    for (const char *at = first; at < program; at = pgbackrest_skip_word(at)) {
        if (at == first && pgbackrest_is_one_of(at, " if then else do { ( ! "))
            first = pgbackrest_skip_word(at);
        if (!strchr(OPERATORS, *at))
            continue;
        bool sets = pgbackrest_is_one_of(first, " . source export set cd eval umask ") ||
                    strchr(pgbackrest_word(first).text, '=');
        if (sets && !memchr(first, '%', (size_t)(at - first))) {
            pgbackrest_append(text, first, at);
            (void)text_append(text, ARCHIVE_TEXT_SIZE, *at == '&' ? "&& " : "; ");
        }
        first = pgbackrest_skip_word(at);
    }
    bool wraps = true;
    for (const char *at = first; at < program; at = pgbackrest_skip_word(at)) {
        wraps = wraps && !pgbackrest_is_one_of(at, " timeout flock ") && !strchr(pgbackrest_word(at).text, '%');
        if (wraps || strncmp(at, "PGBACKREST_", strlen("PGBACKREST_")) == 0)
            pgbackrest_append(text, at, pgbackrest_skip_word(at));
    }
}

/* Adds the program and its common options, as they are written. Returns where its arguments end. */
static const char *pgbackrest_take_options(char *text, const char *program)
{
    const char *at = pgbackrest_skip_word(program);
    bool is_value = false;

    pgbackrest_append(text, program, program + pgbackrest_measure_word(program));
    for (; *at && !strchr(OPERATORS ")", *at); at = pgbackrest_skip_word(at)) {
        const struct path word = pgbackrest_unquote(at);
        bool takes = is_value || pgbackrest_is_common(word.text);
        if (takes)
            text_add(text, ARCHIVE_TEXT_SIZE, " ", "%.*s", (int)pgbackrest_measure_word(at), at);
        is_value = takes && !is_value && !strchr(word.text, '=') && strncmp(word.text, "--no-", 5) != 0;
    }
    return at;
}

/* Size ARCHIVE_TEXT_SIZE. */
static bool pgbackrest_take_command(char *ret_program, const char *command)
{
    const char *program = pgbackrest_find_program(command);

    if (!program)
        return false;
    ret_program[0] = '\0';
    pgbackrest_take_environment(ret_program, command, program);
    (void)pgbackrest_take_options(ret_program, program);
    return true;
}

static json_t *pgbackrest_ask(const struct restore *restore, const char *option, struct err *err)
{
    const char *const words[] = { "info", "--output=json", "--log-level-console=off", "--log-level-stderr=warn", option,
                                  NULL };
    AUTO(buf) output = { .max = INFO_BYTES_MAX };

    if (pgbackrest_run(restore, words, &output, err) < 0)
        return NULL;
    json_t *info = json_loads((const char *)output.bytes, 0, NULL);
    /* Without its passphrase, the error of one repository quotes encrypted bytes. The others are still of use. */
    for (size_t i = 0; i < output.length && !info; i++)
        if (output.bytes[i] > '~' || (output.bytes[i] != '\0' && output.bytes[i] < ' '))
            output.bytes[i] = ' ';
    info = info ? info : json_loads((const char *)output.bytes, 0, NULL);
    if (!info)
        (void)err_set(err, ERR_COMMAND, "the answer of \"pgbackrest info\" cannot be read");
    return info;
}

static json_t *pgbackrest_get(const json_t *object, const char *first, const char *second)
{
    return json_object_get(json_object_get(object, first), second);
}

static void pgbackrest_add(struct restore *restore, const json_t *stanza, const json_t *item)
{
    const char *wanted = restore->work->order.wish.backup;
    struct backup backup = {
        .begin = { wal_file_timeline(json_text(pgbackrest_get(item, "archive", "start"))),
                   lsn_behind(json_text(pgbackrest_get(item, "lsn", "start")), "") },
        .end = lsn_behind(json_text(pgbackrest_get(item, "lsn", "stop")), ""),
        .ended_us = json_integer_value(pgbackrest_get(item, "timestamp", "stop")) * SECOND_US,
        .bytes = (uint64_t)json_integer_value(pgbackrest_get(item, "info", "size")),
        .repository = (uint32_t)json_integer_value(pgbackrest_get(item, "database", "repo-key")),
        .has_bad_pages = json_is_true(json_object_get(item, "error")),
    };
    const json_t *systems = json_object_get(stanza, "db");

    (void)text_copy(backup.name, sizeof backup.name, json_text(json_object_get(item, "label")));
    for (size_t i = 0; i < json_array_size(systems); i++) {
        const json_t *system = json_array_get(systems, i);
        if (!json_equal(json_object_get(system, "id"), pgbackrest_get(item, "database", "id")) ||
            json_integer_value(json_object_get(system, "repo-key")) !=
                json_integer_value(pgbackrest_get(item, "database", "repo-key")))
            continue;
        backup.system_identifier = (uint64_t)json_integer_value(json_object_get(system, "system-id"));
        backup.major = (unsigned)strtoul(json_text(json_object_get(system, "version")), NULL, 10);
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

bool pgbackrest_is_named(struct restore *restore)
{
    return pgbackrest_take_command(restore->program, restore->copy.archive.restore_command) ||
           pgbackrest_take_command(restore->program, restore->work->config.clone.command) ||
           pgbackrest_take_command(restore->program, restore->copy.archive.archive_command);
}

/* A node whose configuration was lost with its data has no such command. pgBackRest's own configuration may do. */
static int pgbackrest_list(struct restore *restore, struct err *err)
{
    char *program = restore->program;
    bool named = pgbackrest_is_named(restore);

    if (!named)
        (void)text_copy(program, ARCHIVE_TEXT_SIZE, "pgbackrest");
    AUTO_JSON info = pgbackrest_ask(restore, NULL, err);
    const json_t *stanza = pgbackrest_find_stanza(&restore->work->order, info);
    if (!stanza && !named)
        return -ERR_NOT_FOUND;
    if (!info)
        return -(int)err->code;
    if (!stanza) {
        (void)err_set(err, ERR_REFUSED, "pgBackRest has no stanza of this cluster: name one in restore_command");
        return source_lacks_backups(restore, err);
    }
    pgbackrest_take_repositories(restore, stanza);
    const json_t *items = json_object_get(stanza, "backup");
    for (size_t i = 0; i < json_array_size(items); i++)
        pgbackrest_add(restore, stanza, json_array_get(items, i));
    if (json_array_size(items) == 0) {
        (void)err_set(err, ERR_REFUSED, "pgBackRest has no backup in stanza '%s' (%.100s): name one by --backup PATH",
                      json_text(json_object_get(stanza, "name")),
                      json_text(pgbackrest_get(stanza, "status", "message")));
        return source_lacks_backups(restore, err);
    }
    const json_t *archives = json_object_get(stanza, "archive");
    (void)text_copy(restore->newest_wal, sizeof restore->newest_wal,
                    json_text(json_object_get(json_array_get(archives, json_array_size(archives) - 1), "max")));
    if (strstr(program, "--stanza"))
        return 0;
    struct words option = { .count = 0 };
    int failed = words_add(&option, text_of("--stanza=%s", json_text(json_object_get(stanza, "name"))).text, err);
    (void)text_append(program, ARCHIVE_TEXT_SIZE, " ");
    source_join_words(&option, "", program + strlen(program), ARCHIVE_TEXT_SIZE - strlen(program));
    return failed;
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
                                   json_text(json_object_get(space, "destination")), &place, err);
        if (!failed)
            failed = words_add(words, text_of("--tablespace-map=%" PRIu32 "=%s", oid, place.text).text, err);
    }
    return failed;
}

/* From 2.60 on, a page with a wrong checksum would fail the restore. The operator was warned of it. */
static int pgbackrest_allow_bad_pages(struct restore *restore, struct words *words, struct err *err)
{
    struct words help = { .count = 0 };
    AUTO(buf) output = { .max = INFO_BYTES_MAX };

    if (!restore->copy.backup.has_bad_pages ||
        pgbackrest_begin(restore, &help, (const char *[]){ "help", "restore", NULL }, NULL) < 0 ||
        source_run_command(restore, help.items, &output, &(struct err){ 0 }) < 0 ||
        !strstr((const char *)output.bytes, "--checksum-page-error"))
        return 0;
    return words_add(words, "--no-checksum-page-error", err);
}

static int pgbackrest_unpack(struct restore *restore, struct err *err)
{
    const struct path set = text_of("--set=%s", restore->copy.backup.name);
    const struct path data = text_of("--pg1-path=%s", restore->places.data.text);
    const struct path spaces = text_of("--tablespace-map-all=%s", copy_scratch(restore, "spaces").text);
    const struct path spool = text_of("--spool-path=%s", copy_scratch(restore, "spool").text);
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
                                    "--target-timeline=current", /* it would hold the backup against the highest one */
                                    "--log-level-console=warn",
                                    NULL };
    struct words words = { .count = 0 };

    int failed = pgbackrest_begin(restore, &words, options, err);
    if (!failed)
        failed = pgbackrest_map_tablespaces(restore, set.text, &words, err);
    if (!failed)
        failed = pgbackrest_allow_bad_pages(restore, &words, err);
    restore->copy.verified = true; /* it compares the checksum of each file */
    return failed ? failed : source_run_command(restore, words.items, NULL, err);
}

static void pgbackrest_name_archive(struct restore *restore)
{
    if (!restore->copy.archive.restore_command[0])
        (void)text_print(restore->copy.archive.restore_command, ARCHIVE_TEXT_SIZE, "%s%s", restore->program,
                         ARCHIVE_GET);
}

/* Of a restore_command, only pgBackRest's own arguments change. */
void pgbackrest_adapt_archive(struct archive_reader *archive)
{
    const char *program = pgbackrest_find_program(archive->restore_command);
    const char *rest = "";
    char text[ARCHIVE_TEXT_SIZE] = "";

    if (program) {
        pgbackrest_append(text, archive->restore_command, program);
        rest = pgbackrest_take_options(text, program);
    } else if (archive->restore_command[0] || !pgbackrest_take_command(text, archive->archive_command)) {
        return;
    }
    if (text_append(text, sizeof text, ARCHIVE_GET " ") && text_append(text, sizeof text, rest))
        (void)text_copy(archive->restore_command, sizeof archive->restore_command, text);
}

const struct source source_pgbackrest = { "pgBackRest",      pgbackrest_list,         NULL,
                                          pgbackrest_unpack, pgbackrest_name_archive, pgbackrest_count_wal };
