/* control_live.c - the daemon's functions for the requests of operators (control/control.h). */
#include "daemon/daemon.h"
#include "daemon/membership/identity_keeper.h"
#include "daemon/membership/new_epoch.h"
#include "daemon/membership/state_aside.h"

#include "base/clock.h"
#include "control/request.h"
#include "core/log/apply.h"
#include "pg/files/hba_rules.h"

#define MEMBER_ASKS_US INT64_C(2000000) /* after the last step of the request that wants it */

static void control_wake(void *ctx)
{
    daemon_wake(ctx);
}

static bool control_proxy_map(void *ctx, struct proxy_map *ret_map)
{
    const struct daemon *daemon = ctx;

    return proxy_keeper_map(&daemon->proxy_keeper, ret_map);
}

static void control_facts(void *ctx, int64_t now_us, struct status_facts *ret_facts)
{
    daemon_facts(ctx, now_us, ret_facts);
}

static const struct server_details *control_server_details(void *ctx, bool with_size, int64_t now_us)
{
    struct daemon *daemon = ctx;

    return inspector_details(&daemon->inspector, with_size, now_us);
}

static const char *control_try_parameter(void *ctx, const struct shared_parameter *row)
{
    struct daemon *daemon = ctx;

    return sharer_try(&daemon->sharer, row);
}

static const char *control_try_rows(void *ctx, const struct shared_parameters *rows, bool rules,
                                    char ret_suspect[NAME_SIZE])
{
    struct daemon *daemon = ctx;

    return sharer_try_rows(&daemon->sharer, rows, rules, ret_suspect);
}

static int control_inheritance(void *ctx, struct inheritance *ret, struct err *err)
{
    const struct daemon *daemon = ctx;

    return founding_inherit(&daemon->founding, ret, err);
}

static const struct inheritance *control_replaced(void *ctx)
{
    struct daemon *daemon = ctx;

    return sharer_replaced(&daemon->sharer);
}

static int control_found(void *ctx, const struct source_link *link, struct err *err)
{
    struct daemon *daemon = ctx;
    int failed = founding_begin(&daemon->founding, link, err);

    if (!failed && !daemon->consensus && daemon_become_member(daemon, err) < 0)
        failed = err_wrap(err, "could not create the cluster");
    return failed;
}

/* The next start sets the copied state aside, and rmctl then repeats its request. */
static void control_leave_copy(struct daemon *daemon)
{
    struct err err = { 0 };

    daemon->joins_anew = state_aside_ask(daemon->settings.state_directory, true, &err) == 0;
    if (!daemon->joins_anew)
        join_refuse(&daemon->join, err.text);
    daemon_wake(daemon);
}

/* The setting join may be empty, or name hosts that were lost. */
static void control_join(void *ctx, const char *inviter, bool force)
{
    struct daemon *daemon = ctx;
    struct settings *settings = &daemon->settings;

    if (daemon->is_copy && force)
        control_leave_copy(daemon);
    addresses_append(inviter, settings->join, sizeof settings->join);
    addresses_append_others(&daemon->addresses, daemon->identity.epoch, daemon->identity.raft_id,
                            settings->peer_advertise, settings->join, sizeof settings->join);
    if (!settings->join[0] || daemon->is_copy || (daemon->identity.removed && !force))
        return;
    if (inviter[0])
        (void)text_copy(daemon->join.leader, sizeof daemon->join.leader, inviter);
    /* The place of a removed node is free. If another host has taken it, the operator has to say so once more. */
    join_start(&daemon->join, force && (!daemon->identity.removed || (daemon->join.started && !daemon->join.returns)));
}

/* A log that never held the cluster's state has no vote that counts, and an old copy has forgotten its votes. */
static int control_join_anew(void *ctx, const char *inviter, bool old_copy, struct err *err)
{
    struct daemon *daemon = ctx;
    bool worthless = old_copy || (!daemon->identity.begun && !daemon->identity.founder);
    /* The new admission is for the node that raftmgr.conf describes. */
    bool is_other = manager_problem_text(daemon->manager, SOURCE_IDENTITY)[0] ||
                    manager_problem_text(daemon->manager, SOURCE_NODE_NAME)[0];
    int failed = worthless  ? state_aside_ask(daemon->settings.state_directory, true, err)
                 : is_other ? identity_keeper_give_up(daemon->settings.state_directory, err)
                            : 0;

    daemon->joins_anew = !failed && (worthless || is_other || daemon->join.stopped);
    if (failed || daemon->joins_anew)
        return failed;
    bool first = clock_boot_us() > daemon->join.until_us;
    daemon->join.until_us = clock_boot_us() + MEMBER_ASKS_US;
    if (first)
        control_join(ctx, inviter, true);
    return 0;
}

static int control_renew_key(void *ctx, const struct key *recorded, struct key *ret_key, struct err *err)
{
    struct daemon *daemon = ctx;
    int failed = key_is(recorded, &daemon->keys.key) ? keys_renew(&daemon->keys, err) : 0;

    *ret_key = daemon->keys.key;
    daemon_wake(daemon);
    return failed;
}

static void control_offer_password(void *ctx, const char *user, const char *password)
{
    struct daemon *daemon = ctx;

    password_keeper_offer(&daemon->password_keeper, user, password);
}

static void control_apply_to_copy(void *ctx, const uint8_t *bytes, size_t length)
{
    struct applied_entry applied;

    (void)cluster_apply_entry(ctx, bytes, length, &applied, NULL);
}

static const struct cluster *control_read_log(void *ctx)
{
    static struct cluster logged; /* large */
    const struct daemon *daemon = ctx;

    logged = *manager_snapshot(daemon->manager).cluster;
    if (daemon->consensus)
        consensus_read_unapplied(daemon->consensus, control_apply_to_copy, &logged);
    return &logged;
}

static int control_begin_anew(void *ctx, const struct stays *stays, struct err *err)
{
    struct daemon *daemon = ctx;

    return new_epoch_begin(&daemon->identity, stays, err);
}

static const char *control_take_back(void *ctx, uint64_t confirmed, uint64_t *ret_version)
{
    struct join *join = &((struct daemon *)ctx)->join;

    join->take_back = confirmed != 0 ? confirmed : join->take_back;
    *ret_version = join->returned_version;
    return join->returned[0] ? join->returned : NULL;
}

static void control_expect_stop(void *ctx, bool expected, int64_t now_us)
{
    struct daemon *daemon = ctx;

    departure_expect_stop(&daemon->departure, expected, now_us);
}

static void control_write_schema(void *ctx)
{
    struct daemon *daemon = ctx;

    publisher_write_again(&daemon->publisher);
}

static bool control_schema_written(void *ctx, const char **ret_problem)
{
    const struct daemon *daemon = ctx;

    *ret_problem = daemon->publisher.problem;
    return publisher_is_current(&daemon->publisher);
}

static const char *control_schema_origin(void *ctx)
{
    const struct daemon *daemon = ctx;

    return pg_schema_origin(daemon->publisher.pg);
}

void control_live(struct daemon *daemon, struct control *ret_control)
{
    *ret_control = (struct control){
        .files = control_requests,
        .settings = &daemon->settings,
        .config_path = daemon->config_path,
        .manager = daemon->manager,
        .pg_status = &daemon->seen,
        .ctx = daemon,
        .describe = settle_describe,
        .wake = control_wake,
        .facts = control_facts,
        .proxy_map = control_proxy_map,
        .server_details = control_server_details,
        .try_parameter = control_try_parameter,
        .try_rows = daemon->settings.node_kind == NODE_DATA ? control_try_rows : NULL,
        .rule_digest = hba_rules_digest_of,
        .inheritance = control_inheritance,
        .replaced = control_replaced,
        .found = control_found,
        .look_at_source = live_look_at_source,
        .join = control_join,
        .join_anew = control_join_anew,
        .renew_key = control_renew_key,
        .offer_password = control_offer_password,
        .user_of = role_logins_user_of,
        .read_log = control_read_log,
        .begin_anew = control_begin_anew,
        .take_back = control_take_back,
        .expect_stop = control_expect_stop,
        .write_schema = control_write_schema,
        .schema_written = control_schema_written,
        .schema_origin = control_schema_origin,
    };
}
