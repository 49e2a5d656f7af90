/* archive_proof.c - see archive_proof.h. */
#include "pg/archive_proof.h"

#include "base/path.h"
#include "pg/adapter.h"
#include "pg/files/archive_reader.h"

#define QUERY_US 2000000
#define PROGRAM_US INT64_C(60000000)
#define COPY "pg_wal/raftmgr-proof.tmp"
/* Barman refuses a file while its first copy waits for the next run of `barman cron`. */
#define SLOW_ARCHIVER "barman-wal-archive"

void archive_proof_end(struct pg *pg)
{
    action_drop(&pg->asides[ASIDE_PROOF]);
    pg->proof = (struct proof_run){ 0 };
}

static int archive_proof_compared(struct action *action, const struct child_end *end, struct err *err)
{
    const struct archive_reader *reader = action->state;

    if (!end->problem[0])
        return 0;
    if (strstr(reader->archive_command, SLOW_ARCHIVER))
        return err_set(err, ERR_STALE, "%s", end->problem);
    return err_set(err, end->status == ARCHIVE_DIFFERS ? ERR_CORRUPT : ERR_COMMAND, "%s", end->problem);
}

/* Without an answer, only the restore_command of raftmgr.conf is known. */
static int archive_proof_compare(struct action *action, const struct conn_answer *answer, struct err *err)
{
    const struct pg *pg = action->ctx;
    struct archive_reader *reader = action->state;
    bool answered = !answer->problem[0] && PQntuples(answer->rows) == 1;
    struct archive_file file;
    const struct path own = path_of("pg_wal/%s", pg->proof.name);
    const char *script = archive_compare_script;
    const char *argv[9 + ARCHIVE_PATHS_MAX] = { "sh",     "-c", script,      "sh", pg->config.data_directory,
                                                own.text, COPY, file.restore };

    (void)err;
    archive_reader_open(reader, &pg->config, answered ? PQgetvalue(answer->rows, 0, 0) : "",
                        answered ? PQgetvalue(answer->rows, 0, 1) : "");
    archive_reader_find(reader, pg->proof.name, COPY, &file);
    for (size_t i = 0; i < file.path_count; i++)
        argv[8 + i] = file.paths[i];
    action->run_limit_us = PROGRAM_US;
    return action_run(action, argv, NULL, archive_proof_compared);
}

static int archive_proof_opened(struct action *action, const struct conn_answer *answer, struct err *err)
{
    return answer->problem[0] ? archive_proof_compare(action, answer, err)
                              : action_query_within(action, ARCHIVE_READER_SQL, QUERY_US, archive_proof_compare);
}

static int archive_proof_begin(struct action *action, struct err *err)
{
    (void)err;
    return action_connect(action, archive_proof_opened);
}

static void archive_proof_ended(void *ctx, const struct pg_result *result)
{
    struct pg *pg = ctx;

    if (result->code == 0)
        pg->proof.result = PROOF_EQUAL;
    else if (result->code == -(int)ERR_CORRUPT)
        pg->proof.result = PROOF_DIFFERS;
    else
        pg->proof.result = result->code == -(int)ERR_STALE ? PROOF_LATER : PROOF_NONE;
}

enum archive_proof archive_proof_poll(struct pg *pg, const char *name)
{
    static const struct step steps[] = { { "comparing", archive_proof_begin, ALWAYS } };
    static const struct procedure procedure = { steps, ARRAY_LEN(steps), sizeof(struct archive_reader), NULL };
    enum archive_proof result = pg->proof.result;

    if (strcmp(pg->proof.name, name) != 0) {
        archive_proof_end(pg);
        (void)text_copy(pg->proof.name, sizeof pg->proof.name, name);
        (void)pg_begin_aside(pg, ASIDE_PROOF, &procedure, 2 * PROGRAM_US, archive_proof_ended);
        return PROOF_AWAITED;
    }
    if (result != PROOF_AWAITED)
        archive_proof_end(pg);
    return result;
}
