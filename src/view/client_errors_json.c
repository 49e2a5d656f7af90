/* client_errors_json.c - see client_errors_json.h. */
#include "view/client_errors_json.h"

#include "base/clock.h"
#include "view/json_put.h"

#define US_PER_S 1000000

json_t *client_errors_json(const struct client_errors *errors)
{
    if (!errors)
        return NULL;
    json_t *list = json_array();
    for (const struct client_error *error = errors->list; error < errors->list + errors->count; error++) {
        const bool described = error->sqlstate[0] != '\0';
        json_t *part = json_object();
        json_put_text(part, "database", error->database[0] ? error->database : NULL);
        json_put_text(part, "phase", !described ? NULL : error->at_login ? "login" : "statement");
        json_put_text(part, "sqlstate", described ? error->sqlstate : NULL);
        json_put_text(part, "routine", described ? error->routine : NULL);
        json_put_text(part, "message", described ? error->text : NULL);
        json_put_number(part, "count", error->count);
        json_put_text(part, "since", clock_wall_text(error->first_s * US_PER_S).text);
        json_put_text(part, "last", clock_wall_text(error->last_s * US_PER_S).text);
        (void)json_array_append_new(list, part);
    }
    return list;
}
