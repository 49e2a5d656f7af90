/* layout.c - the file "places", and the names of raftmgr's directories. See layout.h. */
#include "worker/layout.h"

#include <ctype.h>
#include <stdlib.h>

#include "base/file.h"
#include "base/state_file.h"
#include "base/text.h"
#include "pg/files/clone_paths.h"
#include "pg/files/data_directory.h"

#define LAYOUT_BYTES_MAX (1U << 20)

static const struct {
    const char *name;
    size_t offset;
} numbers[] = {
    { "change", offsetof(struct layout, change) },   { "kind", offsetof(struct layout, kind) },
    { "major", offsetof(struct layout, major) },     { "major_was", offsetof(struct layout, major_was) },
    { "made", offsetof(struct layout, made) },       { "generation", offsetof(struct layout, generation) },
    { "system", offsetof(struct layout, system) },   { "has_data", offsetof(struct layout, has_data) },
    { "foreign", offsetof(struct layout, foreign) },
};

static struct path layout_path(const struct work *work)
{
    return path_of("%s/places", work->home.text);
}

struct layout *layout_storage(void)
{
    static struct layout layout;

    return &layout;
}

/* A line has the OID and the five paths, separated by tabs. */
static bool layout_parse_place(char *line, struct place *ret)
{
    struct path *paths[] = { &ret->named, &ret->present, &ret->final, &ret->candidate, &ret->aside };

    ret->oid = (uint32_t)strtoul(strsep(&line, "\t"), NULL, 10);
    for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
        if (!line)
            return false;
        *paths[i] = path_of("%s", strsep(&line, "\t"));
    }
    return true;
}

int layout_read(const struct work *work, struct layout **ret, struct err *err)
{
    struct layout *layout = layout_storage();
    AUTO(buf) text = { 0 };

    *ret = layout;
    int failed = state_file_read(layout_path(work).text, &text, err);
    if (failed)
        return failed == -ERR_NOT_FOUND ? err_set(err, ERR_NOT_FOUND, "this node has no candidate") : failed;
    bool whole = state_file_text(&text, "bindir", layout->bindir.text, sizeof layout->bindir.text);
    for (size_t i = 0; i < ARRAY_LEN(numbers); i++)
        whole = whole && state_file_number(&text, numbers[i].name, (uint64_t *)((char *)layout + numbers[i].offset));
    layout->count = 0;
    for (char *rest = (char *)text.bytes, *line; whole && (line = strsep(&rest, "\n"));)
        if (isdigit((unsigned char)line[0]))
            whole = layout->count < LAYOUT_PLACES_MAX && layout_parse_place(line, &layout->places[layout->count++]);
    if (whole && layout->count >= PLACE_TABLESPACES && layout->places[PLACE_DATA].candidate.text[0] == '/')
        return 0;
    return err_set(err, ERR_CORRUPT, "file '%s' is damaged", layout_path(work).text);
}

int layout_write(const struct work *work, const struct layout *layout, struct err *err)
{
    char line[6 * PATH_TEXT_SIZE];
    AUTO(buf) text = { .max = LAYOUT_BYTES_MAX };

    for (size_t i = 0; i < ARRAY_LEN(numbers); i++)
        buf_put(&text, line,
                text_print(line, sizeof line, "%s %" PRIx64 "\n", numbers[i].name,
                           *(const uint64_t *)((const char *)layout + numbers[i].offset)));
    buf_put(&text, line, text_print(line, sizeof line, "bindir %s\n", layout->bindir.text));
    for (const struct place *place = layout->places; place < layout->places + layout->count; place++)
        buf_put(&text, line,
                text_print(line, sizeof line, "%" PRIu32 "\t%s\t%s\t%s\t%s\t%s\n", place->oid, place->named.text,
                           place->present.text, place->final.text, place->candidate.text, place->aside.text));
    buf_put_u8(&text, 0);
    if (text.failed)
        return err_set(err, ERR_TOO_BIG, "the paths of this node's tablespaces are too long");
    return state_file_write(layout_path(work).text, (const char *)text.bytes, NULL, err);
}

int layout_remove(const struct work *work, struct err *err)
{
    return file_remove(layout_path(work).text, err);
}

struct path layout_beside(const char *directory, bool inside, const char *what)
{
    return path_of("%s%s%s", directory, inside ? "/" CLONE_OLD "/" CLONE_OLD_PREFIX : ".raftmgr-", what);
}

struct path layout_beside_data(const struct layout *layout, const char *what)
{
    const struct place *data = &layout->places[PLACE_DATA];

    return layout_beside(data->final.text, place_is_fixed(data), what);
}

struct path layout_parcel(const struct layout *layout)
{
    return layout_beside_data(layout, path_of(CLONE_OLD_UPGRADED "%" PRIu64 "-parcel", layout->change).text);
}

struct path layout_follow(const char *path)
{
    struct path real = path_of("%s", path);

    if (path[0] == '/')
        data_directory_follow_links(real.text);
    return real;
}

struct pg_config layout_view(const struct work *work, const char *data_directory, const char *config_directory)
{
    struct pg_config view = work->config;

    (void)text_copy(view.data_directory, sizeof view.data_directory, data_directory);
    (void)text_copy(view.config_directory, sizeof view.config_directory, config_directory);
    return view;
}

static bool layout_is_in_name(char letter)
{
    return isalnum((unsigned char)letter) || letter == '_' || letter == '-' || letter == '.';
}

static const struct place *layout_find_moved(const struct layout *layout, const char *at, const char *end)
{
    for (const struct place *place = layout->places; place < layout->places + PLACE_TABLESPACES; place++) {
        size_t length = strlen(place->present.text);
        if (length > 0 && place_moves(place) && length <= (size_t)(end - at) &&
            memcmp(at, place->present.text, length) == 0 && (at + length == end || !layout_is_in_name(at[length])))
            return place;
    }
    return NULL;
}

void layout_translate(const struct layout *layout, const char *text, size_t length, struct buf *ret)
{
    for (const char *at = text; at < text + length;) {
        bool begins = *at == '/' && (at == text || !layout_is_in_name(at[-1]));
        const struct place *place = begins ? layout_find_moved(layout, at, text + length) : NULL;
        buf_put(ret, place ? place->final.text : at, place ? strlen(place->final.text) : 1);
        at += place ? strlen(place->present.text) : 1;
    }
}

bool layout_is_folder_of(const char *name, uint64_t major)
{
    char prefix[NAME_SIZE];

    return strncmp(name, prefix, text_print(prefix, sizeof prefix, "PG_%" PRIu64 "_", major)) == 0;
}
