/* parcel.h - a tree of files that goes from one data node to another, over the members' port. */
#ifndef RAFTMGR_WORKER_PARCEL_H
#define RAFTMGR_WORKER_PARCEL_H

#include "worker/work.h"

/*
 * From now on, and after a boot, other data nodes can fetch this directory as the parcel `id`. It must not change
 * meanwhile, and is refused while it has a postmaster.pid. Links are followed only for pg_wal and pg_tblspc/OID. Other
 * links at its top are left out, and so are the names in left_out (NULL-terminated; may be NULL). An offer ends by
 * itself when its directory is gone.
 */
int parcel_offer(struct work *work, uint64_t id, const char *directory, const char *const *left_out, struct err *err);
/* Ends the offer, before its directory changes. One that is being sent fails. */
int parcel_withdraw(struct work *work, uint64_t id, struct err *err);

struct parcel_target {
    const char *directory; /* it exists. Folders may be in it already, but no file of the parcel */
    /* The sender has a link `name`, which leads to `theirs`. Names the directory that it leads to here; "": a plain
     * folder. It is also asked for a plain pg_wal, with "" as `theirs`. NULL: always a plain folder. */
    int (*place)(void *ctx, const char *name, const char *theirs, struct path *ret, struct err *err);
    /* Before the first file: refuses so many bytes. May be NULL. */
    int (*room)(void *ctx, uint64_t bytes, struct err *err);
    void *ctx;
};

/*
 * Fetches the parcel order.made.id from node order.source, or from order.source_path, with progress. After a broken
 * connection it goes on with the file that it lacks. Nothing is synced.
 */
int parcel_fetch(struct work *work, const struct parcel_target *target, struct err *err);

/* The two ends of one stream (parcel_stream.h). `home` has the offers. The receiver's request is sent already. */
int parcel_serve(const char *home, int fd, struct err *err);
int parcel_receive(int fd, const struct parcel_target *target, struct err *err);

#endif
