/* json_put.h - puts values into JSON objects. What is not known becomes null. */
#ifndef RAFTMGR_VIEW_JSON_PUT_H
#define RAFTMGR_VIEW_JSON_PUT_H

#include <jansson.h>

#include "base/advice.h"
#include "core/types.h"

/* Takes ownership of the value. NULL: null. */
void json_put(json_t *object, const char *name, json_t *value);
/* NULL: null. */
void json_put_text(json_t *object, const char *name, const char *text);
/* NOT_KNOWN: null. */
void json_put_number(json_t *object, const char *name, int64_t number);
void json_put_flag(json_t *object, const char *name, bool flag);
/* As PostgreSQL writes it. 0: null. */
void json_put_lsn(json_t *object, const char *name, struct lsn lsn);

/* Adds the keys "command" and "run_on", if the text ends with this advice. `node_name` stands for ADVICE_HERE. */
bool json_put_advice(json_t *object, const char *text, const struct advice *advice, const char *node_name);

/* A new JSON text. Texts of other programs may not be valid UTF-8: they lose what is not ASCII. */
json_t *json_make_text(const char *text);

#endif
