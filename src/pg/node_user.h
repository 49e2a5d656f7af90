/*
 * node_user.h - which user a program of root becomes for a configuration file.
 *
 * That is the owner of the node's socket or directories. But whoever can change the file can name the directory of any
 * user, for example of an administrator who may use sudo. So the owner needs a further reason, and otherwise the
 * command becomes the user who can change the file.
 */
#ifndef RAFTMGR_PG_NODE_USER_H
#define RAFTMGR_PG_NODE_USER_H

#include <sys/types.h>

#include "core/settings/settings.h"

/* Where the owner is looked up. */
enum node_user_sign {
    NODE_USER_BY_SOCKET, /* and in the runtime directory; for commands that must work while the node's disks hang */
    NODE_USER_BY_STATE,  /* the socket, and then the state and the data */
    NODE_USER_BY_DATA,   /* the data first, for a file that no daemon may have used yet */
};

struct node_user_facts {
    uid_t owner;       /* of the socket or directory; 0: there is none, or it is root's */
    uid_t changer;     /* can change the file, or else what it names; 0: only root */
    bool is_confirmed; /* the owner's unit or daemon uses this very file, so the changer gains nothing new */
    bool is_chosen;    /* the changer is a person, and root has named the file or was called by that person */
    bool has_node;     /* the owner is a service's account, or has made a member file or a data directory there */
};

/* Pure. Returns 0 if the node has no other user than root. */
uid_t node_user_choose(const struct node_user_facts *facts);

/* Pure. Whether the owner was passed over, but may still check the settings, if it runs no code that they name. */
bool node_user_may_inspect(const struct node_user_facts *facts);

/* is_named: root has named this file, and the program has not only found it in the current directory. */
struct node_user_facts node_user_gather(const char *config, const struct settings *settings, enum node_user_sign sign,
                                        bool is_named);
/* Sets an error that says what to do if node_user_choose() passes the owner over, and otherwise returns 0. */
int node_user_explain(const struct node_user_facts *facts, const char *config, struct err *err);

/* Returns the user whom systemd gives this unit, or 0 if that is root or not known. */
uid_t node_user_of_unit(const char *unit);

#endif
