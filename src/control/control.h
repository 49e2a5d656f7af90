/*
 * control.h - the daemon's data and functions for the requests of operators. The daemon fills the struct in. All
 * pointers are borrowed.
 */
#ifndef RAFTMGR_CONTROL_CONTROL_H
#define RAFTMGR_CONTROL_CONTROL_H

#include "core/settings/inheritance.h"
#include "member/manager.h"
#include "view/status.h"

struct json_t;
struct proxy_map;
struct request;
struct request_kind;
struct server_details;

struct control {
    const struct request_kind *const *files; /* the table of requests: control_requests, or that of a test */
    const struct settings *settings;
    const char *config_path;           /* of this node's raftmgr.conf */
    struct manager *manager;           /* cluster.cluster_id 0 until the log says more */
    const struct pg_status *pg_status; /* newest one, also before this node is a member */
    void *ctx;
    /* Calls control_socket_turn() soon. */
    void (*wake)(void *ctx);
    /* How the cluster is before a request changes it: settle_describe(). NULL: answers do not say that. */
    struct json_t *(*describe)(const struct request *request);
    /* The facts about this node for the status. */
    void (*facts)(void *ctx, int64_t now_us, struct status_facts *ret_facts);
    /* The details of the running server, with the size of its data if it is wanted. NULL: not known yet; try again
     * after the next turn. */
    const struct server_details *(*server_details)(void *ctx, bool with_size, int64_t now_us);
    /* Why PostgreSQL refuses a parameter with this value; "": it accepts it. NULL: it is being asked; try again after
     * the next turn. */
    const char *(*try_parameter)(void *ctx, const struct shared_parameter *row);
    /* The same for many parameters, or for all rules, in one check (sharer_try_rows()). NULL on a witness. */
    const char *(*try_rows)(void *ctx, const struct shared_parameters *rows, bool rules, char ret_suspect[NAME_SIZE]);
    /* The digest of a rule of pg_hba.conf, as in the reports. */
    uint32_t (*rule_digest)(const char *rule);
    /* What other clusters have left in the files of this data node. */
    int (*inheritance)(void *ctx, struct inheritance *ret, struct err *err);
    /* The same before this daemon first wrote its own cluster's parameters and rules there. */
    const struct inheritance *(*replaced)(void *ctx);
    /* Founds a cluster on the running server, or with a link a standby cluster. Its first entry is committed later. */
    int (*found)(void *ctx, const struct source_link *link, struct err *err);
    /* Asks the question of manager_try_source(). */
    void (*look_at_source)(void *ctx, const struct source_question *question);
    /* Adds `inviter` (may be "") and the members that this node has known to `join`, and asks them for admission.
     * force: even if they know this node already. */
    void (*join)(void *ctx, const char *inviter, bool force);
    /* This member finds no Raft leader. It asks for a new admission while this is called, and then sets its log aside.
     * old_copy: of its state directory, which is set aside at once. Either way the daemon executes itself again. */
    int (*join_anew)(void *ctx, const char *inviter, bool old_copy, struct err *err);
    /* Makes a new key for this node, unless its present one is still on its way into the log, which has `recorded`. */
    int (*renew_key)(void *ctx, const struct key *recorded, struct key *ret_key, struct err *err);
    /* The other members may fetch this password for the change that the log has on offer. */
    void (*offer_password)(void *ctx, const char *user, const char *password);
    /* The user of a connection string, of size NAME_SIZE. */
    void (*user_of)(const char *conninfo, char *ret_user);
    /* The state after all entries of this member's Raft log, agreed or not. It is valid until the next call. */
    const struct cluster *(*read_log)(void *ctx);
    /* Begins the cluster anew on this node alone (R18). The daemon executes itself again after the answer. */
    int (*begin_anew)(void *ctx, const struct stays *stays, struct err *err);
    /* This node has returned, and is no member. Returns what the Raft leader has last listed for it (returning_list()),
     * and the version of that; NULL: nothing. Unless `confirmed` is 0, it asks for TAKE_BACK with that version. */
    const char *(*take_back)(void *ctx, uint64_t confirmed, uint64_t *ret_version);
    /* Whether the server is to be stopped after this daemon: departure_expect_stop(). */
    void (*expect_stop)(void *ctx, bool expected, int64_t now_us);
    /* What a proxy needs to know of the cluster. False: it has no room for all certificate authorities. */
    bool (*proxy_map)(void *ctx, struct proxy_map *ret_map);
    /* Writes the repmgr schema again, soon. */
    void (*write_schema)(void *ctx);
    /* Whether the schema in the database is current. If not, *ret_problem is the error of the last attempt, or "". */
    bool (*schema_written)(void *ctx, const char **ret_problem);
    /* Whose schema that is: "created", "extension" or "present" (docs/reference/control.md). */
    const char *(*schema_origin)(void *ctx);
};

#endif
