/*
 * request.h - an operator's request: its name, its arguments and its steps. Each file in control/requests/ has one
 * request, or a few related ones. The protocol: docs/reference/control.md.
 *
 * One function makes all steps of a request. It is called after every turn of the crank until it has answered. It waits
 * only for the agreed state and never blocks, so a slow client or a slow cluster does not delay other requests.
 */
#ifndef RAFTMGR_CONTROL_REQUEST_H
#define RAFTMGR_CONTROL_REQUEST_H

#include <jansson.h>

#include "control/arguments.h"
#include "control/control.h"

#define REQUEST_QUICK_MS 10000 /* for requests that should be answered at once */
#define REQUEST_LONG_MS 60000

struct request;

struct request_kind {
    const char *name;                 /* "cluster_event": `command` in the protocol */
    int64_t timeout_ms;               /* used if the client sends none */
    bool only_looks;                  /* it changes nothing, and is not logged */
    bool shows_problems;              /* it waits until the members' comparisons are up to date */
    bool from_memory;                 /* it needs neither a file nor PostgreSQL, so the lease thread may answer it */
    bool may_have_secrets;            /* in its arguments, which are not logged */
    bool everyone;                    /* every local user may make it */
    bool harmless;                    /* an untrusted witness takes it, like one that only looks */
    bool needs_primary;               /* a standby cluster refuses it */
    bool keeps_safety;                /* it should leave no new problem, and no weaker outlook (settle.c) */
    const struct argument *arguments; /* ends with a row without a name; NULL: it takes none */
    size_t task_size;                 /* size of the request's own struct, with the arguments; 0: it has none */
    void (*step)(struct request *request);
};

/* A request that is being worked on. */
struct request {
    const struct request_kind *kind;
    const struct control *control;
    bool everyone; /* it came from any local user, and not from the owner or root */
    void *task;    /* the request's own struct: the arguments, and zeros at first */
    bool open;     /* it is not answered yet */
    int64_t now_us;
    int64_t begun_us;
    int64_t timeout_ms;
    bool timed;            /* the client has named that limit */
    bool at_once;          /* the client does not need the members' comparisons to be up to date */
    json_t *before;        /* of settle_describe(), for its answer; NULL: it changes nothing */
    int64_t told_us;       /* when the last line was sent to the client */
    int64_t proposed_us;   /* when its command was last proposed; 0: never */
    char waits[TEXT_SIZE]; /* what it waits for */
    char helps[TEXT_SIZE]; /* the hint if the deadline passes now; "": status tells */
    /* Sends one line to the client. Takes ownership of the line. */
    void (*send)(void *client, json_t *line);
    void *client;
};

/*
 * Parses a line and begins the request that it names. Unknown members of the JSON object are ignored. ERR_USAGE says
 * what is wrong with the line. ERR_REFUSED: this user may not make the request. The function keeps `control`,
 * `everyone`, `send` and `client`, and resets all other fields.
 */
int request_begin(struct request *request, const char *line, size_t length, int64_t now_us, struct err *err);
/* Makes the next step. Ends the request at its deadline, and reports progress to a waiting client at intervals. */
void request_turn(struct request *request, int64_t now_us);
void request_release(struct request *request);

/* -- for the steps --------------------------------------------------------------------------------------------------
 */

/* Warns if pg_rewind could not repair this node after a failure, as PostgreSQL runs now. */
void request_warn_no_rewind(struct request *request);
/* Tells what has held up a stop of this node, unless that is *told_no. True: it is new, and the shutdown was not clean.
 */
bool request_tell_held_stop(struct request *request, int32_t node_id, uint64_t *told_no);
/* A failover has begun since the cluster had so many records. */
bool request_saw_failover(const struct request *request, uint64_t record_count);
/* One line of progress. level: "INFO", "NOTICE", "WARNING" or "ERROR". */
void request_tell(struct request *request, const char *level, const char *format, ...) PRINTF_LIKE(3, 4);
/* A check that has passed. rmctl prints it only for --verbose and --dry-run. */
void request_tell_passed(struct request *request, const char *text);
/* Each of these three ends the request. */
void request_answer(struct request *request, json_t *result); /* takes ownership of result */
void request_refuse(struct request *request, enum err_code code, const char *hint, const char *format, ...)
    PRINTF_LIKE(4, 5); /* hint: what to do, or NULL */
/* The same two, with the next step. The line of progress, or the hint, ends with the word "run". */
void request_tell_advice(struct request *request, const char *level, struct advice advice, const char *format, ...)
    PRINTF_LIKE(4, 5);
void request_refuse_advice(struct request *request, enum err_code code, struct advice advice, const char *hint,
                           const char *format, ...) PRINTF_LIKE(5, 6);
void request_fail(struct request *request, const struct err *err, const char *hint);

/* Sets what the request waits for. Progress lines and the error at the deadline name it. */
void request_wait(struct request *request, const char *format, ...) PRINTF_LIKE(2, 3);

/* PostgreSQL is at work, which may take long on a busy host. Unless the client has named a limit, that time is added.
 */
void request_allow_time(struct request *request);
/* The deadline has passed: the request ends after this step. */
bool request_is_late(const struct request *request);

/* What status is made from, at this step. */
struct status_facts request_facts(const struct request *request);
/* This node is a member of a cluster. It may not know the agreed state yet. */
bool request_is_of_member(const struct request *request);

/* True when this member knows the agreed state. Otherwise the request waits for it. If this node is not a member of a
 * cluster, the request is refused. */
bool request_knows_cluster(struct request *request);

/* False: this node is an untrusted witness, and the request is refused with the nodes that take it. */
bool request_is_trusted(struct request *request);
/* Whether the state, as known to this node, would accept the command. False: the request is refused with the reason. */
bool request_try(struct request *request, const struct command *command);
/* Proposes the command. Call it in each step: it proposes again at intervals. False as above. */
bool request_propose(struct request *request, struct command *command);

/* Finds a node by its name or number; NULL: there is none. Warns if the name is the number of another node. */
const struct member *request_find_node(struct request *request, const char *text);
void request_refuse_node(struct request *request, const char *text);
/* Whether this member may stream from the node with this number; the primary's becomes 0, so that the member follows
 * each new primary. False: the request is refused. */
bool request_check_upstream(struct request *request, const struct member *member, int32_t *upstream);
/* The newest report of a member, if it is current; else NULL. */
const struct report *request_report(const struct request *request, int32_t node_id);
/* {"node_id": 1, "node_name": "node1"}; the name is "" if no member has this number. */
json_t *request_node_json(const struct request *request, int32_t node_id);

/* requests/settle.c: the present state of the cluster, as the arguments of the request "settle". */
json_t *settle_describe(const struct request *request);

/* requests.c: every file in control/requests/; NULL ends the list. */
extern const struct request_kind *const control_requests[];

#endif
