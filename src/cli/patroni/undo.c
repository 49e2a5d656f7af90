/* undo.c - the way back to Patroni, from any step of the move. The primary's host goes first: see gates.c. */
#include "cli/patroni/move.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/our_file.h"
#include "base/shell.h"
#include "base/text.h"
#include "cli/await.h"
#include "cli/patroni/leave.h"
#include "cli/say.h"
#include "cli/setup/detach_host.h"

#define STREAM_S 30 /* three of Patroni's usual loops */

/* -- may this host leave raftmgr? --------------------------------------------------------------------------------- */

/* A primary that was added after the move has no Patroni, so it must hand its role to a member that has one. */
static int undo_refuse_new_primary(const struct move *move, const struct status *status, struct err *err)
{
    return err_advise(err, ERR_REFUSED, advice_anywhere("rmctl switchover %s", shell_word(move->record.name).text),
                      "Patroni does not know the primary %s, which must be removed before the way back. To make this "
                      "node the primary, run",
                      status->primary.node_name);
}

static int undo_find_role(struct move *move, struct err *err)
{
    AUTO(status) status = { 0 };
    char hint[HINT_SIZE];

    if (status_ask(move->cli, &status, hint, err) < 0 || !status_own_member(&status)->given)
        return move_wait_for(move, "raftmgrd to know the cluster");
    if (status.source.given || !move_is(move->record.system_identifier, status.cluster.system_identifier) ||
        !file_is_same(move->cli->settings.data_directory, move->record.data_directory))
        return err_set(err, ERR_REFUSED,
                       "Patroni's configuration does not fit after an upgrade, a restore or a demotion of the cluster");
    if (status.primary.node_name[0] && !move_member(move, status.primary.node_name)->given &&
        !(move->cli->options.force && status.paused))
        return undo_refuse_new_primary(move, &status, err);
    (void)text_copy(move->primary, sizeof move->primary, status.primary.node_name);
    if (move->cli->options.force && !status.paused && !status_own_member(&status)->is_primary)
        return err_set(err, ERR_REFUSED, "raftmgr still manages the primary, which must return to Patroni first");
    move->record.was_primary = status_own_member(&status)->is_primary;
    return 0;
}

/* Notes the synchronous standbys, and the members that must return before Patroni is resumed. One that was removed
 * after the move need not. */
static void undo_note_members(struct move *move, const struct status *status)
{
    struct move_plan *plan = &move->record.plan;
    size_t kept = 0;

    for (size_t i = 0; i < plan->members.count; i++)
        if (move_record_step(&move->record) < MOVE_DONE ||
            move_record_has_moved(status->json, plan->members.at[i].name))
            plan->members.at[kept++] = plan->members.at[i];
    plan->members.at[kept] = plan->members.at[plan->members.count];
    plan->members.count = kept;
    move->record.voters.count = 0;
    EACH (member, status->members)
        if (member->synchronous && member->streaming)
            facts_add_text(&move->store, &move->record.voters, member->node_name);
}

static int undo_find_settled(struct move *move, struct err *err)
{
    AUTO(status) status = { 0 };
    char hint[HINT_SIZE];

    int failed = status_ask(move->cli, &status, move->cli->hint, err);
    if (failed)
        return failed;
    if (status.operation.given || status.change.open)
        return move_wait_for(move, "raftmgr to finish its operation");
    if (!status_own_member(&status)->is_primary)
        return err_set(err, ERR_REFUSED, "%s is the primary now, and must return first", status.primary.node_name);
    EACH (member, status.members)
        if (member->is_data && !move_member(move, member->node_name)->given)
            return err_set(err, ERR_REFUSED, "Patroni does not know the node %s: remove it first", member->node_name);
    /* raftmgrd starts no server in a pause, which an interrupted command may have left. */
    if (status_own_member(&status)->runs_as_primary
            ? detach_check_standbys(&status, move->cli->settings.node_id, hint, NULL) < 0
            : !status.paused || strcmp(status_own_member(&status)->pg, "stopped") != 0)
        return move_wait_for(move, "the primary to accept writes, and all standbys to stream");
    undo_note_members(move, &status);
    return 0;
}

static int undo_request(struct move *move, const char *name, struct err *err)
{
    json_auto_t *result = NULL;

    return control_ask(move->cli->settings.control_socket, name, NULL, CONTROL_WAIT_MS, &result, move->cli->hint, err);
}

/* After the pause and the note of the detachment, no member promotes a standby or ends the pause. */
static int undo_leave_as_primary(struct move *move, struct err *err)
{
    int failed = move_await(move, undo_find_settled, err);

    if (!failed)
        failed = leave_check(move, err);
    if (failed || move->cli->options.dry_run)
        return failed;
    failed = undo_request(move, "pause", err);
    if (!failed)
        failed = move_await(move, undo_find_settled, err);
    return failed ? failed : undo_request(move, "detach", err);
}

static int undo_find_primary_returned(struct move *move, struct err *err)
{
    if (process_ask(move, NULL, err) < 0)
        return move_wait_for(move, "Patroni: %s", err->text);
    int result = gate_primary_has_returned(move, err);
    if (result == MOVE_WAITS && move_record_step(&move->record) <= MOVE_REGISTER)
        lost_mention_leader(move);
    return result;
}

/* Nothing can have been edited for raftmgr before it had its configuration, and a running Patroni overwrites no more.
 */
static int undo_check_losses(struct move *move, struct err *err)
{
    return move->patroni || move_record_step(&move->record) <= MOVE_START ? 0 : leave_check(move, err);
}

static int undo_leave_as_standby(struct move *move, struct err *err)
{
    const struct cli *cli = move->cli;

    if (cli->config_path[0] && file_exists(our_file_path(OUR_FILE_UNFINISHED, cli->settings.state_directory).text))
        return err_set(err, ERR_REFUSED, "raftmgr has not finished a clone or a rewind of this node");
    int failed = undo_check_losses(move, err);
    if (failed || cli->options.dry_run || cli->options.force || move->patroni)
        return failed;
    return move_await_others(move, undo_find_primary_returned, err);
}

/* Patroni's code is run first, so that raftmgr does not leave a host on which Patroni could not start. */
static int undo_leave(struct move *move, struct err *err)
{
    bool has_config = file_exists(host_cluster_config(move->cli->cluster).text);
    json_auto_t *unit = unit_read(move->record.unit);

    if (!pick_is(unit, "LoadState", "loaded") || !file_exists(move->record.file))
        return err_set(err, ERR_REFUSED, "Patroni cannot start: %s is masked or missing, or '%s' is missing",
                       move->record.unit, move->record.file);
    move->tries_store = !move->cli->options.force;
    int failed = process_ask(move, NULL, err);
    move->tries_store = false;
    if (!failed && !move->cli->options.force && move->seen.hides_store)
        say(SAY_WARNING, "it is not known whether Patroni can reach its store: a variable for it cannot be read");
    if (!failed && has_config)
        failed = move_load_settings(move, err);
    bool is_member = has_config && move_is_member(move);
    move->record.was_member = is_member;
    move->record.was_primary = !is_member && !server_is_standby(move);
    /* A standby's daemon may have no majority left by the time that the primary has returned. */
    if (!failed && is_member && gate_primary_has_returned(move, err) != 0) {
        failed = move->cli->options.dry_run ? 0 : system_control_daemon("start", err);
        if (!failed)
            failed = move_await(move, undo_find_role, err);
    }
    if (failed || !move->record.was_primary)
        return failed ? failed : undo_leave_as_standby(move, err);
    return is_member ? undo_leave_as_primary(move, err) : undo_check_losses(move, err);
}

/* -- the return of Patroni ---------------------------------------------------------------------------------------- */

/* A server that cannot be started here, for example because another one was promoted, is Patroni's to repair. */
static void undo_start_server(struct move *move)
{
    struct err problem = { 0 };

    if (server_ensure(move, &problem) < 0)
        say(SAY_WARNING, "PostgreSQL stays stopped: %s", problem.text);
}

/*
 * In the strict mode, a Patroni that sees no other member lets commits wait for the standbys that its store names.
 * After a change of the primary these are none, so all commits would wait until the operator has returned a standby.
 */
static void undo_name_voters(struct move *move)
{
    struct err problem = { 0 };

    if (!move->record.was_primary || move->record.voters.count == 0 ||
        (move->seen.next.is_whole && !move->seen.next.needs_voters))
        return;
    EACH (probe, move->seen.probes)
        if (probe->leads && !move_is_self(move, probe->name))
            return;
    move->names_voters = true;
    if (process_ask(move, NULL, &problem) < 0)
        say(SAY_WARNING, "commits may wait until a standby has returned: %s", problem.text);
    move->names_voters = false;
}

static int undo_return(struct move *move, struct err *err)
{
    if (!move->patroni && unit_is_blocked(move))
        undo_start_server(move);
    if (!move->cli->options.force)
        undo_name_voters(move);
    return unit_unblock(err);
}

static int undo_find_patroni(struct move *move, struct err *err)
{
    if (process_find(move, err) < 0 || (move->patroni && process_ask(move, NULL, err) < 0))
        return move_wait_for(move, "Patroni: %s", err->text);
    if (!move->patroni || move->seen.silent[0])
        return move_wait_for(move, "Patroni to start, and to reach its store");
    return 0;
}

static int undo_find_leader(struct move *move, struct err *err)
{
    struct postmaster_file server;
    int failed = undo_find_patroni(move, err);

    if (!failed && system_server_runs(move->record.data_directory, &server) && server.status == POSTMASTER_READY)
        failed = gate_server_is_noticed(move, err);
    EACH (probe, move->seen.probes)
        if (probe->leads)
            return failed;
    return failed ? failed : move_wait_for(move, "Patroni to make the primary its leader");
}

/* Tells the other hosts that they may return. A plan with another ID belongs to a later move, and stays. */
static int undo_announce(struct move *move, struct err *err)
{
    bool cancels = move->record.was_primary || (move_leads(move) && !move->record.was_member);

    if (!cancels || (move->seen.cluster.plan.given && !move_plan_is_published(move)))
        return 0;
    struct move_plan plan = move->record.plan;
    plan.returning = true;
    int failed = process_ask(move, json_pack("[{s:b, s:o}]", "pause", true, PLAN_KEY, move_plan_encode(&plan)), err);
    if (failed == -ERR_REFUSED && pick(move->seen.config, "raft"))
        return move_wait_for(move, "a majority of Patroni's Raft store: use --undo --force on the standbys");
    return failed;
}

/* Whether this standby, or with `all` each one, streams with Patroni's role. */
static int undo_find_streams(struct move *move, bool all)
{
    EACH (member, move->record.plan.members) {
        const char *name = member->name;
        const struct patroni_probe *probe = move_probe(move, name);
        if ((all ? probe->answers : move_is_self(move, member->name)) && !probe->primary &&
            !gate_member_streams(move, name))
            return move_wait_for(move, "%s", name);
    }
    return 0;
}

/* A standby that does not stream is Patroni's to repair, so this only warns. */
static void undo_check_streams(struct move *move, bool all)
{
    const struct options *options = &move->cli->options;
    int64_t end_us =
        clock_boot_us() + (options->timeout_s < STREAM_S ? options->timeout_s : STREAM_S) * INT64_C(1000000);
    struct err ignored;

    while (undo_find_streams(move, all) == MOVE_WAITS) {
        if (clock_boot_us() > end_us || process_ask(move, NULL, &ignored) < 0) {
            say(SAY_WARNING, "%s does not stream with Patroni's role, so synchronous commits may wait: see its log",
                move->waiting);
            return;
        }
    }
}

/* Whichever host returns last resumes Patroni. */
static int undo_conclude(struct move *move, struct err *err)
{
    bool stays_paused = move->record.plan.was_paused;

    int failed = gate_all_have_returned(move, err);
    if (failed == MOVE_WAITS) {
        if (!lost_mention_member(move, move->waiting))
            say_advice(SAY_NOTICE, advice_on(move->waiting, "rmctl migrate --undo"),
                       "Patroni stays paused until all hosts have returned. Next, run");
        if (!move->cli->options.force)
            undo_check_streams(move, false);
        return 0;
    }
    if (!failed)
        failed = process_ask(
            move, json_pack("[{s:o, s:n}]", "pause", stays_paused ? json_true() : json_null(), PLAN_KEY), err);
    if (failed)
        return failed;
    say(SAY_NOTICE, "all hosts have returned, and Patroni %s",
        stays_paused ? "stays paused, as it was before the move" : "is resumed");
    undo_check_streams(move, true);
    return 0;
}

static int undo_resume(struct move *move, struct err *err)
{
    struct postmaster_file server;
    bool ran = system_server_runs(move->record.data_directory, &server); /* a later stop is Patroni's own */

    int failed = unit_start(err);
    if (!failed)
        failed = move_await(move, undo_find_patroni, err);
    if (!failed && !ran && move->seen.cluster.paused)
        undo_start_server(move);
    if (!failed) /* only the running Patroni's environment may have the store's password */
        undo_name_voters(move);
    if (!failed)
        failed = move_await_others(move, undo_announce, err);
    if (!failed && !move->cli->options.force)
        failed = move_await(move, undo_find_leader, err);
    if (failed)
        return failed;
    say(SAY_NOTICE, "Patroni manages this server again");
    return move->seen.cluster.plan.given ? undo_conclude(move, err) : 0;
}

int undo_run(struct move *move, struct err *err)
{
    static move_fn *const steps[MOVE_STEPS] = {
        [MOVE_RELEASE] = release_host,
        [MOVE_RETURN] = undo_return,
        [MOVE_RESUME] = undo_resume,
    };
    enum move_step step = move_record_step(&move->record);

    int failed = process_find(move, err);
    if (!failed && step < MOVE_RELEASE)
        failed = undo_leave(move, err);
    if (!failed && move->cli->options.dry_run)
        say(SAY_NOTICE, "this host can return to Patroni, %s",
            move->record.was_primary ? "and must be the first" : "after the primary's host");
    if (failed || move->cli->options.dry_run)
        return failed;
    failed = system_control_daemon("disable", err);
    for (step = step < MOVE_RELEASE ? MOVE_RELEASE : step; !failed && step < MOVE_STEPS; step++) {
        failed = move_record_write(&move->record, step, err);
        if (!failed)
            failed = steps[step](move, err);
    }
    if (!failed && move->record.was_member)
        say(SAY_HINT, "restart this server with patronictl at a quiet time, and before you remove raftmgr's package");
    return failed ? failed : move_record_remove(err);
}
