/*
 * identity_copy.h - puts raftmgr.id back after another program has removed it (proof.md, G7.14).
 *
 * Data without that file gets a new identity, so a failover cannot count on its commits. If a cleanup removed the file
 * on all nodes, the next failover would wait for an operator although nothing is lost. Therefore the state directory
 * has a copy. It names the creation time of the data's global/, so it never applies to other data at the same path.
 */
#ifndef RAFTMGR_DAEMON_IDENTITY_COPY_H
#define RAFTMGR_DAEMON_IDENTITY_COPY_H

#include "daemon/membership/identity.h"

/* The text of the copy. It is kept in memory, so that a status does not wait for the disk of the state directory. */
struct identity_copy {
    bool is_read;
    char text[TEXT_SIZE]; /* "": there is no copy */
};

/* Updates the copy from raftmgr.id, or restores that file if it is missing or empty. The next call repeats a failure.
 */
void identity_copy_keep(struct identity_copy *copy, const struct identity *identity);
/* Removes the copy durably. This must precede each change of raftmgr.id, so that a former identity cannot return. */
int identity_copy_forget(struct identity_copy *copy, const struct identity *identity, struct err *err);

#endif
