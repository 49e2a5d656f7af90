/*
 * key_files.h - the files "key" and "keyring" in the state directory. The first has this node's private key together
 * with its chain, so that no crash separates them.
 */
#ifndef RAFTMGR_DAEMON_KEY_FILES_H
#define RAFTMGR_DAEMON_KEY_FILES_H

#include "core/settings/settings.h"
#include "core/trust/keyring.h"

#define CHAIN_TEXT_SIZE (2 * KEY_CHAIN_BYTES_MAX + 1)
#define KEYRING_TEXT_SIZE (2 * KEYRING_BYTES_MAX + 1)

struct own_key {
    struct key_seed seed;
    struct key_chain chain;
    int32_t node_id; /* for which it was made */
};

/* ERR_NOT_FOUND; ERR_CORRUPT, and the text says what to do. */
int key_files_read_own(const struct settings *settings, struct own_key *ret_own, struct err *err);
/* It is empty if the file is missing or damaged: the log has all of it. */
void key_files_read_ring(const struct settings *settings, struct keyring *ret_ring);
/* Both are durable before they return. */
int key_files_write_own(const struct settings *settings, const struct own_key *own, struct err *err);
int key_files_write_ring(const struct settings *settings, const struct keyring *ring, struct err *err);

/* The texts in these files, which the answer to a joining node has too. A text that is NULL or wrong reads as empty. */
const char *key_files_chain_text(const struct key_chain *chain, char ret_text[CHAIN_TEXT_SIZE]);
const char *key_files_ring_text(const struct keyring *ring, char ret_text[KEYRING_TEXT_SIZE]);
void key_files_take_chain(const char *text, struct key_chain *ret_chain);
void key_files_take_ring(const char *text, struct keyring *ret_ring);

#endif
