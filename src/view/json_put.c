/* json_put.c - see json_put.h. */
#include "view/json_put.h"

#include "base/text.h"
#include "view/overview.h"

void json_put(json_t *object, const char *name, json_t *value)
{
    (void)json_object_set_new(object, name, value ? value : json_null());
}

json_t *json_make_text(const char *text)
{
    char plain[2048];
    json_t *value = json_string(text);

    if (value)
        return value;
    (void)text_copy(plain, sizeof plain, text);
    for (char *at = plain; *at; at++)
        if ((unsigned char)*at >= 0x80)
            *at = '?';
    return json_string(plain);
}

void json_put_text(json_t *object, const char *name, const char *text)
{
    json_put(object, name, text ? json_make_text(text) : NULL);
}

void json_put_number(json_t *object, const char *name, int64_t number)
{
    json_put(object, name, number == NOT_KNOWN ? NULL : json_integer(number));
}

void json_put_flag(json_t *object, const char *name, bool flag)
{
    json_put(object, name, json_boolean(flag));
}

void json_put_lsn(json_t *object, const char *name, struct lsn lsn)
{
    json_put_text(object, name,
                  lsn.at ? label_of("%" PRIX64 "/%" PRIX64, lsn.at >> 32, lsn.at & UINT32_MAX).text : NULL);
}

bool json_put_advice(json_t *object, const char *text, const struct advice *advice, const char *node_name)
{
    if (advice_sentence_length(advice, text) == 0)
        return false;
    json_put_text(object, "command", advice->command);
    json_put_text(object, "run_on",
                  strcmp(advice->host, ADVICE_HERE) == 0 ? node_name
                  : advice->host[0]                      ? advice->host
                                                         : NULL);
    return true;
}
