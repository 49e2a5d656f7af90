/*
 * work.h - what all tasks of raftmgr-worker share. core/data/work.h says what each task does.
 *
 * The worker is a program of its own, because its tasks read and write whole data directories, and raftmgrd must never
 * wait for a disk. So its code blocks, and reads from top to bottom. Its standard output has lines "name=value": its
 * progress, and the result. It dies with raftmgrd, and so does each program that it runs, but no server that such a
 * program has started.
 */
#ifndef RAFTMGR_WORKER_WORK_H
#define RAFTMGR_WORKER_WORK_H

#include "base/path.h"
#include "base/program.h"
#include "core/data/work.h"
#include "pg/files/config.h"

struct work {
    struct work_order order;
    struct work_result result; /* a task sets what it gives; main.c sets `code` and `text` */
    const char *config_path;   /* of raftmgr.conf */
    struct settings settings;  /* of this node, with the paths of the generation that it has */
    struct pg_config config;   /* likewise */
    struct path home;          /* "change" in the state directory: for small notes and logs. It exists */
    unsigned omitted;          /* notes and refusals for which the result has no room */
};

/* What the task does now, for status: "copies the backup: 1.2 GB of 8.0 GB". Once a second is enough. */
void work_progress(const char *format, ...) PRINTF_LIKE(1, 2);
/* A line for the operator, which rmctl prints when the maker's CHECK or FETCH has ended. */
void work_note(struct work *work, const char *format, ...) PRINTF_LIKE(2, 3);
/* Adds a note that counts the lines which have gone to the log instead. */
void work_end_notes(struct work *work);
/* A reason why the task fails. It goes on, so that the operator learns of all reasons at once, and ends with: */
void work_refuse(struct work *work, const char *format, ...) PRINTF_LIKE(2, 3);
/* ERR_REFUSED with the first of them; 0: there is none. `failed` is one more, unless it is 0. */
int work_verdict(struct work *work, int failed, struct err *err);

/* The operator's value of a parameter, as the next start reads it; "": the default. */
struct path work_setting(const struct pg_config *config, const char *name);
bool work_setting_is_on(const struct pg_config *config, const char *name);

/* program_run() in English, tied to this process. Its log is "log" in work->home, where it also runs by default. */
int work_run(const struct work *work, const struct program *given, struct err *err);

/* The tasks. Each returns 0 or a negative error code. */
int upgrade_check(struct work *work, struct err *err);
int upgrade_make(struct work *work, struct err *err);
int upgrade_build(struct work *work, struct err *err);
int upgrade_settle(struct work *work, struct err *err);
int upgrade_chores(struct work *work, struct err *err);
int restore_fetch(struct work *work, struct err *err);
int restore_make(struct work *work, struct err *err);
int restore_build(struct work *work, struct err *err);
int restore_settle(struct work *work, struct err *err);
int restore_chores(struct work *work, struct err *err);
int restore_watch(struct work *work, struct err *err);
/* The restored candidate's restore_command: "fetch ... --wal NAME PATH". Returns the exit status. */
int restore_wal(struct work *work, const char *name, const char *path);
int generation_discard(struct work *work, struct err *err);
int generation_switch(struct work *work, struct err *err);
int generation_finish(struct work *work, struct err *err);
int candidate_look(struct work *work, struct err *err);
int send_answer(struct work *work, struct err *err);

/* Parts of DISCARD, whatever the kind of the order. Each does nothing if no such task has touched the data. */
int upgrade_undo(struct work *work, struct err *err);
int restore_undo(struct work *work, struct err *err);

/* What this program does when pg_upgrade runs it by the name pg_dump: upgrade/column_versions.c. */
int upgrade_dump_main(int argc, char **argv);

#endif
