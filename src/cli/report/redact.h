/*
 * redact.h - removes passwords, keys and SQL text from what goes into a bug report.
 *
 * raftmgr's messages quote the server and the operator's programs, which can say anything. No list of dangerous
 * patterns is complete, so this works the other way round. A word stays only if it occurs in raftmgr's own source code,
 * is a number, or is a name or path of this cluster. The first other word ends the text, because what follows it is
 * not raftmgr's either.
 */
#ifndef RAFTMGR_CLI_REPORT_REDACT_H
#define RAFTMGR_CLI_REPORT_REDACT_H

#include <jansson.h>

#include "base/buf.h"

#define REDACTED "[removed]"

/* The objects are used as sets. Several threads may read them. */
struct redactor {
    json_t *words; /* of raftmgr's messages, and of the C library's */
    json_t *names; /* of this cluster's nodes, hosts, roles and directories */
};

void redactor_init(struct redactor *redactor);
void redactor_release(struct redactor *redactor);
/* Lets a name pass. An absolute path also stands for the files below it. "host:port" also stands for the host. */
void redactor_allow(struct redactor *redactor, const char *name);

/* Appends what may stay of the text, without a terminator. */
void redact_text(const struct redactor *redactor, const char *text, struct buf *ret);

/* The text is not empty, and has only letters, digits and the characters of `more`. */
bool redact_is_plain(const char *text, size_t length, const char *more);

#endif
