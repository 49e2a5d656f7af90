/*
 * identity_file.h - the file "identity" in the state directory, which keeps a member itself when raftmgr.conf changes.
 *
 * A member keeps the node_id, node_name and node_kind with which it has joined, so the recorded values override those
 * of raftmgr.conf. A node may move, so its addresses and paths normally come from raftmgr.conf. The recorded ones are
 * used only if that file was evidently written for another member, or for the other kind of node.
 *
 * A file with another node_id and an address that no member has describes a new host, which was made from the image of
 * a member. It applies as it is written, because that host must not act as the member. The same holds for
 * the replacement of another member: it has that member's address, and lacks the recorded one.
 *
 * The record names the Raft id, and so it ends with the membership, even if an earlier release has ended that.
 */
#ifndef RAFTMGR_PG_FILES_IDENTITY_FILE_H
#define RAFTMGR_PG_FILES_IDENTITY_FILE_H

#include "core/settings/settings.h"

/* Is told of each setting of raftmgr.conf that is overridden, with both values. */
typedef void identity_file_ignored_fn(void *ctx, const char *name, const char *written, const char *kept);

/* Puts the recorded values into settings that have just been read. A record that is missing, damaged or not readable by
 * this user changes nothing. `ignored` may be NULL. */
void identity_file_apply(struct settings *settings, identity_file_ignored_fn *ignored, void *ctx);

/* Later calls of identity_file_apply() keep its last finding and look up no name, so that a reload never waits for the
 * name service. */
void identity_file_end_lookups(void);

/* Call it after identity_file_apply(). Returns whether the state directory is a copy of another member's, and names
 * that member in NAME_SIZE bytes. */
bool identity_file_is_foreign(const struct settings *settings, char *ret_name);

/* Records these settings for this member, durably. Returns 1 if that has changed the file, 0 if not, or an error. */
int identity_file_write(const struct settings *settings, uint64_t cluster_id, uint64_t raft_id, struct err *err);

#endif
