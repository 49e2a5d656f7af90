/*
 * server_details.h - what operators want to know of a running PostgreSQL and no decision needs: the settings of
 * archiving, the use of slots and connections, the size of the data. It is asked for only when somebody wants to see
 * it.
 */
#ifndef RAFTMGR_CORE_SERVER_SERVER_DETAILS_H
#define RAFTMGR_CORE_SERVER_SERVER_DETAILS_H

#include "core/types.h"

#define DETAILS_SLOTS_MAX 1024

struct server_details {
    char problem[TEXT_SIZE]; /* why nothing else is known; "": it is */
    char data_directory[PATH_SIZE];
    char archive_mode[16]; /* off, on, always */
    char archive_command[ARCHIVE_SETTING_SIZE];
    int32_t archive_ready; /* WAL files that wait for archiving */
    int32_t walsenders;    /* in use */
    int32_t walsenders_max;
    int32_t slots_max;
    bool fsync_off, full_page_writes_off;
    int64_t replay_age_ms; /* standby: time since the last replayed commit; -1: there was none */
    int64_t size_bytes;    /* of all databases; -1: not asked for, or the answer took too long */
    bool more_slots;       /* than there is room for */
    uint32_t slot_count;   /* physical slots, those of nodes first; those that raftmgr keeps for itself are left out */
    struct {
        char name[NAME_SIZE];
        bool active;
        bool copy; /* of a slot that another program has on the primary */
    } slots[DETAILS_SLOTS_MAX];
};

#endif
