/*
 * catalog.h - translates messages of PostgreSQL back into English, by the message catalogs that came with the server.
 *
 * gettext() only works in the other direction, and only for locales that are installed. So this reads the .mo files,
 * whose layout is in the gettext manual, "The Format of GNU MO Files".
 */
#ifndef RAFTMGR_CLI_REPORT_CATALOG_H
#define RAFTMGR_CLI_REPORT_CATALOG_H

#include "base/buf.h"

struct catalog {
    struct buf pairs; /* a translated format and the English one, each with its terminator; and so on */
};

/* Takes the messages that wanted() accepts from all files that match the pattern. Files with errors are skipped. */
void catalog_load(struct catalog *catalog, const char *pattern, bool (*wanted)(const char *english));
/* The same for the content of one file. */
void catalog_add(struct catalog *catalog, const uint8_t *bytes, size_t length, bool (*wanted)(const char *english));
void catalog_release(struct catalog *catalog);

/* Appends the English message, with the same arguments, and a terminator. False: no format fits the message. */
bool catalog_find_english(const struct catalog *catalog, const char *message, struct buf *ret);

#endif
