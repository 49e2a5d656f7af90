/*
 * protection.h - what a login to a server must demand of it, so that no other server learns the password or a row.
 *
 * A failed login never lowers the demand, because a false server can make any login fail. Only the server's own daemon
 * can, by its report. See docs/decisions/0032-logins-prove-the-server.md.
 */
#ifndef RAFTMGR_CORE_TRUST_PROTECTION_H
#define RAFTMGR_CORE_TRUST_PROTECTION_H

#include "core/types.h"

/* Reports and files have these numbers. */
enum protection {
    PROTECTION_UNKNOWN = 1,
    PROTECTION_PLAIN = 2,     /* libpq's defaults, or what conninfo says */
    PROTECTION_ENCRYPTED = 3, /* TLS */
    PROTECTION_PROVED = 4,    /* TLS, and SCRAM with channel binding: the server shows that it knows the password */
};

#define PROTECTION_TRAIT "logins"

/* What this node demands of the server of each data node, including its own. */
struct protections {
    uint32_t count;
    struct {
        int32_t node_id;
        enum protection level;
    } list[MEMBERS_MAX];
};

/* PROTECTION_UNKNOWN for a node that is not listed. */
[[nodiscard]] enum protection protections_find(const struct protections *protections, int32_t node_id);

struct member_protection {
    enum protection recorded;
    bool reports;      /* there is a current report of that member, */
    uint32_t reported; /* which has this value of PROTECTION_TRAIT; 0: it has none */
    bool is_followed;  /* a daemon has made it this server's upstream */
};

/* What to demand of another member's server from now on. */
[[nodiscard]] enum protection protection_of_member(const struct member_protection *facts);

enum protection_trial {
    PROTECTION_UNTRIED, /* also after a failure that says nothing about TLS or the password's hash */
    PROTECTION_WORKS,
    PROTECTION_HASH_UNFIT, /* the server has asked for the password in a way that cannot prove it */
    PROTECTION_FAILS,
};

struct own_protection {
    enum protection recorded;
    enum protection possible;        /* by this node's files: conninfo, `ssl` and pg_hba.conf */
    bool by_md5_rule;                /* the password's hash decides how the server asks for it */
    enum protection_trial proved;    /* a login to this node's running server with that demand */
    enum protection_trial encrypted; /* likewise */
};

/* What this node's own server offers from now on. */
[[nodiscard]] enum protection protection_of_own_server(const struct own_protection *facts);

#endif
