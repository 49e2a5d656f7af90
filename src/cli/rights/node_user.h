/*
 * node_user.h - which user a command of root becomes for a configuration file.
 *
 * That is the owner of the node's socket or directories. But whoever can change the file can name the directory of any
 * user, for example of an administrator who may use sudo. So the owner needs a further reason, and otherwise the
 * command becomes the user who can change the file.
 */
#ifndef RAFTMGR_CLI_RIGHTS_NODE_USER_H
#define RAFTMGR_CLI_RIGHTS_NODE_USER_H

#include <sys/types.h>

#include "core/settings.h"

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
    bool has_node;     /* the owner is postgres, or has made a member file or a data directory there */
};

/* Pure. Returns 0 if the node has no other user than root. */
uid_t node_user_choose(const struct node_user_facts *facts);

/* For root: finds the user for this file, and stays root. */
int node_user_find(const char *config, enum node_user_sign sign, uid_t *ret, struct err *err);

/*
 * Call these two around the reading of a configuration. The first one gives up root, unless the file is a pipe, or a
 * private copy that the node's user can neither read nor change. Then the second one does.
 */
void node_user_enter(const char *config, enum node_user_sign sign);
/* For a caller that reads in a child process. It also stays root for any file of root that the user cannot read. */
void node_user_enter_unless_closed(const char *config, enum node_user_sign sign);
void node_user_finish(const char *config, const struct settings *settings, enum node_user_sign sign);

/* Returns the user whom systemd gives this unit, or 0 if that is root or not known. */
uid_t node_user_of_unit(const char *unit);

#endif
