/* passfile.h - the text of a password file: reads it as libpq does, and gives the lines of a role another password. */
#ifndef RAFTMGR_PG_CONNECTIONS_PASSFILE_H
#define RAFTMGR_PG_CONNECTIONS_PASSFILE_H

#include "base/buf.h"
#include "core/trust/password.h"

#define PASSFILE_POOLER_DATABASE "pgbouncer"
#define PASSFILE_REPLICATION_DATABASE "replication"

struct passfile_login {
    char host[ADDRESS_SIZE];
    char port[16];
    char database[NAME_SIZE];
    char user[NAME_SIZE];
    char password[PASSWORD_SIZE]; /* "": it is not known */
};

struct passfile_change {
    const char *users[PASSWORD_LOGINS];
    const char *passwords[PASSWORD_LOGINS]; /* "": the lines of that user stay */
    const char *addresses;                  /* the setting virtual_address */
    /* The logins at the cluster's servers, and behind them those at its poolers. Each must find its own password. */
    const struct passfile_login *logins;
    size_t count;
    /*
     * NULL: the file belongs to this cluster alone. Otherwise other servers may depend on its lines with "*" as host or
     * port, so those stay. The cluster's servers get lines of their own, below a comment with this name, which tells
     * them from the lines of another cluster on this host.
     */
    const char *owner;
    bool changes_wildcards; /* the lines with "*" get the new password even if there is an owner */
    const char *local_port; /* of this host's server */
};

/* The password that libpq would take for this login; "": none. */
void passfile_find(const char *text, const struct passfile_login *login, char ret_password[PASSWORD_SIZE]);

/* The user has a line for each host or each port, so its password may be that of other servers too. */
bool passfile_has_wildcard(const char *text, const char *user);

/*
 * Appends the new text and a zero. The lines of these users for the cluster's servers get the new password, and all
 * other lines stay. A login that needs another password gets a marked line at the top, until the next call.
 */
void passfile_rewrite(const char *text, const struct passfile_change *change, struct buf *ret);

/*
 * Appends the text and a zero. If the owner has lines in it, each server that still depends on a line with "*" gets one
 * too, with the same password. That serves a node that has joined or moved since the password was changed.
 */
void passfile_extend(const char *text, const struct passfile_change *change, struct buf *ret);

/* Appends the text and a zero, below a line with "*" for each password that the owner's lines have. For a new node. */
void passfile_generalize(const char *text, const struct passfile_change *change, struct buf *ret);

#endif
