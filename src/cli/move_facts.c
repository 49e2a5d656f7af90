/* move_facts.c - the functions that read and write each part of move_facts.def. See move_facts.h. */
#include "cli/move_facts.h"

#include "base/json_text.h"
#include "base/memory.h"
#include "base/utf8.h"

/* -- the store ---------------------------------------------------------------------------------------------------- */

struct facts_block {
    struct facts_block *next;
    max_align_t bytes[];
};

void *facts_allocate(struct facts_store *store, size_t size)
{
    struct facts_block *block = memory_new(sizeof *block + size);

    block->next = store->blocks;
    store->blocks = block;
    return block->bytes;
}

const char *facts_keep_text(struct facts_store *store, const char *text)
{
    return memcpy(facts_allocate(store, strlen(text) + 1), text, strlen(text) + 1);
}

json_t *facts_keep(struct facts_store *store, json_t *value)
{
    if (!store->values)
        store->values = json_array();
    if (value && json_array_append(store->values, value) < 0)
        abort(); /* as memory_new() does */
    return value;
}

void facts_store_release(struct facts_store *store)
{
    for (struct facts_block *block; (block = store->blocks);) {
        store->blocks = block->next;
        free(block);
    }
    json_decref(store->values);
    store->values = NULL;
}

void facts_add_text(struct facts_store *store, struct reply_texts *list, const char *text)
{
    const char **at = facts_allocate(store, (list->count + 2) * sizeof *at);

    for (size_t i = 0; i < list->count; i++)
        at[i] = list->at[i];
    at[list->count++] = facts_keep_text(store, text);
    at[list->count] = "";
    list->at = at;
}

bool facts_has_text(const struct reply_texts *list, const char *text)
{
    for (size_t i = 0; i < list->count; i++)
        if (strcmp(list->at[i], text) == 0)
            return true;
    return false;
}

/* -- reading ------------------------------------------------------------------------------------------------------ */

enum need { NEEDED, NULLABLE, OPTIONAL };
enum kind { KIND_TEXT, KIND_NAME, KIND_NUMBER, KIND_FLAG, KIND_TEXTS, KIND_TREE, KIND_OBJECT, KIND_OBJECTS };

/* One part while it is read. After the first error, the other fields are still filled. */
struct reading {
    const json_t *json;
    struct facts_store *store;
    struct err *err;
    int failed;
};

static bool facts_is_name(const json_t *value)
{
    const char *at = json_text(value);

    for (const char *end = at + strlen(at); at < end;) {
        uint32_t code = utf8_next(&at, end);
        if (code < ' ' || utf8_is_control(code))
            return false;
    }
    return json_is_string(value);
}

static bool facts_has_only(const json_t *list, json_type type)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_typeof(json_array_get(list, i)) != type)
            return false;
    return json_is_array(list);
}

static bool facts_is_of_kind(const json_t *value, enum kind kind)
{
    switch (kind) {
    case KIND_TEXT:
        return json_is_string(value);
    case KIND_NAME:
        return facts_is_name(value);
    case KIND_NUMBER:
        return json_is_integer(value);
    case KIND_FLAG:
        return json_is_boolean(value);
    case KIND_TEXTS:
        return facts_has_only(value, JSON_STRING);
    case KIND_TREE:
        return json_is_object(value) || json_is_array(value);
    case KIND_OBJECT:
        return json_is_object(value);
    case KIND_OBJECTS:
        return facts_has_only(value, JSON_OBJECT);
    }
    return false;
}

/* Returns the value of a key, or NULL if it has none that fits. */
static json_t *facts_find(struct reading *reading, const char *key, enum need need, enum kind kind)
{
    json_t *value = json_object_get(reading->json, key);
    bool may_lack = need == OPTIONAL || (need == NULLABLE && value);

    if (facts_is_of_kind(value, kind))
        return value;
    if (reading->json && !reading->failed && !(may_lack && (!value || json_is_null(value))))
        reading->failed =
            err_set(reading->err, ERR_CORRUPT, "the key \"%s\" is %s", key, value ? "invalid" : "missing");
    return NULL;
}

static const char *facts_read_text(struct reading *reading, const char *key, enum need need, enum kind kind)
{
    return facts_keep_text(reading->store, json_text(facts_find(reading, key, need, kind)));
}

static struct reply_texts facts_read_texts(struct reading *reading, const char *key, enum need need)
{
    const json_t *list = facts_find(reading, key, need, KIND_TEXTS);
    struct reply_texts texts = { .count = json_array_size(list) };

    texts.at = facts_allocate(reading->store, (texts.count + 1) * sizeof *texts.at);
    for (size_t i = 0; i <= texts.count; i++)
        texts.at[i] = facts_keep_text(reading->store, json_text(json_array_get(list, i)));
    return texts;
}

static void facts_note_inner(struct reading *reading, const char *key, int failed, const struct err *inner)
{
    if (failed && !reading->failed)
        reading->failed = err_set(reading->err, ERR_CORRUPT, "in \"%s\", %s", key, inner->text);
}

#define PART(name)                                                                                                     \
    int name##_decode(const json_t *json, struct facts_store *store, struct name *ret, struct err *err)                \
    {                                                                                                                  \
        struct reading reading = { json, store, err, 0 };                                                              \
        ret->given = json != NULL;
#define TEXT(key, need) ret->key = facts_read_text(&reading, #key, need, KIND_TEXT);
#define NAME(key, need) ret->key = facts_read_text(&reading, #key, need, KIND_NAME);
#define NUMBER(key, need) ret->key = json_integer_value(facts_find(&reading, #key, need, KIND_NUMBER));
#define FLAG(key, need) ret->key = facts_find(&reading, #key, need, KIND_FLAG) == json_true();
#define TEXTS(key, need) ret->key = facts_read_texts(&reading, #key, need);
#define TREE(key, need) ret->key = facts_keep(store, facts_find(&reading, #key, need, KIND_TREE));
#define OBJECT(key, need, type)                                                                                        \
    struct err key##_err;                                                                                              \
    const json_t *key##_json = facts_find(&reading, #key, need, KIND_OBJECT);                                          \
    facts_note_inner(&reading, #key, type##_decode(key##_json, store, &ret->key, &key##_err), &key##_err);
#define OBJECTS(key, need, type)                                                                                       \
    struct err key##_err;                                                                                              \
    const json_t *key##_json = facts_find(&reading, #key, need, KIND_OBJECTS);                                         \
    ret->key.count = json_array_size(key##_json);                                                                      \
    ret->key.at = facts_allocate(store, (ret->key.count + 1) * sizeof *ret->key.at);                                   \
    for (size_t i = 0; i <= ret->key.count; i++)                                                                       \
        facts_note_inner(&reading, #key,                                                                               \
                         type##_decode(json_array_get(key##_json, i), store, &ret->key.at[i], &key##_err),             \
                         &key##_err);
#define END(name)                                                                                                      \
    return reading.failed;                                                                                             \
    }
#include "cli/move_facts.def"

/* -- writing ------------------------------------------------------------------------------------------------------ */

/* These take the value over. If it is NULL, they release the container and set that to NULL too. */
static void facts_put(json_t **object, const char *key, json_t *value)
{
    if (json_object_set_new(*object, key, value) == 0)
        return;
    json_decref(*object);
    *object = NULL;
}

static void facts_append(json_t **list, json_t *value)
{
    if (json_array_append_new(*list, value) == 0)
        return;
    json_decref(*list);
    *list = NULL;
}

static json_t *facts_write_texts(const struct reply_texts *texts)
{
    json_t *list = json_array();

    for (size_t i = 0; i < texts->count; i++)
        facts_append(&list, json_string(texts->at[i]));
    return list;
}

static void facts_put_tree(json_t **object, const char *key, json_t *tree, enum need need)
{
    if (tree || need != OPTIONAL)
        facts_put(object, key, tree ? json_incref(tree) : json_object());
}

#define PART(name)                                                                                                     \
    json_t *name##_encode(const struct name *part)                                                                     \
    {                                                                                                                  \
        json_t *json = json_object();
#define TEXT(key, need) facts_put(&json, #key, json_string(part->key));
#define NAME(key, need) TEXT(key, need)
#define NUMBER(key, need) facts_put(&json, #key, json_integer(part->key));
#define FLAG(key, need) facts_put(&json, #key, json_boolean(part->key));
#define TEXTS(key, need) facts_put(&json, #key, facts_write_texts(&part->key));
#define TREE(key, need) facts_put_tree(&json, #key, part->key, need);
#define OBJECT(key, need, type)                                                                                        \
    facts_put(&json, #key, part->key.given || (need) == NEEDED ? type##_encode(&part->key) : json_null());
#define OBJECTS(key, need, type)                                                                                       \
    json_t *key##_list = json_array();                                                                                 \
    for (size_t i = 0; i < part->key.count; i++)                                                                       \
        facts_append(&key##_list, type##_encode(&part->key.at[i]));                                                    \
    facts_put(&json, #key, key##_list);
#define END(name)                                                                                                      \
    return json;                                                                                                       \
    }
#include "cli/move_facts.def"
