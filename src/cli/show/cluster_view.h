/*
 * cluster_view.h - makes repmgr's `cluster show`, `service status`, `cluster matrix` and `crosscheck` from the status
 * object.
 *
 * repmgr connects to every node and compares the results. Here the reports of the daemons replace these
 * connections. The output is the same: marks, status, upstream, and the list of issues.
 */
#ifndef RAFTMGR_CLI_CLUSTER_VIEW_H
#define RAFTMGR_CLI_CLUSTER_VIEW_H

#include "cli/command.h"
#include "cli/replies.h"
#include "core/types.h"

#define ISSUES_MAX (4 * MEMBERS_MAX)
#define ISSUE_SIZE 384

struct table;

struct cluster_row {
    const struct status_member *node; /* borrowed from the status */
    int available;                    /* repmgr's CSV: 0 connected, -1 not */
    int recovery;                     /* 0 not in recovery, 1 in recovery, -1 unknown */
    char status[32];                  /* "* running" */
    char upstream[80];                /* "node1", "! node1", "" */
    char timeline[16];                /* number, "n/a", "?" or "" */
};

static inline int64_t cluster_row_priority(const struct cluster_row *row)
{
    return row->node->is_witness ? 0 : row->node->priority;
}

struct cluster_view {
    size_t count;
    struct cluster_row rows[MEMBERS_MAX];
    size_t issue_count;
    char issues[ISSUES_MAX][ISSUE_SIZE];
    bool unreachable; /* an issue is about a connection */
    bool wrong;       /* a node has a problem: repmgr's exit status 25 */
};

/* Makes the view of the registered members, sorted by node id. The view borrows from status. */
void cluster_view_make(const struct status *status, struct cluster_view *ret_view);

/*
 * cluster_show.c: asks the daemon, and makes the view. The caller releases the status. ERR_CONFIG: no node is
 * registered.
 */
int cluster_view_ask(struct cli *cli, struct cluster_view *ret_view, struct status *ret_status, struct err *err);
/* Fills the columns that repmgr's tables of nodes begin with: ID, name, role, status, upstream. detail: also location
 * and priority. */
void cluster_view_put_row(const struct cluster_row *row, bool detail, struct table *table);
/* repmgr's table, compact or not. */
void cluster_view_table(const struct cluster_view *view, bool compact, FILE *out);
/* One line for each node: id, available, recovery. */
void cluster_view_csv(const struct cluster_view *view, FILE *out);
/* The list of issues below the table, unless --terse or --csv is set. */
void cluster_view_say_issues(const struct cluster_view *view, const struct options *options);

/* service_status.c: what each daemon does. detail: with location and priority. */
void service_view_table(const struct cluster_view *view, const struct status *status, bool compact, bool detail,
                        FILE *out);
void service_view_csv(const struct cluster_view *view, const struct status *status, FILE *out);

/*
 * cluster_matrix.c: which registered node reaches which others. node_id: only the row of this node; 0: all rows.
 * crosscheck: with what nodes that this one does not reach have said to others.
 */
struct matrix {
    uint32_t count;
    int64_t node_ids[MEMBERS_MAX];
    const char *names[MEMBERS_MAX];      /* borrowed from the status object */
    int cells[MEMBERS_MAX][MEMBERS_MAX]; /* from, to; repmgr's CSV: 0 reached, -1 not, -2 unknown */
    bool wrong;                          /* a cell is not 0 */
};

void matrix_make(const struct status *status, bool crosscheck, struct matrix *ret_matrix);
void matrix_table(const struct matrix *matrix, int64_t node_id, FILE *out);
void matrix_csv(const struct matrix *matrix, int64_t node_id, FILE *out);

#endif
