/* forward.c - the steps from Patroni to raftmgr. Their table is at the end. */
#include "cli/patroni/move.h"

#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/memory.h"
#include "base/text.h"
#include "cli/await.h"
#include "cli/host/node_claim.h"
#include "cli/patroni/leave.h"
#include "cli/say.h"
#include "cli/setup/first_restart.h"
#include "cli/setup/host_address.h"
#include "cli/setup/register.h"
#include "pg/actions/prepare.h"
#include "pg/patroni_server.h"

#define END_INVITATION_S 60
#define SWITCHOVER_US INT64_C(5000000)

/* -- before the steps --------------------------------------------------------------------------------------------- */

/* After a boot, a paused Patroni starts no server. One that is not paused does, and must be left to it. */
static int forward_revive(struct move *move, struct err *err)
{
    struct postmaster_file server;
    bool runs = system_server_runs(move->record.data_directory, &server);

    int failed = process_find(move, err);
    if (failed || move_is_member(move))
        return failed;
    if (!move->patroni && (unit_is_blocked(move) || move_record_step(&move->record) > MOVE_STOP))
        return server_ensure(move, err);
    if (!move->patroni)
        return unit_start(err) < 0 ? -(int)err->code : move_wait_for(move, "Patroni to start");
    if (process_ask(move, NULL, err) < 0)
        return move_wait_for(move, "Patroni: %s", err->text);
    if (move->seen.silent[0] || (!runs && !move->seen.cluster.paused))
        return move_wait_for(move, "Patroni to start");
    return server_ensure(move, err);
}

/* A repeated command waits for a refusal to end, because the members need some time to find each other after a boot. */
static int forward_check(struct move *move, struct err *err)
{
    int failed = look_at_host(move, err);
    const json_t *refusal = json_array_get(pick(move->report, "refusals"), 0);

    /* A replica that has booted since the leader's pause has no server, although it has no record yet. */
    if (failed && !move->has_begun && move->seen.cluster.paused && move->seen.cluster.plan.given &&
        server_is_standby(move) && server_ensure(move, err) < 0)
        return -(int)err->code;
    if (move->has_begun)
        lost_mention_leader(move);
    if ((move->has_begun || move->has_started_server) && (failed || refusal))
        return move_wait_for(move, "this to end: %s", failed ? err->text : pick_text(refusal, "text"));
    return failed ? failed : report_conclude(move, err);
}

static int forward_take_invitation(struct move *move, struct err *err)
{
    bool has_plan = move_plan_is_published(move);

    if (isatty(STDIN_FILENO))
        fprintf(stderr, "Invitation (the same command prints it on %s): ", move->record.plan.leader);
    if (invitation_receive(stdin, &move->invitation, err) < 0) {
        (void)text_print(move->cli->hint, HINT_SIZE, "%s the same command on %s, which prints the invitation",
                         has_plan ? "see or repeat" : "begin with", move->record.plan.leader);
        return -(int)err->code;
    }
    int failed = move_await(move, forward_check, err); /* the operator may have taken long */
    if (failed)
        return failed;
    const struct plan_member *leader = move_member(move, move->record.plan.leader);
    if (!move_plan_is_published(move) || !move->invitation.passfile[0] || !move_is(leader->host, move->invitation.host))
        return err_set(err, ERR_REFUSED, "this is not the invitation of a move that has begun on the leader %s",
                       leader->name);
    return 0;
}

/* Checks everything, and stores the record. Nothing has changed before that. */
static int forward_begin(struct move *move, struct err *err)
{
    int failed = move_await(move, forward_check, err);

    if (!failed && !move_leads(move))
        failed = forward_take_invitation(move, err);
    if (failed)
        return failed;
    move->record.accepted.count = 0;
    EACH_ITEM (setting, pick(move->report, "settings"))
        if (pick_flag(setting, "accept"))
            facts_add_text(&move->store, &move->record.accepted, pick_text(setting, "accept"));
    failed = move_record_write(&move->record, MOVE_PREPARE, err);
    move->has_begun = move->has_begun || !failed;
    return failed;
}

/* -- the end of Patroni ------------------------------------------------------------------------------------------- */

/* Renews the pause and this host's part of the plan, in case that somebody has resumed or reconfigured Patroni. */
static int forward_publish(struct move *move, struct err *err)
{
    json_auto_t *patch = json_object();
    const char *name = move->record.name;

    int failed = process_ask(move, NULL, err);
    if (!failed)
        failed = gate_plan_holds(move, err);
    if (failed || !move->seen.cluster.given)
        return failed;
    bool has_plan = move->seen.cluster.plan.given;
    if (!has_plan && !move_leads(move))
        return move_wait_for(move, "the same command on %s", move->record.plan.leader);
    if (!move->seen.cluster.paused)
        pick_put(patch, "pause", json_true());
    if (!has_plan)
        pick_put(patch, PLAN_KEY, move_plan_encode(&move->record.plan));
    if (!move_leads(move) && unit_is_blocked(move) && !json_object_get(move->seen.cluster.plan.blocked, name))
        pick_put(patch, PLAN_KEY, json_pack("{s:{s:i}}", "blocked", name, (int)move->record.peer_port));
    if (json_object_size(patch) > 0)
        failed = process_ask(move, json_pack("[O]", patch), err);
    return failed ? failed : gate_plan_holds(move, err);
}

static int forward_print_invitation(struct move *move, struct err *err)
{
    const struct plan_member *self = move_member(move, move->record.name);
    struct invitation invitation = { .user = PREPARE_ROLE, .dbname = PREPARE_ROLE };
    AUTO(buf) password = { 0 };

    (void)text_copy(invitation.host, sizeof invitation.host, self->host);
    (void)text_print(invitation.port, sizeof invitation.port, "%d", (int)self->port);
    host_address_for_peers(invitation.host, (int)move->record.peer_port, invitation.join, sizeof invitation.join);
    int failed = secret_read(host_cluster_file(move->cli->cluster, "secret").text, invitation.secret, err);
    if (!failed)
        failed = file_read_text(host_cluster_file(move->cli->cluster, "pgpass").text, PASSFILE_SIZE, &password, err);
    if (!failed) {
        (void)text_copy(invitation.passfile, sizeof invitation.passfile, (const char *)password.bytes);
        say(SAY_NOTICE, "run the same command on each replica, and give it this invitation; keep it secret");
        failed = invitation_print(&invitation, NULL, err);
    }
    (void)fflush(stdout);
    explicit_bzero(&invitation, sizeof invitation);
    return failed;
}

/* Also starts a server that has crashed during a wait, which neither a paused Patroni nor raftmgrd would do. */
static int forward_keep_up(struct move *move, struct err *err)
{
    int64_t asked_us = clock_boot_us();
    struct postmaster_file server;

    int failed = forward_publish(move, err);
    lost_mention_leader(move);
    if (failed || move_is_member(move) || system_server_runs(move->record.data_directory, &server)) {
        move->stopped_us = 0;
        return failed;
    }
    if (!move->stopped_us)
        move->stopped_us = clock_boot_us();
    /* Patroni also stops its primary for a switchover, even in a pause. The new leader shows in the plan's gate soon.
     */
    if (!server_is_standby(move) && asked_us - move->stopped_us < SWITCHOVER_US)
        return move_wait_for(move, "PostgreSQL, which has stopped on this host");
    failed = server_ensure(move, err);
    return failed == -ERR_REFUSED ? move_wait_for(move, "PostgreSQL, which stays stopped: %s", err->text) : failed;
}

static int forward_find_replicas_stopped(struct move *move, struct err *err)
{
    int failed = forward_keep_up(move, err);

    if (failed == -ERR_REFUSED)
        return move_wait_for(move, "Patroni: %s", err->text);
    return failed ? failed : gate_replicas_have_stopped(move, err);
}

/* Adds the rules again, because each start of Patroni may have replaced pg_hba.conf. */
static int forward_invite(struct move *move, struct err *err)
{
    if (!move_leads(move))
        return 0;
    int failed = server_admit_role(move, err);
    if (!failed)
        failed = forward_publish(move, err);
    if (failed || gate_replicas_have_stopped(move, err) == 0)
        return failed;
    failed = forward_print_invitation(move, err);
    return failed ? failed : move_await_others(move, forward_find_replicas_stopped, err);
}

/* An open watchdog would reset the host after Patroni's end. Patroni closes it when it notices the pause. */
static int forward_find_stoppable(struct move *move, struct err *err)
{
    int failed = process_find(move, err);

    if (!failed)
        failed =
            move_leads(move) && move->patroni ? forward_find_replicas_stopped(move, err) : forward_publish(move, err);
    if (!failed && move->patroni && process_holds_watchdog(move))
        return move_wait_for(move, "Patroni to close its watchdog");
    return failed;
}

static int forward_stop(struct move *move, struct err *err)
{
    int failed = unit_block(move, err);

    if (!failed)
        failed = move_await(move, forward_find_stoppable, err);
    if (!failed)
        failed = unit_stop(move, err);
    if (!failed)
        say(SAY_NOTICE, "Patroni is stopped, and systemd will not start it again; PostgreSQL keeps running");
    return failed;
}

/* -- the beginning of raftmgr ------------------------------------------------------------------------------------- */

static int forward_put_files(struct move *move, struct err *err)
{
    const struct path config = host_cluster_config(move->cli->cluster);

    int failed = server_admit_role(move, err);
    if (!failed)
        failed = file_rename(prepare_draft_path(move).text, config.text, FILE_SYNC | FILE_IF_THERE, err);
    return failed ? failed : edits_store(move, config.text, edits_state_path(move).text, err);
}

static int forward_start(struct move *move, struct err *err)
{
    if (!move_is_member(move) && server_is_standby(move) == move_leads(move))
        return err_advise(err, ERR_STALE, advice_here("rmctl migrate --undo"),
                          "this server has changed its role during the move. To return to Patroni, run");
    int failed = move->seen.given ? 0 : process_ask(move, NULL, err);
    return failed ? failed : forward_put_files(move, err);
}

static int forward_reach_daemon(struct move *move, struct err *err)
{
    int failed = move_load_settings(move, err);

    if (!failed)
        failed = system_control_daemon("start", err);
    if (!failed && !await_status(move->cli, move->cli->options.timeout_s, await_answers, NULL))
        return err_set(err, ERR_DAEMON, "raftmgrd does not answer on this host");
    return failed;
}

/* Returns whether the leader has stopped its Patroni, after which the replica's daemon joins by itself. */
static int forward_find_leader_stopped(struct move *move, struct err *err)
{
    if (move_is_member(move))
        return 0;
    int failed = forward_keep_up(move, err);
    if (failed == -ERR_STALE || failed == -ERR_COMMAND || (!failed && !move->seen.cluster.given))
        return failed;
    return move_wait_for(move, "the leader %s, which continues when all replicas have stopped Patroni",
                         move->record.plan.leader);
}

static int forward_find_admitted(struct move *move, struct err *err)
{
    AUTO(status) status = { 0 };
    char hint[HINT_SIZE];

    if (status_ask(move->cli, &status, hint, err) == 0 && status_own_member(&status)->given)
        return 0;
    if (!move_is_member(move) && process_ask(move, NULL, err) == 0)
        lost_mention_leader(move);
    return move_wait_for(move, "raftmgrd on %s to admit this node", move->record.plan.leader);
}

static int forward_send_registration(struct move *move, struct err *err)
{
    struct cli *cli = move->cli;
    bool force = cli->options.force;
    AUTO(status) status = { 0 };

    int failed = status_ask(cli, &status, cli->hint, err);
    if (failed)
        return failed;
    cli->members_follow = true;
    cli->options.force = status_own_member(&status)->is_primary; /* this completes an interrupted registration */
    say_be_brief(true);
    if (status_own_member(&status)->registered && !cli->options.force)
        node_claim_all(&cli->settings);
    else
        failed = move_leads(move) ? register_primary(cli, false, err) : run_standby_register(cli, err);
    say_be_brief(false);
    cli->options.force = force;
    return failed;
}

static int forward_register(struct move *move, struct err *err)
{
    int failed = move_leads(move) ? 0 : move_await_others(move, forward_find_leader_stopped, err);

    if (!failed && (!move_leads(move) || move_is_member(move)))
        failed = move_await(move, forward_find_admitted, err);
    if (!failed)
        failed = forward_send_registration(move, err);
    if (failed)
        return failed;
    say(SAY_NOTICE, "raftmgr manages this server now");
    first_restart_announce(move->cli);
    return 0;
}

/* -- Patroni's slots ---------------------------------------------------------------------------------------------- */

/*
 * Drops the slots of the members that have moved, on all their servers, so the last host leaves none behind. Standbys
 * also lose Patroni's copies of logical slots, which nothing advances. The leader comes first in the plan, and must,
 * because raftmgrd copies its slots to the standbys.
 */
static int forward_drop_slots(struct move *move, struct err *err)
{
    AUTO(status) status = { 0 };
    json_auto_t *names = json_array();
    char hint[HINT_SIZE];

    if (status_ask(move->cli, &status, hint, err) < 0 || !move_record_has_moved(status.json, move->record.name))
        return move_wait_for(move, "raftmgrd to know the cluster");
    EACH (member, move->record.plan.members)
        if (move_record_has_moved(status.json, member->name))
            (void)json_array_append_new(names, json_string(member->slot));
    AUTO_TEXT slots = json_dumps(names, JSON_COMPACT);
    AUTO_TEXT copies = json_dumps(move->record.permanent_slots, JSON_COMPACT);
    EACH (member, move->record.plan.members)
        if (move_record_has_moved(status.json, member->name) &&
            patroni_server_drop_slots(config_conninfo(move, member).text, move->cli->settings.passfile, slots, copies,
                                      err) < 0)
            return move_wait_for(move, "%s to drop Patroni's slots: %s", member->name, err->text);
    return 0;
}

static int forward_slots(struct move *move, struct err *err)
{
    return move_await(move, forward_drop_slots, err);
}

static int forward_find_all_moved(struct move *move, struct err *err)
{
    AUTO(status) status = { 0 };

    int failed = status_ask(move->cli, &status, move->cli->hint, err);
    EACH (member, move->record.plan.members)
        if (!failed && move_record_awaits(status.json, member))
            return move_wait_for(move, "the same command to finish on %s", member->name);
    return failed;
}

/* No daemon ran when the invitation was printed, so it has the secret and the role's password themselves. */
static void forward_end_invitation(struct move *move, bool all_moved)
{
    struct cli *cli = move->cli;
    const struct options given = cli->options;
    struct err err = { 0 };

    cli->options.arguments[0] = NULL;
    cli->options.superuser = cli->options.username = NULL;
    cli->options.json = false;
    cli->options.timeout_s = END_INVITATION_S;
    const bool ended = all_moved && run_secret_rotate(cli, &err) == 0 && run_role_password(cli, &err) == 0;
    cli->options = given;
    cli->hint[0] = '\0';
    if (!ended)
        say(SAY_WARNING,
            "the invitation is still valid%s%s. When all hosts have moved, end it with \"rmctl secret rotate\" and "
            "\"rmctl role password\"",
            err.text[0] ? ": " : "", err.text);
}

static int forward_members(struct move *move, struct err *err)
{
    int failed = move->cli->options.force ? 0 : move_await_others(move, forward_find_all_moved, err);

    if (!failed && move_leads(move))
        forward_end_invitation(move, !move->cli->options.force);
    return failed == -ERR_TIMEOUT ? MOVE_WAITS : failed;
}

/* -- the run ------------------------------------------------------------------------------------------------------ */

static move_fn *const steps[MOVE_DONE] = {
    [MOVE_PREPARE] = prepare_host,    [MOVE_INVITE] = forward_invite,     [MOVE_STOP] = forward_stop,
    [MOVE_START] = forward_start,     [MOVE_REGISTER] = forward_register, [MOVE_SLOTS] = forward_slots,
    [MOVE_MEMBERS] = forward_members,
};

/* A leader that was interrupted after its Patroni's end may have been without a manager for a long time. */
static int forward_check_gap(struct move *move, struct err *err)
{
    int failed = server_check_sole_primary(move, err);

    EACH (probe, move->seen.probes)
        if (!failed && probe->answers)
            failed = err_set(err, ERR_REFUSED, "Patroni runs again on %s: repeat the command there first", probe->name);
    return failed;
}

/* Adds the rules again only if the login fails, because the operator may have replaced them by stricter ones. */
static int forward_restore_rules(struct move *move, struct err *err)
{
    bool standby;

    int failed = server_ask_role(move, move_member(move, move->record.name), &standby, NULL);
    return failed == -ERR_DB_CONN ? server_admit_role(move, err) : 0;
}

/* Blocks and stops Patroni without the gates of the first stop, because raftmgr is in charge of this server. */
static int forward_stop_again(struct move *move, struct err *err)
{
    int failed = unit_block(move, err);

    if (!failed)
        failed = process_find(move, err);
    if (!failed && move->patroni && process_holds_watchdog(move))
        return err_set(err, ERR_REFUSED, "Patroni runs again, with its watchdog: pause it, and repeat this command");
    return failed ? failed : unit_stop(move, err);
}

/* Restores what the recorded step relies on. Somebody may have removed the block, and started Patroni again. */
static int forward_resume(struct move *move, enum move_step step, struct err *err)
{
    int failed = move_await(move, forward_revive, err);

    if (!failed && step > MOVE_STOP && (move->patroni || !unit_is_blocked(move)))
        failed = move_is_member(move) ? forward_stop_again(move, err) : forward_stop(move, err);
    if (!failed && step >= MOVE_STOP && move_leads(move) && !move->patroni && !move_is_member(move))
        failed = forward_check_gap(move, err);
    if (!failed && step >= MOVE_REGISTER)
        failed = forward_restore_rules(move, err);
    return failed;
}

static void forward_say_done(const struct move *move)
{
    say(SAY_NOTICE, "the move is complete");
    if (!move_leads(move))
        return;
    if (move->record.plan.members.count == 2)
        say_advice(SAY_WARNING, advice_anywhere("rmctl member invite --witness"),
                   "two nodes need a witness to fail over when a host is lost. To add one, run");
    say_advice(SAY_HINT, advice_anywhere("rmctl config set timeouts default"),
               "a failover begins after 5 s of silence, which suits virtual machines. For 1 s, run");
    if (facts_has_text(&move->record.accepted, "logical_slots"))
        say(SAY_WARNING, "a switchover loses the logical slots until the primary has been restarted, and before "
                         "PostgreSQL 17 also later, unless you load pg_failover_slots: see logical-replication.md");
}

int forward_run(struct move *move, struct err *err)
{
    enum move_step step = move->has_begun ? move_record_step(&move->record) : MOVE_PREPARE;

    if (step > MOVE_DONE)
        return err_set(err, ERR_REFUSED, "this host must finish its return to Patroni before it can move again");
    int failed = step > MOVE_START ? move_load_settings(move, err) : 0;
    if (!failed && move->has_begun)
        failed = forward_resume(move, step, err);
    if (!failed && step == MOVE_PREPARE)
        failed = forward_begin(move, err);
    for (; !failed && step < MOVE_DONE; step++) {
        failed = step > MOVE_START ? forward_reach_daemon(move, err) : 0;
        if (!failed)
            failed = steps[step](move, err);
        if (!failed)
            failed = move_record_write(&move->record, step + 1, err);
    }
    if (!failed)
        forward_say_done(move);
    return failed;
}
