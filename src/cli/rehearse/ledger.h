/*
 * ledger.h - what a rehearsal has seen: the outcome of each commit, the outages, and the rows that are lost.
 *
 * It gets times as numbers, and touches neither a server nor a terminal.
 */
#ifndef RAFTMGR_CLI_REHEARSE_LEDGER_H
#define RAFTMGR_CLI_REHEARSE_LEDGER_H

#include "base/buf.h"
#include "pg/connections/application.h"

#define LEDGER_ROWS_MAX (1U << 30) /* one byte each, which lasts for four months */
#define LEDGER_OUTAGES_MAX 10000   /* later ones are only counted */

/* The time between two acknowledgements, if it has had an error, has been long, or has ended on another server. */
struct outage {
    int64_t begun_us; /* the last acknowledgement before it */
    int64_t length_us;
    bool is_open;             /* the rehearsal has ended first */
    char error[ERR_TEXT_MAX]; /* the first one; "": the commit has only waited */
    struct answering_server before, after;
};

struct ledger {
    int64_t long_us;     /* a wait of this length is an outage */
    struct buf outcomes; /* an enum commit_outcome for each row; the first row has the id 1 */
    uint64_t acknowledged, unanswered;
    struct outage current; /* since the last acknowledgement */
    struct buf outages;
    size_t outage_count;
    int64_t longest_us, total_us;
};

/* The rows up to `rows` on the server, against the outcomes of their commits. */
struct row_check {
    uint64_t rows;
    uint64_t acknowledged, lost;
    uint64_t first_lost, last_lost;
    uint64_t unanswered_present;
};

void ledger_init(struct ledger *ledger, int64_t long_us);
void ledger_release(struct ledger *ledger);

/* Adds a row that is about to be sent, and returns its id. It is unanswered until ledger_answer(). 0: the ledger is
 * full. */
uint64_t ledger_send(struct ledger *ledger);
/* The outcome of the last row. `server` is needed for an acknowledgement. */
void ledger_answer(struct ledger *ledger, enum commit_outcome outcome, const struct answering_server *server,
                   int64_t now_us);
void ledger_note_error(struct ledger *ledger, const char *text);
/* Records the outage that is in progress, if there is one. */
void ledger_close(struct ledger *ledger, int64_t now_us);
/* NULL: there is no such outage, or it was only counted. */
const struct outage *ledger_outage(const struct ledger *ledger, size_t index);

/* `present` has a byte for each of the first `rows` rows, which is not 0 if the server has it. */
struct row_check ledger_check(const struct ledger *ledger, const uint8_t *present, uint64_t rows);

#endif
