/* our_file.c - see our_file.h. */
#include "base/our_file.h"

static const struct our_file_row rows[OUR_FILE_COUNT] = {
#define OUR_FILE(id, place, name, new_data, leaving, too_new, damage, purpose)                                         \
    { name, purpose, OUR_IN_##place, NEW_DATA_##new_data, LEAVING_##leaving, TOO_NEW_##too_new },
#include "base/our_file.def"
};

const struct our_file_row *our_file_row(enum our_file file)
{
    assert(file < OUR_FILE_COUNT);
    return &rows[file];
}

static bool our_file_matches(const char *pattern, const char *name)
{
    const char *closing = strchr(pattern, '>');
    size_t stem = strcspn(pattern, "<");

    if (!closing)
        return strcmp(pattern, name) == 0;
    if (strncmp(pattern, name, stem) != 0)
        return false;
    size_t digits = strspn(name + stem, "0123456789");
    return digits > 0 && strcmp(closing + 1, name + stem + digits) == 0;
}

const struct our_file_row *our_file_find(enum our_place place, const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        if (rows[i].place == place && our_file_matches(rows[i].name, name))
            return &rows[i];
    return NULL;
}

struct path our_file_path(enum our_file file, const char *directory)
{
    const char *name = our_file_row(file)->name;

    assert(!strchr(name, '<'));
    return path_of("%s/%s", directory, name);
}

struct path our_file_numbered(enum our_file file, const char *directory, int64_t number)
{
    const char *name = our_file_row(file)->name;
    const char *closing = strchr(name, '>');

    if (!closing)
        return our_file_path(file, directory);
    return path_of("%s/%.*s%" PRId64 "%s", directory, (int)strcspn(name, "<"), name, number, closing + 1);
}
