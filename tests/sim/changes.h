/*
 * changes.h - an operator who upgrades and restores the cluster (changes.c), and the checkers of that (check_change.c).
 */
#ifndef RAFTMGR_TESTS_SIM_CHANGES_H
#define RAFTMGR_TESTS_SIM_CHANGES_H

#include "core/log/command.h"
#include "unit/seeded.h"
#include "worker.h"

#define IMAGES_MAX 128
#define POINTS_MAX 256

struct changes {
    struct rand rand;
    bool acts, only_upgrades;
    bool data_gone;     /* of all nodes: only a restore helps */
    int64_t next_at_us; /* the operator does nothing before */
    struct host *held;  /* the maker, whose host is off until the change has ended; NULL: none */
    int64_t led_us;     /* when the others last had a Raft leader meanwhile */
    uint64_t made;      /* of the generation that the checkers know; 0: the first one */
    bool undone;        /* an operator has confirmed that the restore is undone */
    uint32_t copies;    /* hosts that the open change has promised a candidate, by bit */
    uint32_t keepers;   /* hosts that had `last` when a restore was committed, until FINISH */
    struct wal last;    /* the last commit before that restore */
    uint32_t point_count, image_count;
    struct content points[POINTS_MAX]; /* what a backup and the archive can restore */
    struct image images[IMAGES_MAX];   /* by the id of `struct made`, less 1 */
};

/* changes.c */
void changes_draw(struct world *world);
void changes_moment(struct world *world);
/* `rmctl upgrade` or `rmctl restore` on this host. False: it is refused. */
bool changes_ask(struct host *through, struct command_change wanted);
/* --commit or --cancel for a change that is held. */
bool changes_follow_advice(struct host *through);
/* Notes the newest commit as a restore point. False: there is none. */
bool changes_set_point(struct world *world);
struct change_wish changes_wish_point(uint32_t index);
struct content change_point(const struct world *world, const struct change_wish *wish);
const struct image *change_image(const struct world *world, uint64_t made);
/* Somebody deletes the data of all nodes. Their hosts boot. */
void changes_delete_data(struct world *world);
/* A file system is mounted again. If it covers the members' last copy of a restore, the operator has to repeat that. */
void changes_note_mount(struct world *world);
/* The host is about to join again. Its operator first clones it if its data cannot be the cluster's. */
void changes_prepare_join(struct host *host);

/* check_change.c */
void check_change_committed(struct world *world, const struct command *command);
/* The agreed state may have got another generation, also by a new epoch. */
void check_generation(struct world *world);
/* The WAL continues the base of the present generation, or is a beginning of it. */
bool check_is_current(const struct world *world, struct wal wal);
/* As wal_holds(), but also across upgrades. */
bool check_carries(const struct world *world, struct wal holder, struct wal commit);
/* A task begins; a standby links its files; a candidate is about to move in. */
void check_work(struct host *host);
void check_linked(struct host *host);
void check_switched(struct host *host);
/* raftmgrd starts a server on the host's data directory, or overwrites it. */
void check_own_files(struct host *host);
/* Another program starts what it finds on this host. */
void check_old_start(struct host *host);
/* This primary opens. False: it is of an earlier generation, and no other checker judges its WAL. */
bool check_opens(struct host *host);
void check_old_data(struct world *world);
/* Its disks are lost, or an operator has it join anew. */
void check_forget_host(struct host *host);
/* What a change has left undone on this host; NULL: nothing. */
const char *check_change_undone(const struct host *host);

#endif
