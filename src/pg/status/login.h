/* login.h - what a person can do when raftmgrd cannot log in to PostgreSQL. */
#ifndef RAFTMGR_PG_STATUS_LOGIN_H
#define RAFTMGR_PG_STATUS_LOGIN_H

#include <stddef.h>

/* Explains why a connection failed. Where one command helps, the text names it. Any other problem is only copied.
 * passfile: of the connection; "" if there is none. */
void login_explain(const char *problem, const char *passfile, char *text, size_t size);

/* The text for a password that is refused. user: "" for raftmgr's role, or a replication user that is another one. */
void login_explain_password(const char *role, const char *user, const char *passfile, char *text, size_t size);

#endif
