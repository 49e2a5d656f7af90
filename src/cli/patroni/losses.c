/*
 * losses.c - judges what the way back would break, apart from the files of edits.c: logins, slots and synchronous
 * commits. It only computes, from the facts that undo.c gathers.
 */
#include "cli/patroni/leave.h"

#include "base/text.h"
#include "base/text_list.h"

/* -- logins ------------------------------------------------------------------------------------------------------- */

/*
 * Passwords are the same on all servers, so a refusal anywhere counts. A missing rule counts only where the login must
 * work at once: Patroni logs in as the superuser before it writes pg_hba.conf, and a standby needs its primary.
 */
void losses_judge_login(struct move *move, const struct patroni_login *login, const struct login_result *results,
                        size_t count)
{
    const char *kind = login->kind;
    const char *user = pick_text(login->options, "user");
    bool is_local = strcmp(kind, "superuser") == 0;
    bool is_admitted = false;

    for (const struct login_result *result = results; result < results + count; result++) {
        bool needs_rule = is_local || (result->is_upstream && strcmp(kind, "replication") == 0 &&
                                       move->seen.next.is_whole && !move->seen.next.pg_hba[0]);
        if (result->answer == TRIED_REFUSED || (result->answer == TRIED_NO_RULE && needs_rule)) {
            report_loss(move, "logins", "Patroni's %s role %s cannot log in at %s: %s", kind, user, result->server,
                        result->error.text);
            return;
        }
        is_admitted = is_admitted || result->answer == TRIED_ADMITTED;
    }
    if (!is_admitted)
        report_loss(move, NULL, "it is not known whether Patroni's %s role %s can log in: %s", kind, user,
                    count > 0 ? results[0].error.text : "the variable with its password cannot be read");
}

/* -- slots -------------------------------------------------------------------------------------------------------- */

static bool losses_matcher_ignores(const json_t *matcher, const struct patroni_slot *slot)
{
    const char *const keys[][2] = { { "name", slot->slot_name },
                                    { "type", slot->slot_type },
                                    { "database", slot->database },
                                    { "plugin", slot->plugin } };

    for (size_t i = 0; i < ARRAY_LEN(keys); i++)
        if (pick_text(matcher, keys[i][0])[0] && !pick_is(matcher, keys[i][0], keys[i][1]))
            return false;
    return true;
}

/* Without Patroni's dynamic configuration, the slots that it had at the move count. */
static json_t *losses_permanent_slots(const struct move *move)
{
    return move->seen.next.is_whole ? move->seen.next.permanent_slots : move->record.permanent_slots;
}

static bool losses_patroni_drops(const struct move *move, const struct patroni_slot *slot)
{
    const char *name = slot->slot_name;

    EACH_ITEM (matcher, move->seen.next.is_whole ? move->seen.next.ignored_slots : move->record.ignored_slots)
        if (losses_matcher_ignores(matcher, slot))
            return false;
    return !slot->temporary && !move_matches("@(raftmgr_|repmgr_slot_)*", name) &&
           !json_object_get(losses_permanent_slots(move), name) && !move_is_member_slot(move, name);
}

/* A standby has copies of the primary's slots, so only the primary asks for acceptance. */
void losses_judge_slots(struct move *move, const struct patroni_slots *found)
{
    bool is_primary = move->record.was_primary;
    bool syncs = pick_flag(move->seen.next.parameters, "sync_replication_slots");
    char dropped[TEXT_SIZE] = "";
    const char *name;
    json_t *declared;

    EACH (slot, found->slots) {
        if (losses_patroni_drops(move, slot))
            text_list_add(dropped, sizeof dropped, "%s", slot->slot_name);
        if (is_primary && slot->failover && !syncs)
            report_loss(move, "failover_slots",
                        "Patroni does not advance the copies of the failover slot %s, so they will retain WAL: turn "
                        "sync_replication_slots and hot_standby_feedback on in its parameters",
                        slot->slot_name);
    }
    if (dropped[0])
        report_loss(move, is_primary ? "slots" : NULL,
                    "Patroni will drop these slots: %s. Add them to its slots or ignore_slots", dropped);
    json_object_foreach (is_primary ? losses_permanent_slots(move) : NULL, name, declared) {
        const struct patroni_slot *slot = found->slots.at;
        while (slot->given && !move_is(slot->slot_name, name))
            slot++;
        if (!slot->given && !move_is_member_slot(move, name))
            report_loss(move, NULL, "Patroni will create the slot %s, which retains WAL until it has a consumer", name);
        if (pick(declared, "plugin") && !slot->failover)
            report_loss(move, NULL, "Patroni will restart each replica, to copy the logical slot %s", name);
    }
}

/* -- commits ------------------------------------------------------------------------------------------------------ */

static int losses_rank(const char *durability)
{
    return strcmp(durability, "strict") == 0 ? 2 : strcmp(durability, "quorum") == 0;
}

/* Patroni counts a standby only once that has returned too. `durability` is raftmgr's, or "" if that is not known. */
void losses_judge_commits(struct move *move, const char *durability)
{
    const char *moved = move->record.plan.durability;
    const char *next = move->seen.next.is_whole ? move->seen.next.durability : moved;

    /* Only a durability that was raised after the move needs acceptance: the way back restores Patroni's own mode. */
    if (losses_rank(durability) > losses_rank(next))
        report_loss(move, strcmp(durability, moved) != 0 ? "durability" : NULL,
                    "durability is %s, and with Patroni it will be %s: set its synchronous_mode%s", durability, next,
                    strcmp(durability, "strict") == 0 ? "_strict" : "");
    if (strcmp(next, "quorum") == 0)
        report_loss(move, NULL,
                    "commits will have no second copy until a standby has returned. To keep that short, start the "
                    "standbys' commands first: they wait for this one");
    if (move->seen.next.needs_voters && move->record.voters.count == 0 && !move->seen.next.has_voters)
        report_loss(move, "commits_wait",
                    "no standby is synchronous, so Patroni's strict mode will stop all commits until one has returned. "
                    "Start the standbys' commands first: they wait for this one");
}
