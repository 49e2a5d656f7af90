/*
 * pg_host.h - a host with a data directory, and with PostgreSQL programs that do no more than a test needs. For tests
 * of actions. host_begin(), then host_open(), then host_close().
 */
#ifndef RAFTMGR_TEST_PG_HOST_H
#define RAFTMGR_TEST_PG_HOST_H

#include "loop_test.h"

#include <stdlib.h>

#include "fake_source.h"
#include "host_files.h"
#include "pg/adapter.h"

#define HOST_STEPS_MAX 4096
#define HOST_PATIENCE_MS 60000 /* an action syncs many files, and each sync may wait for what other programs write */

static const char host_pg_ctl[] = "#!/bin/sh\necho 'pg_ctl (PostgreSQL) 15.1'\n";
/* Answers to -C: the last argument is the setting's name. */
static const char host_postgres[] = "#!/bin/sh\n"
                                    "case \"$6\" in\n"
                                    "hba_file) echo $$ >\"$2/pid\"; exec sleep 60 ;;\n"
                                    "esac\n";
/* --target-pgdata is the first argument. When it rewinds, the mark must be there, and the log must be away. */
static const char host_rewind[] =
    "#!/bin/sh\n"
    "case \"$*\" in\n"
    "*--dry-run*) echo 'servers diverged at WAL location 0/300028 on timeline 4' >&2 ;;\n"
    "*) test -e \"$2/../state/unfinished\" && test ! -e \"$2/log\" && touch \"$2/rewound\" ;;\n"
    "esac\n";
static const char host_basebackup[] = "#!/bin/sh\necho \"${RAFTMGR_PROGRAM_OF-none}\" >\"$0.mark\"\n";
/* The addresses of the source, or its size. */
static const char host_source[] =
    "#!/bin/sh\ncase $* in *listen_addresses*) echo '5432|*' ;; *) echo 1000000 ;; esac\n";

struct host {
    char path[PATH_SIZE]; /* PATH as it was */
    unsigned ended;       /* actions */
    struct pg_result result;
    char steps[HOST_STEPS_MAX]; /* that the last action began, a line each */
    bool closed;
    pid_t source;
};

static struct host host;

static inline void host_had_step(void *ctx, enum act_kind kind, const char *name)
{
    size_t used = strlen(host.steps);

    (void)ctx;
    (void)kind;
    (void)snprintf(host.steps + used, sizeof host.steps - used, "%s\n", name);
}

static inline void host_had_end(void *ctx, const struct pg_result *result)
{
    (void)ctx;
    host.result = *result;
    host.ended++;
}

static inline void host_had_schema(void *ctx, int code, const char *text)
{
    (void)ctx;
    (void)code;
    (void)text;
}

static inline void host_was_closed(void *ctx)
{
    (void)ctx;
    host.closed = true;
}

/* Programs of the system are searched in this host's directory first. */
static inline void host_begin(const char *name)
{
    char path[2 * PATH_SIZE];

    host = (struct host){ 0 };
    (void)unit_path(host_top, sizeof host_top, name);
    CU_ASSERT_EQUAL_FATAL(mkdir(host_top, 0700), 0);
    host_make_directory("data");
    host_make_directory("state");
    host_put("pg_ctl", host_pg_ctl);
    host_put("postgres", host_postgres);
    host_put("pg_rewind", host_rewind);
    host_put("pg_basebackup", host_basebackup);
    host_put("source", host_source);
    host.source = fake_source_start(host_top);
    const char *path_now = getenv("PATH");
    CU_ASSERT_PTR_NOT_NULL_FATAL(path_now);
    (void)text_copy(host.path, sizeof host.path, path_now);
    (void)snprintf(path, sizeof path, "%s:%s", host_top, host.path);
    CU_ASSERT_EQUAL(setenv("PATH", path, 1), 0);
    loop_start();
}

static inline void host_end(void)
{
    CU_ASSERT_EQUAL(setenv("PATH", host.path, 1), 0);
    fake_source_end(host.source);
    loop_end();
}

static inline struct pg *host_open(void)
{
    const struct pg_callbacks callbacks = { .step = host_had_step,
                                            .done = host_had_end,
                                            .schema_done = host_had_schema };
    struct pg_config config = { .node_id = 1, .conninfo = "host=/nowhere user=nobody" };
    struct err err = { 0 };
    struct pg *pg = NULL;

    host_path("data", config.data_directory);
    host_path("state", config.state_directory);
    host_path("", config.runtime_directory);
    host_path("", config.bindir);
    CU_ASSERT_EQUAL_FATAL(pg_open(&pg, &loop, &config, &callbacks, &err), 0);
    return pg;
}

/* Closes the adapter, and ends what host_begin() has begun. */
static inline void host_close(struct pg *pg)
{
    pg_close(pg, host_was_closed, NULL);
    RUN_UNTIL(host.closed);
    host_end();
}

/* An action of this kind, with what each needs. */
static inline struct pg_action host_action(enum act_kind kind)
{
    struct pg_action action = { .id = 1, .kind = kind, .timeout_us = 60000000, .token = { 7 } };

    (void)snprintf(action.source_conninfo, sizeof action.source_conninfo, "host=%s port=5432 user=u dbname=d",
                   host_top);
    return action;
}

static inline void host_run(struct pg *pg, const struct pg_action *action)
{
    unsigned ended = host.ended;

    host.steps[0] = '\0';
    pg_act(pg, action);
    RUN_WITHIN(HOST_PATIENCE_MS, host.ended == ended + 1);
}

#endif
