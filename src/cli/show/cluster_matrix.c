/*
 * cluster_matrix.c - rmctl cluster matrix and cluster crosscheck: which nodes reach which others.
 *
 * repmgr runs itself on each node by SSH. Here each daemon reports which daemons answer it, and whose server accepts
 * connections. A report also passes on the lists of third nodes, which only crosscheck uses.
 */
#include "cli/control.h"
#include "cli/say.h"
#include "cli/show/cluster_view.h"
#include "cli/table.h"

enum { REACHED = 0, NOT_REACHED = -1, UNKNOWN = -2 };

void matrix_make(const struct status *status, bool crosscheck, struct matrix *ret_matrix)
{
    const struct status_member *rows[MEMBERS_MAX];
    struct matrix *matrix = ret_matrix;

    memset(matrix, 0, sizeof *matrix);
    for (size_t i = 0; i < status->members.count && matrix->count < MEMBERS_MAX; i++) {
        const struct status_member *member = &status->members.at[i];
        if (!member->registered)
            continue;
        rows[matrix->count] = member;
        matrix->node_ids[matrix->count] = member->node_id;
        matrix->names[matrix->count++] = member->node_name;
    }
    for (uint32_t from = 0; from < matrix->count; from++) {
        bool known = rows[from]->has_reaches && (crosscheck || !rows[from]->reaches_from);
        for (uint32_t to = 0; to < matrix->count; to++) {
            bool reached = known && reply_numbers_contain(&rows[from]->reaches, matrix->node_ids[to]);
            matrix->cells[from][to] = reached ? REACHED : known ? NOT_REACHED : UNKNOWN;
            matrix->wrong = matrix->wrong || !reached;
        }
    }
}

void matrix_table(const struct matrix *matrix, int64_t node_id, FILE *out)
{
    const char *headings[MEMBERS_MAX + 3] = { "Name", "ID" };
    char ids[MEMBERS_MAX][24];
    AUTO(table) table;

    for (uint32_t i = 0; i < matrix->count; i++) {
        (void)snprintf(ids[i], sizeof ids[i], "%" PRId64, matrix->node_ids[i]);
        headings[i + 2] = ids[i];
    }
    table_init(&table, headings);
    for (uint32_t from = 0; from < matrix->count; from++) {
        if (node_id && matrix->node_ids[from] != node_id)
            continue;
        table_put(&table, "%s", matrix->names[from]);
        table_put(&table, "%s", ids[from]);
        for (uint32_t to = 0; to < matrix->count; to++) {
            int cell = matrix->cells[from][to];
            table_put(&table, "%s", cell == REACHED ? "*" : cell == NOT_REACHED ? "x" : "?");
        }
    }
    table_draw(&table, TABLE_TRAILING, out);
}

void matrix_csv(const struct matrix *matrix, int64_t node_id, FILE *out)
{
    for (uint32_t from = 0; from < matrix->count; from++)
        for (uint32_t to = 0; to < matrix->count; to++)
            if (!node_id || matrix->node_ids[from] == node_id)
                fprintf(out, "%" PRId64 ",%" PRId64 ",%d\n", matrix->node_ids[from], matrix->node_ids[to],
                        matrix->cells[from][to]);
}

static void matrix_say_problems(const struct matrix *matrix, const struct options *options)
{
    bool said = false;

    for (uint32_t i = 0; i < matrix->count && !options->csv && !options->terse && !options->quiet; i++) {
        if (matrix->cells[i][i] != UNKNOWN)
            continue;
        if (!said)
            say(SAY_WARNING, "following problems detected:");
        said = true;
        fprintf(stderr, "  the daemon of node %" PRId64 " does not answer\n", matrix->node_ids[i]);
    }
}

/* The node of --node-id or --node-name; 0: all nodes. */
static int matrix_find_node(const struct matrix *matrix, const struct options *options, int64_t *ret_id,
                            struct err *err)
{
    *ret_id = 0;
    if (!options->given[OPTION_NODE_ID] && !options->given[OPTION_NODE_NAME])
        return 0;
    for (uint32_t i = 0; i < matrix->count; i++)
        if (options->given[OPTION_NODE_ID] ? matrix->node_ids[i] == options->node_id
                                           : strcmp(matrix->names[i], options->node_name) == 0)
            *ret_id = matrix->node_ids[i];
    return *ret_id ? 0 : err_set(err, ERR_NOT_FOUND, "there is no such node");
}

static int matrix_run(struct cli *cli, bool crosscheck, struct err *err)
{
    const struct options *options = &cli->options;
    struct cluster_view view;
    struct matrix matrix;
    AUTO(status) status = { 0 };
    int64_t node_id;

    int failed = cluster_view_ask(cli, &view, &status, err);
    if (failed)
        return failed;
    matrix_make(&status, crosscheck, &matrix);
    failed = matrix_find_node(&matrix, options, &node_id, err);
    if (!failed && options->csv)
        matrix_csv(&matrix, node_id, stdout);
    else if (!failed && !options->json)
        matrix_table(&matrix, node_id, stdout);
    if (!failed)
        matrix_say_problems(&matrix, options);
    return failed ? failed : matrix.wrong ? err_exit_status(ERR_NODE_STATUS) : 0;
}

int run_cluster_matrix(struct cli *cli, struct err *err)
{
    return matrix_run(cli, false, err);
}

int run_cluster_crosscheck(struct cli *cli, struct err *err)
{
    return matrix_run(cli, true, err);
}
