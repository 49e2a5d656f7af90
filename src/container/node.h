/*
 * node.h - what all parts of raftmgr-container know: the node as the entry point has described it, and its files.
 *
 * The scripts in packaging/container read the variables, and write the configuration. They leave the description in a
 * file, and this program calls them again for the steps that depend on the image.
 */
#ifndef RAFTMGR_CONTAINER_NODE_H
#define RAFTMGR_CONTAINER_NODE_H

#include <jansson.h>

#include "base/path.h"
#include "base/text.h"
#include "core/host/container.h"

#define CONTAINER_PAUSE_MS 1000
#define CONTAINER_SLOW_PAUSE_MS 5000
#define CONTAINER_INVITATION_S 120 /* how long the invitation of a witness is valid */
#define CONTAINER_SECRETS_MAX 64

/* Files in the volume. The image of 0.8.0 uses the first two in the same way. */
#define MARK_REGISTERED "registered" /* the first start is complete */
#define MARK_FOUNDS "founds"         /* this node founds the cluster; an operator may make it */
#define MARK_LEAVES "leaves" /* the node has stopped as the primary, and no other one can take over: see way_back.c */

struct container_peer {
    char host[256];
    char port[16];
};

struct container_node {
    char **command; /* of this process: the program, its task, the description, the entry point and its arguments */
    int64_t id;
    bool witness;
    bool first;   /* REPMGR_PRIMARY_HOST names it */
    bool creates; /* RAFTMGR_CREATE_CLUSTER */
    bool adopts;  /* the image is built on the user's own, so data without a cluster is the user's database */
    struct container_peer self;
    struct container_peer others[CONTAINER_NODES_MAX];
    size_t other_count;
    struct path role, database, superuser;
    struct path volume, data, state, runtime, config;
    struct path passfile;
    struct path kept_passfile;     /* the file in the volume to which passfile is a link; "": it is none */
    struct path variable_passfile; /* has the password of REPMGR_PASSWORD */
    struct path next_conf;         /* RAFTMGR_NEXT_CONF_DIR */
    struct path server_log;        /* "": the server's log is not copied to the container's */
    struct path secret;            /* the file with the cluster's secret */
    struct path witness_secret;    /* the file with RAFTMGR_WITNESS_SECRET; "": there is none */
    struct path barrier;           /* a line that postgresql.auto.conf must have; "": none */
    struct path hba;               /* the user's pg_hba.conf */
    /* "NAME=value" for each variable with a secret, and NULL. They are taken out of the environment. */
    const char *secrets[CONTAINER_SECRETS_MAX + 1];
    size_t secret_count;
};

int container_node_load(struct container_node *node, const char *path, struct err *err);

bool container_has_mark(const struct container_node *node, const char *mark);
int container_set_mark(const struct container_node *node, const char *mark, struct err *err);
int container_remove_mark(const struct container_node *node, const char *mark, struct err *err);
bool container_is_member(const struct container_node *node);
bool container_has_data(const struct container_node *node);
/* raftmgrd has taken this data, or the data that it is a copy of, and has not given it back. */
bool container_data_is_managed(const struct container_node *node);

/* Runs a program whose output goes to the container's log. */
int container_run(const char *const *argv, struct err *err);
/* Runs a step of the entry point. */
int container_run_step(const struct container_node *node, const char *step, struct err *err);
/* Returns the result of "rmctl status --json", or NULL. */
json_t *container_ask_status(void);
bool container_is_primary(const struct container_node *node, const json_t *status);

/* Writes a line to the container's log. A reader that has stalled delays the caller by a second at most. */
void container_say(const char *format, ...) PRINTF_LIKE(1, 2);
void container_sleep(int duration_ms);

#endif
