/*
 * replies.h - the daemon's replies as structs, decoded once. A misspelt key is then an error of the compiler.
 *
 * replies.def lists the parts and their fields. For each part there are
 *
 *     void PART_read(json_t *json, struct PART *ret);    json may be NULL, or of an older or newer daemon
 *     void PART_release(struct PART *part);              for AUTO()
 *
 * A part keeps a reference to its JSON, from which its texts are borrowed. No text is NULL. Behind the last item of
 * each list is an empty one, so at[0] can always be read.
 */
#ifndef RAFTMGR_CLI_REPLIES_H
#define RAFTMGR_CLI_REPLIES_H

#include <jansson.h>

#include "base/text.h"
#include "core/problems/problem_table.h"
#include "core/types.h"

#define REPLY_LIST(type)                                                                                               \
    struct {                                                                                                           \
        type *at;                                                                                                      \
        size_t count;                                                                                                  \
    }

/* Declares `item`, which points to each item of the list in turn. */
#define EACH(item, list) for (const __typeof__(*(list).at) *item = (list).at; item < (list).at + (list).count; item++)

struct reply_texts {
    const char **at;
    size_t count;
};

struct reply_numbers {
    int64_t *at;
    size_t count;
};

#define PART(name)                                                                                                     \
    struct name;                                                                                                       \
    void name##_read(json_t *json, struct name *ret);                                                                  \
    void name##_release(struct name *part);                                                                            \
    struct name {                                                                                                      \
        json_t *json;                                                                                                  \
        bool given;
#define TEXT(key) const char *key;
#define NUMBER(key) int64_t key;
#define FLAG(key) bool key;
#define LSN(key) struct lsn key##_value;
#define HAS(key) bool has_##key;
#define IS(name, key, word) bool name;
#define TEXTS(key) struct reply_texts key;
#define NUMBERS(key) struct reply_numbers key;
#define OBJECT(key, type) struct type key;
#define OBJECTS(key, type) REPLY_LIST(struct type) key;
#define END                                                                                                            \
    }                                                                                                                  \
    ;
#include "cli/replies.def"

bool reply_numbers_contain(const struct reply_numbers *numbers, int64_t number);

/* The row of a node. If there is none, an empty row whose `given` is false. */
const struct status_member *status_member_by_id(const struct status *status, int64_t node_id);
/* Likewise, the row of the primary, and that of the node whose daemon has answered. */
const struct status_member *status_primary_member(const struct status *status);
const struct status_member *status_own_member(const struct status *status);
/* The name of a node; its number where the name is not known. */
struct label status_node_name(const struct status *status, int64_t node_id);
/* The name of one of the `problems` of a member, or with node id 0 of the cluster. */
enum problem_name status_name_problem(const struct status *status, int64_t node_id, const char *text);

#endif
