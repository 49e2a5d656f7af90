/*
 * action.h - how actions on PostgreSQL are written: as tables of named steps, which the engine (action.c) walks.
 *
 * A step does its part and returns 0: the next step follows. Where it has to wait, it begins something that calls back
 * (a timer, a query, a program) and returns STEP_WAITS; the callback returns the same way for the same step. A negative
 * value ends the action with the error in *err. The engine keeps the action's deadline, names each step as it begins,
 * and cleans up, however the action ends. So a file of an action reads from top to bottom: its steps, then its table.
 *
 * What an action remembers between its steps is its state, zeroed when it begins.
 */
#ifndef RAFTMGR_PG_ACTIONS_ACTION_H
#define RAFTMGR_PG_ACTIONS_ACTION_H

#include "pg/connections/stale_programs.h"
#include "pg/status/probe.h"

#define STEP_WAITS 1

struct action;

typedef int (*step_fn)(struct action *action, struct err *err);
typedef int (*answer_fn)(struct action *action, const struct conn_answer *answer, struct err *err);
typedef int (*program_fn)(struct action *action, const struct child_end *end, struct err *err);

struct step {
    const char *name; /* in the log, and in the error "time is up while <name>" */
    step_fn run;
    bool (*applies)(const struct action *action); /* false: the step is skipped */
};
#define ALWAYS NULL /* for applies */

struct procedure {
    const struct step *steps;
    size_t step_count;
    size_t state_size;            /* 0: no state */
    void (*release)(void *state); /* frees what the state holds; may be NULL */
};

/* What raftmgr-worker has said in its present run (in_worker.c). */
struct worker_news {
    bool has_spoken;
    bool has_ended;
    struct err end;
};

struct action {
    /* Set by the caller before action_open(). */
    struct probe *probe;
    void (*began_step)(void *ctx, enum act_kind kind, const char *name); /* may be NULL */
    void (*ended)(void *ctx, const struct pg_result *result);
    void *ctx;
    char mark[PROGRAM_MARK_SIZE]; /* in the environment of the programs (stale_programs.h) */

    const struct pg_config *config; /* the probe's */
    struct server *server;          /* the server that was started last, by this process; see server.h */

    bool running;
    struct pg_action what; /* kind ACT_NONE: a side task */
    struct pg_result result;
    const struct procedure *procedure;
    size_t step;               /* the next step; the running step is the one before it */
    char step_name[TEXT_SIZE]; /* of the running step, or of the worker's */
    void *state;
    int64_t counts_from_us; /* the time limit counts from here: the beginning, or the last sign of progress */
    int64_t ends_us;        /* when the time is up */
    int64_t calm_us;        /* what.timeout_us before a crowd has lengthened it */
    int64_t step_begun_us;
    int64_t begun_us;
    struct copy_progress progress; /* of this step of a rewind or clone: only its numbers, and what it waits for */
    struct worker_news worker;
    uv_timer_t deadline;
    uv_timer_t timer;
    step_fn on_timer;
    struct conn *conn;
    answer_fn on_answer;
    struct read_ahead *files; /* outlasts an action that has waited for it in vain */
    struct child *child;
    program_fn on_end;
    char waits[TEXT_SIZE];     /* what the step waits for; the error at the deadline names it */
    unsigned tries;            /* attempts of the running step; 0 when a step begins */
    unsigned loads;            /* attempts that found the settings not loaded yet; 0 when a step begins */
    struct lsn replayed;       /* how far recovery had come at the last look */
    int64_t run_limit_us;      /* the next program is ended after so long; 0: by the action's deadline */
    bool standby_signal_owed;  /* standby.signal must be there when the action ends */
    bool changed;              /* a rewind or clone has begun to change the data directory */
    bool crashed;              /* a rewind has found that the server was not shut down */
    uint64_t settings_written; /* the number of the settings file that this action wrote */
};

void action_open(struct action *action);
/* Stops a running action without calling ended(), and closes the timers. */
void action_close(struct action *action);

/* Begins an action; the value is copied. ended() is called once, never from within this call. One action at a time. */
void action_begin(struct action *action, const struct pg_action *what, const struct procedure *procedure);
/* Ends the running action soon, with -ERR_CANCELED. */
void action_cancel(struct action *action);

/*
 * A side task runs beside the actions, in a struct action of its own. It changes nothing, so the probe does not learn
 * of it. Returns its state, which the caller fills: the first step runs later. ended() is called as for an action.
 */
void *action_begin_aside(struct action *action, const struct procedure *procedure, int64_t timeout_us);
/* Ends a side task at once, without calling ended(). Does nothing if none runs. */
void action_drop(struct action *action);

/* --- for steps: each of these returns STEP_WAITS --- */

/* Calls fn after so many milliseconds. */
int action_later(struct action *action, unsigned ms, step_fn fn);
/* The first step of a periodic side task: it waits until the files of a login, psql and the configuration answer. */
int action_read_ahead(struct action *action, struct err *err);
/* Opens a new connection for the action, and drops its former one. */
int action_connect(struct action *action, answer_fn fn);
/* An fn for that: the action ends if the connection fails. */
int action_needs_connection(struct action *action, const struct conn_answer *answer, struct err *err);
/* The two as a step. */
int action_connect_once(struct action *action, struct err *err);
/* As action_connect(), to a walsender: it takes commands of the replication protocol as well as SQL. */
int action_connect_walsender(struct action *action, answer_fn fn);
/* As action_connect(), to any server. */
int action_connect_to(struct action *action, const struct conn_target *target, answer_fn fn);
int action_query(struct action *action, const char *sql, answer_fn fn);
int action_query_within(struct action *action, const char *sql, int64_t limit_us, answer_fn fn);
/* Sends a statement that may take until the action's deadline. */
int action_query_patiently(struct action *action, const char *sql, answer_fn fn);
/* Runs a program with LC_ALL=C until the action's deadline. env: one more "NAME=value", or NULL. */
int action_run(struct action *action, const char *const *argv, const char *env, program_fn fn);
/* Runs pg_receivewal once against the action's upstream, under the application name `name`. Unused options are NULL. */
#define RECEIVEWAL_OPTIONS 4
int action_receive_wal(struct action *action, const char *name, const char *folder, const char *const *options,
                       program_fn fn, struct err *err);
/* Runs any child. Its line() gets the action. */
int action_run_child(struct action *action, const struct child_spec *spec, program_fn fn);
/* Reads a setting of the data directory with PostgreSQL's own program, whether a server runs or not. fn gets the value
 * by action_setting(). */
int action_read_setting(struct action *action, const char *name, program_fn fn);
/* The same by another configuration file. */
int action_read_setting_of(struct action *action, const char *path, const char *name, program_fn fn);

/* The value of the setting. Empty: the setting is empty, this version does not know it, or the program failed. */
void action_setting(const struct child_end *end, char *value, size_t size);

/* --- for steps: other helpers --- */

/* A step of this name begins. */
void action_name_step(struct action *action, const char *name);
/* The action has made progress, so its time limit counts from now on. */
void action_note_progress(struct action *action);
/* Notes what the step waits for. The error at the deadline names it. */
void action_waits_for(struct action *action, const char *format, ...) PRINTF_LIKE(2, 3);
int64_t action_step_us(const struct action *action);
/* For a step that waits for recovery: its time limit counts from the last moment at which the server replayed WAL. */
void action_watch_replay(struct action *action);
/* Ends the action with ERR_TIMEOUT if this step takes longer. */
void action_limit_step(struct action *action, int64_t limit_us);
/* The path of one of PostgreSQL's programs. Size PROGRAM_PATH_SIZE. */
const char *action_program(const struct action *action, const char *name, char *path);

#endif
