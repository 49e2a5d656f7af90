/*
 * ini_tidy.h - turns a configuration file, as people type, paste and save it, into the plain syntax of ini.h. Pure.
 *
 * What has one clear meaning is rewritten: any line ends, no-break spaces between words, a value in double or
 * typographic quotes, INCLUDE in capitals. What could be misread is an error. Each line keeps its number.
 */
#ifndef RAFTMGR_INI_TIDY_H
#define RAFTMGR_INI_TIDY_H

#include "base/buf.h"
#include "base/err.h"

/* The result is at most 2 * length + 2 bytes long. ERR_CONFIG names file, line and character. */
int ini_tidy(const char *text, size_t length, const char *file, struct buf *ret, struct err *err);

#endif
