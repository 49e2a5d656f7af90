/*
 * wal_ports.h - how the plan for WAL (node/state/wal_care.h) reaches pg_wal and the archive: real in src/pg, simulated
 * in tests/sim. None of these functions decides anything. Those with an int return 0 or a negative code; err may be
 * NULL.
 */
#ifndef RAFTMGR_CORE_WAL_WAL_PORTS_H
#define RAFTMGR_CORE_WAL_WAL_PORTS_H

#include "base/err.h"
#include "core/wal/archive.h"
#include "core/wal/tail.h"

enum wal_list {
    LIST_NOTES,    /* each note other than NOTE_DONE */
    LIST_SEGMENTS, /* of pg_wal, with NOTE_NONE */
    LIST_SPARES,   /* the copies in the state directory, likewise */
};

enum wal_deed {
    DEED_REMOVE,    /* the file, from pg_wal */
    DEED_UNPARTIAL, /* NAME.partial is copied to NAME */
    DEED_SPARE,     /* the file is copied to the state directory, if that has ample room */
    DEED_PUT_BACK,  /* and from there to pg_wal */
    DEED_DROP_SPARE,
    DEED_RECALL, /* this history file is made anew, and each later one that is missing below the server's own */
};

typedef void (*wal_visit_fn)(void *ctx, const char *name, enum archive_note note);

struct wal_ports {
    void *ctx; /* NULL: there is no pg_wal */
    void (*look)(void *ctx, const char *name, struct wal_file *ret_file);
    /* visit may change what it is given. False: the folder cannot be read. */
    bool (*each)(void *ctx, enum wal_list list, wal_visit_fn visit, void *visit_ctx);
    /* Turns one note into another at once. From NOTE_NONE makes one, and to NOTE_NONE removes it. */
    int (*note)(void *ctx, const char *name, enum archive_note from, enum archive_note to, struct err *err);
    /* Makes all notes durable. */
    int (*sync)(void *ctx, struct err *err);
    /* A copy appears whole and durably, or not at all. */
    int (*file)(void *ctx, const char *name, enum wal_deed deed, struct err *err);
    int (*save)(void *ctx, const struct archive_record *record, struct err *err);
    void (*wake_archiver)(void *ctx);
    /* The next two begin a question, unless one is under way. They give its answer once, in a later call. */
    enum archiver_answer (*ask_archiver)(void *ctx, struct archiver_counts *ret_counts);
    enum archive_proof (*compare)(void *ctx, const char *name);
    /* Ends both questions, and their sessions. */
    void (*rest)(void *ctx);
    /* Reads a tail, which stays valid until the next call. False: it is too long or unreadable. Both may be NULL. */
    bool (*read_tail)(void *ctx, const struct tail_offer *offer, struct borrowed *ret_pages);
    void (*keep_tail)(void *ctx, const struct tail_offer *offer, struct borrowed pages);
};

#endif
