/* reach_status.h - whether a new connection reaches a server, and how its login ends. */
#ifndef RAFTMGR_CORE_SERVER_REACH_STATUS_H
#define RAFTMGR_CORE_SERVER_REACH_STATUS_H

/* Does the server listen at the address of `conninfo`? A firewall, a refused login or a name service is not asked. */
enum listening {
    LISTENING_UNKNOWN = 0,
    LISTENING_YES,
    LISTENING_NOT,        /* this host has the address, and nothing answers there */
    LISTENING_NO_ADDRESS, /* this host does not have the address, and nothing answers there */
    LISTENING_NO_LINK,    /* the card that has the address has no link */
    LISTENING_BLOCKED, /* it listens, but neither its own host nor a standby gets through. Only the core finds this */
};

/* How a new login of raftmgrd ends, by what that means for clients. */
enum login {
    LOGIN_WORKS = 0,
    LOGIN_OWN,       /* it fails for a reason that concerns raftmgr alone, such as its password */
    LOGIN_UNREACHED, /* the server was not reached, which may concern this host's own connections alone */
    LOGIN_NO_RULE,   /* pg_hba.conf does not admit raftmgr */
    LOGIN_FULL,      /* all connections are taken */
    LOGIN_NO_FORK,   /* the server may start no more processes, */
    LOGIN_USED_UP,   /* or its clients have used up locks, memory or open files */
    LOGIN_HANGS,
    LOGIN_NO_FILES,  /* it hangs, because the postmaster has no file descriptor for the connection */
    LOGIN_BROKEN,    /* it fails for a fault of the server's host */
    LOGIN_NO_SHARED, /* likewise: shared memory is gone, which VACUUM, standbys and open sessions need too */
    LOGIN_LACKS,     /* likewise, and no restart would help: a file of the installation is missing */
    LOGIN_FAILS,     /* for any other reason */
};

#endif
