/* arguments.c - reads a request's arguments by a table. See arguments.h. */
#include "control/arguments.h"

int arguments_read_number(const json_t *line, const char *name, int64_t min, int64_t max, int64_t *number,
                          struct err *err)
{
    const json_t *value = json_object_get(line, name);

    if (!value || json_is_null(value))
        return 0;
    int64_t given = json_integer_value(value);
    if (!json_is_integer(value) || given < min || given > max)
        return err_set(err, ERR_USAGE, "'%s' must be a number from %" PRId64 " to %" PRId64, name, min, max);
    *number = given;
    return 0;
}

static int arguments_read_text(const struct argument *argument, const json_t *value, char *text, struct err *err)
{
    if (!json_is_string(value))
        return err_set(err, ERR_USAGE, "'%s' must be a string", argument->name);
    const char *given = json_string_value(value);
    if (strlen(given) != json_string_length(value) || !text_copy(text, argument->size, given))
        return err_set(err, ERR_USAGE, "'%s' is longer than %zu bytes, or is not plain text", argument->name,
                       argument->size - 1);
    return 0;
}

static int arguments_read_one(const struct argument *argument, const json_t *line, void *field, struct err *err)
{
    const json_t *value = json_object_get(line, argument->name);
    bool given = value && !json_is_null(value);
    int64_t number = argument->fallback;

    if (!given && argument->needed)
        return err_set(err, ERR_USAGE, "the request needs '%s'", argument->name);
    switch (argument->kind) {
    case ARGUMENT_TEXT:
        return given ? arguments_read_text(argument, value, field, err) : 0;
    case ARGUMENT_FLAG:
        if (given && !json_is_boolean(value))
            return err_set(err, ERR_USAGE, "'%s' must be true or false", argument->name);
        *(bool *)field = json_is_true(value);
        return 0;
    case ARGUMENT_NUMBER:
        break;
    }
    int failed = arguments_read_number(line, argument->name, 0, INT32_MAX, &number, err);
    *(int32_t *)field = (int32_t)number;
    return failed;
}

int arguments_read(const struct argument *arguments, const json_t *line, void *task, struct err *err)
{
    int failed = 0;

    for (const struct argument *argument = arguments; !failed && argument && argument->name; argument++)
        failed = arguments_read_one(argument, line, (char *)task + argument->offset, err);
    return failed;
}
