/* passfile.h - the text of a password file: reads it as libpq does, and gives the lines of a role another password. */
#ifndef RAFTMGR_PG_CONNECTIONS_PASSFILE_H
#define RAFTMGR_PG_CONNECTIONS_PASSFILE_H

#include "base/buf.h"
#include "core/password.h"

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

#endif
