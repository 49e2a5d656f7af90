/*
 * rewind_checksums.c - refuses a rewind that would turn data checksums on for pages that have none. See rewind.h.
 *
 * pg_rewind gives the target the whole control file of the source, but copies only the pages that differ. Of the fields
 * that describe these pages, only the state of data checksums can differ between servers that share their WAL, because
 * pg_checksums changes one server at a time. G7.6 in docs/internals/proof.md goes through the other fields.
 */
#include "worker/rewind/rewind.h"

#define CHECKSUMS_LIMIT_MS 30000

int rewind_checksums_check(struct rewind *rewind, struct err *err)
{
    struct control control;

    int failed = control_read(rewind->config->data_directory, &control, err);
    if (failed || !control_lacks_checksums(&control))
        return failed;
    AUTO_CONNECTION source = rewind_connect(rewind, err);
    AUTO_ROWS rows = source ? client_ask_within(source, "SHOW data_checksums", CHECKSUMS_LIMIT_MS,
                                                "could not ask the source about data checksums", err)
                            : NULL;
    if (!rows) {
        err->code = ERR_DB_CONN; /* that says nothing about this node's data, so the rewind is tried again */
        return -ERR_DB_CONN;
    }
    if (strcmp(PQgetvalue(rows, 0, 0), "on") != 0)
        return 0;
    if (rewind->again) /* the earlier rewind has already made the data useless */
        return rewind_whole(rewind, err);
    return err_set(err, ERR_REJOIN,
                   "the source has data checksums and this node has none, so pg_rewind would make its data unreadable");
}
