/*
 * invitation.h - what a new host has to know of a cluster, as one line of text that an operator carries over.
 *
 * It contains the cluster's secret and the password of raftmgr's role. Every reader of it can join the cluster.
 */
#ifndef RAFTMGR_CLI_INVITATION_H
#define RAFTMGR_CLI_INVITATION_H

#include "base/secret.h"
#include "core/types.h"

#define PASSFILE_SIZE 8192 /* of the lines for raftmgr's roles */
#define PASSFILE_BYTES_MAX (1024u << 10)
#define INVITED_COMMAND_SIZE (ADDRESS_SIZE + 64)

struct invitation {
    char join[ADDRESS_SIZE]; /* host:port of a member */
    char host[ADDRESS_SIZE]; /* of its PostgreSQL; empty: it is a witness */
    char port[16];           /* empty: the default */
    char user[NAME_SIZE];    /* raftmgr's role and database: letters, digits, "_" and "-" */
    char dbname[NAME_SIZE];
    char secret[SECRET_TEXT_MAX];
    char passfile[PASSFILE_SIZE]; /* the text of the password file; empty: the cluster uses another one */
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

/* Removes the passwords of all other roles from the text of a password file. Lines for "*" stay. */
void invitation_keep_roles(char *passfile, const char *role, const char *replication_role);

#endif
