/*
 * reach.c - what the copy must reach, and what it lacks when its WAL has ended.
 *
 * A recovery that gets no more WAL cannot tell the end from a hole. So the end is held against all that is known: the
 * primary's own mark, the archive marks and the WAL of the nodes, the end of an earlier generation, the fork of the
 * followed timeline, the other backups, and the later files of the archive. "Not known" counts as short.
 */
#include <stdlib.h>

#include "base/clock.h"
#include "base/text.h"
#include "core/words/units.h"
#include "pg/connections/rights.h"
#include "worker/restore/recovery.h"

#define AWAITED_US (60 * SECOND_US)   /* for the archiver to take one more file */
#define TAKEN_IN_US (150 * SECOND_US) /* Barman takes files in once a minute */
#define HOLE_US (5 * SECOND_US)       /* archivers that work in parallel leave one for a moment */
#define HOLE_LOOKS 2                  /* with a slow archive, a whole request of the server lies between two */
#define CHECKPOINT_BYTES 256          /* of a shutdown: no archive gets that record */
#define RECORD_BYTES_MAX (1U << 30)
#define NEXT_SEGMENTS 16 /* so many are asked for one by one, and then at doubled distances */
#define FAR_SEGMENTS 65536

#define MARK_SQL "SELECT pg_logical_emit_message(true, 'raftmgr', 'restore')"
#define SWITCH_SQL "SELECT pg_switch_wal() WHERE NOT pg_is_in_recovery()"
#define MAY_SWITCH_SQL "SELECT has_function_privilege('pg_switch_wal()', 'EXECUTE')"
#define FILL_SQL RIGHTS_FILL_SEGMENT_SQL "; " MARK_SQL
#define ARCHIVED_SQL "SELECT last_archived_wal FROM pg_stat_archiver"

/* Where the WAL breaks off, and why. */
struct ending {
    struct lsn at;        /* the archive has given all before it: more than was replayed, if a record goes on there */
    struct lsn segment;   /* the first one that was of no use */
    struct answer answer; /* for that */
    struct lsn needed;    /* the WAL is known to go so far */
};

static PGconn *reach_primary(const struct work *work)
{
    return work->order.primary[0] ? session_of_role(work, work->order.primary, NULL) : NULL;
}

/* Checks the privilege first, because a refusal would appear as an error in the server's log. */
static bool reach_switch_wal(PGconn *session)
{
    char text[TEXT_SIZE];

    return session_ask(session, MAY_SWITCH_SQL, text)[0] == 't' && session_ask(session, SWITCH_SQL, text)[0];
}

struct lsn reach_mark_present(const struct work *work, bool needs_archive)
{
    AUTO_CONNECTION primary = reach_primary(work);
    char text[TEXT_SIZE];
    struct lsn mark = lsn_behind(session_ask(primary, MARK_SQL, text), "");

    if (mark.at == 0 || reach_switch_wal(primary))
        return mark;
    AUTO_CONNECTION superuser = session_of_superuser(work, NULL, NULL);
    if (!reach_switch_wal(superuser) && needs_archive)
        (void)session_ask(primary, FILL_SQL, text);
    return mark;
}

/* Barman, and commands for pg_receivewal, also give the segment that is still being received. */
static bool reach_is_streamed(const struct restore *restore)
{
    const char *command = restore->copy.archive.restore_command;

    return strstr(command, "barman") || strstr(command, "partial");
}

bool reach_awaits(const struct restore *restore, struct patience *patience)
{
    int64_t now_us = clock_boot_us();
    char last[TEXT_SIZE];

    if (patience->since_us != 0 && now_us < patience->asked_us + SECOND_US)
        return true;
    patience->asked_us = now_us;
    AUTO_CONNECTION primary = reach_primary(restore->work);
    const struct wal_name name = branches_name_segment(restore, (struct lsn){ restore->present.at - 1 });
    bool gets_on = strcmp(session_ask(primary, ARCHIVED_SQL, last), patience->archived) != 0 && last[0] &&
                   strcmp(last, name.text) <= 0;
    if (patience->since_us == 0 || gets_on)
        patience->since_us = now_us;
    (void)text_copy(patience->archived, sizeof patience->archived, last);
    if (patience->hole_us == 0 && supply_ask(restore, name.text, (struct lsn){ 0 }).kind == ANSWER_WHOLE)
        patience->hole_us = now_us;
    if (patience->hole_us != 0)
        return ++patience->hole_looks <= HOLE_LOOKS || now_us - patience->hole_us < HOLE_US;
    return now_us - patience->since_us < (reach_is_streamed(restore) ? TAKEN_IN_US : AWAITED_US);
}

/* -- the end -- */

/* Of the log; NULL: it does not know the timeline that the copy follows. */
static const struct past_branch *reach_find_branch(const struct restore *restore)
{
    const struct work_order *order = &restore->work->order;

    for (uint32_t i = order->branch_count; i-- > 0;)
        if (order->branches[i].timeline.no == restore->descent.timeline.no &&
            order->branches[i].system_identifier == restore->copy.backup.system_identifier)
            return &order->branches[i];
    return NULL;
}

static struct lsn reach_find_needed(const struct restore *restore)
{
    const struct past_branch *branch = reach_find_branch(restore);
    const struct descent *descent = &restore->descent;
    struct lsn needed = restore->present;

    if (branch && branch->end.at > CHECKPOINT_BYTES)
        needed = lsn_max(needed, (struct lsn){ branch->end.at - CHECKPOINT_BYTES });
    if (descent->count > 0)
        needed = lsn_max(needed, descent->rows[descent->count - 1].end);
    for (const struct backup *at = restore->backups; at < restore->backups + restore->backup_count; at++) {
        const struct wal_point end = { at->begin.timeline, lsn_max(at->begin.lsn, at->end) };
        if (at->system_identifier == restore->copy.backup.system_identifier && branches_contain(descent, end))
            needed = lsn_max(needed, end.lsn);
    }
    return needed;
}

static struct answer reach_ask(const struct restore *restore, struct lsn at)
{
    return supply_ask(restore, branches_name_segment(restore, at).text, at);
}

/* The replay stands within a whole segment only if its next record goes on in one that is missing. */
static struct ending reach_find_ending(const struct restore *restore, struct lsn replayed)
{
    uint64_t bytes = restore->copy.segment_bytes;
    const struct lsn first = { replayed.at - replayed.at % bytes };
    struct ending ending = { replayed, first, reach_ask(restore, replayed), reach_find_needed(restore) };
    uint32_t length = ending.answer.record_bytes;
    uint64_t record_end = wal_record_end(replayed.at, length <= RECORD_BYTES_MAX ? length : 0, bytes);

    while (ending.answer.kind == ANSWER_WHOLE && ending.segment.at + bytes < record_end) {
        ending.at.at = ending.segment.at += bytes;
        ending.answer = reach_ask(restore, ending.segment);
    }
    if (ending.answer.kind != ANSWER_WHOLE)
        return ending;
    ending.at = replayed;
    if (reach_is_streamed(restore)) {
        ending.segment.at += bytes;
        ending.answer = reach_ask(restore, ending.segment);
    }
    if (ending.answer.kind != ANSWER_WHOLE)
        return ending;
    ending.needed = lsn_max(ending.needed, (struct lsn){ ending.segment.at + bytes });
    ending.segment = first;
    ending.answer =
        (struct answer){ .kind = ANSWER_FAILED, .said = "it has that file, but the next record is damaged" };
    return ending;
}

/* The highest names that a listing of the archive has: on the followed history, and on a timeline above all known. */
struct listed {
    const struct restore *restore;
    struct lsn highest;
    char unknown[WAL_NAME_SIZE];
};

static void reach_take_name(void *ctx, const char *entry)
{
    struct listed *listed = ctx;
    char name[WAL_NAME_SIZE];
    struct lsn at;

    (void)text_copy(name, sizeof name, entry);
    if (!wal_file_is_segment(name) || !wal_file_position(name, listed->restore->copy.segment_bytes, &at) ||
        strstr(entry, ".backup") || strstr(entry, ".partial"))
        return;
    if (strcmp(name, branches_name_segment(listed->restore, at).text) == 0)
        listed->highest = lsn_max(listed->highest, at);
    else if (wal_file_timeline(name).no > listed->restore->copy.timeline_seen.no && strcmp(name, listed->unknown) > 0)
        (void)text_copy(listed->unknown, sizeof listed->unknown, name);
}

/* No log names the last timeline, so the archive has to show that none follows. */
static void reach_check_timelines(const struct restore *restore, const struct listed *listed, struct ending *ending)
{
    const struct timeline next = { restore->copy.timeline_seen.no + 1 };
    const struct lsn none = { 0 };

    const struct wal_name history = wal_file_name_history(next);
    const struct answer answer = supply_ask(restore, history.text, none);
    if (answer.kind == ANSWER_ABSENT &&
        supply_ask(restore, wal_file_name(next, ending->segment, restore->copy.segment_bytes).text, none).kind !=
            ANSWER_WHOLE &&
        (!listed->unknown[0] || supply_ask(restore, listed->unknown, none).kind != ANSWER_WHOLE))
        return;
    ending->answer.kind = ANSWER_FAILED;
    (void)text_print(ending->answer.said, sizeof ending->answer.said, "a later timeline may follow, but for %s: %s",
                     history.text, answer.said);
}

static void reach_look_beyond(const struct restore *restore, struct ending *ending)
{
    uint64_t bytes = restore->copy.segment_bytes;
    struct listed listed = { .restore = restore };
    bool absent = ending->answer.kind == ANSWER_ABSENT;

    supply_list(restore, reach_take_name, &listed);
    enum answer_kind kind =
        listed.highest.at >= ending->segment.at ? reach_ask(restore, listed.highest).kind : ANSWER_ABSENT;
    if (kind == ANSWER_WHOLE || kind == ANSWER_FAILED)
        ending->needed = lsn_max(ending->needed, (struct lsn){ listed.highest.at + bytes });
    for (uint64_t i = 1; i <= FAR_SEGMENTS && absent; i += i < NEXT_SEGMENTS ? 1 : i) {
        const struct lsn at = { ending->segment.at + i * bytes };
        if (at.at >= ending->needed.at && reach_ask(restore, at).kind == ANSWER_WHOLE)
            ending->needed.at = at.at + bytes;
    }
    if (!absent || ending->needed.at > ending->at.at || restore->work->order.wish.from_delayed)
        return;
    /* That it lacks a file counts only when it has shown another one. */
    const struct answer before = reach_ask(restore, (struct lsn){ ending->segment.at - 1 });
    if (before.kind != ANSWER_WHOLE) {
        ending->answer.kind = ANSWER_FAILED;
        (void)text_print(ending->answer.said, sizeof ending->answer.said, "%s, also for the segment before it",
                         before.said);
    } else if (restore->guesses) {
        reach_check_timelines(restore, &listed, ending);
    }
}

static void reach_tell_shortfall(struct restore *restore, const struct ending *ending, struct lsn replayed)
{
    char head[TEXT_SIZE] = "the end of the WAL cannot be known";

    if (ending->needed.at > ending->at.at)
        (void)text_print(head, sizeof head, "the copy lacks at least %s of WAL, up to " LSN_FORMAT,
                         bytes_text((int64_t)(ending->needed.at - replayed.at)).text, LSN_PARTS(ending->needed));
    (void)text_print(restore->shortfall, sizeof restore->shortfall,
                     "%s: it breaks off at segment %s. The archive says: %s", head,
                     branches_name_segment(restore, ending->segment).text, ending->answer.said);
}

/* The WAL has no hole, and no target. */
static int reach_refuse_target(const struct restore *restore, struct lsn replayed, struct err *err)
{
    const struct change_wish *wish = &restore->work->order.wish;
    char time[NAME_SIZE] = "none";

    if (wish->target_kind == TARGET_NAME)
        return err_set(
            err, ERR_NOT_FOUND,
            "the WAL after %s has no restore point \"%s\": check the name, or name an earlier backup by --backup",
            path_brief(restore->copy.backup.name, 60).text, wish->target_name);
    if (restore->work->result.last_commit_us != 0)
        (void)text_copy(time, sizeof time, clock_wall_text(restore->work->result.last_commit_us).text);
    return err_set(err, ERR_NOT_FOUND,
                   "the WAL ends before the target, at " LSN_FORMAT
                   " (last commit: %s): name an earlier target, or latest",
                   LSN_PARTS(replayed), time);
}

int reach_judge_end(struct restore *restore, struct lsn replayed, struct err *err)
{
    const struct change_wish *wish = &restore->work->order.wish;
    const struct past_branch *branch = reach_find_branch(restore);
    /* A branch that has ended has no later commit, at which PostgreSQL would stop. */
    bool wants_all = wish->target_kind == TARGET_LATEST ||
                     (wish->target_kind == TARGET_TIME && branch && branch->ended_us > wish->target_us);

    if (restore->present.at != 0 && replayed.at >= restore->present.at)
        return wants_all ? 0 : reach_refuse_target(restore, replayed, err);
    work_progress("checking whether the WAL ends at " LSN_FORMAT, LSN_PARTS(replayed));
    struct ending ending = reach_find_ending(restore, replayed);
    bool has_ended = branch && branch->ended_us != 0;
    bool has_all = has_ended && branch->end.at != 0 && ending.at.at >= ending.needed.at;
    if (!has_all)
        reach_look_beyond(restore, &ending);
    if (!has_all && (ending.needed.at > ending.at.at || ending.answer.kind != ANSWER_ABSENT ||
                     restore->present.at != 0 || (has_ended && wants_all && wish->target_kind == TARGET_TIME)))
        reach_tell_shortfall(restore, &ending, replayed);
    if (restore->shortfall[0] && wish->target_kind == TARGET_NAME)
        return err_set(err, ERR_NOT_FOUND, "no restore point \"%s\" is reached, and %s", wish->target_name,
                       restore->shortfall);
    if (has_all && wants_all)
        work_note(restore->work, "The WAL of that timeline ends before the target: the copy has all of it.");
    return wants_all || restore->shortfall[0] ? 0 : reach_refuse_target(restore, replayed, err);
}

/* -- the system -- */

/* A cluster that was founded for the restore is of another system too. But that one has archived nothing. */
void reach_judge_system(struct restore *restore)
{
    const struct work_order *order = &restore->work->order;
    uint64_t system = restore->copy.backup.system_identifier;
    char text[TEXT_SIZE];

    if (order->branch_count == 0)
        return;
    for (uint32_t i = 0; i < order->branch_count; i++)
        if (order->branches[i].system_identifier == system)
            return;
    const struct past_branch *present = &order->branches[order->branch_count - 1];
    AUTO_CONNECTION primary = reach_primary(restore->work);
    bool has_archived = primary ? session_ask(primary, ARCHIVED_SQL, text)[0] != '\0' : present->end.at != 0;
    (void)text_print(text, sizeof text,
                     "the backup is of another PostgreSQL system, %" PRIu64 ": the copy has no data of this cluster, "
                     "whose system is %" PRIu64,
                     system, present->system_identifier);
    if (has_archived && restore->shortfall[0])
        work_note(restore->work, CHANGE_WARNING "%s", restore->shortfall);
    if (has_archived)
        (void)text_copy(restore->shortfall, sizeof restore->shortfall, text);
    else
        work_note(restore->work, CHANGE_WARNING "%s. That is right if it was created for this restore.", text);
}
