/*
 * backup_answer.h - what pgBackRest or Barman says about the cluster's backups.
 *
 * raftmgr-worker asks the tool (WORK_BACKUPS), and writes the answer whenever it has learned more: lines "name=value"
 * (fields.h), and then an empty one. So raftmgrd has the first parts even if a later question hangs.
 */
#ifndef RAFTMGR_CORE_DATA_BACKUP_ANSWER_H
#define RAFTMGR_CORE_DATA_BACKUP_ANSWER_H

#include "core/types.h"

#define REPOSITORIES_MAX 8

/* When backups were taken, whether or not they lead to the present data. */
struct backup_rhythm {
    int64_t last_us;    /* 0: never */
    int64_t longest_us; /* of the recent intervals */
    bool scheduled;     /* they look like the work of a timer */
};

/* Barman has one. All times are of the wall clock. */
struct backup_repository {
    uint32_t number;
    char error[TEXT_SIZE]; /* why it cannot be read; "": it can */
    int64_t last_us;       /* the end of its newest backup that leads to the present data; 0: it has none */
    struct backup_rhythm rhythm;
};

enum backup_stage {
    BACKUPS_UNASKED = 0, /* only `tool` is known */
    BACKUPS_LISTED = 1,  /* and `repositories` */
    BACKUPS_FOLLOWED = 2 /* and how far their WAL leads */
};

struct backup_answer {
    char tool[NAME_SIZE]; /* "": no setting of this node names one */
    enum backup_stage stage;
    char error[TEXT_SIZE]; /* why the next stage was not reached */
    uint32_t repository_count;
    struct backup_repository repositories[REPOSITORIES_MAX];
    int64_t from_us, to_us;  /* the archive has all WAL between these times; 0: no backup has its WAL */
    struct lsn reach;        /* the end of that WAL */
    char missing[NAME_SIZE]; /* the segment there, if the archive has later ones; "": none */
};

void backup_answer_write(const struct backup_answer *answer, void (*put)(void *ctx, const char *word), void *ctx);
/* Takes one line over, and ignores one that only a later release knows. */
void backup_answer_read(struct backup_answer *answer, const char *line);
/* The end of the newest backup that leads to the present data; 0: there is none. */
int64_t backup_answer_last_us(const struct backup_answer *answer);
/* Returns the first repository that could not be read, or NULL. */
const struct backup_repository *backup_answer_find_unread(const struct backup_answer *answer);

#endif
