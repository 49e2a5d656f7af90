/* shared_parameters.c - see shared_parameters.h. */
#include "core/shared_parameters.h"

static bool shared_starts_name(char letter)
{
    return (letter >= 'a' && letter <= 'z') || letter == '_';
}

bool shared_name_is_valid(const char *name)
{
    unsigned points = 0;

    if (strlen(name) >= NAME_SIZE || !shared_starts_name(name[0]))
        return false;
    for (const char *at = name; *at; at++) {
        if (*at == '.' && (++points > 1 || !shared_starts_name(at[1])))
            return false;
        if (*at != '.' && !shared_starts_name(*at) && !(*at >= '0' && *at <= '9'))
            return false;
    }
    return true;
}

bool shared_value_is_valid(const char *value)
{
    for (const char *at = value; *at; at++)
        if ((unsigned char)*at < ' ' || *at == 127)
            return false;
    return strlen(value) < SHARED_VALUE_SIZE;
}

bool shared_may_be_secret(const char *name)
{
    return strchr(name, '.') || strstr(name, "_command");
}

const char *shared_next(const char *at, struct shared_parameter *ret)
{
    const char *equals = strchr(at, '=');
    const char *end = strchr(at, '\n');

    if (!equals || !end || equals > end || equals - at >= NAME_SIZE || end - equals > SHARED_VALUE_SIZE)
        return NULL;
    (void)snprintf(ret->name, sizeof ret->name, "%.*s", (int)(equals - at), at);
    (void)snprintf(ret->value, sizeof ret->value, "%.*s", (int)(end - equals - 1), equals + 1);
    return end + 1;
}

const char *shared_find(const struct shared_parameters *shared, const char *name, struct shared_parameter *ret)
{
    for (const char *at = shared->text; (at = shared_next(at, ret)) != NULL;)
        if (strcmp(ret->name, name) == 0)
            return ret->value;
    return NULL;
}

bool shared_set(struct shared_parameters *shared, const char *name, const char *value)
{
    struct shared_parameter row;
    const char *from = shared->text;
    const char *next;

    /* `from` becomes the place of the line in the order, and `rest` what follows it. */
    while ((next = shared_next(from, &row)) != NULL && strcmp(row.name, name) < 0)
        from = next;
    const char *rest = next && strcmp(row.name, name) == 0 ? next : from;
    size_t before = (size_t)(from - shared->text);
    size_t line = value ? strlen(name) + 1 + strlen(value) + 1 : 0;
    size_t after = strlen(rest);
    if (before + line + after >= sizeof shared->text)
        return false;
    memmove(shared->text + before + line, rest, after + 1);
    if (value) {
        char *to = shared->text + before;
        memcpy(to, name, strlen(name));
        to[strlen(name)] = '=';
        memcpy(to + strlen(name) + 1, value, strlen(value));
        to[line - 1] = '\n';
    }
    /* Equal states have equal bytes. */
    memset(shared->text + before + line + after, 0, sizeof shared->text - before - line - after);
    return true;
}

bool shared_is_sound(const struct shared_parameters *shared)
{
    struct shared_parameter row;
    char last[NAME_SIZE] = "";
    const char *at = shared->text;

    while (*at) {
        at = shared_next(at, &row);
        if (!at || !shared_name_is_valid(row.name) || !shared_value_is_valid(row.value) || strcmp(row.name, last) <= 0)
            return false;
        (void)text_copy(last, sizeof last, row.name);
    }
    return true;
}
