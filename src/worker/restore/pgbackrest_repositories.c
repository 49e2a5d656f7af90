/*
 * pgbackrest_repositories.c - the repositories of a stanza, and the segments that they have.
 *
 * "pgbackrest info" succeeds even if it cannot read a repository, and says so only in that repository's status. It
 * names only the first and the last segment, so the archive's directory is listed. archive-get reads all repositories.
 */
#include <jansson.h>
#include <stdlib.h>

#include "base/discreet.h"
#include "base/file.h"
#include "base/json_text.h"
#include "base/text.h"
#include "worker/restore/parts.h"

#define STATUS_OK 0
#define STATUS_NO_BACKUP 2
#define STATUS_ERROR 99
#define LISTING_BYTES_MAX (256U << 20) /* three million segments */

/* The names of the segments, sorted. They are kept until the process ends. */
static struct {
    bool is_read;
    struct buf names;
} listed;

/* The text of an error may quote the answer of a server, with the ID of a key. */
static void repository_explain(const struct restore *restore, const json_t *status, struct repository *repository)
{
    const json_int_t code = json_integer_value(json_object_get(status, "code"));
    const char *message = json_text(json_object_get(status, "message"));
    const struct path log = path_of("%s/log", restore->work->home.text);
    char phrase[TEXT_SIZE];

    if (code == STATUS_OK || code == STATUS_NO_BACKUP)
        return;
    if (code != STATUS_ERROR) {
        (void)text_print(repository->error, sizeof repository->error, "%s", message[0] ? message : "no status");
        return;
    }
    const char *kind = message + (message[0] == '[');
    discreet_output(message, phrase, sizeof phrase);
    (void)file_write(log.text, message, strlen(message), 0600 | FILE_APPEND, NULL);
    (void)text_print(repository->error, sizeof repository->error, "%.*s%s%s; see %s",
                     kind > message ? (int)strcspn(kind, "] ") : 0, kind, phrase[0] ? ", " : "", phrase, log.text);
}

/* Returns the id of the cluster's present system in this repository. An upgrade of the stanza adds one. */
static const json_t *repository_find_system(const struct restore *restore, const json_t *stanza, uint32_t number)
{
    const struct work_order *order = &restore->work->order;
    const json_t *systems = json_object_get(stanza, "db");

    for (size_t i = json_array_size(systems); i-- > 0 && order->branch_count > 0;) {
        const json_t *system = json_array_get(systems, i);
        if (json_integer_value(json_object_get(system, "repo-key")) == number &&
            (uint64_t)json_integer_value(json_object_get(system, "system-id")) ==
                order->branches[order->branch_count - 1].system_identifier)
            return json_object_get(system, "id");
    }
    return NULL;
}

static void repository_find_archive(const struct restore *restore, const json_t *stanza, struct repository *repository)
{
    const json_t *id = repository_find_system(restore, stanza, repository->number);
    const json_t *archives = json_object_get(stanza, "archive");

    for (size_t i = 0; i < json_array_size(archives); i++) {
        const json_t *archive = json_array_get(archives, i), *system = json_object_get(archive, "database");
        if (json_integer_value(json_object_get(system, "repo-key")) == repository->number &&
            json_equal(json_object_get(system, "id"), id))
            repository->archive = path_of("archive/%s/%s", json_text(json_object_get(stanza, "name")),
                                          json_text(json_object_get(archive, "id")));
    }
}

void pgbackrest_take_repositories(struct restore *restore, const json_t *stanza)
{
    const json_t *rows = json_object_get(stanza, "repo");

    restore->repository_count = json_array_size(rows);
    for (size_t i = 0; i < json_array_size(rows) && i < REPOSITORIES_MAX; i++) {
        const json_t *row = json_array_get(rows, i);
        struct repository *repository = &restore->repositories[i];
        *repository = (struct repository){ .number = (uint32_t)json_integer_value(json_object_get(row, "key")) };
        repository_explain(restore, json_object_get(row, "status"), repository);
        repository_find_archive(restore, stanza, repository);
    }
}

/* A line is "0000000100000000/000000010000000000000003-CHECKSUM.gz". The command may name its one repository itself. */
static int repository_list_wal(const struct restore *restore, const struct repository *repository, struct err *err)
{
    const struct label option = label_of("--repo=%" PRIu32, repository->number);
    const char *const words[] = { "repo-ls",
                                  repository->archive.text,
                                  "--recurse",
                                  "--log-level-console=off",
                                  "--log-level-stderr=warn",
                                  restore->repository_count > 1 ? option.text : NULL,
                                  NULL };
    AUTO(buf) output = { .max = LISTING_BYTES_MAX };

    int failed = pgbackrest_run(restore, words, &output, err);
    for (char *rest = output.length > 0 ? (char *)output.bytes : NULL, *line;
         !failed && (line = strsep(&rest, "\n"));) {
        const char *file = path_name(line);
        struct wal_name name;
        if (strcspn(file, "-") != WAL_NAME_SIZE - 1 || !file[WAL_NAME_SIZE - 1] || strstr(file, ".tmp"))
            continue;
        memcpy(name.text, file, WAL_NAME_SIZE - 1);
        name.text[WAL_NAME_SIZE - 1] = '\0';
        buf_put(&listed.names, name.text, WAL_NAME_SIZE);
    }
    return !failed && listed.names.failed ? err_set(err, ERR_TOO_BIG, "the archive has too many files") : failed;
}

static int repository_compare_names(const void *left, const void *right)
{
    return strcmp(left, right);
}

int pgbackrest_count_wal(const struct restore *restore, struct wal_point from, uint64_t most, uint64_t *ret_count,
                         struct err *err)
{
    const uint64_t bytes = restore->copy.segment_bytes;

    listed.names.max = LISTING_BYTES_MAX;
    for (size_t i = 0; i < restore->repository_count && !listed.is_read; i++) {
        const struct repository *repository = &restore->repositories[i];
        int failed =
            repository->error[0] || !repository->archive.text[0] ? 0 : repository_list_wal(restore, repository, err);
        if (failed)
            return failed;
    }
    const size_t count = listed.names.length / WAL_NAME_SIZE;
    if (!listed.is_read && count > 0)
        qsort(listed.names.bytes, count, WAL_NAME_SIZE, repository_compare_names);
    listed.is_read = true;
    for (*ret_count = 0; *ret_count < most && count > 0; ++*ret_count, from.lsn.at += bytes)
        if (!bsearch(wal_file_name(from.timeline, from.lsn, bytes).text, listed.names.bytes, count, WAL_NAME_SIZE,
                     repository_compare_names))
            break;
    return 0;
}
