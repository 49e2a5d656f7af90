/* csv.h - comma-separated values for scripts. */
#ifndef RAFTMGR_CLI_CSV_H
#define RAFTMGR_CLI_CSV_H

#include "base/base.h"

/* A text in double quotes; those inside it are doubled. */
void csv_text(const char *text, FILE *out);
/* "name","value" and the end of the line. */
void csv_row(const char *name, const char *value, FILE *out);

#endif
