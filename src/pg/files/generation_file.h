/*
 * generation_file.h - the file "generation" in the state directory: where the last upgrade or restore has left this
 * node's data, configuration and programs.
 *
 * raftmgr.conf may belong to root, or be written by a tool. So for each of its paths the file has the value at the time
 * of the switch, and the one that counts while raftmgr.conf still has that value.
 */
#ifndef RAFTMGR_PG_FILES_GENERATION_FILE_H
#define RAFTMGR_PG_FILES_GENERATION_FILE_H

#include "core/settings/settings.h"

enum generation_path {
    GENERATION_DATA,
    GENERATION_CONFIG,
    GENERATION_BINDIR,
    GENERATION_WAL,
    GENERATION_LOG,
    GENERATION_PASSFILE,
    GENERATION_PATHS
};

struct generation_file {
    uint32_t no;                 /* 0: this node has never switched */
    uint64_t made;               /* the id of what was made: the numbers begin anew with a new cluster */
    bool switching;              /* the paths count, but WORK_SWITCH has to run again before a server starts */
    bool has_data;               /* the switch had a candidate */
    uint64_t major_before;       /* of the generation before it; 0: not known */
    char data_before[PATH_SIZE]; /* where that had its data while it ran */
    char was[GENERATION_PATHS][PATH_SIZE];
    char now[GENERATION_PATHS][PATH_SIZE];
};

/* Without the file, all is zero. ERR_STALE, ERR_CORRUPT, ERR_SYSTEM. */
int generation_file_read(const char *state_directory, struct generation_file *ret, struct err *err);
int generation_file_write(const char *state_directory, const struct generation_file *file, struct err *err);

/* The name of a setting, and its value (size PATH_SIZE). */
const char *generation_file_name(enum generation_path which);
char *generation_file_value(struct settings *settings, enum generation_path which);

/* These settings, as raftmgr.conf has them, would lead to another place than the node uses. */
bool generation_file_outdates(const struct generation_file *file, struct settings *settings,
                              enum generation_path which);

/* Gives settings from raftmgr.conf the paths that count. A user who may not read the file keeps them as they are. */
int generation_file_apply(struct settings *settings, struct err *err);

#endif
