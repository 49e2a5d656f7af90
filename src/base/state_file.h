/*
 * state_file.h - the small text files in which raftmgr remembers something, and which other releases read too.
 *
 * A file consists of lines. A line that begins with a name ("raft_id 2") is a field. Other lines, such as numbers and
 * paths, are the file's list. The last line is "# version 1": it comes last because some releases read only the first
 * line, and a file without it has version 1 as well.
 *
 * A later release may add fields: a save keeps those that it does not know. The version rises only if an older program
 * would misread the file. That program then neither reads nor replaces it.
 *
 * A file in which one wrong digit would do harm has a line "# crc32c NUMBER", the checksum of all that precedes it. It
 * is no field, so an earlier release drops it when it saves the file.
 *
 * A name has lower-case letters, digits and underscores, begins with a letter, and is no hexadecimal number.
 */
#ifndef RAFTMGR_STATE_FILE_H
#define RAFTMGR_STATE_FILE_H

#include "base/buf.h"
#include "base/err.h"

#define STATE_FILE_VERSION 1
#define STATE_FILE_VERSION_LINE "# version 1\n"

/* Reads the file as a text that ends with a zero. The caller releases *ret_text, also when this fails. ERR_NOT_FOUND;
 * ERR_STALE: the file is too new, and the message says what to do; ERR_CORRUPT: its checksum is wrong;
 * ERR_TOO_BIG, ERR_SYSTEM. */
int state_file_read(const char *path, struct buf *ret_text, struct err *err);

/* ERR_STALE as above if the file is too new. 0 otherwise, also if it is missing or cannot be read. */
int state_file_check(const char *path, struct err *err);

/*
 * Replaces the file durably by these complete lines, and by those of its fields that the lines do not name. dropped:
 * names that the caller knows and does not write this time, separated by blanks; may be NULL. ERR_STALE as above;
 * otherwise as file_replace().
 */
int state_file_write(const char *path, const char *lines, const char *dropped, struct err *err);
/* The same with a checksum. Each later save of the file renews it. */
int state_file_write_checked(const char *path, const char *lines, struct err *err);

/* Reads the hexadecimal number of a field. False: there is no such field, or its line is not complete. */
bool state_file_number(const struct buf *text, const char *name, uint64_t *ret_number);
/* Reads the rest of a field's line. False as above, or if it does not fit. */
bool state_file_text(const struct buf *text, const char *name, char *ret, size_t size);

#endif
