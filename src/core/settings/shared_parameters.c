/* shared_parameters.c - see shared_parameters.h. */
#include "core/settings/shared_parameters.h"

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
    memcpy(ret->name, at, (size_t)(equals - at));
    ret->name[equals - at] = '\0';
    memcpy(ret->value, equals + 1, (size_t)(end - equals - 1));
    ret->value[end - equals - 1] = '\0';
    return end + 1;
}

const char *shared_seek(const struct shared_parameters *shared, const char *name)
{
    const char *low = shared->text;
    const char *high = low + strlen(low);
    struct shared_parameter row;

    while (low < high) {
        const char *line = low + (high - low) / 2;
        while (line > low && line[-1] != '\n')
            line--;
        const char *next = shared_next(line, &row);
        if (next && strcmp(row.name, name) < 0)
            low = next;
        else
            high = line;
    }
    return low;
}

const char *shared_find(const struct shared_parameters *shared, const char *name, struct shared_parameter *ret)
{
    return shared_next(shared_seek(shared, name), ret) && strcmp(ret->name, name) == 0 ? ret->value : NULL;
}

/* Equal states have equal bytes. */
static void shared_end_text(struct shared_parameters *shared, size_t length, size_t former_length)
{
    memset(shared->text + length, 0, former_length > length ? former_length - length : 1);
}

bool shared_set(struct shared_parameters *shared, const char *name, const char *value)
{
    struct shared_parameter row;
    const char *from = shared_seek(shared, name);
    const char *next = shared_next(from, &row);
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
    shared_end_text(shared, before + line + after, (size_t)(rest - shared->text) + after);
    return true;
}

struct borrowed shared_lend(const struct shared_parameters *shared)
{
    return (struct borrowed){ shared->text, strlen(shared->text) };
}

void shared_take(struct shared_parameters *shared, struct borrowed text)
{
    size_t former_length = strlen(shared->text);

    assert(text.length < sizeof shared->text);
    if (text.length > 0)
        memmove(shared->text, text.bytes, text.length);
    shared_end_text(shared, text.length, former_length);
}

void shared_copy(struct shared_parameters *to, const struct shared_parameters *from)
{
    to->version = from->version;
    shared_take(to, shared_lend(from));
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
