/*
 * layout.h - the directories that a change replaces on this host. They are chosen once, and noted in the file "places"
 * in work->home before anything is made there. So DISCARD and SWITCH find them whatever has happened since.
 *
 * A candidate always lies under a name of raftmgr's: beside its final place, or inside of it if that cannot be renamed
 * (pg/files/clone_paths.h). Inside is the last resort, since pg_rewind would delete what lies there.
 * Only the tablespaces of an upgrade are shared: they have a folder for each version.
 */
#ifndef RAFTMGR_WORKER_LAYOUT_H
#define RAFTMGR_WORKER_LAYOUT_H

#include "worker/places.h"

#define LAYOUT_PLACES_MAX 128
#define LAYOUT_NEXT "next"   /* see layout_beside() */
#define LAYOUT_OUTER "outer" /* beside the data: candidates of other places, each under its whole final path */

/* Only `named` may be a link. A place that this node does not have is empty. */
struct place {
    uint32_t oid;          /* of a tablespace */
    struct path named;     /* how raftmgr.conf, or a link in the data directory, names it after the switch */
    struct path present;   /* where the present generation has it; it need not exist */
    struct path final;     /* where the next one will */
    struct path candidate; /* where that lies until then. The configuration has none: SWITCH writes it */
    struct path aside;     /* where SWITCH puts what it finds in the final place */
};

enum { PLACE_DATA, PLACE_CONFIG, PLACE_WAL, PLACE_TABLESPACES };

struct layout {
    uint64_t change;
    uint64_t kind;       /* enum change_kind */
    uint64_t major;      /* of the candidate */
    uint64_t major_was;  /* of the present data; 0: not known */
    uint64_t made;       /* the id of the complete candidate; 0: it is not complete */
    uint64_t generation; /* not 0: the switch to it has begun, and cannot be taken back */
    uint64_t system;     /* the system identifier of that generation */
    uint64_t has_data;   /* that switch has a candidate */
    uint64_t foreign;    /* it finds data that was never this cluster's, which FINISH must leave alone */
    struct path bindir;
    uint64_t count;
    struct place places[LAYOUT_PLACES_MAX];
};

/* There is one layout in a process. ERR_NOT_FOUND: this node has no candidate. */
int layout_read(const struct work *work, struct layout **ret, struct err *err);
int layout_write(const struct work *work, const struct layout *layout, struct err *err);
int layout_remove(const struct work *work, struct err *err);

/* A name of raftmgr's for `what`, on the file system of a directory. */
struct path layout_beside(const char *directory, bool inside, const char *what);
/* The same for the data directory. */
struct path layout_beside_data(const struct layout *layout, const char *what);
struct path layout_parcel(const struct layout *layout);
/* The path without its last links, and without slashes at its end. */
struct path layout_follow(const char *path);
/* work->config with other directories. config_directory may be "". */
struct pg_config layout_view(const struct work *work, const char *data_directory, const char *config_directory);
/* The text, in which each present place has become the final one. */
void layout_translate(const struct layout *layout, const char *text, size_t length, struct buf *ret);

static inline bool place_moves(const struct place *place)
{
    return strcmp(place->present.text, place->final.text) != 0;
}

/* The final place cannot be renamed, so its entries are moved. */
static inline bool place_is_fixed(const struct place *place)
{
    size_t length = strlen(place->final.text);

    return strncmp(place->aside.text, place->final.text, length) != 0 || place->aside.text[length] != '.';
}

static inline bool place_is_shared(const struct place *place)
{
    return strcmp(place->candidate.text, place->present.text) == 0;
}

/* A tablespace in the data directory, which goes where that goes; or a pg_wal that is a mount point, which stays. */
static inline bool place_is_nested(const struct layout *layout, const struct place *place)
{
    return place >= layout->places + PLACE_WAL &&
           path_is_within(place->present.text, layout->places[PLACE_DATA].present.text);
}

static inline bool place_travels(const struct layout *layout, const struct place *place)
{
    return place >= layout->places + PLACE_TABLESPACES && place_is_nested(layout, place);
}

/* This entry of a tablespace is the folder of that version. */
bool layout_is_folder_of(const char *name, uint64_t major);

/* layout_choose.c: makes the layout of order.change in memory. Refuses what SWITCH could not do. */
int layout_choose(struct work *work, unsigned major, struct layout *ret, struct err *err);
/* Refuses a final place that somebody has taken since. */
int layout_check_free(const struct work *work, const struct layout *layout, struct err *err);
/* Adds the tablespaces that this node has now. */
int layout_add_tablespaces(const struct work *work, struct layout *layout, struct err *err);
/* Finds or adds the place of one, as for places_tablespace(). */
int layout_find_tablespace(const struct work *work, struct layout *layout, uint32_t oid, const char *hint,
                           const struct place **ret, struct err *err);
/* The storage that layout_read() gives. */
struct layout *layout_storage(void);

/* places.c: makes the directories of the candidate that are missing; removes all that the layout names. */
int places_make(const struct layout *layout, struct err *err);
int places_remove(struct work *work, const struct layout *layout, struct err *err);
/* Notes that the candidate is not complete. */
int places_forget_made(const struct work *work, struct layout *layout, struct err *err);
void places_describe(const struct work *work, const struct layout *layout, struct places *ret);

/* places_config.c: gives the candidate this node's files again, as they are now. */
int places_copy_own(const struct work *work, const struct layout *layout, struct err *err);
/* The first part of places_configure(). 1: the candidate has a configuration now. 0: the backup may bring one. */
int places_take_config(const struct work *work, const struct places *places, struct err *err);
/* Writes a configuration that is outside the data directory to its final place. */
int places_move_config(const struct work *work, const struct layout *layout, struct err *err);
/* Where the configuration of the candidate can be read until the switch. */
struct pg_config places_config_source(const struct work *work, const struct layout *layout);
/* Debian has set it by default, and this version does not know it. Such a line becomes a comment. */
bool places_is_dropped(const char *name, uint64_t major);

/* places_belongings.c: moves the logs, and what an operator has put into the data directory, to the candidate. */
int places_move_belongings(const struct work *work, const struct layout *layout, struct err *err);

/* generation.c: completes a switch that has begun. Does nothing if none has. */
int generation_go_on(struct work *work, struct err *err);
/* Carries out the switch that this layout has just begun. */
int generation_complete(struct work *work, const struct layout *layout, struct err *err);

#endif
