/* silences.h - how near the primary has come to a failover for a silence, and what would have spared the last one. */
#ifndef RAFTMGR_VIEW_SILENCES_H
#define RAFTMGR_VIEW_SILENCES_H

#include "view/notes.h"
#include "view/status.h"

/* The longest figures that any member has measured. `replaced` is of the present token, and has ended. */
struct silence_record silences_find(const struct status_facts *facts);
/* Adds a note for each of them that was near its limit. */
void silences_add_notes(const struct status_facts *facts, struct notes *notes);

/* The setting that has decided about this primary, and a value in seconds that would have waited; 0: none would. */
const char *silences_find_remedy(const struct silent_primary *replaced, uint32_t *ret_value_s);
/* The same for people. */
void silences_explain(const struct cluster *cluster, const struct silent_primary *replaced, char ret_text[NOTE_SIZE]);

#endif
