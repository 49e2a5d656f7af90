/*
 * passing_line.h - a setting that raftmgr overrides for a moment, by a line at the end of postgresql.auto.conf.
 *
 * That file wins over all others. ALTER SYSTEM drops its comments, so such a line is known by how its value begins.
 */
#ifndef RAFTMGR_PG_FILES_PASSING_LINE_H
#define RAFTMGR_PG_FILES_PASSING_LINE_H

#include "pg/files/config.h"

struct passing_line {
    const char *setting;
    const char *mark; /* each value begins so */
};

/* summarize_wal = off, spelled as nobody else does. Its value is its mark. */
extern const struct passing_line passing_no_summaries;

/* Replaces the line. value NULL: only removes it. Returns 1 if the file has changed, else 0 or a negative code. */
int passing_line_put(const struct pg_config *config, const struct passing_line *line, const char *value,
                     struct err *err);

#endif
