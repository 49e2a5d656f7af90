/*
 * former_note.h - the note that identifies the data which a clone of the daemon has set aside.
 *
 * It is written before the mark of the unfinished clone (unfinished.h), and has a meaning only together with that mark.
 * It names no path, so the data is also recognized if an operator has moved or copied it back.
 */
#ifndef RAFTMGR_PG_FILES_FORMER_NOTE_H
#define RAFTMGR_PG_FILES_FORMER_NOTE_H

#include "base/err.h"
#include "core/data/volume.h"
#include "pg/files/config.h"

struct former_note {
    enum set_aside kind;
    struct directory_id directory; /* the identity that the data had; 0: none */
    uint64_t birth;                /* volume_stamps_name_data(), which survives a start of the server */
    uint64_t control;              /* a checksum of pg_control, which survives a copy */
};

/* Returns a note of the kind SET_ASIDE_NOTHING if there is none. */
struct former_note former_note_read(const struct pg_config *config);
int former_note_write(const struct pg_config *config, const struct former_note *note, struct err *err);
int former_note_remove(const struct pg_config *config, struct err *err);

#endif
