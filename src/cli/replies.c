/* replies.c - the functions that read and release each part of replies.def. See replies.h. */
#include "cli/replies.h"

#include "base/json_text.h"
#include "base/memory.h"
#include "core/words/units.h"

/* Room for the items of a list, and for the empty one behind them. rmctl cannot go on without it. */
static void *reply_make_list(const json_t *list, size_t item_size, size_t *ret_count)
{
    *ret_count = json_array_size(list);
    void *items = memory_new((*ret_count + 1) * item_size);

    return items;
}

static struct lsn reply_lsn(const json_t *value)
{
    return lsn_behind(json_text(value), "");
}

static void reply_texts_read(const json_t *list, struct reply_texts *ret)
{
    ret->at = reply_make_list(list, sizeof *ret->at, &ret->count);
    for (size_t i = 0; i <= ret->count; i++)
        ret->at[i] = json_text(json_array_get(list, i));
}

static void reply_numbers_read(const json_t *list, struct reply_numbers *ret)
{
    ret->at = reply_make_list(list, sizeof *ret->at, &ret->count);
    for (size_t i = 0; i < ret->count; i++)
        ret->at[i] = json_integer_value(json_array_get(list, i));
}

#define VALUE(key) json_object_get(json, #key)

#define PART(name)                                                                                                     \
    void name##_read(json_t *json, struct name *ret)                                                                   \
    {                                                                                                                  \
        ret->json = json_incref(json);                                                                                 \
        ret->given = json_is_object(json);
#define TEXT(key) ret->key = json_text(VALUE(key));
#define NUMBER(key) ret->key = json_integer_value(VALUE(key));
#define FLAG(key) ret->key = json_is_true(VALUE(key));
#define LSN(key) ret->key##_value = reply_lsn(VALUE(key));
#define HAS(key) ret->has_##key = VALUE(key) && !json_is_null(VALUE(key));
#define IS(name, key, word) ret->name = strcmp(json_text(VALUE(key)), word) == 0;
#define TEXTS(key) reply_texts_read(VALUE(key), &ret->key);
#define NUMBERS(key) reply_numbers_read(VALUE(key), &ret->key);
#define OBJECT(key, type) type##_read(VALUE(key), &ret->key);
#define OBJECTS(key, type)                                                                                             \
    ret->key.at = reply_make_list(VALUE(key), sizeof *ret->key.at, &ret->key.count);                                   \
    for (size_t i = 0; i <= ret->key.count; i++)                                                                       \
        type##_read(json_array_get(VALUE(key), i), &ret->key.at[i]);
#define END }
#include "cli/replies.def"

#define PART(name)                                                                                                     \
    void name##_release(struct name *part)                                                                             \
    {                                                                                                                  \
        json_decref(part->json);
#define TEXT(key)
#define NUMBER(key)
#define FLAG(key)
#define LSN(key)
#define HAS(key)
#define IS(name, key, word)
#define TEXTS(key) free(part->key.at);
#define NUMBERS(key) free(part->key.at);
#define OBJECT(key, type) type##_release(&part->key);
#define OBJECTS(key, type)                                                                                             \
    for (size_t i = 0; part->key.at && i <= part->key.count; i++)                                                      \
        type##_release(&part->key.at[i]);                                                                              \
    free(part->key.at);
#define END                                                                                                            \
    memset(part, 0, sizeof *part);                                                                                     \
    }
#include "cli/replies.def"

bool reply_numbers_contain(const struct reply_numbers *numbers, int64_t number)
{
    for (size_t i = 0; i < numbers->count; i++)
        if (numbers->at[i] == number)
            return true;
    return false;
}

const struct status_member *status_member_by_id(const struct status *status, int64_t node_id)
{
    size_t i = 0;

    while (i < status->members.count && status->members.at[i].node_id != node_id)
        i++;
    return &status->members.at[i];
}

struct label status_node_name(const struct status *status, int64_t node_id)
{
    const char *name = status_member_by_id(status, node_id)->node_name;

    return *name ? label_of("%s", name) : label_of("node %" PRId64, node_id);
}

const struct status_member *status_primary_member(const struct status *status)
{
    return status_member_by_id(status, status->primary.node_id);
}

const struct status_member *status_own_member(const struct status *status)
{
    return status_member_by_id(status, status->node.node_id);
}

enum problem_name status_name_problem(const struct status *status, int64_t node_id, const char *text)
{
    EACH (named, status->named_problems)
        if (named->node_id == node_id && strcmp(named->text, text) == 0 &&
            problem_find_name(named->name) != PROBLEM_NONE)
            return problem_find_name(named->name);
    return PROBLEM_OTHER;
}
