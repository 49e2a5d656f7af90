/* passwords.h - the passwords that a new node with data needs: those of raftmgr's roles, from this node's passfile. */
#ifndef RAFTMGR_PG_CONNECTIONS_PASSWORDS_H
#define RAFTMGR_PG_CONNECTIONS_PASSWORDS_H

#include "core/settings/settings.h"

#define PASSFILE_SIZE 8192 /* of the lines for raftmgr's roles */
#define PASSFILE_BYTES_MAX (1024U << 10)

/* The lines of the password file for raftmgr's roles; "": the setting passfile is not set. */
int passwords_read(const struct settings *settings, char ret_lines[PASSFILE_SIZE], struct err *err);

/* Removes the passwords of all other roles from the text of a password file. Lines for "*" stay. */
void passwords_keep_roles(char *passfile, const char *role, const char *replication_role);

#endif
