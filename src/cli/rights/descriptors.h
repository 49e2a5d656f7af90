/* descriptors.h - the descriptors that root's caller has passed to rmctl. stand_in.h keeps them open. */
#ifndef RAFTMGR_CLI_RIGHTS_DESCRIPTORS_H
#define RAFTMGR_CLI_RIGHTS_DESCRIPTORS_H

#include "base/err.h"

/*
 * Keeps them from the programs that rmctl runs. They stay open for "-f /dev/fd/N". Returns 1 if there is one that the
 * command may lose with root's rights, and otherwise 0. ERR_SYSTEM.
 */
int descriptors_hide(struct err *err);

/* Replaces a file or pipe as the standard input by /dev/null, because the rest of it may be root's script. */
void descriptors_withhold_input(void);

/* Whether this path names a descriptor. */
bool descriptors_have_path(const char *path);

#endif
