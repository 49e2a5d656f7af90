/* pick.c - paths into JSON. See pick.h. */
#include "cli/pick.h"

#include <stdlib.h>

#include "base/json_text.h"
#include "base/text.h"
#include "core/settings/settings.h"

json_t *pick(const json_t *value, const char *path)
{
    while (value && *path) {
        size_t length = strcspn(path, ".");
        value = json_object_get(value, label_of("%.*s", (int)length, path).text);
        path += length + (path[length] == '.');
    }
    return (json_t *)value;
}

const char *pick_text(const json_t *value, const char *path)
{
    return json_text(pick(value, path));
}

bool pick_is(const json_t *value, const char *path, const char *text)
{
    return strcmp(pick_text(value, path), text) == 0;
}

int64_t pick_number(const json_t *value, const char *path, int64_t fallback)
{
    const char *text = pick_text(value, path);
    char *end = NULL;

    if (json_is_integer(pick(value, path)))
        return json_integer_value(pick(value, path));
    int64_t number = strtoll(text, &end, 10);
    return text[0] && !*end ? number : fallback;
}

bool pick_flag(const json_t *value, const char *path)
{
    const json_t *found = pick(value, path);

    if (json_is_string(found))
        return json_string_length(found) > 0 && settings_read_flag(json_string_value(found)) != 0;
    return json_is_true(found) || json_number_value(found) != 0 || json_array_size(found) || json_object_size(found);
}

json_t *pick_row(const json_t *array, const char *path, const char *text)
{
    EACH_ITEM (item, array)
        if (pick_is(item, path, text))
            return item;
    return NULL;
}

void pick_put(json_t *object, const char *name, json_t *value)
{
    (void)json_object_set_new(object, name, value);
}

void pick_put_text(json_t *object, const char *name, const char *text)
{
    pick_put(object, name, json_string(text));
}
