/*
 * invitation.h - what a new host has to know of a cluster, as one line of text that an operator carries over.
 *
 * Every reader of it can join the cluster. One with an end has a secret of its own, which the log knows, and no
 * password. One without an end contains the cluster's secret and the password of raftmgr's role.
 */
#ifndef RAFTMGR_CLI_INVITATION_H
#define RAFTMGR_CLI_INVITATION_H

#include "base/secret.h"
#include "cli/command.h"
#include "pg/connections/passwords.h"

#define INVITED_COMMAND_SIZE (ADDRESS_SIZE + 64)
#define INVITED_PORT_FILE "inviter-port" /* in the state directory: the port for the first clone */

struct invitation {
    char join[ADDRESS_SIZE]; /* host:port of a member */
    char host[ADDRESS_SIZE]; /* of its PostgreSQL; empty: it is a witness */
    char port[16];           /* empty: the default */
    char user[NAME_SIZE];    /* raftmgr's role and database: letters, digits, "_" and "-" */
    char dbname[NAME_SIZE];
    char secret[SECRET_TEXT_MAX];
    char passfile[PASSFILE_SIZE]; /* the text of the password file; empty: the cluster uses another one */
    bool replaces;                /* after invitation_redeem(): the node takes the place of a member */
};

/* Reads an invitation from standard input; on a terminal, asks for it first. ERR_USAGE. */
int invitation_ask(struct invitation *ret, struct err *err);

/* Reads one as people paste it: after empty lines, broken into several lines, or with typographic quotes. It ends at
 * an empty line at the latest. ERR_USAGE. */
int invitation_receive(FILE *in, struct invitation *ret, struct err *err);

/* Reads the line that "rmctl member invite" has printed. ERR_USAGE. */
int invitation_read(const char *line, struct invitation *ret, struct err *err);

/* The command that copies the data of the member that invited. Size INVITED_COMMAND_SIZE. */
const char *invitation_clone_command(const struct invitation *invitation, char *ret);

/* The password of the first line of a password file that begins with `start`, as libpq reads it. False: none. */
bool invitation_find_password(const char *passfile, const char *start, char *ret, size_t size);

/* This secret is that of an invitation with an end. */
bool invitation_ends(const char *secret);

/* Removes a secret_file that has such an invitation, used or not. True: the file is there, and has something else. */
bool invitation_leaves_secret(const char *path, bool dry_run);

/* Prints the line. expires: for people; NULL: it has no end. */
int invitation_print(const struct invitation *invitation, const char *expires, struct err *err);

/*
 * redeem.c: asks the member that has invited whether an invitation with an end is valid for this node, and fetches the
 * password if it is wanted. Does nothing for other invitations.
 */
int invitation_redeem(struct invitation *invitation, int32_t node_id, const char *node_name, bool wants_password,
                      struct err *err);

/* invite.c: "register --join". Reads an invitation, and makes it this node's secret, with which its daemon asks. */
int invitation_install(struct cli *cli, char ret_inviter[ADDRESS_SIZE], struct err *err);

#endif
