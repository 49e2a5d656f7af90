/*
 * data_inspection.h - finds what a start, a rewind or a clone would fail at. It only reads.
 *
 * It runs as a background job, because it follows each link and each path of the configuration to other file systems.
 */
#ifndef RAFTMGR_DAEMON_KEEPERS_DATA_INSPECTION_H
#define RAFTMGR_DAEMON_KEEPERS_DATA_INSPECTION_H

#include "member/manager.h"
#include "pg/files/config.h"

struct data_inspection {
    /* Set by the caller. */
    struct pg_config config;
    enum pg_state state;
    struct token token; /* of the settings file */
    struct timeline timeline;
    bool has_data;
    bool runs;    /* the server, with all its volumes */
    bool changes; /* an upgrade or a restore is at work */

    bool has_wal;
    uint32_t count;
    struct {
        enum problem_source source;
        char text[TEXT_SIZE]; /* "": this source has no problem */
    } problems[SOURCE_COUNT];
};

/* Old data has a job of its own, because it may lie on a disk that hangs while the node's data is sound. */
struct old_inspection {
    struct pg_config config; /* set by the caller */
    char text[TEXT_SIZE];    /* why a cleanup would fail, or "" */
};

/* Takes a struct data_inspection. */
void data_inspection_run(void *job);
/* Takes a struct old_inspection. */
void data_inspection_run_old(void *job);

#endif
