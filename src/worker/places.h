/* places.h - where the candidate of a change lies on this host, and what of this node it is given. */
#ifndef RAFTMGR_WORKER_PLACES_H
#define RAFTMGR_WORKER_PLACES_H

#include "worker/work.h"

struct places {
    unsigned major;
    struct path bindir; /* the programs of that version */
    struct path data;   /* the candidate's data directory until SWITCH: on the file system of the present one */
    struct path wal;    /* what its pg_wal leads to; "": it is a folder in `data` */
    struct path config; /* the files with which it runs until SWITCH (candidate.h), and its log */
    struct path parcel; /* of an upgrade, in `scratch`: it shares files with the candidate, so it must go with SWITCH */
    struct path scratch; /* for anything else that is large, beside `data`. It goes with SWITCH and DISCARD */
    bool real;           /* the present server has stopped, so the candidate gets its memory and its keys */
};

/*
 * Chooses the places for order.change and this version, or finds those that it has chosen before. Discards the
 * candidate of any other change. Makes `data`, `wal` and `scratch`, empty if they are new. Refuses what SWITCH could
 * not do later.
 */
int places_open(struct work *work, unsigned major, struct places *ret, struct err *err);
/* Finds them again, with their version. ERR_NOT_FOUND: this change has no candidate here; 0 is any change. */
int places_find(const struct work *work, struct places *ret, struct err *err);
/* Stops the candidate, and empties its data, WAL and tablespaces, for another try. */
int places_clear(struct work *work, const struct places *places, struct err *err);

/*
 * What the candidate's link pg_tblspc/OID has to lead to; it is made. For an upgrade that is the present location,
 * which has a folder for each version. For a restore it is a new place on the same file system. `hint`: where the
 * backup or the maker had it, for a tablespace that this node does not know; may be NULL.
 */
int places_tablespace(struct work *work, const struct places *places, uint32_t oid, const char *hint, struct path *ret,
                      struct err *err);

/*
 * Gives the candidate this node's own configuration, keys and certificates, in place of any that it has, and
 * standby.signal. ERR_CONFIG names what its version refuses. It works on an empty `data` too, as a check.
 */
int places_configure(struct work *work, const struct places *places, struct err *err);
/* This entry at the top of a data directory is the node's own, or raftmgr's. No parcel has it. */
bool places_is_own(const struct work *work, const char *name);

/* Makes all of the candidate durable, and notes that it is `made`. Only such a candidate is taken by SWITCH. */
int places_complete(struct work *work, const struct places *places, const struct made *made, struct err *err);

#endif
