/*
 * story.h - a story of tests/stories: a text that says what happens to a cluster, with the results below each line.
 *
 * A line at the margin is a comment or a command, an indented line is output. story_run() prints the story again with
 * the output of this run, and tests/stories/run compares the two. Chance plays no part, so the text is the same
 * everywhere.
 */
#ifndef RAFTMGR_SIM_STORY_H
#define RAFTMGR_SIM_STORY_H

#include "world.h"

#define STORY_COMMITS_MAX 65536
#define STORY_HELD_MAX 4096
#define SENTENCE_NODES_MAX 2

/* What the output last said about one host. */
struct shown_host {
    enum server_state state;
    int32_t upstream; /* index of the host that it streams from; -1: none */
    bool lease, daemon_up, removed, frozen, stale;
    enum why why;
    uint64_t task; /* the serial of its newest one */
};

/* What the output last said, compared with the world after each moment: story_watch.c. */
struct shown {
    struct shown_host hosts[HOSTS_MAX];
    int32_t leader; /* index of the host that leads the Raft group; -1: none */
    enum why why;   /* of the leader */
    enum operation_kind operation;
    bool fenced;
    enum pause_state pause;
    int32_t primary; /* node id that is elected or active */
    uint32_t epoch;
    bool begun; /* the epoch has begun, and its first primary is not elected yet */
    char synchronous[TEXT_SIZE];
    int64_t last_ack_us;
    uint64_t record_count;
};

/* Acknowledged commits in the order of their acknowledgements: story_commits.c. */
struct story_commits {
    uint32_t count;
    struct wal ends[STORY_COMMITS_MAX];
    uint64_t acked[BRANCHES_MAX]; /* by branch, up to where they were noted */
};

struct story {
    struct world *world;
    struct profile profile;
    int64_t zero_us; /* when the story's own clock began */
    bool failed;
    size_t held_length;
    char held[STORY_HELD_MAX]; /* comments and empty lines, until the line after them begins */
    struct shown shown;
    struct story_commits commits;
};

/* Returns 0, or 1 where the story cannot be read, an expectation is not met, or a guarantee is broken. */
int story_run(struct world *world, const char *path);

/* Founds the cluster of a `cluster:` line, and waits until it is complete. */
bool story_found(struct story *story, const char *text);
/* Lets the world go on until this moment and tells what happens meanwhile. False: a guarantee is broken. */
bool story_go_on(struct story *story, int64_t until_us);
/* Ends the story as failed, with the reason. Always false. */
bool story_fail(struct story *story, const char *format, ...) PRINTF_LIKE(2, 3);

/* "12.5 s", or "500 ms", at the beginning of *text, which is moved behind it. False: no duration is there. */
bool sentence_time(const char **text, int64_t *ret_us);
/* The text is this sentence, in which NODE stands for the name of a node. */
bool sentence_is(struct world *world, const char *sentence, const char *text, struct host *ret_nodes[]);

/* Causes what the text says. False: the sentence is unknown, or impossible now. */
bool story_happen(struct story *story, const char *text);
/* Tells whether the text is true now. False: there is no such sentence. */
bool story_holds(struct story *story, const char *text, bool *ret_holds);

/* story_change.c: rows of the two tables. */
bool happen_upgraded(struct story *story, struct host *node);
bool happen_point_set(struct story *story, struct host *node);
bool happen_restored(struct story *story, struct host *node);
bool happen_committed(struct story *story, struct host *node);
bool happen_finished(struct story *story, struct host *node);
bool happen_data_deleted(struct story *story, struct host *node);
bool expect_pg_upgrade(struct story *story, struct host *const nodes[]);
bool expect_held(struct story *story, struct host *const nodes[]);
bool expect_new_major(struct story *story, struct host *const nodes[]);

/* Prints the state at the beginning. */
void story_watch_begin(struct story *story);
/* Prints what has changed since the last call. */
void story_watch(struct story *story);

void story_note_commits(struct story *story);
/* How many acknowledged commits this host's PostgreSQL does not have. Each is counted once. */
uint32_t story_lost_commits(struct story *story, const struct host *host);

#endif
