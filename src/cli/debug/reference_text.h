/* reference_text.h - reasons, events and repmgr's surface as tables in Markdown, for docs/reference. */
#ifndef RAFTMGR_CLI_REFERENCE_TEXT_H
#define RAFTMGR_CLI_REFERENCE_TEXT_H

#include "base/base.h"

/* One row for each event that may be logged: name, level, meaning, keys. */
void reference_events(FILE *out);

/* One row for each reason, under the headings of why.def. */
void reference_reasons(FILE *out);

/* What answers each command, option, parameter, event and exit status of repmgr (repmgr.def). */
void reference_repmgr(FILE *out);
/* One row for each wait, under the headings of wait.def. */
void reference_waits(FILE *out);
/* The files that raftmgr keeps on a host, as tables. */
void reference_files(FILE *out);
/* The tables of docs/reference/problems.md. */
void reference_problems(FILE *out);

#endif
