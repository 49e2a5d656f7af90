/* tools.h - pgBackRest and Barman, as far as both a restore and watch.c ask them. `struct restore` is in parts.h. */
#ifndef RAFTMGR_WORKER_RESTORE_TOOLS_H
#define RAFTMGR_WORKER_RESTORE_TOOLS_H

#include <jansson.h>

#include "base/buf.h"
#include "base/path.h"
#include "base/words.h"
#include "core/data/backup_answer.h"

struct restore;

/* A place where a tool keeps backups and WAL. */
struct repository {
    uint32_t number;
    char error[TEXT_SIZE]; /* why the tool cannot read it; "": it can */
    struct path archive;   /* pgBackRest: the directory with the WAL of the present system; may be empty */
};

/* pgbackrest.c: a command of this node runs pgBackRest. Sets `program` then. */
bool pgbackrest_is_named(struct restore *restore);
/* pgbackrest_run.c: makes the command line of that program with these words, up to a NULL, or runs it. */
int pgbackrest_begin(const struct restore *restore, struct words *ret, const char *const *more, struct err *err);
int pgbackrest_run(const struct restore *restore, const char *const *more, struct buf *output, struct err *err);
/* pgbackrest_repositories.c: sets `repositories` from a stanza of "pgbackrest info". */
void pgbackrest_take_repositories(struct restore *restore, const json_t *stanza);
int pgbackrest_count_wal(const struct restore *restore, struct wal_point from, uint64_t most, uint64_t *ret_count,
                         struct err *err);
/* barman.c: sets barman_host and its companions from barman-wal-restore or barman-wal-archive, if a command runs one.
 */
bool barman_learn_host(struct restore *restore);

#endif
