/*
 * pick.h - reads nested JSON that another program has written, by paths such as "restapi.listen".
 *
 * Each function accepts NULL and missing members. Flags and numbers may be strings, as they often are in YAML files.
 */
#ifndef RAFTMGR_CLI_PICK_H
#define RAFTMGR_CLI_PICK_H

#include <jansson.h>

#include "base/base.h"

/* Loops over an array. The body may use `continue` and `return`, but not `break`. */
#define EACH_ITEM(item, array)                                                                                         \
    for (size_t item##_at = 0; item##_at < json_array_size(array); item##_at++)                                        \
        for (json_t *item = json_array_get(array, item##_at); item; item = NULL)

/* Results are borrowed. The empty path means the value itself. */
json_t *pick(const json_t *value, const char *path);
const char *pick_text(const json_t *value, const char *path);
bool pick_is(const json_t *value, const char *path, const char *text);
int64_t pick_number(const json_t *value, const char *path, int64_t fallback);
/* False for a value that is missing, null, empty, zero, or a word such as "off". */
bool pick_flag(const json_t *value, const char *path);
/* Returns the first item of an array that has this text at this path. */
json_t *pick_row(const json_t *array, const char *path, const char *text);

/* Sets a member of an object, which takes the value over. */
void pick_put(json_t *object, const char *name, json_t *value);
void pick_put_text(json_t *object, const char *name, const char *text);

#endif
