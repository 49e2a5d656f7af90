/*
 * test_commits.h - the statement of the test commit. It also shows whether clients commit.
 *
 * Transaction IDs grow with each attempt to write, also on a full disk. So it asks for the outcome of the IDs that were
 * given out between the last few test commits.
 *
 * Only client backends count, because a subscription or a scheduler also commits on a server that no client can use.
 * PostgreSQL does not record who has committed, but the fence module does. Without the module, a commit counts if a
 * client has just been active, or if no background worker runs and a client could have come and gone.
 */
#ifndef RAFTMGR_PG_STATUS_TEST_COMMITS_H
#define RAFTMGR_PG_STATUS_TEST_COMMITS_H

#include <libpq-fe.h>

#include "base/base.h"

#define TEST_COMMITS_KEPT 8
#define TEST_COMMIT_SQL_SIZE 1536

struct test_commits {
    uint64_t own[TEST_COMMITS_KEPT]; /* their transaction IDs, the newest first. No other one since is raftmgrd's */
    uint32_t count;
    uint64_t newest_other;   /* the greatest ID of a client that was seen committed */
    uint64_t newest_aborted; /* the greatest ID that was seen aborted, */
    int64_t aborted_at_us;   /* and when */
    int64_t failing_at_us;   /* see struct pg_status */
    int64_t asked_at_us;     /* of the open statement; 0: none is open */
    int64_t known_at_us;     /* of the last one that was answered */
    uint64_t by_module;      /* the last value of FENCE_CLIENT_XID_SETTING */
    bool has_module;         /* the server has this setting */
    bool no_logins;          /* each new session fails */
    bool others_write;       /* another session of raftmgrd may do so */
};

void test_commits_ask(struct test_commits *commits, int64_t now_us, char ret_sql[TEST_COMMIT_SQL_SIZE]);
/* rows NULL: it has failed. If a client has committed, *committed_at_us becomes a moment before that. */
void test_commits_take(struct test_commits *commits, const PGresult *rows, int64_t *committed_at_us);
/* Another session of raftmgrd begins to write, or has ended that. */
void test_commits_beside(struct test_commits *commits, bool writes);

#endif
