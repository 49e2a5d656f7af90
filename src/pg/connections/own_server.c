/* own_server.c - see own_server.h. */
#include "pg/connections/own_server.h"

#include <errno.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/proc.h"
#include "base/text.h"
#include "guard/process.h"

#define STATUS_BYTES_MAX 4096
#define TICK_US INT64_C(10000)      /* /proc rounds the start of a process down */
#define FORK_US INT64_C(500000)     /* from the start of a process until it notes the time */
#define STARTUP_US INT64_C(5000000) /* the same for the postmaster, which first makes its shared memory */

enum { COLUMN_BACKEND, COLUMN_SERVER_START, COLUMN_SESSION_START, COLUMN_NOW, COLUMNS };

/* Returns whether the postmaster lives in the PID namespace of /proc. Only then do its numbers mean the same here. */
static bool own_server_shares_numbers(pid_t postmaster)
{
    char text[STATUS_BYTES_MAX];
    struct process process;

    if (!process_look(postmaster, &process) || proc_read(postmaster, "status", text, sizeof text) <= 0)
        return false;
    return !strstr(text, "\nNSpid:") || strstr(text, text_of("\nNSpid:\t%d\n", (int)postmaster).text);
}

static enum own_verdict own_server_find_child(pid_t postmaster, pid_t backend, struct process *ret_child)
{
    if (postmaster <= 0 || backend <= 0)
        return OWN_SERVER_UNKNOWN;
    errno = 0;
    const bool lives = process_look(backend, ret_child);
    /* A lack of descriptors or memory says nothing about the process. */
    if (!lives && errno != ENOENT && errno != ESRCH && errno != EPERM && errno != EACCES)
        return OWN_SERVER_UNKNOWN;
    if (lives && ret_child->parent == postmaster)
        return OWN_SERVER_YES;
    return own_server_shares_numbers(postmaster) ? OWN_SERVER_NO : OWN_SERVER_UNKNOWN;
}

static bool own_server_is_young(const struct own_trial *trial, const struct process *child)
{
    return process_started_us(child) + TICK_US >= trial->opened_us;
}

static int64_t own_server_read_us(const PGresult *rows, int column)
{
    return (int64_t)(strtod(PQgetvalue(rows, 0, column), NULL) * 1e6);
}

/*
 * Returns whether a child that is older than the connection can be this session, as one that a pooler has kept. Its
 * age must fit. If the host's clock was set since, the time from the server's start to the session's still does.
 */
static bool own_server_has_age(const struct own_trial *trial, pid_t postmaster, const struct process *child,
                               const PGresult *rows)
{
    const int64_t now_us = clock_boot_us();
    const int64_t begun_us = own_server_read_us(rows, COLUMN_SESSION_START);
    const int64_t age_us = own_server_read_us(rows, COLUMN_NOW) - begun_us;
    const int64_t started_us = process_started_us(child);
    struct process parent;

    if (PQgetisnull(rows, 0, COLUMN_SESSION_START) || !process_look(postmaster, &parent) ||
        (started_us >= trial->opened_us - age_us - FORK_US && started_us <= now_us - age_us + TICK_US))
        return true;
    if (age_us >= 0 && age_us <= now_us - trial->opened_us)
        return false; /* the session was made for this connection */
    const int64_t later_us = begun_us - own_server_read_us(rows, COLUMN_SERVER_START);
    return llabs(started_us - process_started_us(&parent) - later_us) <= STARTUP_US;
}

enum own_verdict own_server_judge_login(struct own_server *own, const struct own_trial *trial, pid_t backend)
{
    struct process child;

    if (own->misled)
        return OWN_SERVER_ASK;
    if (*own->postmaster <= 0)
        return OWN_SERVER_UNKNOWN;
    const bool is_child = own_server_find_child(*own->postmaster, backend, &child) == OWN_SERVER_YES;
    return is_child && own_server_is_young(trial, &child) ? OWN_SERVER_YES : OWN_SERVER_ASK;
}

/*
 * Returns whether this process was missing after an earlier answer too. One miss proves nothing, because the process
 * may have ended just after its answer. But a process that answers again was alive when it was not found.
 */
static bool own_server_was_missed(const struct own_trial *trial, pid_t postmaster, pid_t backend)
{
    for (size_t i = 0; i < trial->count; i++)
        if (trial->missed[i].backend == backend && trial->missed[i].postmaster == postmaster)
            return true;
    return false;
}

enum own_verdict own_server_judge_answer(struct own_server *own, struct own_trial *trial, const PGresult *rows)
{
    struct process child;

    if (!rows || PQntuples(rows) != 1 || PQnfields(rows) != COLUMNS)
        return OWN_SERVER_UNKNOWN;
    const pid_t postmaster = *own->postmaster;
    const pid_t backend = (pid_t)strtol(PQgetvalue(rows, 0, COLUMN_BACKEND), NULL, 10);
    const char *started = PQgetvalue(rows, 0, COLUMN_SERVER_START);

    /* The other server is recognized by its start time, because one of its numbers will some day equal a local one. */
    if (own->other_started[0] && strcmp(own->other_started, started) == 0) {
        own->misled = true;
        return OWN_SERVER_NO;
    }
    enum own_verdict found = own_server_find_child(postmaster, backend, &child);
    if (found == OWN_SERVER_YES && !own_server_is_young(trial, &child) &&
        !own_server_has_age(trial, postmaster, &child, rows))
        found = OWN_SERVER_NO;
    if (found == OWN_SERVER_YES)
        own->misled = false;
    if (found != OWN_SERVER_NO)
        return found;
    if (own_server_was_missed(trial, postmaster, backend)) {
        (void)text_copy(own->other_started, sizeof own->other_started, started);
        own->misled = true;
        return OWN_SERVER_NO;
    }
    trial->missed[trial->count].backend = backend;
    trial->missed[trial->count].postmaster = postmaster;
    return ++trial->count < OWN_SERVER_QUERIES_MAX ? OWN_SERVER_ASK : OWN_SERVER_UNKNOWN;
}
