/* codec_message.c - the messages between members as bytes. */
#include "core/log/codec.h"
#include "core/log/codec_walk.h"

#define LINK_SHIFT 16
#define REACHED_BITS ((1U << LINK_SHIFT) - 1)

#define WARM_SHIFT 8
#define COMMON_BITS ((1U << WARM_SHIFT) - 1)
#define WARM_PERCENT_SHIFT 3
#define WARM_PERCENT_BITS 0x7fU
#define WARM_AWAITS_SHIFT 10
#define WARM_AWAITS_BITS 0x1fU
#define WARM_BUSY_BIT (1U << 15)
#define WARM_HURRIED_BIT (1U << 16)

_Static_assert(COMMON_COUNT <= WARM_SHIFT && MEMBERS_MAX <= WARM_AWAITS_BITS, "the state of the cache needs its bits");
_Static_assert(MEMBERS_MAX <= LINK_SHIFT, "a row of the reach needs a bit for each member");
_Static_assert(2 * sizeof(struct report) <= REPORT_BYTES_MAX && COMMAND_BYTES_MAX + 64 <= MESSAGE_BYTES_MAX,
               "every message must fit");

static void walk_history(struct walk *walk, struct history *history)
{
    walk_small(walk, &history->count, HISTORY_MAX);
    for (uint32_t i = 0; i < history->count; i++) {
        walk_timeline(walk, &history->rows[i].timeline);
        walk_lsn(walk, &history->rows[i].end);
        walk_u64(walk, &history->rows[i].stamp);
    }
}

static void walk_instance(struct walk *walk, struct report *report)
{
    WALK_ENUM(walk, &report->pg_state, PG_PRIMARY);
    walk_bool(walk, &report->pg_answering);
    walk_bool(walk, &report->pg_from_files);
    walk_bool(walk, &report->pg_was_primary);
    walk_bool(walk, &report->pg_needs_wal);
    walk_directory(walk, &report->directory);
    walk_u64(walk, &report->system_identifier);
    walk_u32(walk, &report->version_number);
    walk_timeline(walk, &report->timeline);
    walk_history(walk, &report->history);
    walk_lsn(walk, &report->end);
    walk_bool(walk, &report->stored.reading);
    walk_timeline(walk, &report->stored.timeline);
    walk_lsn(walk, &report->stored.end);
    walk_lsn(walk, &report->replayed);
    walk_bool(walk, &report->receiver_streaming);
    walk_i32(walk, &report->upstream);
    walk_i64(walk, &report->replay_lag_us);
    walk_bool(walk, &report->timeline_unknown);
    walk_bool(walk, &report->following);
    walk_bool(walk, &report->checkpointed);
    walk_bool(walk, &report->failover_slots);
    walk_text(walk, report->lost_slot, sizeof report->lost_slot);
}

static void walk_as_primary(struct walk *walk, struct report *report)
{
    WALK_ENUM(walk, &report->trouble, TROUBLE_UNHEARD);
    walk_bool(walk, &report->leaving);
    walk_bool(walk, &report->lease_valid);
    walk_i64(walk, &report->lease_left_us);
    walk_bool(walk, &report->guard_armed);
    walk_i64(walk, &report->lease_length_us);
    walk_u64(walk, &report->lease_config);
    walk_u64(walk, &report->requirement_settled);
    walk_small(walk, &report->walsender_count, MEMBERS_MAX);
    for (uint32_t i = 0; i < report->walsender_count; i++) {
        walk_i32(walk, &report->walsenders[i].node_id);
        walk_bool(walk, &report->walsenders[i].streaming);
        walk_bool(walk, &report->walsenders[i].hangs);
        walk_bool(walk, &report->walsenders[i].synchronous);
        walk_lsn(walk, &report->walsenders[i].flushed);
    }
}

static void walk_fence(struct walk *walk, struct fence_report *fence)
{
    walk_token(walk, &fence->token);
    walk_bool(walk, &fence->stopped);
    walk_bool(walk, &fence->clean);
    walk_bool(walk, &fence->data);
    walk_directory(walk, &fence->directory);
    walk_timeline(walk, &fence->timeline);
    walk_lsn(walk, &fence->end);
    walk_bool(walk, &fence->grants_over);
    walk_bool(walk, &fence->unserved);
}

/* A name that only a later release knows is read as PROBLEM_NONE. */
static void walk_problem_name(struct walk *walk, enum problem_name *name)
{
    char text[PROBLEM_NAME_SIZE] = "";

    if (walk->to)
        (void)text_copy(text, sizeof text, problem_row(*name)->name);
    walk_text(walk, text, sizeof text);
    if (!walk->to)
        *name = problem_find_name(text);
}

static void walk_problem(struct walk *walk, struct problem *problem)
{
    WALK_ENUM(walk, &problem->kind, PROBLEM_KINDS - 1);
    walk_i32(walk, &problem->node_id);
    walk_text(walk, problem->text, sizeof problem->text);
    walk_small(walk, &problem->command_at, TEXT_SIZE - 1);
    walk_bool(walk, &problem->runs_here);
    walk_problem_name(walk, &problem->name);
    walk_u32(walk, &problem->repair);
}

static void walk_problems(struct walk *walk, struct problems *problems)
{
    walk_small(walk, &problems->count, PROBLEMS_MAX);
    for (uint32_t i = 0; i < problems->count; i++)
        walk_problem(walk, &problems->list[i]);
    walk_u32(walk, &problems->unlisted);
}

static void walk_release(struct walk *walk, struct release *release)
{
    walk_small(walk, &release->format_min, UINT8_MAX);
    walk_small(walk, &release->format_max, UINT8_MAX);
    walk_text(walk, release->version, sizeof release->version);
}

/* The state of the link uses bits of `reached` that stand for no member, and that earlier releases ignore. */
static void walk_reached(struct walk *walk, struct reach_row *row)
{
    uint32_t bits = (row->reached & REACHED_BITS) | (uint32_t)row->link << LINK_SHIFT;

    walk_u32(walk, &bits);
    if (walk->to)
        return;
    row->reached = bits & REACHED_BITS;
    row->link = (enum link_state)(bits >> LINK_SHIFT & LINK_LOSSY);
}

static void walk_reach(struct walk *walk, struct reach *reach)
{
    walk_small(walk, &reach->count, MEMBERS_MAX);
    for (uint32_t i = 0; i < reach->count; i++) {
        walk_i32(walk, &reach->rows[i].node_id);
        walk_bool(walk, &reach->rows[i].known);
        walk_reached(walk, &reach->rows[i]);
    }
}

/* Returns the number of slots in the message. Before format 8, only a full list shows that there may be more. */
static uint32_t walk_reported_count(struct walk *walk, struct wal_report *wal)
{
    const uint32_t max = walk->format >= SLOTS_FORMAT ? REPORTED_SLOTS_MAX : OLDER_REPORT_SLOTS;
    uint32_t count = wal->slot_count < max ? wal->slot_count : max;

    walk_slot_count(walk, &count, max);
    if (walk->format >= SLOTS_FORMAT)
        walk_bool(walk, &wal->more_logical);
    if (walk->to)
        return count;
    wal->more_logical = wal->more_logical || (walk->format < SLOTS_FORMAT && count == max);
    wal->slot_count = count;
    memset(wal->slots, 0, count * sizeof wal->slots[0]);
    return count;
}

static void walk_wal(struct walk *walk, struct wal_report *wal)
{
    walk_bool(walk, &wal->listed);
    walk_bool(walk, &wal->more_slots);
    const uint32_t count = walk_reported_count(walk, wal);
    for (uint32_t i = 0; i < count; i++) {
        walk_text(walk, wal->slots[i].name, sizeof wal->slots[i].name);
        walk_bool(walk, &wal->slots[i].logical);
        walk_bool(walk, &wal->slots[i].failover);
        walk_bool(walk, &wal->slots[i].used);
        walk_lsn(walk, &wal->slots[i].from);
    }
    walk_bool(walk, &wal->archives);
    walk_bool(walk, &wal->has_unarchived);
    walk_lsn(walk, &wal->oldest);
    walk_timeline(walk, &wal->archive.timeline);
    walk_timeline(walk, &wal->archive.histories);
    walk_lsn(walk, &wal->archive.wal);
    walk_lsn(walk, &wal->archive.gap_from);
    walk_lsn(walk, &wal->archive.gap_to);
    walk_text(walk, wal->archive.doubted, sizeof wal->archive.doubted);
    walk_lsn(walk, &wal->archive.doubted_to);
    walk_timeline(walk, &wal->archive.doubter);
    walk_lsn(walk, &wal->whole_from);
    walk_lsn(walk, &wal->held.from);
    walk_lsn(walk, &wal->held.to);
    walk_bool(walk, &wal->copies_overdue);
    for (uint32_t i = 0; i < count; i++) {
        walk_bool(walk, &wal->slots[i].active);
        walk_bool(walk, &wal->slots[i].consumed);
        walk_lsn(walk, &wal->slots[i].confirmed);
    }
}

static void walk_logins(struct walk *walk, struct login_report *logins)
{
    walk_u64(walk, &logins->loaded);
    walk_bool(walk, &logins->known);
    walk_small(walk, &logins->count, LOGIN_RULES_MAX);
    for (uint32_t i = 0; i < logins->count; i++)
        walk_u32(walk, &logins->digests[i]);
}

static void walk_traits(struct walk *walk, struct trait_report *traits)
{
    walk_bool(walk, &traits->surveys);
    walk_u64(walk, &traits->round);
    walk_bool(walk, &traits->known);
    walk_small(walk, &traits->count, TRAITS_MAX);
    for (uint32_t i = 0; i < traits->count; i++) {
        walk_u32(walk, &traits->list[i].key);
        walk_u32(walk, &traits->list[i].value);
    }
}

static void walk_check(struct walk *walk, struct value_check *check)
{
    walk_u64(walk, &check->asked);
    walk_i32(walk, &check->checker);
    walk_text(walk, check->row.name, sizeof check->row.name);
    walk_text(walk, check->row.value, sizeof check->row.value);
    walk_u64(walk, &check->answered);
    walk_text(walk, check->refusal, sizeof check->refusal);
}

static void walk_progress(struct walk *walk, struct copy_progress *progress)
{
    WALK_ENUM(walk, &progress->wait, COPY_WAITS_SOURCE);
    walk_text(walk, progress->step, sizeof progress->step);
    walk_u64(walk, &progress->done_bytes);
    walk_u64(walk, &progress->total_bytes);
    walk_i64(walk, &progress->since_us);
}

static void walk_copy(struct walk *walk, struct copy_status *copy)
{
    walk_bool(walk, &copy->clones);
    walk_bool(walk, &copy->rewinds);
    walk_i32(walk, &copy->source);
    walk_progress(walk, &copy->progress);
    walk_small(walk, &copy->backup_count, BACKUPS_MAX);
    for (uint32_t i = 0; i < copy->backup_count; i++) {
        walk_text(walk, copy->backups[i].name, sizeof copy->backups[i].name);
        walk_text(walk, copy->backups[i].address, sizeof copy->backups[i].address);
        walk_progress(walk, &copy->backups[i].progress);
    }
}

static void walk_service(struct walk *walk, struct service_report *service)
{
    walk_u32(walk, &service->hindered);
    walk_u32(walk, &service->asks);
    walk_bool(walk, &service->unsure);
    walk_bool(walk, &service->shut_out);
    walk_bool(walk, &service->has_address);
    walk_u32(walk, &service->spared);
    walk_bool(walk, &service->repairs);
}

/* The state of the cache uses bits of these two words that stand for no setting, and that earlier releases ignore. */
static void walk_common_and_warm(struct walk *walk, struct common_report *common, struct warm_report *warm)
{
    const uint32_t bits = (uint32_t)warm->state | warm->percent << WARM_PERCENT_SHIFT |
                          warm->awaits << WARM_AWAITS_SHIFT | (warm->busy ? WARM_BUSY_BIT : 0) |
                          (warm->hurried ? WARM_HURRIED_BIT : 0);
    uint32_t first = (common->named & COMMON_BITS) | bits << WARM_SHIFT;
    uint32_t second = (common->with_value & COMMON_BITS) | warm->due_mb << WARM_SHIFT;

    walk_u32(walk, &first);
    walk_u32(walk, &second);
    if (walk->to)
        return;
    common->named = first & COMMON_BITS;
    common->with_value = second & COMMON_BITS;
    first >>= WARM_SHIFT;
    warm->state = (enum warm_state)(first & WARM_DONE);
    warm->percent = first >> WARM_PERCENT_SHIFT & WARM_PERCENT_BITS;
    warm->awaits = first >> WARM_AWAITS_SHIFT & WARM_AWAITS_BITS;
    warm->busy = (first & WARM_BUSY_BIT) != 0;
    warm->hurried = (first & WARM_HURRIED_BIT) != 0;
    warm->due_mb = second >> WARM_SHIFT;
}

static void walk_kept_settings(struct walk *walk, struct report *report)
{
    walk_common_and_warm(walk, &report->common, &report->warm);
    walk_u64(walk, &report->password.offered);
    walk_u64(walk, &report->password.current);
    walk_bool(walk, &report->password.checked);
    walk_bool(walk, &report->password.refused);
    walk_u32(walk, &report->password.behind);
    walk_text(walk, report->password.said, sizeof report->password.said);
}

static void walk_underway(struct walk *walk, struct underway *underway)
{
    walk_bool(walk, &underway->adding);
    if (underway->adding)
        walk_requirement(walk, &underway->requirement);
    walk_small(walk, &underway->voter_count, MEMBERS_MAX);
    for (uint32_t i = 0; i < underway->voter_count; i++)
        walk_u64(walk, &underway->voters[i]);
}

static void walk_silence(struct walk *walk, struct silence_report *silence)
{
    struct silent_primary *replaced = &silence->record.replaced;

    walk_bool(walk, &silence->answered);
    walk_u32(walk, &silence->answered_ms);
    walk_u32(walk, &silence->grace_ms);
    walk_u32(walk, &silence->record.host_ms);
    walk_u32(walk, &silence->record.daemon_ms);
    walk_token(walk, &replaced->token);
    walk_i32(walk, &replaced->node_id);
    walk_u32(walk, &replaced->silent_ms);
    walk_bool(walk, &replaced->stalled);
    walk_bool(walk, &replaced->graced);
}

static void walk_wait(struct walk *walk, struct wait_report *wait)
{
    walk_text(walk, wait->name, sizeof wait->name);
    walk_u32(walk, &wait->left_ms);
    walk_bool(walk, &wait->clients_commit);
    WALK_ENUM(walk, &wait->doubt, DOUBT_WRITING);
}

static void walk_wal_check(struct walk *walk, struct wal_check *check)
{
    walk_timeline(walk, &check->end.timeline);
    walk_lsn(walk, &check->end.lsn);
    walk_bool(walk, &check->is_short);
    walk_bool(walk, &check->broken);
    walk_bool(walk, &check->unstartable);
    walk_bool(walk, &check->unopened);
}

static void walk_wal_record(struct walk *walk, struct wal_record *record)
{
    walk_timeline(walk, &record->timeline);
    walk_lsn(walk, &record->end);
    walk_u32(walk, &record->checksum);
}

static void walk_comparison(struct walk *walk, struct comparison_report *comparison)
{
    walk_wal_record(walk, &comparison->last);
    walk_bool(walk, &comparison->stuck);
    walk_bool(walk, &comparison->watched);
    walk_bool(walk, &comparison->foreign);
    walk_bool(walk, &comparison->unrecoverable);
    walk_small(walk, &comparison->count, MEMBERS_MAX);
    for (uint32_t i = 0; i < comparison->count; i++) {
        walk_i32(walk, &comparison->answers[i].node_id);
        WALK_ENUM(walk, &comparison->answers[i].match, MATCH_DAMAGED);
        walk_wal_record(walk, &comparison->answers[i].record);
    }
    walk_lsn(walk, &comparison->unproved);
    walk_bool(walk, &comparison->suspect);
    walk_bool(walk, &comparison->doubts_primary);
    walk_bool(walk, &comparison->fragile);
}

static void walk_source(struct walk *walk, struct source_report *source)
{
    WALK_ENUM(walk, &source->state, FOLLOW_HELD);
    walk_bool(walk, &source->usable);
    walk_bool(walk, &source->fresh);
    WALK_ENUM(walk, &source->answer, ANSWER_GIVEN);
    walk_bool(walk, &source->writable);
    walk_bool(walk, &source->contradicts);
    walk_bool(walk, &source->drained);
    walk_lsn(walk, &source->fork);
    walk_lsn(walk, &source->checkpoint);
    walk_text(walk, source->host, sizeof source->host);
    walk_timeline(walk, &source->end.timeline);
    walk_lsn(walk, &source->end.lsn);
    walk_i64(walk, &source->contact_ms);
    walk_i64(walk, &source->lag_bytes);
    walk_i64(walk, &source->lag_ms);
}

static void walk_contact(struct walk *walk, struct contact_report *contact)
{
    walk_bool(walk, &contact->held_up);
    walk_small(walk, &contact->count, MEMBERS_MAX);
    for (uint32_t i = 0; i < contact->count; i++) {
        walk_i32(walk, &contact->rows[i].node_id);
        walk_bool(walk, &contact->rows[i].silent);
        walk_bool(walk, &contact->rows[i].unstored);
        WALK_ENUM(walk, &contact->rows[i].port, PORT_BLOCKED);
        walk_u32(walk, &contact->rows[i].round_trip_ms);
    }
}

static void walk_report(struct walk *walk, struct report *report)
{
    walk_i32(walk, &report->node_id);
    walk_u64(walk, &report->raft_id);
    walk_u64(walk, &report->start_no);
    walk_u64(walk, &report->applied);
    walk_token(walk, &report->token);
    walk_bool(walk, &report->hello);
    walk_bool(walk, &report->leads);
    walk_i32(walk, &report->fetch_node);
    walk_i32(walk, &report->fetch_from);
    walk_bool(walk, &report->want_primary_data);
    walk_instance(walk, report);
    walk_as_primary(walk, report);
    walk_token(walk, &report->reported_lsn.token);
    walk_bool(walk, &report->reported_lsn.known);
    walk_u64(walk, &report->reported_lsn.start_no);
    walk_u64(walk, &report->reported_lsn.round);
    walk_lsn(walk, &report->reported_lsn.lsn);
    walk_i64(walk, &report->primary_seen_us);
    walk_fence(walk, &report->fence);
    WALK_ENUM(walk, &report->restart_need, RESTART_IN_PLACE);
    walk_i64(walk, &report->server_started_us);
    WALK_ENUM(walk, &report->acting, ACT_REMOVE_OLD);
    walk_text(walk, report->waiting, sizeof report->waiting);
    walk_problems(walk, &report->problems);
    walk_i32(walk, &report->daemon_pid);
    walk_reach(walk, &report->reach);
    walk_u64(walk, &report->trials_wanted);
    walk_u64(walk, &report->trials_done);
    walk_bool(walk, &report->prepares_stop);
    walk_bool(walk, &report->watched);
    walk_bool(walk, &report->checks_put_off);
    walk_bool(walk, &report->stream_unproved);
    walk_bool(walk, &report->closed);
    walk_u32(walk, &report->common.http);
    walk_release(walk, &report->release);
    walk_wal(walk, &report->wal);
    walk_logins(walk, &report->logins);
    WALK_ENUM(walk, &report->module, MODULE_ON);
    walk_traits(walk, &report->traits);
    walk_check(walk, &report->check);
    walk_bool(walk, &report->restarts);
    walk_copy(walk, &report->copy);
    walk_service(walk, &report->service);
    walk_u64(walk, &report->held_stop.no);
    walk_bool(walk, &report->held_stop.crashed);
    walk_text(walk, report->held_stop.by, sizeof report->held_stop.by);
    walk_kept_settings(walk, report);
    walk_underway(walk, &report->underway);
    walk_text(walk, report->work, sizeof report->work);
    walk_bool(walk, &report->notifies);
    walk_u64(walk, &report->compared);
    walk_small(walk, &report->differing.count, IN_FORCE_WORDS);
    for (uint32_t i = 0; i < report->differing.count; i++)
        walk_u32(walk, &report->differing.words[i]);
    walk_silence(walk, &report->silence);
    walk_timeline(walk, &report->archived_on);
    walk_lsn(walk, &report->archived);
    walk_bool(walk, &report->leaderless);
    walk_bool(walk, &report->host_stops);
    walk_wal_check(walk, &report->wal_check);
    walk_contact(walk, &report->contact);
    walk_wait(walk, &report->wait);
    WALK_ENUM(walk, &report->binaries, BINARIES_INCOMPATIBLE);
    walk_comparison(walk, &report->comparison);
    walk_source(walk, &report->source);
    walk_problem_name(walk, &report->no_stream);
}

static void walk_lease_ask(struct walk *walk, struct lease_ask *ask)
{
    walk_token(walk, &ask->token);
    walk_i32(walk, &ask->node_id);
    walk_u64(walk, &ask->start_no);
    walk_u64(walk, &ask->round);
    walk_i64(walk, &ask->length_us);
    walk_lsn(walk, &ask->lsn);
    walk_bool(walk, &ask->healthy);
}

static void walk_lease_reply(struct walk *walk, struct lease_reply *reply)
{
    walk_i32(walk, &reply->node_id);
    walk_u64(walk, &reply->start_no);
    walk_u64(walk, &reply->round);
    walk_bool(walk, &reply->granted);
    walk_token(walk, &reply->token);
}

static void walk_message(struct walk *walk, struct message *message)
{
    WALK_ENUM(walk, &message->kind, MESSAGE_TAIL);
    switch (message->kind) {
    case MESSAGE_REPORT:
        walk_report(walk, &message->report);
        break;
    case MESSAGE_LEASE_ASK:
        walk_lease_ask(walk, &message->ask);
        break;
    case MESSAGE_LEASE_REPLY:
        walk_lease_reply(walk, &message->reply);
        break;
    case MESSAGE_FORWARD:
        walk_borrowed(walk, &message->forward, COMMAND_BYTES_MAX);
        break;
    case MESSAGE_TAIL:
        walk_u64(walk, &message->tail.offer.token.no);
        walk_u32(walk, &message->tail.offer.timeline.no);
        walk_u64(walk, &message->tail.offer.from.at);
        walk_borrowed(walk, &message->tail.pages, TAIL_OFFER_BYTES_MAX);
        break;
    default:
        walk_fail(walk, "it has no known kind");
    }
}

void message_encode(const struct message *message, struct buf *to)
{
    struct walk walk = walk_writer(to, message->format);

    assert(message->kind >= MESSAGE_REPORT && walk.format >= FORMAT_OPERABLE);
    walk_message(&walk, (struct message *)message); /* a writer changes nothing */
}

bool message_is_outdated(const uint8_t *bytes, size_t length)
{
    return format_of(bytes, length) >= FORMAT_OLDEST && format_of(bytes, length) < FORMAT_OPERABLE;
}

int message_decode(const uint8_t *bytes, size_t length, struct message *ret_message, struct err *err)
{
    struct walk walk = walk_reader(bytes, length);
    struct message message;

    if (message_is_outdated(bytes, length))
        return err_set(err, ERR_CORRUPT, "messages of format %" PRIu32 " are no longer read", walk.format);
    memset(&message, 0, offsetof(struct message, report.wal.slots));
    memset(&message.report.problems, 0, sizeof message.report.problems);
    message.format = walk.format;
    walk_message(&walk, &message);
    if (walk_end(&walk, "message", err) < 0)
        return -(int)ERR_CORRUPT;
    memcpy(ret_message, &message, offsetof(struct message, report.wal.slots));
    if (message.kind == MESSAGE_REPORT)
        report_copy(&ret_message->report, &message.report);
    return 0;
}
