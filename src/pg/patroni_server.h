/*
 * patroni_server.h - the SQL of the move from Patroni. These calls block.
 *
 * Those with a conninfo use raftmgr's role, and return ERR_NOT_FOUND if no server responds, ERR_DB_CONN or
 * ERR_DB_QUERY. Lists of names are JSON texts.
 */
#ifndef RAFTMGR_PG_PATRONI_SERVER_H
#define RAFTMGR_PG_PATRONI_SERVER_H

#include "base/err.h"

/* Returns the settings, slots and standbys of the server in libpq's environment as JSON, for free(), or NULL. */
char *patroni_server_describe(const char *superuser, struct err *err);

/* *ret stays as it is after an error. */
int patroni_server_is_standby(const char *conninfo, const char *passfile, bool *ret, struct err *err);

/* Whether a standby is seen to wait for its primary, which it stops doing at a promotion. *ret stays after an error. */
int patroni_server_awaits_primary(const char *conninfo, const char *passfile, bool *ret, struct err *err);

/* Drops these physical slots, and on a standby the unused logical slots of `copies`. A slot in use is an error. */
int patroni_server_drop_slots(const char *conninfo, const char *passfile, const char *names, const char *copies,
                              struct err *err);
int patroni_server_make_slots(const char *conninfo, const char *passfile, const char *names, struct err *err);
/* Returns an object with the rows of pg_replication_slots as "slots", for free(), or NULL. */
char *patroni_server_list_slots(const char *conninfo, const char *passfile, struct err *err);

/* TRIED_NOT_KNOWN: no server accepts connections there, or it asks for a password that Patroni must find elsewhere. */
enum tried_login { TRIED_NOT_KNOWN, TRIED_ADMITTED, TRIED_NO_RULE, TRIED_REFUSED };
/* Connects by libpq's keywords. err has the reason for any other answer than TRIED_ADMITTED. */
enum tried_login patroni_server_try_login(const char *const *keys, const char *const *values, struct err *err);

#endif
