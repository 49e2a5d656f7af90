/*
 * hba_line.h - lines, fields and names of pg_hba.conf and pg_ident.conf, split as PostgreSQL splits them.
 *
 * PostgreSQL shows its rules only while it runs, and raftmgr needs them before a start. Lines and lists may have any
 * length. Nothing here judges a rule.
 */
#ifndef RAFTMGR_PG_FILES_HBA_LINE_H
#define RAFTMGR_PG_FILES_HBA_LINE_H

#include "base/buf.h"
#include "pg/files/settings_text.h"

#define HBA_NAME_SIZE 4096 /* PATH_MAX: no longer name is that of a file, a user or a database */
#define HBA_DEPTH_MAX 10   /* of files that include each other: PostgreSQL's own limit */
#define HBA_DIGEST_BEGIN 2166136261u

/* A piece of a line. */
struct hba_span {
    const char *at;
    const char *end;
};

struct hba_name {
    char text[HBA_NAME_SIZE]; /* without quotes */
    bool quoted;              /* it begins with a quote, so it is no keyword, group or file */
};

/* Replaces *line by the next whole line of a text, with a zero at its end. continues: a backslash at a line's end joins
 * the next line to it. False: there is none. */
bool hba_next_line(const char **at, bool continues, struct buf *line);
struct hba_span hba_span_of(const char *text);

/* Takes the next field off a line, with its quotes; a list is one field. False at the line's end or at a comment. */
bool hba_next_field(struct hba_span *line, struct hba_span *ret);
/* Takes the next name off a field or a line. */
bool hba_next_name(struct hba_span *list, struct hba_name *ret);

/* The field is this word and nothing else. */
bool hba_is(struct hba_span field, const char *word);
/* True when a list has this name. A keyword ("all", "replication") in quotes is an ordinary name. */
bool hba_lists(struct hba_span list, const char *word, bool keyword);

/* The file of "@admins"; NULL for another name. */
const char *hba_file_of(const struct hba_name *name);
/* The directive of a line that includes a file or a directory, and its path in *ret. NULL for another line. */
const char *hba_directive_of(struct hba_span line, struct hba_name *ret);
/* Visits the directives of a text, and its files of names as "include". */
int hba_each_file(const char *text, settings_text_fn *visit, void *ctx, struct err *err);

/* Adds bytes to a digest (FNV-1a), which tells texts apart. */
uint32_t hba_digest(uint32_t digest, const char *bytes, size_t length);

#endif
