/* settings_text.h - makes the sample file and a part of raftmgr.conf(5) from settings.def and
 * pg/files/settings_text.def.
 */
#ifndef RAFTMGR_CLI_SETTINGS_TEXT_H
#define RAFTMGR_CLI_SETTINGS_TEXT_H

#include "base/base.h"

/* raftmgr.conf.sample: every setting as a comment with its default. */
void settings_sample(FILE *out);

/* The lists of settings and of repmgr's unused parameters, in mdoc. */
void settings_manual(FILE *out);

/* The list of PostgreSQL settings that raftmgr controls (pg/files/settings_text.def), in mdoc. */
void settings_manual_postgresql(FILE *out);

#endif
