/*
 * log_words.h - the words of the server's log that raftmgrd looks for, in every language.
 *
 * The server writes in the language of lc_messages. The translations come from the catalogs (.mo files) that PostgreSQL
 * and the C library use themselves. gettext() would need each locale to be installed, and to be that of this process.
 */
#ifndef RAFTMGR_PG_STATUS_LOG_WORDS_H
#define RAFTMGR_PG_STATUS_LOG_WORDS_H

#include "base/buf.h"

enum log_meaning {
    LOG_MEANS_END = 1,     /* the severities FATAL and PANIC, with their colon and its two blanks */
    LOG_MEANS_NO_REASON,   /* a client was turned away, or the WAL receiver was told to end */
    LOG_MEANS_PARAMETER,   /* a setting is lower than on the primary */
    LOG_MEANS_OUTER_CAUSE, /* the host lacks room, memory or rights */
    LOG_MEANS_CONFIG,      /* a configuration file is at fault, and an earlier line says why */
    LOG_MEANS_CONNINFO,    /* a connection string cannot be parsed */
    LOG_MEANS_LOGIN,       /* a login is refused */
    LOG_MEANS_READY,       /* a server has begun to accept connections */
    LOG_MEANS_SIGNAL,      /* a signal has ended a process of the server, and its number follows */
    LOG_MEANS_STATEMENT,   /* the statement of that process follows */
    /* The data has more than a setting allows: */
    LOG_MEANS_PREPARED,
    LOG_MEANS_LOCKS,
    LOG_MEANS_SLOTS,
    LOG_MEANS_ORIGINS,
    LOG_MEANS_WAL_LEVEL,
};

struct log_words {
    struct buf list; /* of a meaning's byte, a text and a zero */
};

/* bindir: of PostgreSQL's programs; may be NULL. Without catalogs there is English alone. */
void log_words_load(struct log_words *ret, const char *bindir, unsigned major);
void log_words_release(struct log_words *words);

/* The first place in the text that has words of this meaning; NULL: there is none. */
const char *log_words_find(const struct log_words *words, enum log_meaning meaning, const char *text, size_t length);

#endif
