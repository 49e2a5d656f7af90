/*
 * copy.c - the record of what the candidate is. See parts.h.
 *
 * It lives no longer than one change, so it is the struct itself. Another release begins the copy anew.
 */
#include "base/file.h"
#include "worker/parcel.h"
#include "worker/restore/parts.h"

struct path copy_scratch(const struct restore *restore, const char *name)
{
    return path_of("%s/%s", restore->places.scratch.text, name);
}

int copy_open(struct restore *restore, struct err *err)
{
    AUTO(buf) bytes = { .max = sizeof restore->copy };

    int failed = places_find(restore->work, &restore->places, err);
    if (!failed)
        failed = file_read(copy_scratch(restore, "copy").text, &bytes, err);
    if (failed || bytes.length != sizeof restore->copy ||
        memcmp(bytes.bytes, RAFTMGR_VERSION, sizeof RAFTMGR_VERSION) != 0)
        return err_set(err, ERR_NOT_FOUND, "this node has no restored copy: run \"rmctl restore --to TARGET\" again");
    memcpy(&restore->copy, bytes.bytes, bytes.length);
    return 0;
}

int copy_save(struct restore *restore, enum copy_stage stage, struct err *err)
{
    restore->copy.stage = stage;
    (void)text_copy(restore->copy.release, sizeof restore->copy.release, RAFTMGR_VERSION);
    return file_replace(copy_scratch(restore, "copy").text, &restore->copy, sizeof restore->copy, 0600, err);
}

int copy_withdraw(struct restore *restore, struct err *err)
{
    int failed = restore->copy.parcel ? parcel_withdraw(restore->work, restore->copy.parcel, err) : 0;

    restore->copy.parcel = 0;
    return failed;
}

int copy_stop(struct restore *restore, struct err *err)
{
    char answer[TEXT_SIZE];

    if (candidate_runs(&restore->places)) {
        AUTO_CONNECTION session = session_of_candidate(restore, NULL, NULL);
        (void)session_ask(session, "SET statement_timeout = 0; CHECKPOINT", answer);
    }
    return candidate_stop(restore->work, &restore->places, err);
}
