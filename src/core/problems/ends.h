/*
 * ends.h - what ends by itself, and when status begins to warn of it: certificates, revocation lists, passwords, and
 * the IDs of transactions and multixacts.
 */
#ifndef RAFTMGR_CORE_PROBLEMS_ENDS_H
#define RAFTMGR_CORE_PROBLEMS_ENDS_H

#include "core/problems/problems.h"

#define ENDS_NAME_SIZE 112

enum end_kind {
    END_SERVER_CERTIFICATE, /* with its chain */
    END_SERVER_AUTHORITY,
    END_SERVER_LIST,
    END_CLIENT_CERTIFICATE, /* of raftmgr's connections to PostgreSQL */
    END_CLIENT_AUTHORITY,
    END_CLIENT_LIST,
    END_MEMBER_CERTIFICATE, /* of the connections between the members */
    END_MEMBER_AUTHORITY,
    END_MEMBER_LIST,
    END_HTTP_CERTIFICATE, /* with its chain */
    END_PASSWORD,
    END_REPLICATION_PASSWORD,
    END_KINDS
};

/* Times are in seconds since 1970. */
struct end {
    int64_t begins_s;          /* 0: not known */
    int64_t ends_s;            /* 0: there is no such thing, or it has no end */
    bool renewed;              /* the file has a later one, which the server has not loaded */
    char name[ENDS_NAME_SIZE]; /* of the file or the role */
};

enum id_kind { ID_TRANSACTION, ID_MULTIXACT, ID_MEMBER, ID_KINDS };

struct id_use {
    bool known;
    int64_t used;      /* since the oldest one that is not frozen */
    int64_t vacuum_at; /* autovacuum begins to freeze at this age */
    char database[NAME_SIZE];
    bool closed; /* it allows no connections, so vacuumdb leaves it out */
};

/* What has the oldest transaction or snapshot. */
struct id_holder {
    enum { HELD_BY_NONE, HELD_BY_SESSION, HELD_BY_PREPARED, HELD_BY_SLOT } kind;
    int64_t age;   /* in transactions */
    int64_t age_s; /* 0: not known */
    char name[ENDS_NAME_SIZE];
};

struct ends {
    int64_t now_s;
    struct end list[END_KINDS];
    struct id_use ids[ID_KINDS];
    struct id_holder holder;
};

/* For metrics: "server_certificate", "transaction". */
const char *end_label(enum end_kind kind);
const char *id_label(enum id_kind kind);

/* Of a long path, the end is kept. */
void end_note(struct end *end, const char *path, int64_t begins_s, int64_t ends_s);
bool end_is_near(const struct end *end, int64_t now_s);
/* So many more can be used before PostgreSQL refuses to write. */
int64_t ids_left(enum id_kind kind, const struct id_use *use);
bool ids_are_short(enum id_kind kind, const struct id_use *use);

/* Roles and IDs are the same on all nodes, so only the primary names them. */
void ends_list_problems(const struct ends *ends, bool primary, struct problems *problems);

#endif
