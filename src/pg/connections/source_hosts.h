/*
 * source_hosts.h - asks all hosts of a source at the same time, and picks the best. It blocks: never for the daemon.
 *
 * A WAL receiver ignores connect_timeout, so one silent host would block a list of hosts. It therefore gets one host.
 */
#ifndef RAFTMGR_PG_CONNECTIONS_SOURCE_HOSTS_H
#define RAFTMGR_PG_CONNECTIONS_SOURCE_HOSTS_H

#include "core/wal/source.h"
#include "pg/connections/client.h"

#define SOURCE_HOSTS_MAX 16

struct source_host {
    PGconn *connection;
    struct source_look look; /* what one query shows: nothing about its history or its WAL files */
    uint64_t segment_bytes;
    int64_t clock_ms; /* its wall clock */
    PGresult *answer; /* has the next two texts, which may be of any length */
    const char *synchronous_names;
    const char *idle_slots; /* unused slots of standby clusters that hold back VACUUM, separated by blanks */
    short awaited;          /* the event for poll(); 0: it has answered or failed */
    bool retried;
    bool asked;
    bool walsender; /* the session is that of a WAL sender, which takes only simple queries */
};

struct source_hosts {
    bool simple; /* the caller sends only simple queries, so a full server can be asked through a WAL sender */
    const char *passfile;
    size_t count;
    struct source_host list[SOURCE_HOSTS_MAX];
};

/* Splits a connection string by its hosts. A missing user or database is that of `own`. ERR_CONFIG. */
int source_hosts_split(struct source_hosts *hosts, const char *conninfo, const char *own, struct err *err);

/* Returns the primary with the highest timeline, else a standby, else a host that has failed. `preferred` wins a tie.
 */
struct source_host *source_hosts_ask(struct source_hosts *hosts, const char *passfile, const char *preferred,
                                     uint64_t system_identifier);

/* Opens one more connection, for physical replication unless `user` is NULL. The result may be a failed one. */
PGconn *source_connect(const char *conninfo, const char *passfile, const char *user);
/* The same for simple queries. A server that has no place for a session is asked through a WAL sender. */
PGconn *source_connect_even_if_full(const char *conninfo, const char *passfile);

/* Notes the error of this connection as the host's answer. */
void source_host_fail(struct source_host *host, enum source_answer answer, const PGconn *connection);

void source_hosts_release(struct source_hosts *hosts);

#endif
