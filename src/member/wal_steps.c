/* wal_steps.c - carries out the plan for pg_wal and the archive (core/node/state/wal_care.h), by the ports for WAL. */
#include "core/node/facts/gap.h"
#include "core/node/observe/observe.h"
#include "member/wal_work.h"

#define REGULAR_US INT64_C(1000000)
#define HURRY_EVERY_US INT64_C(20000)    /* while history files are queued, */
#define HURRY_US INT64_C(3000000)        /* and the archiver has taken one within this time */
#define CLAIM_AFTER_US INT64_C(250000)   /* the first turns of a new primary */
#define WAKE_EVERY_US INT64_C(5000000)   /* after three failures the archiver would sleep for a minute */
#define RETRY_EVERY_US INT64_C(45000000) /* each offer of a doubted file holds the archiver up for seconds */
#define RETRY_NEXT_US INT64_C(3000000)   /* the archive has taken one, so an operator is at work */
#define FILES_MAX 2048                   /* that one step goes through */

/* -- spare copies, and room --------------------------------------------------------------------------------------- */

static void step_judge_spare(void *ctx, const char *name, enum archive_note note)
{
    struct work *work = ctx;
    struct lsn at = { 0 };

    (void)note;
    (void)wal_file_position(name, work->segment_bytes, &at);
    if (archive_may_drop_spare(&work->pg->wal, name))
        (void)work_file(work, name, DEED_DROP_SPARE);
    else if (at.at >= work->spares.from.at && at.at < work->spares.to.at &&
             strcmp(work_look_at(work, at).name, name) == 0)
        work->spared |= 1U << (at.at - work->spares.from.at) / work->segment_bytes;
}

/* One copy at a time. */
static void step_spare(struct work *work)
{
    uint32_t bit = 1;

    work->spares = archive_find_spares(work->pg);
    (void)work->ports->each(work->ports->ctx, LIST_SPARES, step_judge_spare, work);
    for (struct lsn at = work->spares.from; at.at < work->spares.to.at; at.at += work->segment_bytes, bit <<= 1) {
        const struct wal_file file = work_look_at(work, at);
        if ((work->spared & bit) || file.size != (int64_t)work->segment_bytes ||
            at.at + work->segment_bytes > work->pg->end.at)
            continue;
        if (work_file(work, file.name, DEED_SPARE)) {
            work->spared |= bit;
            work->care->next_at_us = work->now_us + HURRY_EVERY_US;
        }
        break;
    }
    work->archive->has_spare = work->spared & 1;
}

static void step_remove_one(void *ctx, const char *name, enum archive_note note)
{
    struct work *work = ctx;
    const struct wal_file file = work_look(work, name);

    (void)note;
    if (wal_care_may_remove(work->pg, &work->plan, &file) && work_file(work, name, DEED_REMOVE))
        (void)work->ports->note(work->ports->ctx, name, NOTE_DONE, NOTE_NONE, NULL);
}

static void step_make_room(struct work *work)
{
    (void)work->ports->each(work->ports->ctx, LIST_SEGMENTS, step_remove_one, work);
    work->care->removed_at_us = work->now_us + (work->changes ? 0 : REGULAR_US);
    if (work->changes && work->plan.remove_from.at == 0)
        manager_event(work->manager, EVENT_WAL_REMOVED, "node=%d segments=%u", work->manager->node.node_id,
                      work->changes);
}

/* -- a new primary ------------------------------------------------------------------------------------------------ */

/*
 * A promotion with an archive renames the last segment of the old timeline to NAME.partial. If that timeline also began
 * in this segment, PostgreSQL needs NAME to serve a client that is still on the timeline before. So NAME is put back.
 * Without its note, a checkpoint would have it archived.
 */
static void step_restore_passed(struct work *work)
{
    const struct history_row *rows = work->pg->history.rows;
    char partial[NAME_SIZE];

    for (uint32_t i = 1; i < work->pg->history.count; i++) {
        const struct wal_name name = wal_file_name(rows[i].timeline, rows[i].end, work->segment_bytes);
        (void)snprintf(partial, sizeof partial, "%s.partial", name.text);
        const struct wal_file file = work_look(work, name.text);
        if (rows[i - 1].end.at / work->segment_bytes == rows[i].end.at / work->segment_bytes && file.size < 0 &&
            work_look(work, partial).size >= 0 &&
            (file.notes[NOTE_DONE] || work_note(work, name.text, NOTE_NONE, NOTE_DONE)) &&
            work->ports->sync(work->ports->ctx, NULL) == 0)
            (void)work_file(work, name.text, DEED_UNPARTIAL);
    }
}

/* A copy by pg_basebackup has only the history of its own timeline. A restore stops at the first one that is missing.
 */
static bool step_claim_histories(struct work *work, const struct archive_debt *debt)
{
    for (struct timeline at = { debt->histories.no + 1 }; at.no < debt->mark.timeline.no; at.no++) {
        const struct wal_name name = wal_file_name_history(at);
        if (at.no > 1 && work_look(work, name.text).size < 0 &&
            work->ports->file(work->ports->ctx, name.text, DEED_RECALL, &work->err) < 0)
            return false;
        const struct wal_file file = work_look(work, name.text);
        if (archive_owes_history(debt, &file) && !work_owe(work, &file, NOTE_QUEUED))
            return false;
    }
    return true;
}

/* False: some are left. */
static bool step_claim_segments(struct work *work)
{
    struct archive_debt *debt = &work->care->debt;
    const struct generation *generation = &work->manager->cluster.generation;

    if (debt->mark.timeline.no != work->pg->timeline.no) {
        *debt = archive_find_debt(work->pg);
        archive_limit_debt(debt, generation->timeline_before, generation->made.base.lsn, work->segment_bytes);
    }
    for (unsigned i = 0; i < FILES_MAX && debt->from.at < debt->to.at; i++) {
        const struct wal_file file = work_look_at(work, debt->from);
        enum archive_note note = archive_claim_segment(debt, &file, work->segment_bytes);
        if (note != NOTE_NONE && !work_owe(work, &file, note))
            break;
        archive_pass_segment(debt, work->segment_bytes);
    }
    if (work->changes > 0)
        work_wake(work);
    return debt->from.at >= debt->to.at;
}

/* Standbys, the address and the poolers wait for this turn. So nothing is synced before the claim. */
static void step_offer_debt(struct work *work)
{
    (void)step_claim_segments(work);
    work->care->next_at_us = work->now_us + CLAIM_AFTER_US;
}

static void step_claim(struct work *work)
{
    struct archive_debt *debt = &work->care->debt;

    if (!step_claim_segments(work))
        return;
    step_restore_passed(work);
    if (step_claim_histories(work, debt) && work_commit(work, &debt->mark))
        *debt = (struct archive_debt){ 0 };
}

static void step_count_held(void *ctx, const char *name, enum archive_note note)
{
    struct work *work = ctx;

    (void)note;
    gap_count_segment(&work->manager->node, name, &work->archive->held);
}

static void step_find_held(struct work *work)
{
    work->archive->searched = gap_find_searchable(&work->manager->node);
    work->archive->held = (struct wal_range){ 0 };
    work->care->search_at_us = work->now_us + REGULAR_US;
    work->care->searched_in = work->pg->state;
    (void)work->ports->each(work->ports->ctx, LIST_SEGMENTS, step_count_held, work);
}

static void step_fill_gap(struct work *work)
{
    struct archive_mark mark = work->archive->mark;

    for (unsigned i = 0; i < FILES_MAX && mark.gap_to.at != 0; i++) {
        struct wal_file file = work_look_at(work, mark.gap_from);
        if (file.size != (int64_t)work->segment_bytes)
            file = work_look_at(work, (struct lsn){ mark.gap_to.at - work->segment_bytes });
        struct archive_mark next = mark;
        if (!archive_fill_gap(&next, &file, work->segment_bytes) ||
            (!file.notes[NOTE_DONE] && !work_owe(work, &file, NOTE_READY)))
            break;
        /* The mark goes back over archived segments, which an operator may have copied along with those of the gap. */
        wal_care_expect_no_notes(work->pg, work->care, (struct wal_range){ next.wal, mark.wal });
        mark = next;
    }
    if ((mark.gap_from.at != work->archive->mark.gap_from.at || mark.gap_to.at != work->archive->mark.gap_to.at) &&
        work_commit(work, &mark))
        work_wake(work);
}

/* The note comes before the file, which a checkpoint would remove otherwise. */
static void step_take_doubt(struct work *work)
{
    struct archive_mark mark = work->archive->mark;
    uint32_t bit = 1;

    for (struct lsn at = work->spares.from; at.at < work->spares.to.at; at.at += work->segment_bytes, bit <<= 1)
        if (!(work->spared & bit) && work_look_at(work, at).size != (int64_t)work->segment_bytes)
            return;
    for (struct lsn at = work->spares.from; at.at < work->spares.to.at; at.at += work->segment_bytes) {
        const struct wal_file file = work_look_at(work, at);
        if (file.notes[NOTE_DONE])
            (void)work_note(work, file.name, NOTE_DONE, NOTE_NONE);
        if (!file.notes[NOTE_DOUBTED] && !work_note(work, file.name, NOTE_NONE, NOTE_DOUBTED))
            return;
        if (work_look_at(work, at).size < 0 && !work_file(work, file.name, DEED_PUT_BACK))
            return;
    }
    mark.doubter = mark.timeline;
    (void)work_commit(work, &mark);
}

/* The later marks of this primary are saved with the slots, which needs a login. */
static void step_save_mark(struct work *work)
{
    const struct archive_record record = { work->archive->mark, false };

    if (work->ports->save(work->ports->ctx, &record, NULL) == 0)
        work->care->saved = record.mark.timeline;
    else
        work->care->save_at_us = work->now_us + REGULAR_US;
}

/* Notes the file as ready if it has lost its note, and returns whether it had. */
static bool step_renew_note(struct work *work, struct wal_file file)
{
    if (!wal_care_note_is_lost(work->pg, work->care, &file))
        return false;
    /* Looks again, because a checkpoint may have removed the file and its note during the first look. */
    if (work->plan.primary && work_look(work, file.name).size >= 0 && work_note(work, file.name, NOTE_NONE, NOTE_READY))
        work_wake(work);
    return true;
}

/* Renews only a few notes at a time, because pgBackRest drops a long queue. */
static void step_renew_notes(struct work *work, struct lsn at)
{
    for (unsigned i = 0; i < CARE_READY_MAX && at.at + work->segment_bytes <= work->pg->end.at; i++) {
        (void)step_renew_note(work, work_look_at(work, at));
        at.at += work->segment_bytes;
    }
}

static void step_move_mark(struct work *work)
{
    struct archive_mark *mark = &work->archive->mark;
    bool skipped = false;

    for (unsigned i = 0; i < FILES_MAX && mark->wal.at + work->segment_bytes <= work->pg->end.at; i++) {
        const struct wal_file file = work_look_at(work, mark->wal);
        if (wal_care_note_is_lost(work->pg, work->care, &file)) {
            step_renew_notes(work, mark->wal);
            break;
        }
        if (!archive_may_pass(work->pg, &file))
            break;
        skipped = skipped || archive_lacks_note(work->pg, &file);
        mark->wal.at += work->segment_bytes;
        if (file.size < 0)
            mark->wal = lsn_max(mark->wal, work->pg->wal.room.oldest);
    }
    /* Saves the mark at once, because the next daemon would not know that these segments have never had a note. */
    if (skipped)
        (void)work_commit(work, mark);
}

/* -- the notes ---------------------------------------------------------------------------------------------------- */

static void step_tick_off_one(void *ctx, const char *name, enum archive_note note)
{
    struct work *work = ctx;

    if (work->changes < FILES_MAX && archive_may_tick_off(&work->pg->wal, name, note))
        (void)work_note(work, name, note, NOTE_DONE);
}

static void step_tick_off(struct work *work)
{
    (void)work->ports->each(work->ports->ctx, LIST_NOTES, step_tick_off_one, work);
}

static void step_rest(struct work *work)
{
    struct wal_care *care = work->care;

    work->ports->rest(work->ports->ctx);
    care->rounds = (struct archive_rounds){ 0 };
    care->look = (struct archiver_look){ 0 };
    care->watches = care->asks = care->settles = false;
    care->compared[0] = care->differing[0] = '\0';
    care->aside_since_us = 0;
    work->archive->waiting = 0;
    work->archive->stalled_since_us = 0;
    work->archive->failed[0] = '\0';
}

static void step_count(void *ctx, const char *name, enum archive_note note)
{
    struct work *work = ctx;

    if (note != NOTE_READY) {
        const struct wal_file file = work_look(work, name);
        if (archive_note_is_void(&file, note)) {
            (void)work_note(work, name, note, NOTE_NONE);
            if (note != NOTE_QUEUED || !file.notes[NOTE_READY])
                return;
            note = NOTE_READY; /* this pass may not come to that note */
        }
    }
    wal_care_count(work->pg, name, note, &work->tally);
}

static void step_offer_history(struct work *work, const char *name)
{
    if (work_note(work, name, NOTE_QUEUED, NOTE_READY))
        work->care->hurry_until_us = work->now_us + HURRY_US;
}

static void step_release_queued(struct work *work)
{
    const struct care_tally *tally = &work->tally;
    struct wal_care *care = work->care;
    char name[WAL_NAME_SIZE];
    unsigned before = work->changes;
    struct lsn at = tally->segment;

    (void)text_copy(name, sizeof name, wal_file_name_history(tally->history).text);
    if (wal_care_releases_history(tally, work->now_us < care->hurry_until_us)) {
        if (!tally->history_aside)
            step_offer_history(work, name);
        else if (!care->compared[0])
            (void)text_copy(care->compared, sizeof care->compared, name);
    }
    if (tally->history.no != 0 && work->now_us < care->hurry_until_us)
        care->next_at_us = work->now_us + HURRY_EVERY_US;
    if (tally->other[0] && tally->owed_ready < CARE_READY_MAX)
        (void)work_note(work, tally->other, NOTE_QUEUED, NOTE_READY);
    for (uint32_t i = tally->owed_ready; at.at != 0 && i < CARE_READY_MAX; i++, at.at += work->segment_bytes) {
        (void)text_copy(name, sizeof name, wal_file_name_segment(work->pg, at).text);
        (void)work_note(work, name, NOTE_QUEUED, NOTE_READY);
    }
    if (work->changes != before)
        work_wake(work);
}

/* A doubt of this primary ends when the archive has taken the file. */
static void step_keep_doubt(struct work *work)
{
    struct wal_care *care = work->care;
    const char *doubted = work->tally.doubted;
    const struct archive_mark before = work->archive->mark;

    archive_note_doubted(&work->archive->mark, doubted);
    if (before.doubted[0] && strcmp(before.doubted, work->archive->mark.doubted) != 0)
        care->retry_at_us = work->now_us + RETRY_NEXT_US;
    if (doubted[0] && care->retry_at_us != 0 && work->now_us < care->retry_at_us)
        return;
    if (doubted[0] && care->retry_at_us != 0)
        (void)work_note(work, doubted, NOTE_NONE, NOTE_READY);
    care->retry_at_us = doubted[0] ? work->now_us + RETRY_EVERY_US : 0;
}

/* The server is asked only when files have waited at two looks in a row. */
static void step_tend_notes(struct work *work)
{
    struct wal_care *care = work->care;
    const struct care_tally *tally = &work->tally;
    bool waited = care->look.waiting + care->look.aside > 0;
    bool claimed = work->plan.primary && !archive_is_unclaimed(work->pg);

    if (!work->ports->each(work->ports->ctx, LIST_NOTES, step_count, work))
        return;
    care->look = tally->look;
    care->settles = care->settles && tally->aside[0];
    if (care->settles && !care->compared[0])
        (void)text_copy(care->compared, sizeof care->compared, tally->aside);
    if (tally->look.owed + tally->look.aside == 0)
        care->aside_since_us = 0;
    if (claimed)
        step_keep_doubt(work);
    if (claimed && !tally->history_pending && work->archive->mark.histories.no != work->pg->timeline.no &&
        !step_renew_note(work, work_look(work, wal_file_name_history(work->pg->timeline).text)))
        work->archive->mark.histories = work->pg->timeline;
    step_release_queued(work);
    work->archive->waiting = tally->look.waiting + tally->look.aside;
    if (work->archive->waiting == 0 && care->watches && !care->compared[0])
        step_rest(work);
    care->watches = care->watches || work->archive->waiting > 0;
    if (waited && work->archive->waiting > 0 && work->now_us - care->asked_at_us >= REGULAR_US / 2) {
        care->asked_at_us = work->now_us;
        care->asks = true;
    }
}

/* -- files that the archive refuses ------------------------------------------------------------------------------- */

static void step_offer_again(void *ctx, const char *name, enum archive_note note)
{
    if (note == NOTE_ASIDE)
        (void)work_note(ctx, name, note, NOTE_QUEUED);
}

/*
 * Each checkpoint makes the refused files ready again, and they would hold up all later WAL for ever. The archiver has
 * just failed, so it is not about to succeed with one of them.
 */
static void step_withdraw(void *ctx, const char *name, enum archive_note note)
{
    if (note == NOTE_ASIDE || note == NOTE_DOUBTED)
        (void)work_note(ctx, name, NOTE_READY, NOTE_NONE);
}

static void step_put_aside(struct work *work, const struct wal_file *file)
{
    struct wal_care *care = work->care;

    (void)work->ports->each(work->ports->ctx, LIST_NOTES, step_withdraw, work);
    if (care->look.failed_before) {
        if (file->notes[NOTE_DOUBTED] && !care->compared[0])
            (void)text_copy(care->compared, sizeof care->compared, file->name);
    } else if (work->plan.primary && archive_is_behind_mark(&work->pg->wal, file->name)) {
        /* A clone's last segment has no note, so a checkpoint offers it. */
        (void)work_note(work, file->name, NOTE_READY, NOTE_DONE);
    } else {
        (void)work_note(work, file->name, NOTE_READY, NOTE_ASIDE);
        care->settles = false; /* this file has been refused only once */
        care->aside_since_us = care->aside_since_us ? care->aside_since_us : work->now_us;
    }
}

static void step_hear(struct work *work)
{
    struct wal_care *care = work->care;
    struct archiver_counts counts = { 0 };
    struct wal_file failed = { 0 };
    enum archiver_answer answer = work->ports->ask_archiver(work->ports->ctx, &counts);

    care->asks = answer == ARCHIVER_AWAITED;
    if (answer != ARCHIVER_ANSWERED)
        return;
    if (counts.last_failed[0])
        failed = work_look(work, counts.last_failed);
    bool still_waits = failed.notes[NOTE_READY];
    care->look.archived = counts.archived;
    care->look.failures = counts.failures;
    care->look.took_segment = wal_file_is_segment(counts.last_archived);
    care->look.failed_is_owed = still_waits && (work->plan.primary || strcmp(failed.name, care->differing) != 0) &&
                                wal_file_timeline(failed.name).no < work->pg->timeline.no;
    care->look.failed_before = failed.notes[NOTE_ASIDE] || failed.notes[NOTE_DOUBTED];
    enum archive_step step = archive_next(&care->rounds, &care->look, work->now_us);
    if (step == ARCHIVE_PUT_ASIDE)
        step_put_aside(work, &failed);
    else if (step == ARCHIVE_OFFER_AGAIN && !care->settles)
        (void)work->ports->each(work->ports->ctx, LIST_NOTES, step_offer_again, work);
    care->settles = care->settles || step == ARCHIVE_GIVE_UP;
    if (step == ARCHIVE_OFFER_AGAIN)
        care->next_at_us = work->now_us + HURRY_EVERY_US;
    work->archive->stalled_since_us = care->rounds.stalled_since_us;
    if (still_waits || work->archive->stalled_since_us == 0)
        (void)text_copy(work->archive->failed, sizeof work->archive->failed, still_waits ? failed.name : "");
    if (step != ARCHIVE_WAIT || care->look.owed > 0 || work->now_us - care->woken_at_us >= WAKE_EVERY_US)
        work_wake(work);
}

static void step_judge_refused(struct work *work, enum archive_proof proof)
{
    struct wal_care *care = work->care;

    enum archive_note note = work->plan.primary
                                 ? archive_judge_proof(care->compared, proof, work->now_us - care->aside_since_us)
                                 : archive_judge_standby_proof(&work->pg->wal, care->compared, proof);
    if (note == NOTE_READY && work_note(work, care->compared, NOTE_ASIDE, NOTE_READY))
        (void)text_copy(care->differing, sizeof care->differing, care->compared);
    if (note == NOTE_DONE && (work_note(work, care->compared, NOTE_ASIDE, NOTE_DONE) ||
                              work_note(work, care->compared, NOTE_DOUBTED, NOTE_DONE)))
        (void)work_note(work, care->compared, NOTE_READY, NOTE_NONE);
    if (note == NOTE_DOUBTED && work_note(work, care->compared, NOTE_ASIDE, NOTE_DOUBTED)) {
        archive_add_doubt(work->pg, care->compared);
        (void)work_commit(work, &work->archive->mark);
        manager_event(work->manager, EVENT_ARCHIVE_REFUSED, "node=%d file=%s", work->manager->node.node_id,
                      care->compared);
    }
    care->settles = care->settles && note != NOTE_ASIDE;
}

static void step_compare(struct work *work)
{
    struct wal_care *care = work->care;
    enum archive_proof proof = work->ports->compare(work->ports->ctx, care->compared);

    if (proof == PROOF_AWAITED)
        return;
    if (!work_look(work, care->compared).notes[NOTE_QUEUED]) {
        step_judge_refused(work, proof);
    } else if (proof == PROOF_EQUAL) {
        (void)work_note(work, care->compared, NOTE_QUEUED, NOTE_ASIDE);
    } else {
        step_offer_history(work, care->compared);
        work_wake(work);
    }
    care->compared[0] = '\0';
    care->next_at_us = work->now_us + HURRY_EVERY_US;
}

/* -- the plan ----------------------------------------------------------------------------------------------------- */

static const struct {
    const char *name;
    void (*run)(struct work *work);
} steps[CARE_STEPS] = {
    [CARE_SAVE_MARK] = { "saving the mark", step_save_mark },
    [CARE_FIND_HELD] = { "looking for WAL that the archive lacks", step_find_held },
    [CARE_SPARE] = { "keeping spare copies of doubted segments", step_spare },
    [CARE_MAKE_ROOM] = { "freeing disk space", step_make_room },
    [CARE_OFFER_DEBT] = { "offering WAL that is not archived", step_offer_debt },
    [CARE_CLAIM] = { "taking over WAL that is not archived", step_claim },
    [CARE_FILL_GAP] = { "filling the gap", step_fill_gap },
    [CARE_TAKE_DOUBT] = { "taking over doubted segments", step_take_doubt },
    [CARE_TICK_OFF] = { "noting what the primary has archived", step_tick_off },
    [CARE_TEND_NOTES] = { "tending the notes", step_tend_notes },
    [CARE_HEAR] = { "handling refused files", step_hear },
    [CARE_COMPARE] = { "comparing a file with the archive's", step_compare },
    [CARE_MOVE_MARK] = { "moving the mark", step_move_mark },
    [CARE_REST] = { "resting", step_rest },
};

int64_t manager_care_for_wal(struct manager *manager, int64_t now_us)
{
    struct work work = work_begin(manager, now_us);

    if (!work.ports->ctx || manager_is_behind(manager) || work_owns_data(&manager->node.work))
        return INT64_MAX;
    wal_care_observe(&manager->node, now_us);
    wal_care_observe_mode(work.pg, work.care);
    wal_care_decide(&manager->node, work.care, manager_serves_writes(manager, now_us), now_us, &work.plan);
    if (work.plan.regular)
        work.care->next_at_us = now_us + REGULAR_US;
    for (enum care_step step = 0; step < CARE_STEPS; step++) {
        work.changes = 0;
        if (!work.plan.steps[step])
            continue;
        if (manager->ports.send_held)
            manager->ports.send_held(manager->ports.ctx);
        steps[step].run(&work);
        if (work.changes > 0)
            manager_event(manager, EVENT_WAL_STEP, "node=%d step=\"%s\" changes=%u", manager->node.node_id,
                          steps[step].name, work.changes);
    }
    work.care->status_at_us = work.pg->at_us;
    if (work.plan.regular || work.err.text[0])
        (void)text_copy(work.archive->error, sizeof work.archive->error, work.err.text);
    return wal_care_due_us(&manager->node, work.care, now_us);
}

static void step_end_doubt(void *ctx, const char *name, enum archive_note note)
{
    if (note == NOTE_DOUBTED && work_note(ctx, name, note, NOTE_DONE))
        (void)work_note(ctx, name, NOTE_READY, NOTE_NONE);
}

int manager_confirm_backup(struct manager *manager, struct lsn begin, struct err *err)
{
    struct work work = work_begin(manager, manager->turned_at_us);
    struct archive_mark mark = work.archive->mark;

    assert(work.archive->own && !archive_is_unclaimed(work.pg));
    archive_take_backup(&mark, begin);
    if (!mark.doubted[0])
        (void)work.ports->each(work.ports->ctx, LIST_NOTES, step_end_doubt, &work);
    if (!work_commit(&work, &mark))
        return err_set(err, ERR_SYSTEM, "%s", work.err.text);
    manager_event(manager, EVENT_ARCHIVE_CONFIRMED, "node=%d position=%" PRIX64, manager->node.node_id, begin.at);
    return 0;
}
