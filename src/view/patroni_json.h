/*
 * patroni_json.h - the state in the form of Patroni's REST API, for the tools that read it: /patroni, /cluster,
 * /config, /history.
 *
 * docs/reference/http.md says what differs.
 */
#ifndef RAFTMGR_VIEW_PATRONI_JSON_H
#define RAFTMGR_VIEW_PATRONI_JSON_H

#include <jansson.h>

#include "view/overview.h"

/* The states of PostgreSQL that Patroni knows and raftmgr can tell, with the numbers of patroni_postgres_state. */
enum patroni_state {
    PATRONI_UNKNOWN = -1,
    PATRONI_CREATING_REPLICA = 4,
    PATRONI_RUNNING = 5,
    PATRONI_STARTING = 6,
    PATRONI_STOPPING = 11,
    PATRONI_STOPPED = 12,
    PATRONI_CRASHED = 14,
};

enum patroni_state patroni_state(const struct overview_member *row);
/* No node has what Patroni calls the leader lock: no primary has a valid lease, or it is still being promoted. */
bool patroni_is_unlocked(const struct overview *overview);

/* The member has this tag with this value. Patroni writes the values of flags as "true" and "false". */
bool patroni_has_tag(const struct cluster *cluster, const struct member *member, const char *name, const char *value);

/* The scope and the version that the answers and the metrics report. Both depend on the setting patroni_scope. */
struct label patroni_scope(const struct status_facts *facts);
const char *patroni_version(const struct status_facts *facts);

/* Each returns a new value, which the caller releases. */
json_t *patroni_json_node(const struct status_facts *facts);
json_t *patroni_json_cluster(const struct status_facts *facts);
/* It has none of PostgreSQL's parameters, which can hold secrets. */
json_t *patroni_json_config(const struct status_facts *facts);
json_t *patroni_json_history(const struct status_facts *facts);

#endif
