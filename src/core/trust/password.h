/*
 * password.h - a change of the password of raftmgr's role. The log and the reports know it by a random number alone.
 *
 *   offered   Each data node fetches the password from another member, stores it, and checks that it could take it.
 *             Nothing is changed yet, and nothing ever is if the operator's command ends here.
 *   current   The nodes have it, so the change goes on by itself. The primary alters the role, and so does each later
 *             primary that has not seen all servers accept the password: a failover may have lost the statement.
 *
 * A server accepts the new password from the moment at which it replays that statement. So each node finds out by
 * logins which password each server wants, and keeps its password file so.
 */
#ifndef RAFTMGR_CORE_TRUST_PASSWORD_H
#define RAFTMGR_CORE_TRUST_PASSWORD_H

#include "core/types.h"

#define PASSWORD_SIZE 256
/* PostgreSQL's words, by which status knows a refused password. */
#define PASSWORD_FAILED "password authentication failed for user \""
/* What a member appends to them, before the options of the command and the closing quote. */
#define PASSWORD_REMEDY ". Run \"rmctl role password"

enum password_login { PASSWORD_ROLE, PASSWORD_REPLICATION, PASSWORD_LOGINS };

struct password_change {
    uint64_t id;                 /* 0: there is none */
    bool replication;            /* it is about the replication user, which is another role than that of conninfo */
    char superuser[NAME_SIZE];   /* "": the user of raftmgrd */
    char valid_until[NAME_SIZE]; /* "": an end that the role has is removed */
};

/* In the agreed state. */
struct password_state {
    struct password_change offered, current;
    struct token done_under; /* of the last primary that has altered the role for `current`; 0: none has */
};

enum password_step { PASSWORD_OFFER = 0, PASSWORD_BEGIN = 1, PASSWORD_DONE = 2 };

struct command_password {
    enum password_step step;
    struct password_change change; /* only OFFER needs more than its id */
    uint64_t former;               /* OFFER: the offer that it replaces */
    struct token token;            /* DONE: of the primary */
};

struct password_report {
    uint64_t offered, current; /* the changes whose passwords this member can hand on */
    bool checked;              /* it has found out whether it could take the offered one, */
    bool refused;              /* and it could not */
    uint32_t behind;           /* members by their index, whose servers it has not seen to accept the current one */
    char said[TEXT_SIZE];      /* why it could not, or a remark */
};

/* The places in `list`, behind the new password of each enum password_login. */
enum { PASSWORD_OFFERED = PASSWORD_LOGINS, PASSWORD_FORMER, PASSWORDS_MAX = PASSWORD_FORMER + 8 };

/* What a node tries when a server refuses the password of its file. "": the place is empty. */
struct passwords {
    char users[PASSWORD_LOGINS][NAME_SIZE];
    char list[PASSWORDS_MAX][PASSWORD_SIZE];
};

#endif
