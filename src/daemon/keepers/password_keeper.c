/* password_keeper.c - see password_keeper.h. */
#include "daemon/keepers/password_keeper.h"

#include <jansson.h>

#include "base/clock.h"
#include "base/text.h"
#include "net/net_trust.h"

#define REQUEST "passwords"
#define FETCH_MS 3000
#define AGAIN_US 500000
#define ALTER_AGAIN_US 3000000
#define HURRY_US 5000000 /* after a change, or a new primary */
#define LOGIN_SOON_US 100000
#define LOGIN_EVERY_US 1000000

static const struct cluster *password_cluster(const struct password_keeper *keeper)
{
    return manager_known_cluster(keeper->manager);
}

static void password_wake(void *ctx)
{
    const struct password_keeper *keeper = ctx;

    crank_wake(keeper->crank);
}

static struct role_logins *password_logins(struct password_keeper *keeper)
{
    if (!keeper->logins)
        keeper->logins =
            role_logins_new(keeper->loop, keeper->settings, &keeper->store.passwords, password_wake, keeper);
    const struct cluster *cluster = password_cluster(keeper);
    /* A standby cluster logs in at its source by such a line. */
    role_logins_change_wildcards(keeper->logins, cluster->cluster_id != 0 && cluster_follows(cluster));
    return keeper->logins;
}

/* -- the store ---------------------------------------------------------------------------------------------------- */

static void password_remember_file(struct password_keeper *keeper)
{
    const struct cluster *cluster = password_cluster(keeper);
    char password[PASSWORD_SIZE];

    for (uint32_t i = 0; i < cluster->member_count && keeper->settings->node_kind == NODE_DATA; i++) {
        for (enum password_login which = 0; which < PASSWORD_LOGINS && cluster->members[i].kind == NODE_DATA; which++) {
            role_logins_find(password_logins(keeper), cluster->members[i].conninfo, which, password);
            password_store_remember(&keeper->store, password);
        }
    }
    keeper->unsaved = true;
}

static void password_set_offer(struct password_keeper *keeper, uint64_t id, const char *user, const char *password)
{
    struct password_store *store = &keeper->store;

    store->offered = id;
    (void)text_copy(store->offered_user, sizeof store->offered_user, user);
    explicit_bzero(store->passwords.list[PASSWORD_OFFERED], PASSWORD_SIZE);
    (void)text_copy(store->passwords.list[PASSWORD_OFFERED], PASSWORD_SIZE, password);
    keeper->report.checked = keeper->report.refused = false;
    keeper->report.said[0] = '\0';
    keeper->unsaved = true;
    if (id != 0)
        password_remember_file(keeper);
}

void password_keeper_offer(struct password_keeper *keeper, const char *user, const char *password)
{
    password_set_offer(keeper, password_cluster(keeper)->password.offered.id, user, password);
    password_wake(keeper);
}

static void password_begin_round(struct password_keeper *keeper, int64_t now_us)
{
    keeper->round++;
    keeper->round_token = password_cluster(keeper)->token;
    keeper->round_done_under = password_cluster(keeper)->password.done_under;
    keeper->round_at_us = now_us;
}

static void password_set_current(struct password_keeper *keeper, uint64_t id)
{
    keeper->store.current = id;
    keeper->altered_under = (struct token){ 0 };
    keeper->altered_other = false;
    keeper->alter_at_us = 0;
    password_remember_file(keeper);
    password_begin_round(keeper, clock_boot_us());
}

static void password_follow_log(struct password_keeper *keeper)
{
    const struct password_state *agreed = &password_cluster(keeper)->password;
    struct password_store *store = &keeper->store;

    if (store->offered == 0 || (store->offered == agreed->offered.id && store->offered != agreed->current.id))
        return;
    if (store->offered == agreed->current.id && keeper->settings->node_kind == NODE_DATA) {
        password_store_want(store, store->offered_user, store->passwords.list[PASSWORD_OFFERED]);
        password_set_current(keeper, store->offered);
    }
    password_set_offer(keeper, 0, "", "");
}

/* -- from member to member ---------------------------------------------------------------------------------------- */

/* After its part in a change, a node goes by its file: an operator may have changed the password by hand since. */
static void password_tell(struct password_keeper *keeper, struct buf *text)
{
    struct password_store told = keeper->store;

    for (enum password_login which = 0; which < PASSWORD_LOGINS && told.current != 0; which++)
        if (!told.passwords.list[which][0])
            role_logins_find(password_logins(keeper), keeper->settings->conninfo, which, told.passwords.list[which]);
    password_store_write(&told, text);
    explicit_bzero(&told, sizeof told);
}

bool password_keeper_answer(struct password_keeper *keeper, struct net_reply *reply, struct cursor request)
{
    json_auto_t *question = json_loadb((const char *)request.bytes, request.length, 0, NULL);
    const char *what = json_string_value(json_object_get(question, "request"));
    bool meant = what && strcmp(what, REQUEST) == 0;
    const struct member *asker = cluster_member_by_raft(
        password_cluster(keeper), (uint64_t)json_integer_value(json_object_get(question, "raft_id")));
    AUTO(buf) text = { .max = PASSWORD_STORE_BYTES_MAX };

    if (!meant)
        return false;
    if (keeper->round != 0 && asker && asker->kind == NODE_DATA && !asker->being_removed &&
        keyring_judge(keeper->ring, asker->raft_id, net_reply_proof(reply), keeper->checks) == KEY_PROVEN)
        password_tell(keeper, &text);
    buf_put_u8(&text, '\n');
    net_reply_send(reply, text.bytes, text.length);
    explicit_bzero(text.bytes, text.length);
    return true;
}

static void password_take(struct password_keeper *keeper, const struct password_store *other)
{
    const struct password_state *agreed = &password_cluster(keeper)->password;
    struct password_store *store = &keeper->store;
    bool current = other->current == agreed->current.id && other->current != store->current;
    bool offered =
        other->offered == agreed->offered.id && other->offered != store->offered && other->offered != store->current;

    for (size_t i = PASSWORDS_MAX; i-- > PASSWORD_FORMER && (current || offered);)
        password_store_remember(store, other->passwords.list[i]);
    for (enum password_login which = 0; which < PASSWORD_LOGINS && current; which++)
        password_store_want(store, other->passwords.users[which], other->passwords.list[which]);
    if (current)
        password_set_current(keeper, other->current);
    if (offered && other->offered != store->current && other->passwords.list[PASSWORD_OFFERED][0])
        password_set_offer(keeper, other->offered, other->offered_user, other->passwords.list[PASSWORD_OFFERED]);
}

static void password_fetched(void *ctx, int status, const uint8_t *bytes, size_t length, const struct err *err)
{
    struct password_keeper *keeper = ctx;
    struct password_store other;

    (void)err;
    keeper->fetching = false;
    if (keeper->round == 0 || status < 0 || !password_store_read(bytes, length, &other))
        return;
    password_take(keeper, &other);
    explicit_bzero(&other, sizeof other);
    password_wake(keeper);
}

/* The members that have what this node lacks are asked in turn. */
static void password_fetch(struct password_keeper *keeper, int64_t now_us)
{
    const struct cluster *cluster = password_cluster(keeper);
    const struct password_store *store = &keeper->store;
    uint64_t current = cluster->password.current.id != store->current ? cluster->password.current.id : 0;
    uint64_t offered = cluster->password.offered.id;
    char question[TEXT_SIZE];

    if (offered == store->offered || offered == store->current)
        offered = 0;
    for (uint32_t i = 1; i <= cluster->member_count && (current || offered) && !keeper->fetching; i++) {
        const struct member *member = &cluster->members[(keeper->fetched_from + i) % cluster->member_count];
        const struct report *report = manager_recent_report(keeper->manager, member, now_us);
        if (!report || now_us < keeper->fetch_at_us ||
            !((current && report->password.current == current) || (offered && report->password.offered == offered)))
            continue;
        size_t length = text_print(question, sizeof question, "{\"request\":\"" REQUEST "\",\"raft_id\":%" PRIu64 "}",
                                   manager_snapshot(keeper->manager).node->raft_id);
        keeper->fetching = true;
        keeper->fetch_at_us = now_us + AGAIN_US;
        keeper->fetched_from = (uint32_t)(member - cluster->members);
        net_request(*keeper->net, member->address, (const uint8_t *)question, length, FETCH_MS, password_fetched,
                    keeper);
    }
}

/* -- the role ----------------------------------------------------------------------------------------------------- */

static bool password_is_primary(const struct password_keeper *keeper)
{
    const struct manager_snapshot seen = manager_snapshot(keeper->manager);

    return cluster_is_primary(seen.cluster, seen.node->node_id) && seen.cluster->primary.phase == PRIMARY_ACTIVE &&
           seen.node->pg.state == PG_PRIMARY;
}

static void password_alter(struct password_keeper *keeper, unsigned what, enum password_login which)
{
    const struct cluster *cluster = password_cluster(keeper);
    const struct password_change *change =
        what == ALTERS_ON_TRIAL ? &cluster->password.offered : &cluster->password.current;
    const struct passwords *passwords = &keeper->store.passwords;
    struct role_order order = { .trial = what == ALTERS_ON_TRIAL };

    (void)text_copy(order.user, sizeof order.user, passwords->users[which]);
    (void)text_copy(order.password, sizeof order.password, passwords->list[order.trial ? PASSWORD_OFFERED : which]);
    (void)text_copy(order.superuser, sizeof order.superuser, change->superuser);
    (void)text_copy(order.valid_until, sizeof order.valid_until, what == ALTERS_OTHER ? "" : change->valid_until);
    keeper->alters = what;
    keeper->alters_for = change->id;
    keeper->alters_under = cluster->token;
    role_logins_alter(password_logins(keeper), &order);
    explicit_bzero(&order, sizeof order);
}

static void password_take_outcome(struct password_keeper *keeper, int64_t now_us)
{
    const struct role_outcome *outcome = role_logins_outcome(keeper->logins);

    if (keeper->alters == ALTERS_ON_TRIAL && keeper->alters_for == keeper->store.offered) {
        keeper->report.checked = keeper->checked_as_primary = true;
        keeper->report.refused = outcome->failed;
        if (outcome->said[0])
            (void)text_copy(keeper->report.said, TEXT_SIZE, outcome->said);
    } else if (keeper->alters != ALTERS_ON_TRIAL && keeper->alters_for == keeper->store.current) {
        (void)text_copy(keeper->alter_problem, TEXT_SIZE, outcome->failed ? outcome->said : "");
        keeper->alter_at_us = outcome->failed ? now_us + ALTER_AGAIN_US : 0;
        if (!outcome->failed) {
            keeper->altered_under = keeper->alters_under;
            keeper->altered_other = keeper->alters == ALTERS_OTHER;
            password_begin_round(keeper, now_us);
        }
    }
    keeper->alters = ALTERS_NOTHING;
}

static void password_check_offer(struct password_keeper *keeper, const struct err *unsaved)
{
    bool primary = password_is_primary(keeper);
    enum password_login which = password_cluster(keeper)->password.offered.replication;
    struct err err = *unsaved;

    if (keeper->store.offered == 0 || keeper->alters != ALTERS_NOTHING || (keeper->unsaved && !err.code) ||
        (keeper->report.checked && (keeper->report.refused || keeper->checked_as_primary || !primary)))
        return;
    keeper->checked_as_primary = false;
    keeper->report.said[0] = '\0';
    keeper->report.refused =
        err.code || role_logins_check_file(password_logins(keeper), which, keeper->report.said, &err) < 0;
    keeper->report.checked = keeper->report.refused || !primary;
    if (keeper->report.refused)
        (void)text_print(keeper->report.said, TEXT_SIZE, "%s", err.text);
    if (!keeper->report.checked)
        password_alter(keeper, ALTERS_ON_TRIAL, which);
}

/* A failover may have lost the statement of this change, and that of the one before it. */
static void password_keep_role(struct password_keeper *keeper, int64_t now_us)
{
    const struct cluster *cluster = password_cluster(keeper);
    const struct passwords *passwords = &keeper->store.passwords;
    const struct member *self = cluster_member(cluster, keeper->settings->node_id);
    enum password_login which = cluster->password.current.replication;
    enum password_login other = !cluster->password.current.replication;
    bool done = token_is(cluster->password.done_under, cluster->token);

    if (!password_is_primary(keeper) || keeper->store.current != cluster->password.current.id)
        keeper->alter_problem[0] = '\0';
    if (!password_is_primary(keeper) || keeper->store.current != cluster->password.current.id ||
        keeper->alters != ALTERS_NOTHING || now_us < keeper->alter_at_us || !passwords->list[which][0])
        return;
    if (!done && !token_is(keeper->altered_under, cluster->token)) {
        password_alter(keeper, ALTERS_CURRENT, which);
    } else if (!done && now_us >= keeper->propose_at_us) {
        struct command command = {
            .kind = COMMAND_PASSWORD,
            .password = { .step = PASSWORD_DONE, .change.id = keeper->store.current, .token = cluster->token },
        };
        keeper->propose_at_us = now_us + AGAIN_US;
        (void)manager_submit(keeper->manager, &command, now_us, NULL);
    } else if (done && !keeper->altered_other && strcmp(passwords->users[which], passwords->users[other]) != 0 &&
               role_logins_saw_former(keeper->logins, (uint32_t)(self - cluster->members), other)) {
        password_alter(keeper, ALTERS_OTHER, other);
    }
}

/* -- the file ----------------------------------------------------------------------------------------------------- */

/* Also long after a change: a line with "*" may have kept the former password, and a new server must not get that. */
static void password_add_servers(struct password_keeper *keeper, int64_t now_us, struct err *err)
{
    const struct cluster *cluster = password_cluster(keeper);
    struct role_servers servers = { .count = cluster->member_count };
    bool same = keeper->listed;

    for (uint32_t i = 0; i < MEMBERS_MAX; i++) {
        bool has_server = i < cluster->member_count && cluster->members[i].kind == NODE_DATA;
        servers.conninfos[i] = has_server ? cluster->members[i].conninfo : "";
        same = same && strcmp(keeper->conninfos[i], servers.conninfos[i]) == 0;
    }
    if (!same && now_us >= keeper->list_at_us) {
        for (uint32_t i = 0; i < MEMBERS_MAX; i++)
            (void)text_copy(keeper->conninfos[i], CONNINFO_SIZE, servers.conninfos[i]);
        keeper->list_error = (struct err){ 0 };
        keeper->listed = role_logins_add_servers(password_logins(keeper), &servers, &keeper->list_error) == 0;
        keeper->list_at_us = keeper->listed ? 0 : now_us + AGAIN_US;
    }
    *err = keeper->list_error;
}

/* Returns the pause between logins. */
static int64_t password_keep_file(struct password_keeper *keeper, int64_t now_us, struct err *err)
{
    const struct cluster *cluster = password_cluster(keeper);
    const struct password_state *agreed = &cluster->password;
    bool hello = manager_snapshot(keeper->manager).node->hello;

    if (!token_is(keeper->round_token, cluster->token) || !token_is(keeper->round_done_under, agreed->done_under))
        password_begin_round(keeper, now_us);
    struct role_servers servers = {
        .count = cluster->member_count,
        .round = keeper->round,
        .every_us = now_us - keeper->round_at_us < HURRY_US ? LOGIN_SOON_US : LOGIN_EVERY_US,
        .altered = agreed->done_under.no != 0 && agreed->current.id == keeper->store.current,
    };
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = manager_recent_report(keeper->manager, &cluster->members[i], now_us);
        servers.conninfos[i] = cluster->members[i].being_removed ? "" : cluster->members[i].conninfo;
        servers.running |= (uint32_t)(report && (report->pg_state == PG_STANDBY || report->pg_state == PG_PRIMARY))
                           << i;
    }
    int failed = role_logins_turn(password_logins(keeper), &servers, now_us, &keeper->report.behind, err);
    if (!failed && hello && keeper->report.behind == 0 && servers.altered) {
        explicit_bzero(keeper->store.passwords.list,
                       (size_t)(keeper->store.offered != 0 ? PASSWORD_LOGINS : PASSWORDS_MAX) * PASSWORD_SIZE);
        keeper->unsaved = true;
    }
    return servers.every_us;
}

/* -- the turn ----------------------------------------------------------------------------------------------------- */

static void password_save(struct password_keeper *keeper, int64_t now_us, struct err *err)
{
    if (!keeper->unsaved || now_us < keeper->save_at_us)
        return;
    keeper->unsaved = password_store_save(keeper->settings->state_directory, &keeper->store, err) < 0;
    keeper->save_at_us = keeper->unsaved ? now_us + AGAIN_US : 0;
}

static int64_t password_turn_data(struct password_keeper *keeper, int64_t now_us)
{
    bool hello = manager_snapshot(keeper->manager).node->hello;
    char problem[TEXT_SIZE] = "";
    struct err unsaved = { 0 };
    struct err unwritten = { 0 };
    int64_t pause_us = LOGIN_EVERY_US;

    if (keeper->alters != ALTERS_NOTHING && !role_logins_outcome(keeper->logins)->running)
        password_take_outcome(keeper, now_us);
    password_save(keeper, now_us, &unsaved);
    password_add_servers(keeper, now_us, &unwritten);
    if (password_store_is_open(&keeper->store))
        pause_us = password_keep_file(keeper, now_us, &unwritten);
    if (hello) {
        password_fetch(keeper, now_us);
        password_check_offer(keeper, &unsaved);
        password_keep_role(keeper, now_us);
    }
    if (unwritten.code)
        (void)text_print(problem, sizeof problem, "its password file lacks the new password: %s", unwritten.text);
    else if (keeper->alter_problem[0])
        (void)text_print(problem, sizeof problem, "the role has not got its new password: %s", keeper->alter_problem);
    manager_problem(keeper->manager, SOURCE_PASSWORD, problem);
    return now_us + pause_us;
}

int64_t password_keeper_turn(struct password_keeper *keeper, int64_t now_us)
{
    const struct password_report before = keeper->report;
    int64_t wake_at_us = INT64_MAX;

    if (keeper->round == 0 || password_cluster(keeper)->password.offered.id == 0)
        return wake_at_us;
    if (manager_snapshot(keeper->manager).node->hello)
        password_follow_log(keeper);
    if (keeper->settings->node_kind == NODE_DATA)
        wake_at_us = password_turn_data(keeper, now_us);
    keeper->report.offered = keeper->store.offered;
    keeper->report.current = keeper->store.current;
    manager_password(keeper->manager, &keeper->report);
    if (before.offered != keeper->report.offered || before.checked != keeper->report.checked ||
        before.behind != keeper->report.behind)
        password_wake(keeper);
    return wake_at_us;
}

void password_keeper_open(struct password_keeper *keeper)
{
    keeper->round = 1;
    if (keeper->settings->node_kind != NODE_DATA)
        return;
    password_store_load(keeper->settings->state_directory, &keeper->store);
    role_logins_name_users(keeper->settings, &keeper->store.passwords);
}

void password_keeper_close(struct password_keeper *keeper)
{
    role_logins_close(keeper->logins);
    keeper->logins = NULL;
    keeper->round = 0;
}
