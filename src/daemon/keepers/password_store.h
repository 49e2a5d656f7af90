/*
 * password_store.h - the passwords that a node holds during a change (core/trust/password.h). The same JSON is the file
 * `password` in the state directory, and what one member tells another.
 */
#ifndef RAFTMGR_DAEMON_KEEPERS_PASSWORD_STORE_H
#define RAFTMGR_DAEMON_KEEPERS_PASSWORD_STORE_H

#include "base/buf.h"
#include "base/err.h"
#include "core/trust/password.h"

#define PASSWORD_STORE_BYTES_MAX (32u << 10)

struct password_store {
    uint64_t offered, current; /* ids; 0: none */
    char offered_user[NAME_SIZE];
    struct passwords passwords; /* without a new one, this node has finished the current change */
};

bool password_store_is_open(const struct password_store *store);
/* It becomes the newest of the former ones, unless it is empty or known. */
void password_store_remember(struct password_store *store, const char *password);
/* This user has a new password from now on. Nothing happens if this node does not log in as that user. */
void password_store_want(struct password_store *store, const char *user, const char *password);

void password_store_write(const struct password_store *store, struct buf *text);
/* False: it is no such text. */
bool password_store_read(const uint8_t *bytes, size_t length, struct password_store *ret);

/* Leaves the store as it is if there is no file. */
void password_store_load(const char *state_directory, struct password_store *store);
int password_store_save(const char *state_directory, const struct password_store *store, struct err *err);

#endif
