/* hurry.h - finds the processes that hold up a shutdown or a promotion, does to them what core/server/holders.h
 * decides, and names them. */
#ifndef RAFTMGR_PG_ACTIONS_HURRY_H
#define RAFTMGR_PG_ACTIONS_HURRY_H

#include <sys/types.h>

#include "core/server/instance.h"
#include "pg/status/status_query.h"

#define HURRY_EVERY_MS 50
#define HURRY_KNOWN_MAX 64
#define HURRY_NAME_SIZE 224

struct hurry {
    const char *data_directory; /* borrowed */
    bool ahead;                 /* a checkpoint, and no shutdown yet */
    bool hopeless;
    struct stop_progress stop;
    uint32_t sender_count; /* as the last status has shown them */
    struct walsender_status senders[MEMBERS_MAX];
    enum holder_kind sender_kinds[MEMBERS_MAX];
    enum holder_kind other_senders;
    struct decoder *decoders; /* borrowed: see hurry_watch_decoders() */
    size_t decoder_count;
    int64_t look_at_us, phase_at_us, ended_at_us;
    int64_t decoder_at_us; /* when a logical walsender was seen last */
    size_t process_count;
    size_t known_count;
    struct hurry_known {
        pid_t pid;
        uint32_t title; /* a hash */
        int64_t changed_at_us;
        enum holder_remedy remedy;
        unsigned programs_told;
        char name[HURRY_NAME_SIZE];
    } known[HURRY_KNOWN_MAX];
};

/* what: an ACT_STOP, ACT_CHECKPOINT or ACT_PROMOTE. status: the server's newest; NULL: there is none. */
void hurry_begin(struct hurry *hurry, const char *data_directory, const struct pg_action *what,
                 const struct pg_status *status);
/* Notes in this list of struct decoder which ones do not end by themselves. The list must outlast the hurry. */
void hurry_watch_decoders(struct hurry *hurry, struct buf *decoders);
/* Call it often: it keeps its own pace. ret_names gets all processes that it has touched so far. False: the
 * shutdown will not end cleanly, and should become an immediate one. */
bool hurry_turn(struct hurry *hurry, pid_t postmaster, char ret_names[HOLDERS_TEXT_SIZE]);
/* After a clean shutdown that began at begun_us: makes the note of drained.h. */
void hurry_note_drained(const struct hurry *hurry, const char *state_directory, struct lsn end, int64_t begun_us);

#endif
