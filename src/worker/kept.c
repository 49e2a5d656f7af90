/* kept.c - the list of old data, and its removal. A line has the generation that has replaced a path, and the path.
 */
#include "worker/kept.h"

#include <stdlib.h>

#include "base/state_file.h"
#include "base/tree.h"
#include "pg/clone/give_up.h"
#include "pg/connections/server_signal.h"
#include "pg/files/data_place.h"
#include "worker/backlog.h"

#define KEPT_BYTES_MAX (1U << 20)

struct kept {
    struct buf text;
    char *rest;
    unsigned long generation; /* of the present line */
    const char *path;
};

static void kept_release(struct kept *kept)
{
    buf_release(&kept->text);
}

static int kept_open(const struct work *work, struct kept *kept, struct err *err)
{
    int failed = state_file_read(path_of("%s/kept", work->home.text).text, &kept->text, err);

    kept->rest = failed ? NULL : (char *)kept->text.bytes;
    return failed == -ERR_NOT_FOUND ? 0 : failed;
}

static bool kept_next(struct kept *kept)
{
    for (char *line, *end; (line = strsep(&kept->rest, "\n"));) {
        kept->generation = strtoul(line, &end, 10);
        if (end != line && strncmp(end, " /", 2) == 0) {
            kept->path = end + 1;
            return true;
        }
    }
    return false;
}

static void kept_put(struct buf *text, uint64_t generation, const char *path)
{
    const struct path line = text_of("%" PRIu64 " %s\n", generation, path);

    if (path[0])
        buf_add(text, line.text);
}

static int kept_write(const struct work *work, struct buf *text, struct err *err)
{
    buf_put_u8(text, 0);
    if (text->failed)
        return err_set(err, ERR_TOO_BIG, "the list of old data is too long");
    return state_file_write(path_of("%s/kept", work->home.text).text, (const char *)text->bytes, NULL, err);
}

bool kept_has(const struct work *work, const char *path)
{
    AUTO(kept) kept = { 0 };

    for ((void)kept_open(work, &kept, NULL); kept_next(&kept);)
        if (strcmp(kept.path, path) == 0)
            return true;
    return false;
}

struct path kept_doubted(const struct work *work, const struct layout *layout)
{
    return path_of("%s/doubted-%" PRIu64, work->home.text, layout->change);
}

int kept_add(const struct work *work, const struct layout *layout, struct err *err)
{
    const struct place *end = layout->places + layout->count;
    AUTO(kept) kept = { 0 };
    AUTO(buf) text = { .max = KEPT_BYTES_MAX };

    int failed = kept_open(work, &kept, err);
    while (kept_next(&kept)) {
        const struct place *place = layout->places;
        while (place < end && strcmp(place->final.text, kept.path) != 0 && strcmp(place->aside.text, kept.path) != 0 &&
               strcmp(place->present.text, kept.path) != 0)
            place++;
        if (place == end && strcmp(kept.path, layout_parcel(layout).text) != 0)
            kept_put(&text, kept.generation, kept.path);
    }
    for (const struct place *place = layout->places; place < end; place++) {
        if (place_travels(layout, place) || layout->foreign)
            continue;
        kept_put(&text, layout->generation, place->aside.text);
        kept_put(&text, layout->generation, place_moves(place) ? place->present.text : "");
    }
    kept_put(&text, layout->generation, layout_parcel(layout).text);
    return failed ? failed : kept_write(work, &text, err);
}

static bool kept_holds(const char *real, const char *path)
{
    char inner[PATH_MAX];

    return path[0] && realpath(path, inner) && path_is_within(inner, real);
}

/* An operator may have moved things since the switch. */
static bool kept_is_in_use(const struct work *work, const char *real)
{
    const struct settings *settings = &work->settings;

    for (AUTO(data_links) links = data_links_of(settings->data_directory); data_links_next(&links);)
        if (kept_holds(real, links.path.text))
            return true;
    return kept_holds(real, settings->data_directory) || kept_holds(real, settings->config_directory) ||
           kept_holds(real, settings->state_directory) || kept_holds(real, work->config_path) ||
           kept_holds(real, settings->secret_file) || kept_holds(real, settings->tls_key_file);
}

static int kept_remove(const struct work *work, const char *path, struct err *err)
{
    char real[PATH_MAX];

    if (!realpath(path, real))
        return data_place_remove_own(path, err);
    if (kept_holds(real, work->settings.data_directory))
        return 0;
    if (server_signal(path, 0, NULL) > 0)
        return err_set(err, ERR_REFUSED, "a PostgreSQL server runs in the old data '%s': stop it first", path);
    work_progress("removing %s", path);
    const char *ending = strrchr(path, '-');
    if (!kept_is_in_use(work, real))
        return ending && strcmp(ending, "-parcel") == 0 ? data_place_remove_own(path, err)
                                                        : kept_remove_replaced(work, path, err);
    /* A former directory of Debian's that has raftmgr.conf too. Without this file, it is no cluster. */
    bool former =
        !kept_holds(real, work->settings.config_directory) && file_exists(path_of("%s/start.conf", path).text);
    return former ? file_remove(path_of("%s/postgresql.conf", path).text, err) : 0;
}

int kept_archive(const struct work *work, struct err *err)
{
    AUTO(kept) kept = { 0 };

    int failed = kept_open(work, &kept, err);
    while (!failed && kept_next(&kept))
        if (!file_is_same(path_of("%s/pg_wal", kept.path).text,
                          path_of("%s/pg_wal", work->config.data_directory).text) &&
            server_signal(kept.path, 0, NULL) <= 0)
            failed = backlog_archive(work, kept.path, err);
    return failed;
}

static void kept_tell_progress(void *ctx)
{
    (void)ctx;
    work_progress("comparing the old data with the new");
}

static int kept_check_copies(struct work *work, struct err *err)
{
    struct giving_up step = { .accepted = work->order.accepted_loss,
                              .primary = work->order.primary,
                              .tick = kept_tell_progress };
    AUTO(kept) kept = { 0 };
    AUTO(buf) paths = { .max = KEPT_BYTES_MAX * sizeof kept.path };
    char real[PATH_MAX];

    int failed = kept_open(work, &kept, err);
    while (!failed && kept_next(&kept))
        if (kept.generation <= work->order.generation && realpath(kept.path, real) && !kept_is_in_use(work, real))
            buf_put(&paths, (const void *)&kept.path, sizeof kept.path);
    assert(!paths.failed);
    if (!failed)
        failed = give_up_old_data(&step, &work->config, (const char *const *)(const void *)paths.bytes,
                                  (unsigned)(paths.length / sizeof kept.path), true, err);
    work->result.loss = step.loss;
    return failed;
}

int kept_finish(struct work *work, struct err *err)
{
    AUTO(kept) kept = { 0 };
    AUTO(buf) text = { .max = KEPT_BYTES_MAX };

    int failed = kept_archive(work, err);
    if (!failed)
        failed = kept_check_copies(work, err);
    if (!failed)
        failed = kept_open(work, &kept, err);
    while (!failed && kept_next(&kept))
        if (kept.generation > work->order.generation)
            kept_put(&text, kept.generation, kept.path);
        else
            failed = kept_remove(work, kept.path, err);
    return failed ? failed : kept_write(work, &text, err);
}
