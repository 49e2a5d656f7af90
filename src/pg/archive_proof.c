/* archive_proof.c - see archive_proof.h. */
#include "pg/archive_proof.h"

#include "pg/adapter.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"

#define CONNECT_MS 2000
#define QUERY_MS 2000
#define PROGRAM_MS 60000
#define PATHS_MAX 4
#define COMMAND_SIZE (2 * CONNINFO_SIZE)
#define BETWEEN_WORDS " \t\"';&|<>()="
#define COPY "pg_wal/raftmgr-proof.tmp"

#define ARCHIVE_SQL "SELECT current_setting('archive_command')"
/* raftmgr's own file empties the setting on a primary. */
#define RESTORE_SQL                                                                                                    \
    "SELECT setting FROM pg_file_settings WHERE lower(name) = 'restore_command'"                                       \
    " AND sourcefile NOT LIKE '%/" SETTINGS_FILE "' ORDER BY seqno DESC LIMIT 1"

/* Its arguments: the data directory, the file's name, restore_command, and the paths. */
static const char script[] = "cd \"$1\" || exit 1; own=pg_wal/$2; restore=$3; shift 3\n"
                             "for path; do\n"
                             "    [ \"$path\" -ef \"$own\" ] && continue\n"
                             "    cmp -s \"$path\" \"$own\" || gzip -dc <\"$path\" | cmp -s - \"$own\" && exit 0\n"
                             "done\n"
                             "trap 'rm -f " COPY "' EXIT; rm -f " COPY "\n"
                             "sh -c \"$restore\" && cmp -s " COPY " \"$own\"";

/* Fills in the placeholders as PostgreSQL does. False: the result is too long. */
static bool archive_proof_fill(const char *text, size_t length, const char *name, char ret[COMMAND_SIZE])
{
    bool fits = true;

    ret[0] = '\0';
    for (size_t i = 0; i < length && fits; i++) {
        bool placeholder = text[i] == '%' && i + 1 < length && strchr("fpr%", text[i + 1]);
        i += placeholder;
        const char letter[] = { text[i], '\0' };
        const char *value = text[i] == 'p' ? COPY : name;
        fits = text_append(ret, COMMAND_SIZE, placeholder && text[i] != '%' ? value : letter);
    }
    return fits;
}

void archive_proof_end(struct pg *pg)
{
    struct archive_proof *proof = &pg->archive_care.proof;

    conn_drop(proof->conn);
    child_kill(proof->child);
    *proof = (struct archive_proof){ 0 };
}

static void archive_proof_compared(void *ctx, const struct child_end *end)
{
    struct pg *pg = ctx;
    const struct archive_proof proof = pg->archive_care.proof;

    pg->archive_care.proof = (struct archive_proof){ 0 };
    proof.done(pg, proof.name, !end->problem[0]);
}

static void archive_proof_compare(struct pg *pg, const char *restore_command)
{
    struct archive_proof *proof = &pg->archive_care.proof;
    const char *own = pg->config.restore_command[0] ? pg->config.restore_command : restore_command;
    char restore[COMMAND_SIZE];
    char paths[PATHS_MAX][COMMAND_SIZE];
    char environment[FILE_PATH_SIZE];
    const char *argv[8 + PATHS_MAX] = { "sh", "-c", script, "sh", pg->config.data_directory, proof->name, restore };
    size_t count = 0;

    if (!archive_proof_fill(own, strlen(own), proof->name, restore))
        restore[0] = '\0';
    for (const char *at = proof->archive_command; *(at += strspn(at, BETWEEN_WORDS)) && count < PATHS_MAX;) {
        size_t length = strcspn(at, BETWEEN_WORDS);
        if (memmem(at, length, "%f", 2) && archive_proof_fill(at, length, proof->name, paths[count])) {
            argv[7 + count] = paths[count];
            count++;
        }
        at += length;
    }
    settings_file_environment_path(&pg->config, environment, sizeof environment);
    struct child_spec spec = { .argv = argv, .environment_file = environment, .timeout_ms = PROGRAM_MS, .group = true };
    proof->child = child_run(&pg->pool, &spec, archive_proof_compared, pg);
    conn_drop(proof->conn);
    proof->conn = NULL;
}

static const char *archive_proof_value(const struct conn_answer *answer)
{
    return !answer->problem[0] && PQntuples(answer->rows) == 1 ? PQgetvalue(answer->rows, 0, 0) : "";
}

static void archive_proof_have_restore(void *ctx, const struct conn_answer *answer)
{
    archive_proof_compare(ctx, archive_proof_value(answer));
}

static void archive_proof_ask(struct pg *pg, const char *sql, conn_answer_fn answered)
{
    if (conn_is_idle(pg->archive_care.proof.conn))
        conn_query(pg->archive_care.proof.conn, sql, QUERY_MS, answered, pg);
    else
        archive_proof_compare(pg, "");
}

static void archive_proof_have_archive(void *ctx, const struct conn_answer *answer)
{
    struct pg *pg = ctx;
    struct archive_proof *proof = &pg->archive_care.proof;

    (void)text_copy(proof->archive_command, sizeof proof->archive_command, archive_proof_value(answer));
    archive_proof_ask(pg, RESTORE_SQL, archive_proof_have_restore);
}

static void archive_proof_opened(void *ctx, const struct conn_answer *answer)
{
    (void)answer;
    archive_proof_ask(ctx, ARCHIVE_SQL, archive_proof_have_archive);
}

void archive_proof_begin(struct pg *pg, const char *name, void (*done)(struct pg *pg, const char *name, bool whole))
{
    struct archive_proof *proof = &pg->archive_care.proof;

    assert(!proof->name[0]);
    (void)text_copy(proof->name, sizeof proof->name, name);
    proof->done = done;
    proof->conn = conn_open(&pg->pool, &pg->probe.address.target, CONNECT_MS, archive_proof_opened, pg);
}
