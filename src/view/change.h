/* change.h - what status shows of the newest upgrade or restore, and of what is left to do after the last one. */
#ifndef RAFTMGR_VIEW_CHANGE_H
#define RAFTMGR_VIEW_CHANGE_H

#include <jansson.h>

#include "view/overview.h"

/* "the upgrade to PostgreSQL 18 builds the standbys". There must have been a change. Returns ret_text. */
const char *overview_change_text(const struct cluster *cluster, char ret_text[NOTE_SIZE]);
/* "the restore to 2026-01-31 12:00:00 UTC is committed", of the present generation. Returns ret_text. */
const char *overview_generation_text(const struct cluster *cluster, char ret_text[NOTE_SIZE]);
/* The open switchover or failover is a part of it. */
bool overview_change_pauses(const struct cluster *cluster);
/* Whether archive_mode is on, according to the primary's last report. */
bool overview_archives(const struct overview *overview);
/* Its problems and notes. */
void overview_add_change(struct overview *overview);

/* The key `change` of the status; NULL: there was none. */
json_t *change_json(const struct overview *overview);
/* The key `drill`, likewise. */
json_t *change_json_drill(const struct status_facts *facts);
/* When the backup ended that the last successful restore test has used; 0: not known. */
int64_t change_drilled_backup_us(const struct status_facts *facts);
/*
 * The state has that time only in the notes of the newest change. So the daemon calls this before it applies a command,
 * also while it replays its log after a start.
 */
void change_note_drilled(struct drilled_backup *drilled, const struct cluster *cluster);

#endif
