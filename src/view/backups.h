/* backups.h - what status, the page and the metrics show of this node's answer from the backup tool. */
#ifndef RAFTMGR_VIEW_BACKUPS_H
#define RAFTMGR_VIEW_BACKUPS_H

#include <jansson.h>

#include "view/overview.h"

#define BACKUPS_TEXT_SIZE 4096

/* Returns the answer if it describes the present, and otherwise NULL. */
const struct backup_answer *backups_answer(const struct status_facts *facts);
/* What follows "Last backup: "; "": the cluster has no sign of backups. Returns ret_text. */
const char *backups_text(const struct overview *overview, char ret_text[BACKUPS_TEXT_SIZE]);
/* The key `backups` of the status; NULL if that text is empty. */
json_t *backups_json(const struct overview *overview);

#endif
