/*
 * server_tls.h - turns TLS on for a server that has it off. It blocks.
 *
 * The settings and the key are in the state directory, and raftmgr's settings file includes the former if they exist.
 * So each host has a key of its own, raftmgr's role cannot read it, and a copy of the data starts on any other host.
 * Rules and settings that have come to rely on this TLS get a mark in the data directory, which each copy inherits.
 */
#ifndef RAFTMGR_PG_SERVER_TLS_H
#define RAFTMGR_PG_SERVER_TLS_H

#include "pg/files/config.h"

struct server_tls {
    bool is_on;               /* by the files */
    bool has_changed;         /* the server must load its settings again */
    char obstacle[TEXT_SIZE]; /* why it is off, with the remedy; "": the operator has chosen that */
};

struct server_tls_facts {
    bool rules_differ; /* hba_depends_on_tls() */
    bool is_wanted;    /* conninfo does not decline it */
    bool runs;         /* the server does, so no clone or rewind works in its directory */
};

[[nodiscard]] struct server_tls server_tls_keep(const struct pg_config *config, const char *bindir,
                                                struct server_tls_facts facts);

#endif
