/* barman.c - backups of Barman, by the settings that clones use. */
#include <jansson.h>
#include <stdlib.h>

#include "base/file.h"
#include "base/json_text.h"
#include "base/text.h"
#include "core/words/units.h"
#include "pg/clone/clone.h"
#include "worker/restore/parts.h"

#define ANSWER_BYTES_MAX (16U << 20)
#define PEEK_BYTES_MAX (32U << 20)

static void barman_release(json_t **json)
{
    json_decref(*json);
}

#define AUTO_JSON __attribute__((cleanup(barman_release))) json_t *

/* What Barman says about this server. backup: may be NULL. */
static json_t *barman_ask(const struct restore *restore, const char *command, const char *backup, struct err *err)
{
    const struct clone_config *how = &restore->work->config.clone;
    const char *const arguments[] = { "--format", "json", command, how->barman_server, backup, NULL };
    struct words words = { .count = 0 };
    AUTO(buf) output = { .max = ANSWER_BYTES_MAX };

    if (clone_command_for_barman(&words, how, arguments, err) < 0)
        return NULL;
    int failed = source_run(restore, words.items, &output, err);
    AUTO_JSON all = output.length > 0 ? json_loadb((const char *)output.bytes, output.length, 0, NULL) : NULL;
    const char *said = json_string_value(json_array_get(json_object_get(all, "_ERROR"), 0));
    json_t *answer = failed ? NULL : json_incref(json_object_get(all, how->barman_server));
    if (!answer && (said || !failed))
        (void)err_set(err, ERR_COMMAND, "barman %s failed: %s", command, said ? said : "its answer cannot be read");
    return answer;
}

static const char *barman_text(const json_t *object, const char *key)
{
    return json_text(json_object_get(object, key));
}

/* A backup that still waits for its last WAL may get that from this node. */
static int barman_list(struct restore *restore, struct err *err)
{
    const char *wanted = restore->work->order.wish.backup;

    if (!restore->work->config.clone.barman_host[0])
        return -ERR_NOT_FOUND;
    AUTO_JSON items = barman_ask(restore, "list-backup", NULL, err);
    for (size_t i = 0; i < json_array_size(items); i++) {
        const json_t *item = json_array_get(items, i);
        struct backup backup = { .ended_us = strtoll(barman_text(item, "end_time_timestamp"), NULL, 10) * SECOND_US,
                                 .bytes = (uint64_t)json_integer_value(json_object_get(item, "size_bytes")),
                                 .repository = 1 };
        (void)text_copy(backup.name, sizeof backup.name, barman_text(item, "backup_id"));
        if (backup.ended_us != 0 &&
            (!wanted[0] || strcmp(wanted, backup.name) == 0 || strcmp(wanted, barman_text(item, "backup_name")) == 0))
            source_add(restore, &backup);
    }
    restore->repository_count = items != NULL;
    restore->repositories[0] = (struct repository){ .number = 1 };
    return items ? 0 : -(int)err->code;
}

static int barman_describe(struct restore *restore, struct backup *backup, struct err *err)
{
    AUTO_JSON shown = barman_ask(restore, "show-backup", backup->name, err);
    const json_t *base = json_object_get(shown, "base_backup_information");

    backup->major = (unsigned)(json_integer_value(json_object_get(shown, "postgresql_version")) / 10000);
    backup->begin = (struct wal_point){ { (uint32_t)json_integer_value(json_object_get(base, "timeline")) },
                                        lsn_behind(barman_text(base, "begin_lsn"), "") };
    backup->end = lsn_behind(barman_text(base, "end_lsn"), "");
    return shown ? 0 : -(int)err->code;
}

/* Barman writes a tablespace that is not named here to where it was. */
static int barman_map_tablespaces(struct restore *restore, struct words *arguments, struct err *err)
{
    AUTO_JSON shown = barman_ask(restore, "show-backup", restore->copy.backup.name, err);
    const json_t *spaces = json_object_get(shown, "tablespaces");
    int failed = shown ? 0 : -(int)err->code;

    if (!failed && !spaces)
        return err_set(err, ERR_COMMAND,
                       "barman show-backup does not list the tablespaces: use restore_backup_command");
    for (size_t i = 0; i < json_array_size(spaces) && !failed; i++) {
        const json_t *space = json_array_get(spaces, i);
        struct path place;
        failed = places_tablespace(restore->work, &restore->places,
                                   (uint32_t)json_integer_value(json_object_get(space, "oid")),
                                   barman_text(space, "location"), &place, err);
        if (!failed)
            failed =
                words_add(arguments, text_of("--tablespace=%s:%s", barman_text(space, "name"), place.text).text, err);
    }
    return failed;
}

/* With --get-wal it copies no WAL. It turns archive_command off in the copy, and keeps the files as they were. */
static int barman_unpack(struct restore *restore, struct err *err)
{
    static const char *const changed[] = { "postgresql.conf", "postgresql.auto.conf" };
    const struct pg_config *config = &restore->work->config;
    const char *data = restore->places.data.text;
    struct clone_options options = { 0 };
    struct words arguments = { .count = 0 };
    struct words words = { .count = 0 };

    clone_options_take(&options, config);
    int failed = clone_command_begin_recover(&arguments, &options, err);
    if (!failed)
        failed = barman_map_tablespaces(restore, &arguments, err);
    if (!failed)
        failed = source_add_words(
            &arguments,
            (const char *[]){ "--get-wal", config->clone.barman_server, restore->copy.backup.name, data, NULL }, err);
    if (!failed)
        failed = clone_command_for_barman(&words, &config->clone, arguments.items, err);
    if (!failed)
        failed = source_run(restore, words.items, NULL, err);
    for (size_t i = 0; i < ARRAY_LEN(changed) && !failed; i++)
        failed = file_rename(path_of("%s/%s.origin", data, changed[i]).text, path_of("%s/%s", data, changed[i]).text,
                             FILE_IF_THERE, err);
    return failed;
}

/* With -P it also gives the segment that it is still receiving. */
static void barman_name_archive(struct restore *restore)
{
    const struct clone_config *how = &restore->work->config.clone;
    const char *const arguments[] = { "get-wal", "-P", how->barman_server, "%f", NULL };
    struct words words = { .count = 0 };

    if (!restore->copy.archive.restore_command[0] && clone_command_for_barman(&words, how, arguments, NULL) == 0)
        source_join_words(&words, ">\"%p\"", restore->copy.archive.restore_command, ARCHIVE_TEXT_SIZE);
}

/* --peek looks for the files. It does not know their size, so it may jump over a hole that looks like a group's end. */
static int barman_count_wal(const struct restore *restore, struct wal_point from, uint64_t most, uint64_t *ret_count,
                            struct err *err)
{
    const struct clone_config *how = &restore->work->config.clone;
    const uint64_t bytes = restore->copy.segment_bytes;
    const struct label peek = label_of("--peek=%" PRIu64, most);
    const struct wal_name first = wal_file_name(from.timeline, from.lsn, bytes);
    struct words words = { .count = 0 };
    AUTO(buf) output = { .max = PEEK_BYTES_MAX };

    int failed = clone_command_for_barman(
        &words, how, (const char *[]){ "get-wal", peek.text, how->barman_server, first.text, NULL }, err);
    if (!failed)
        failed = source_run(restore, words.items, &output, err);
    *ret_count = 0;
    for (char *rest = output.length > 0 ? (char *)output.bytes : NULL, *line;
         !failed && (line = strsep(&rest, "\n"));) {
        if (strcmp(line, wal_file_name(from.timeline, from.lsn, bytes).text) != 0)
            continue;
        from.lsn.at += bytes;
        ++*ret_count;
    }
    return failed;
}

/* Returns the value if `at` begins with this option, and moves `at` to its last word. */
static const char *barman_take_option(const char *const **at, const char *letter, const char *name)
{
    const char *word = **at;

    if (strcmp(word, name) == 0 || (letter && strcmp(word, letter) == 0))
        return (*at)[1] ? *++*at : NULL;
    if (strncmp(word, name, strlen(name)) == 0 && word[strlen(name)] == '=')
        return word + strlen(name) + 1;
    return letter && strncmp(word, letter, strlen(letter)) == 0 ? word + strlen(letter) : NULL;
}

/* Both programs run barman by ssh, and end with the host, the server and their files. A shell's variable is not known.
 */
static bool barman_learn_from(struct clone_config *how, const char *command)
{
    struct words words = { .count = 0 };
    const char *user = "barman", *config = "", *port = NULL, *value;

    if (strpbrk(command, "$`") || words_split(&words, command, NULL) < 0)
        return false;
    const char *const *at = words.items;
    while (*at && strcmp(path_name(*at), "barman-wal-restore") != 0 &&
           strcmp(path_name(*at), "barman-wal-archive") != 0)
        at++;
    const char *host = NULL, *server = NULL;
    bool is_complete = false;
    for (at += *at != NULL; *at && !strpbrk(*at, "&|<>"); at++) {
        if ((value = barman_take_option(&at, "-U", "--user")) != NULL) {
            user = value;
        } else if ((value = barman_take_option(&at, "-c", "--config")) != NULL) {
            config = value;
        } else if ((value = barman_take_option(&at, NULL, "--port")) != NULL) {
            port = value;
        } else if (strchr(*at, '%')) {
            is_complete = true;
        } else if (**at != '-' && !is_complete) {
            host = server;
            server = *at;
        }
    }
    if (!is_complete || !host || (port && port[strspn(port, "0123456789")]))
        return false;
    (void)text_print(how->barman_host, sizeof how->barman_host, "%s@%s", user, host);
    if (port)
        text_add(how->ssh_options, sizeof how->ssh_options, " ", "-p %s", port);
    return text_copy(how->barman_server, sizeof how->barman_server, server) &&
           text_copy(how->barman_config, sizeof how->barman_config, config);
}

bool barman_learn_host(struct restore *restore)
{
    struct clone_config *how = &restore->work->config.clone;

    return barman_learn_from(how, restore->copy.archive.restore_command) ||
           barman_learn_from(how, restore->copy.archive.archive_command);
}

const struct source source_barman = { "Barman",      barman_list,         barman_describe,
                                      barman_unpack, barman_name_archive, barman_count_wal };
