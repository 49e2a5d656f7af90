/*
 * history.h - timeline arithmetic: can a server follow another one, and where did their WAL diverge?
 *
 * A server's history lists its earlier timelines, each with the position where it ended. The present timeline reaches
 * to the server's end of WAL. The log gives out each timeline number once (R9), but two servers that were promoted by
 * hand may have the same number (R36). So two histories are compared row by row, from the oldest one. They diverge at
 * the first difference. pg_rewind compares them in the same way.
 */
#ifndef RAFTMGR_HISTORY_H
#define RAFTMGR_HISTORY_H

#include "base/buf.h"
#include "base/err.h"
#include "core/types.h"

#define HISTORY_BYTES_MAX (16 * 1024 * 1024) /* of a .history file: each promotion adds about 50 bytes for ever */

/*
 * Reads the text of `timeline`'s .history file (PostgreSQL manual, "Timelines"): rows of a timeline number, a position
 * and a reason, divided by blanks; "#" begins a comment. Timeline 1 has no file: empty text. Returns 0, or -ERR_CORRUPT
 * with *ret_history untouched where PostgreSQL refuses the text too: a row cannot be read, numbers do not grow, or a
 * row's number is not below the timeline's.
 *
 * PostgreSQL names as the parent the timeline that recovery aimed at, even if recovery ended before that one began. So
 * positions in the file may go back. In the result they do not: a timeline ends at the lowest of the later positions,
 * and one that was never reached has no length. Of many such rows in a sequence only the last few are kept, and of more
 * than HISTORY_MAX rows the newest.
 */
int history_parse(const char *text, size_t length, struct timeline timeline, struct history *ret_history,
                  struct err *err);

/*
 * Returns all rows of a text that history_parse() accepts, with the same correction of positions. They are kept in
 * `storage`, whose content is replaced.
 */
struct history_rows history_parse_whole(const char *text, size_t length, struct buf *storage);
/* Returns the first row that ends at or after this position, or NULL. */
const struct history_row *history_find_row(struct history_rows history, struct lsn end);
/*
 * Makes a history comparable with a server on `timeline`, if it has dropped that row as too old: the row replaces the
 * oldest one. The rows between them are missing then, so only `whole` gives the names of their segments.
 */
void history_reach_back(struct history *history, struct history_rows whole, struct timeline timeline);
/* Returns whether this history may have dropped the row of `timeline` as too old. It then says nothing about it. */
bool history_may_omit(const struct history *history, struct timeline timeline);

/* Takes the next row off a text that history_parse() accepts, as it stands there. False: there is none. */
bool history_next_row(const char **text, const char *end, struct history_row *ret_row);

/*
 * This history has left `timeline` before the position. pg_rewind takes the positions of a file as they stand, so it
 * may name such a place as the fork.
 */
bool history_leaves_before(const struct history *history, struct timeline timeline, struct lsn at);

/*
 * Can a server follow the target? The server's last record is of `timeline` and ends at `end`. The target is on
 * target_timeline now. The server can follow if its WAL is the beginning of the target's WAL. On the same timeline the
 * answer is always true; the positions do not matter.
 */
bool history_contains(const struct history *target, struct timeline target_timeline, struct timeline timeline,
                      struct lsn end);

/* The timeline of the record that ends at `end`, in a log that follows `history` up to `timeline`. */
struct timeline history_timeline_at(const struct history *history, struct timeline timeline, struct lsn end);

/* All WAL of a server, from its first timeline to its end. `history` is borrowed. An end of 0 means: without limit. */
struct lineage {
    const struct history *history;
    struct timeline timeline; /* of the last record */
    struct lsn end;
};

struct fork {
    struct timeline timeline; /* newest that both have in common; 0: none, the servers are not related */
    struct lsn at;            /* up to here, on that timeline, both have the same WAL; 0: none, or without limit */
    bool diverged; /* the server has WAL beyond the fork: a rewind must remove it before it can follow the target */
};

/*
 * A promotion from `own` to `next` skips numbers, and few enough that each can become a timeline of zero length. Each
 * of these costs a segment file on each node, and in a streamed archive.
 */
bool history_may_bridge(struct timeline own, struct timeline next);

/* A server that was promoted by hand may have a timeline whose number the cluster has given out too (R36). */
enum twin {
    TWIN_NO,
    TWIN_NUMBER,   /* the two begin at different positions */
    TWIN_POSITION, /* they begin at the same one, so only their records differ */
};

/* Has the target the timeline that follows the position `at` in the server's history, or are both on one number? */
enum twin history_twin(struct lineage server, struct lineage target, struct lsn at);

/* Where the server's WAL and the target's WAL diverge. */
struct fork history_fork(struct lineage server, struct lineage target);
/* Both have begun a timeline at the same position before this one, but with different records. */
bool history_stamps_differ(const struct history *server, const struct history *target, struct lsn before);

#endif
