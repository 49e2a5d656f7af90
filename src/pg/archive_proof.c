/* archive_proof.c - see archive_proof.h. */
#include "pg/archive_proof.h"

#include "pg/adapter.h"
#include "pg/files/settings_file.h"

#define CONNECT_MS 2000
#define QUERY_MS 2000
#define PROGRAM_MS 60000
#define COPY "pg_wal/raftmgr-proof.tmp"
/* Barman refuses a file while its first copy waits for the next run of `barman cron`. */
#define SLOW_ARCHIVER "barman-wal-archive"

/* Its arguments: the data directory, the file's name, restore_command, and the paths. */
static const char script[] = "cd \"$1\" || exit 1; own=pg_wal/$2; restore=$3; shift 3\n"
                             "for path; do\n"
                             "    [ \"$path\" -ef \"$own\" ] && continue\n"
                             "    cmp -s \"$path\" \"$own\" || gzip -dc <\"$path\" | cmp -s - \"$own\" && exit 0\n"
                             "done\n"
                             "trap 'rm -f " COPY "' EXIT; rm -f " COPY "\n"
                             "sh -c \"$restore\" && cmp -s " COPY " \"$own\"";

void archive_proof_end(struct pg *pg)
{
    struct proof_run *proof = &pg->proof;

    conn_drop(proof->conn);
    child_kill(proof->child);
    *proof = (struct proof_run){ 0 };
}

static void archive_proof_compared(void *ctx, const struct child_end *end)
{
    struct pg *pg = ctx;
    struct proof_run *proof = &pg->proof;

    proof->child = NULL;
    proof->result = strstr(proof->reader.archive_command, SLOW_ARCHIVER) ? PROOF_LATER : PROOF_NONE;
    if (!end->problem[0])
        proof->result = PROOF_EQUAL;
}

static void archive_proof_compare(struct pg *pg, const char *archive_command, const char *restore_command)
{
    struct proof_run *proof = &pg->proof;
    struct archive_file file;
    char environment[FILE_PATH_SIZE];
    const char *argv[8 + ARCHIVE_PATHS_MAX] = { "sh",        "-c",        script, "sh", pg->config.data_directory,
                                                proof->name, file.restore };

    archive_reader_open(&proof->reader, &pg->config, archive_command, restore_command);
    archive_reader_find(&proof->reader, proof->name, COPY, &file);
    for (size_t i = 0; i < file.path_count; i++)
        argv[7 + i] = file.paths[i];
    settings_file_environment_path(&pg->config, environment, sizeof environment);
    struct child_spec spec = { .argv = argv, .environment_file = environment, .timeout_ms = PROGRAM_MS, .group = true };
    proof->child = child_run(&pg->pool, &spec, archive_proof_compared, pg);
    conn_drop(proof->conn);
    proof->conn = NULL;
}

static void archive_proof_answered(void *ctx, const struct conn_answer *answer)
{
    if (!answer->problem[0] && PQntuples(answer->rows) == 1)
        archive_proof_compare(ctx, PQgetvalue(answer->rows, 0, 0), PQgetvalue(answer->rows, 0, 1));
    else
        archive_proof_compare(ctx, "", "");
}

static void archive_proof_opened(void *ctx, const struct conn_answer *answer)
{
    struct pg *pg = ctx;

    if (answer->problem[0])
        archive_proof_compare(pg, "", "");
    else
        conn_query(pg->proof.conn, ARCHIVE_READER_SQL, QUERY_MS, archive_proof_answered, pg);
}

enum archive_proof archive_proof_poll(struct pg *pg, const char *name)
{
    struct proof_run *proof = &pg->proof;
    enum archive_proof result = proof->result;

    if (strcmp(proof->name, name) != 0) {
        archive_proof_end(pg);
        (void)text_copy(proof->name, sizeof proof->name, name);
        proof->conn = conn_open(&pg->pool, &pg->probe.address.target, CONNECT_MS, archive_proof_opened, pg);
        return PROOF_AWAITED;
    }
    if (result != PROOF_AWAITED)
        archive_proof_end(pg);
    return result;
}
