/*
 * secret.h - the cluster's secret: a small file with mode 0600 whose text every node of the cluster shares.
 *
 * The content is 32 random bytes in hexadecimal and a newline; an operator may also write another text, if it is long
 * enough. Blanks around it do not count. The text itself is never a key: net/tls.c derives the key from it.
 */
#ifndef RAFTMGR_SECRET_H
#define RAFTMGR_SECRET_H

#include <sys/types.h>

#include "base/err.h"

#define SECRET_TEXT_MIN 32  /* characters: 128 bits where they are hexadecimal */
#define SECRET_TEXT_MAX 512 /* with the terminator */

/* Makes a new secret at path, durably, with mode 0600. Never overwrites: ERR_REFUSED when something is there. */
int secret_create(const char *path, struct err *err);

/* Reads the secret's text into ret_text (size SECRET_TEXT_MAX). ERR_CONFIG when the file is not a regular file, is
 * open to group or others, belongs to another user than us or root, or is too short, too long or not printable text. */
int secret_read(const char *path, char *ret_text, struct err *err);

/* Reads a password in the same way. It may be short, but not empty, and its file may have the mode of a private key. */
int secret_read_password(const char *path, char *ret_text, struct err *err);

/* The text repeats itself, counts up or has few kinds of characters, so that it could be guessed. Whoever records one
 * handshake can try guesses without asking a member. False proves nothing. */
bool secret_is_weak(const char *text);

/* Checks the file of a TLS private key in the same way. But if root owns it, its group may read it, as with
 * PostgreSQL (ssl-cert). ERR_CONFIG, or ERR_SYSTEM when it cannot be opened. */
int secret_check_key(const char *path, struct err *err);

/* ERR_CONFIG, with the command that helps, if permissions keep this process from reading the file. what: its name in
 * the message. Any other fault, such as a missing file, is left to the caller's own attempt. */
int secret_check_access(const char *what, const char *path, struct err *err);

/* Overwrites the text. The compiler cannot remove this step. */
void secret_wipe(char *text, size_t size);

#endif
