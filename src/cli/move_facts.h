/*
 * move_facts.h - the record of a move from Patroni, and the answers of Patroni and its server, as structs.
 *
 * Each is decoded once. A misspelled field is then an error of the compiler, and a missing key an error of the command.
 * Neither can read as "false", which most checks would take for "no refusal". For each PART of move_facts.def there are
 *
 *     int PART_decode(const json_t *json, struct facts_store *store, struct PART *ret, struct err *err);
 *     json_t *PART_encode(const struct PART *part);
 *
 * The first fails with ERR_CORRUPT, and gives an empty part for NULL. The second returns NULL for a text that is not
 * UTF-8. Parts are plain values whose texts and lists belong to the store. No text is NULL, and behind the last item of
 * each list is an empty one.
 */
#ifndef RAFTMGR_CLI_MOVE_FACTS_H
#define RAFTMGR_CLI_MOVE_FACTS_H

#include "base/err.h"
#include "cli/replies.h"

/* Accepts zeroed storage. */
struct facts_store {
    json_t *values;
    struct facts_block *blocks;
};

void facts_store_release(struct facts_store *store);
/* These return what lives as long as the store: a copy of the text, this value, and zeroed memory. */
const char *facts_keep_text(struct facts_store *store, const char *text);
json_t *facts_keep(struct facts_store *store, json_t *value);
void *facts_allocate(struct facts_store *store, size_t size);

/* Appends a copy of the text to a list. */
void facts_add_text(struct facts_store *store, struct reply_texts *list, const char *text);
bool facts_has_text(const struct reply_texts *list, const char *text);

#define PART(name)                                                                                                     \
    struct name {                                                                                                      \
        bool given;
#define TEXT(key, need) const char *key;
#define NAME(key, need) const char *key;
#define NUMBER(key, need) int64_t key;
#define FLAG(key, need) bool key;
#define TEXTS(key, need) struct reply_texts key;
#define TREE(key, need) json_t *key;
#define OBJECT(key, need, type) struct type key;
#define OBJECTS(key, need, type) REPLY_LIST(struct type) key;
#define END(name)                                                                                                      \
    }                                                                                                                  \
    ;                                                                                                                  \
    int name##_decode(const json_t *json, struct facts_store *store, struct name *ret, struct err *err);               \
    json_t *name##_encode(const struct name *part);
#include "cli/move_facts.def"

#endif
