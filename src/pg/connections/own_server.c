/* own_server.c - see own_server.h. */
#include "pg/connections/own_server.h"

#include <errno.h>
#include <stdlib.h>

#include "base/proc.h"
#include "base/text.h"
#include "guard/process.h"

#define STATUS_BYTES_MAX 4096

/* Returns whether the postmaster lives in the PID namespace of /proc. Only then do its numbers mean the same here. */
static bool own_server_shares_numbers(pid_t postmaster)
{
    char text[STATUS_BYTES_MAX];
    struct process process;

    if (!process_look(postmaster, &process) || proc_read(postmaster, "status", text, sizeof text) <= 0)
        return false;
    return !strstr(text, "\nNSpid:") || strstr(text, text_of("\nNSpid:\t%d\n", (int)postmaster).text);
}

static enum own_verdict own_server_find_child(pid_t postmaster, pid_t backend)
{
    struct process process;

    if (postmaster <= 0 || backend <= 0)
        return OWN_SERVER_UNKNOWN;
    errno = 0;
    const bool lives = process_look(backend, &process);
    /* A lack of descriptors or memory says nothing about the process. */
    if (!lives && errno != ENOENT && errno != ESRCH && errno != EPERM && errno != EACCES)
        return OWN_SERVER_UNKNOWN;
    if (lives && process.parent == postmaster)
        return OWN_SERVER_YES;
    return own_server_shares_numbers(postmaster) ? OWN_SERVER_NO : OWN_SERVER_UNKNOWN;
}

enum own_verdict own_server_judge_login(struct own_server *own, pid_t backend)
{
    if (own->misled)
        return OWN_SERVER_ASK;
    if (*own->postmaster <= 0)
        return OWN_SERVER_UNKNOWN;
    return own_server_find_child(*own->postmaster, backend) == OWN_SERVER_YES ? OWN_SERVER_YES : OWN_SERVER_ASK;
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
    if (!rows || PQntuples(rows) != 1 || PQnfields(rows) != 2)
        return OWN_SERVER_UNKNOWN;
    const pid_t postmaster = *own->postmaster;
    const pid_t backend = (pid_t)strtol(PQgetvalue(rows, 0, 0), NULL, 10);
    const char *started = PQgetvalue(rows, 0, 1);

    /* The other server is recognized by its start time, because one of its numbers will some day equal a local one. */
    if (own->other_started[0] && strcmp(own->other_started, started) == 0) {
        own->misled = true;
        return OWN_SERVER_NO;
    }
    const enum own_verdict found = own_server_find_child(postmaster, backend);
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
