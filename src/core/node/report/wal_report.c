/* wal_report.c - see wal_report.h. */
#include "core/node/report/wal_report.h"

#include "base/shell.h"
#include "core/node/facts/gap.h"
#include "core/node/facts/logical_standby.h"
#include "core/node/facts/slots.h"
#include "core/node/report/report.h"
#include "core/problems/mentions.h"
#include "core/problems/slot_tally.h"
#include "core/wal/archive.h"
#include "core/wal/wal_limit.h"
#include "core/words/units.h"

#define STALLED_US INT64_C(30000000) /* an archiver may take so long for a file, */
#define FAILING_US INT64_C(10000000) /* or fail for so long */
#define LACKS_US INT64_C(30000000)   /* a new clone lacks what the primary is just archiving */
#define SIZE_TEXT 32
#define TABLE_ADVICE "keep it while its subscriber has a table with srsubstate f in pg_subscription_rel"
#define LIST_SQL "SELECT slot_name FROM pg_replication_slots WHERE "

/*
 * Where the standbys place their copies of a slot. If a standby cluster is promoted by force, they may need a rewind,
 * which begins at the checkpoint before its position. The primary's own slot for a rewind stands there.
 */
static struct lsn wal_report_find_from(const struct wal_status *wal, const struct slot_status *slot)
{
    for (uint32_t i = 0; i < wal->slot_count && slot->kind == SLOT_PHYSICAL && source_is_slot(slot->name); i++) {
        const struct slot_status *own = &wal->slots[i];
        if (strcmp(own->name, REWIND_SLOT) == 0 && !own->lost && own->from.at != 0 && own->from.at < slot->from.at)
            return own->from;
    }
    return slot->from;
}

void wal_report_make(const struct pg_status *pg, struct wal_report *ret)
{
    const struct wal_status *wal = &pg->wal;

    if (wal->archive.own)
        ret->archive = wal->archive.mark;
    if (pg->state == PG_PRIMARY)
        ret->oldest = wal->room.oldest;
    ret->held = wal->archive.held;
    if (!slots_are_known(pg))
        return;
    /* Without the complete history, the names of older segments are not known. */
    bool named =
        (pg->history.count < HISTORY_MAX || pg->whole_history) && (pg->history.count > 0 || pg->timeline.no == 1);
    ret->whole_from = named ? wal->room.whole_from : wal->room.oldest;
    ret->listed = true;
    ret->archives = wal->archive.mode != ARCHIVE_OFF;
    ret->has_unarchived = pg->state == PG_STANDBY && wal->archive.mark.wal.at != 0 && wal->archive.lacks_since_us == 0;
    ret->more_slots = wal->more_slots;
    ret->more_logical = wal->more_logical;
    for (uint32_t i = 0; i < wal->slot_count; i++) {
        const struct slot_status *slot = &wal->slots[i];
        bool logical = slot->kind == SLOT_LOGICAL;
        if ((!logical && slot->kind != SLOT_PHYSICAL) || (logical && !slot_is_usable_logical(slot)))
            continue;
        if (!logical && ret->slot_count >= SHARED_SLOTS_MAX) {
            ret->more_slots = true;
            continue;
        }
        assert(ret->slot_count < REPORTED_SLOTS_MAX);
        struct reported_slot *reported = &ret->slots[ret->slot_count++];
        memset(reported, 0, sizeof *reported);
        memcpy(reported->name, slot->name, sizeof reported->name);
        reported->logical = logical;
        reported->failover = pg->state == PG_PRIMARY ? slot->failover : slot_is_copy(slot);
        reported->active = logical && slot->active && pg->state == PG_PRIMARY;
        reported->confirmed = slot->confirmed;
        const bool of_table = logical && pg->state == PG_PRIMARY && slot_copies_table(slot->name);
        reported->used = of_table ? !slot->copies_rows : slot->used;
        reported->from = slot->lost ? (struct lsn){ 0 } : wal_report_find_from(wal, slot);
    }
}

void wal_report_keep_essence(struct wal_report *report)
{
    report->oldest.at = report->whole_from.at = 0;
    for (uint32_t i = 0; i < report->slot_count; i++) {
        report->slots[i].from.at = report->slots[i].from.at != 0;
        report->slots[i].confirmed.at = 0;
    }
}

bool wal_report_lacks_slot(const struct report *standby, const struct reported_slot *slot)
{
    const struct reported_slot *copy = slots_find_reported(&standby->wal, slot->name);

    if (slot_is_dispensable(slot))
        return false; /* the subscription copies that table again */
    if (!copy)
        return !slot->logical || !slot->failover || slots_report_lacks(&standby->wal, slot->name);
    return copy->logical != slot->logical || (slot->logical && !(slot->failover && copy->failover));
}

static const struct member *wal_report_find_lacking(const struct assessment *members, const struct reported_slot *slot)
{
    for (uint32_t i = 0; i < members->count; i++) {
        const struct assessed *standby = &members->members[i];
        if (standby->verdict != VERDICT_READY || !standby->report || standby->report->pg_from_files)
            continue;
        if (wal_report_lacks_slot(standby->report, slot))
            return standby->member;
    }
    return NULL;
}

void wal_report_find_lost(const struct cluster *cluster, const struct assessment *members, struct lost_slots *ret)
{
    const struct report *primary = assessment_report(members, cluster->primary.node_id);

    ret->count = 0;
    for (uint32_t i = 0; primary && primary->pg_state == PG_PRIMARY && i < primary->wal.slot_count; i++) {
        const struct reported_slot *slot = &primary->wal.slots[i];
        bool copied = !slot->logical || slot->failover || slot_is_dispensable(slot);
        const struct member *lacking = copied ? wal_report_find_lacking(members, slot) : NULL;
        if (copied && !lacking)
            continue;
        ret->list[ret->count++] = (struct lost_slot){ slot->name, slot->logical, lacking ? lacking->name : "" };
    }
}

/* -- problems ----------------------------------------------------------------------------------------------------- */

/* The problems of a server's logical slots. */
struct slot_tallies {
    struct slot_tally invalidated, holding, unused;
};

static bool wal_report_names(struct slot_tally *tally, const struct slot_status *slot)
{
    return slot->kind != SLOT_LOGICAL || slot_tally_names(tally);
}

/* Who has to act, for a slot that holds much WAL; false: it is no problem of this server. */
static bool wal_report_advise(const struct cluster *cluster, const struct node_view *view,
                              const struct slot_status *slot, char *ret, size_t size)
{
    const struct member *member = slot->kind == SLOT_OF_NODE ? slots_find_member(cluster, slot->name) : NULL;
    bool near = wal_limit_is_near(&view->pg.wal.room);

    if (member && (slot->active || slots_released_by(cluster, view, member).at != 0)) {
        (void)text_print(ret, size, "%s is far behind", member->name);
        return near;
    }
    if (member) {
        (void)text_print(ret, size, "bring %s back, or run \"rmctl member remove %s\"", member->name,
                         shell_word(member->name).text);
        return true;
    }
    if (slot->kind == SLOT_OF_RAFTMGR) {
        (void)text_copy(ret, size, "the primary has not archived it");
        return near && strcmp(slot->name, ARCHIVE_SLOT) == 0;
    }
    if (slot->active) {
        (void)text_copy(ret, size, "its client is far behind");
        return true;
    }
    if (view->pg.state == PG_STANDBY && (slot->shared || slot_is_copy(slot))) {
        (void)text_copy(ret, size, "it follows the primary's slot");
        return near;
    }
    if (slot_copies_table(slot->name)) {
        (void)text_copy(ret, size, TABLE_ADVICE);
        return true;
    }
    (void)text_print(ret, size, "%s, or run \"SELECT pg_drop_replication_slot('%s')\"",
                     slot->kind == SLOT_OF_NODE ? "register its host" : "start its client", slot->name);
    return true;
}

static bool wal_report_much_wal(const struct cluster *cluster, const struct node_view *view,
                                const struct slot_status *slot, struct slot_tally *tally, struct problems *problems)
{
    const struct wal_status *wal = &view->pg.wal;
    uint64_t held =
        slot->from.at != 0 && view->pg.replayed.at > slot->from.at ? view->pg.replayed.at - slot->from.at : 0;
    uint64_t much = wal->room.checkpoint_bytes * (slot->active ? 2 : 1);
    uint64_t limit = wal_limit(&wal->room);
    char advice[TEXT_SIZE];
    char sizes[2][SIZE_TEXT];

    if (wal->keep_bytes >= 0 && (uint64_t)wal->keep_bytes < limit)
        limit = (uint64_t)wal->keep_bytes;
    if ((held <= much && held <= limit / 2) || !wal_report_advise(cluster, view, slot, advice, sizeof advice))
        return false;
    if (!wal_report_names(tally, slot))
        return true;
    (void)text_copy(sizes[0], SIZE_TEXT, bytes_text((int64_t)held).text);
    (void)text_copy(sizes[1], SIZE_TEXT, bytes_text((int64_t)(limit < INT64_MAX ? limit : 0)).text);
    problems_add(problems, PROBLEM_SLOT_HOLDS_WAL, "the slot %s holds %s of WAL%s%s: %s", slot->name, sizes[0],
                 limit < INT64_MAX ? ", and the limit is " : "", limit < INT64_MAX ? sizes[1] : "", advice);
    return true;
}

/* The primary's slot stands still before the promotion, and its program has not gone on with a standby either. */
static bool wal_report_is_stranded(const struct cluster *cluster, const struct node_view *view,
                                   const struct slot_status *slot)
{
    const struct pg_status *pg = &view->pg;

    if (slot->kind != SLOT_PHYSICAL || source_is_slot(slot->name) || slot->lost || slot->from.at == 0 ||
        pg->history.count == 0 || view->primary_since_us == 0 || pg->at_us - view->primary_since_us < SLOT_IDLE_US)
        return false;
    struct lsn fork = pg->history.rows[pg->history.count - 1].end;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = view->reports[i];
        const struct reported_slot *there = report ? slots_find_reported(&report->wal, slot->name) : NULL;
        if (there && there->used && there->from.at > fork.at)
            return false;
    }
    return slot->from.at <= fork.at;
}

/*
 * pg_receivewal begins where its folder ends. The server refuses that beyond the end of a timeline, and pg_receivewal
 * gives up exactly at that end. It had all WAL before the slot's segment, and the server has all from there on. Only a
 * rewind, or a checkpoint just before the copy of the slot was placed, can have removed more.
 */
static void wal_report_stranded(const struct pg_status *pg, const struct slot_status *slot, struct problems *problems)
{
    const struct history_rows history = wal_file_history(pg);
    struct lsn from =
        wal_segment_of(&pg->wal.room, lsn_max(slot->from, lsn_max(pg->wal.room.oldest, pg->wal.room.whole_from)));
    char names[2][WAL_NAME_SIZE];
    uint32_t row = 0;

    /* It never gets past a timeline of zero length at the beginning of a segment. */
    for (uint32_t i = 1; i < history.count; i++)
        if (history.rows[i].end.at == wal_segment_of(&pg->wal.room, history.rows[i - 1].end).at)
            from = lsn_max(from, history.rows[i].end);
    while (row + 1 < history.count && history.rows[row].end.at < from.at)
        row++;
    (void)text_copy(names[0], sizeof names[0],
                    wal_file_name(history.rows[row].timeline, from, pg->wal.room.segment_bytes).text);
    while (row < history.count && history.rows[row].end.at <= from.at)
        row++;
    (void)text_copy(
        names[1], sizeof names[1],
        wal_file_name(row < history.count ? history.rows[row].timeline : pg->timeline, from, pg->wal.room.segment_bytes)
            .text);
    problems_add(problems, PROBLEM_SLOT_STRANDED,
                 "no program has used the slot %s since the promotion. If pg_receivewal or Barman fails, run "
                 "\"rmctl archive repair DIRECTORY --resume %s:%s\", and take a base backup",
                 slot->name, shell_word(names[0]).text, shell_word(names[1]).text);
}

/* Patroni names a member's slot after it, in lower case and with "_" for "-" and ".". */
static bool wal_report_is_named_after_member(const struct cluster *cluster, const char *slot)
{
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const char *name = cluster->members[i].name;
        size_t at = 0;
        while (name[at] && slot[at] == (name[at] == '-' || name[at] == '.' ? '_' : text_lower_letter(name[at])))
            at++;
        if (!name[at] && !slot[at] && cluster->members[i].registered)
            return true;
    }
    return false;
}

/* Names an idle logical slot of a standby, unless it may be the last one that its consumer can continue with. */
static void wal_report_unused(const struct cluster *cluster, const struct node_view *view,
                              const struct slot_status *slot, struct slot_tally *tally, struct problems *problems)
{
    const struct wal_report *primary = logical_find_primary(cluster, view);
    const bool is_undecided = slot->failover && !primary && !cluster_follows(cluster);

    if (slot->used || is_undecided || logical_is_stranded(cluster, view, slot) || !slot_tally_names(tally))
        return;
    if (slot_copies_table(slot->name) && !(primary && slots_find_reported(primary, slot->name)))
        problems_add(problems, PROBLEM_SLOT_UNUSED,
                     "the logical slot %s holds WAL on this standby: " TABLE_ADVICE
                     ". Such a table continues only if this node is the primary",
                     slot->name);
    else
        problems_add(problems, PROBLEM_SLOT_UNUSED,
                     "no client uses the logical slot %s on this standby, and it holds WAL and old rows: run \"SELECT "
                     "pg_drop_replication_slot('%s')\" there",
                     slot->name, slot->name);
}

/* The slot is not dropped automatically, because its consumer may still want the remaining changes. */
static void wal_report_blocking(const struct slot_status *slot, bool idle, struct slot_tally *tally,
                                struct problems *problems)
{
    if (wal_report_names(tally, slot))
        problems_add(problems, idle ? PROBLEM_SLOT_UNUSED : PROBLEM_SLOT_NOT_COPIED,
                     "its own slot has a failover slot's name, which stops the copying of slots. %s \"SELECT "
                     "pg_drop_replication_slot('%s')\" there",
                     idle ? "No client uses it, so run" : "Move its client to the primary, and run", slot->name);
}

static void wal_report_slot(const struct cluster *cluster, const struct node_view *view, const struct slot_status *slot,
                            struct slot_tallies *tallies, struct problems *problems)
{
    bool primary = view->pg.state == PG_PRIMARY;
    bool foreign = slot->kind == SLOT_PHYSICAL || slot->kind == SLOT_LOGICAL;
    bool idle = !slot->active && view->pg.at_us - slot->idle_since_us >= SLOT_IDLE_US;
    const struct member *member = slot->kind == SLOT_OF_NODE ? slots_find_member(cluster, slot->name) : NULL;

    if (primary && idle && view->pg.wal.room.segment_bytes != 0 && wal_report_is_stranded(cluster, view, slot))
        wal_report_stranded(&view->pg, slot, problems);
    /* This is only a note, because a backup program could use such a name. */
    if (slot->kind == SLOT_PHYSICAL && idle && !slot->used && !slot->lost && slot->from.at != 0 &&
        (primary || !slot->shared) && wal_report_is_named_after_member(cluster, slot->name))
        problems_add(problems, PROBLEM_SLOT_OF_FORMER_MANAGER,
                     "the unused slot %s has a node's name. If Patroni or an earlier setup has left it, run \"SELECT "
                     "pg_drop_replication_slot('%s')\" there",
                     slot->name, slot->name);
    if (member && primary && idle && (slot->lost || slot->from.at == 0))
        problems_add(problems, PROBLEM_MEMBER_SLOT_LOST,
                     "has removed the WAL that it kept for %s: without an archive, that node needs a new copy",
                     member->name);
    else if (foreign && slot->lost && (primary || !(slot->shared || slot->synced)) &&
             wal_report_names(&tallies->invalidated, slot))
        problems_add(
            problems, PROBLEM_SLOT_INVALIDATED,
            "PostgreSQL has invalidated the slot %s: run \"SELECT pg_drop_replication_slot('%s')\" there, and set "
            "its client up again",
            slot->name, slot->name);
    else if (logical_blocks_copies(cluster, view, slot))
        wal_report_blocking(slot, idle, &tallies->unused, problems);
    else if (slot->lost || wal_report_much_wal(cluster, view, slot, &tallies->holding, problems))
        return;
    else if (slot->kind == SLOT_LOGICAL && !primary && !slot_is_copy(slot) && idle)
        wal_report_unused(cluster, view, slot, &tallies->unused, problems);
    else if (cluster_follows(cluster) && slot->shared && !slot->used && idle && slot->from.at != 0 &&
             !source_is_slot(slot->name))
        problems_add(problems, PROBLEM_SLOT_COPY_ABANDONED,
                     "its physical slot %s holds WAL, and has had no client since the demotion. Unless you switch "
                     "back soon, run \"SELECT pg_drop_replication_slot('%s')\" there",
                     slot->name, slot->name);
    else if (slot->kind == SLOT_OF_NODE && !member && idle && cluster->removed_count > REMOVED_MAX)
        problems_add(problems, PROBLEM_SLOT_OF_NO_MEMBER,
                     "the slot %s may belong to a removed node, but the cluster remembers only the last %d. Unless its "
                     "node is about to join, run \"SELECT pg_drop_replication_slot('%s')\" there",
                     slot->name, REMOVED_MAX, slot->name);
}

static void wal_report_further(const struct slot_tallies *tallies, struct problems *problems)
{
    if (tallies->invalidated.further > 0)
        problems_add(problems, PROBLEM_SLOT_INVALIDATED,
                     "PostgreSQL has invalidated %" PRIu32
                     " more logical slots. To list them, run this there: " LIST_SQL "wal_status = 'lost'",
                     tallies->invalidated.further);
    if (tallies->holding.further > 0)
        problems_add(problems, PROBLEM_SLOT_HOLDS_WAL,
                     "%" PRIu32 " more logical slots hold much WAL. To list the oldest first, run this there: " LIST_SQL
                     "plugin IS NOT NULL ORDER BY restart_lsn",
                     tallies->holding.further);
    if (tallies->unused.further > 0)
        problems_add(problems, PROBLEM_SLOT_UNUSED,
                     "no client uses %" PRIu32 " more logical slots on this standby. To list the idle slots, run this "
                     "there: " LIST_SQL "plugin IS NOT NULL AND NOT active",
                     tallies->unused.further);
}

static void wal_report_archiver(const struct pg_status *pg, struct problems *problems)
{
    const struct archive_status *archive = &pg->wal.archive;
    int64_t stalled_us = archive->stalled_since_us ? pg->at_us - archive->stalled_since_us : 0;

    if (archive->error[0])
        problems_add(problems, PROBLEM_ARCHIVE_BACKLOG_FAILS, "cannot archive the WAL of earlier primaries: %s",
                     archive->error);
    if (archive->failed[0] && stalled_us >= FAILING_US)
        problems_add(problems, PROBLEM_ARCHIVING_FAILS,
                     "archiving of WAL keeps failing, at file %s; pending files: %" PRIu32
                     ". The error of archive_command or archive_library is in PostgreSQL's log on that host "
                     "(on Debian, in /var/log/postgresql)",
                     archive->failed, archive->waiting);
    else if (stalled_us >= STALLED_US && !pg->archive_hangs)
        problems_add(problems, PROBLEM_ARCHIVING_STALLS,
                     "archiving of WAL makes no progress; pending files: %" PRIu32
                     ". Check archive_command or archive_library, and the server's log",
                     archive->waiting);
}

static void wal_report_damage(const struct archive_mark *mark, const struct member *holder, struct problems *problems)
{
    char backup[TEXT_SIZE];

    (void)text_print(backup, sizeof backup, "a new base backup, then run \"rmctl archive confirm-backup %s\" there",
                     shell_word(lsn_to_text(archive_is_sound_from(mark)).text).text);
    if (mark->gap_to.at != 0 && holder)
        problems_add(problems, PROBLEM_ARCHIVE_GAP,
                     "the archive has a gap between %s and %s, and %s has WAL for it. To do without that WAL, take %s",
                     lsn_to_text(mark->gap_from).text, lsn_to_text(mark->gap_to).text, holder->name, backup);
    else if (mark->gap_to.at != 0)
        problems_add(problems, PROBLEM_ARCHIVE_GAP,
                     "the archive has a gap: no reachable node reports the WAL between %s and %s, and a restore "
                     "ends there. Take %s",
                     lsn_to_text(mark->gap_from).text, lsn_to_text(mark->gap_to).text, backup);
    if (mark->doubted[0] && mark->doubter.no == mark->timeline.no) {
        problems_add(problems, PROBLEM_ARCHIVE_REFUSES_FILE,
                     "the archive refuses %s, so a restore may end there. Run \"rmctl archive repair DIRECTORY "
                     "--take-out %s\", or take %s",
                     mark->doubted, shell_word(mark->doubted).text, backup);
    } else if (mark->doubted[0]) {
        problems_add(problems, PROBLEM_ARCHIVE_REFUSES_FILE,
                     "the archive refuses %s, and may have it damaged: a restore ends there. Take %s", mark->doubted,
                     backup);
    }
}

static void wal_report_archive(const struct cluster *cluster, const struct node_view *view, struct problems *problems)
{
    const struct pg_status *pg = &view->pg;
    const struct archive_status *archive = &pg->wal.archive;
    const struct archive_mark *mark = &archive->mark;

    wal_report_archiver(pg, problems);
    if (archive_is_damaged(pg))
        wal_report_damage(mark, gap_find_holder(cluster, view), problems);
    if (pg->state == PG_STANDBY && mark->doubted[0] && mark->doubter.no != mark->timeline.no && archive->has_spare)
        problems_add(problems, PROBLEM_ARCHIVE_FILE_ON_STANDBY,
                     "has a whole copy of %s, which the primary lacks" MENTION_SWITCHOVER, mark->doubted);
    if (pg->state != PG_STANDBY || mark->wal.at == 0)
        return;
    if (archive->mode == ARCHIVE_OFF)
        problems_add(problems, PROBLEM_ARCHIVE_MODE_OFF,
                     "would not archive WAL as the primary does: set archive_mode, and " MENTION_RESTART);
    else if (archive->lacks_since_us != 0 && pg->at_us - archive->lacks_since_us >= LACKS_US)
        problems_add(problems, PROBLEM_UNARCHIVED_WAL_MISSING,
                     "lacks WAL that the primary has not archived yet, so its promotion would leave a gap in the "
                     "archive: let the primary's archiver catch up");
}

void wal_report_problems(const struct cluster *cluster, const struct node_view *view, struct problems *problems)
{
    const struct wal_range *held = &view->pg.wal.archive.held;
    const struct slot_tally tally = slot_tally_begin(view->pg.wal.slot_count, NAMED_SLOTS);
    struct slot_tallies tallies = { tally, tally, tally };
    uint32_t physical = 0;

    if (held->to.at != 0 && view->pg.state != PG_PRIMARY)
        problems_add(problems, PROBLEM_ARCHIVE_WAL_HELD,
                     "keeps WAL between %s and %s that the archive lacks. The primary fetches it while this server "
                     "runs and its own disk has free space. Otherwise copy these segments into the primary's pg_wal",
                     lsn_to_text(held->from).text, lsn_to_text(held->to).text);
    if (!slots_are_known(&view->pg))
        return;
    wal_report_archive(cluster, view, problems);
    logical_list_problems(cluster, view, problems);
    for (uint32_t i = 0; i < view->pg.wal.slot_count; i++) {
        wal_report_slot(cluster, view, &view->pg.wal.slots[i], &tallies, problems);
        physical += view->pg.wal.slots[i].kind == SLOT_PHYSICAL;
    }
    wal_report_further(&tallies, problems);
    if (view->pg.state == PG_PRIMARY && physical > SHARED_SLOTS_MAX)
        problems_add(problems, PROBLEM_TOO_MANY_SLOTS,
                     "other programs have more than %d physical slots here, and a failover would lose the further "
                     "ones: drop those that are not used",
                     SHARED_SLOTS_MAX);
}
