/* csv.h - comma-separated values for scripts. */
#ifndef RAFTMGR_CLI_CSV_H
#define RAFTMGR_CLI_CSV_H

#include "base/base.h"

/* A text in double quotes; those inside it are doubled. Control characters are replaced (base/utf8.h). A single
 * quote goes before a text that a spreadsheet would take as a formula. */
void csv_text(const char *text, FILE *out);
/* The same, but in double quotes only if it has a comma or a double quote: repmgr writes these columns bare. */
void csv_field(const char *text, FILE *out);
/* "name","value" and the end of the line. */
void csv_row(const char *name, const char *value, FILE *out);

#endif
