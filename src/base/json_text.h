/* json_text.h - reads texts from JSON that another program wrote. */
#ifndef RAFTMGR_JSON_TEXT_H
#define RAFTMGR_JSON_TEXT_H

#include <jansson.h>

#include "base/base.h"

/* Borrowed. Empty for a value that is no text, and for NULL. */
static inline const char *json_text(const json_t *value)
{
    return json_is_string(value) ? json_string_value(value) : "";
}

/* False: the member is no text, or does not fit. */
static inline bool json_copy_text(const json_t *object, const char *key, char *to, size_t size)
{
    const char *text = json_string_value(json_object_get(object, key));

    return text && text_copy(to, size, text);
}

#endif
