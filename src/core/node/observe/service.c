/* service.c - finds what keeps a new client from committing on this node. See state/service.h. */
#include "core/node/facts/listening.h"
#include "core/node/facts/stall.h"
#include "core/node/facts/walsenders.h"
#include "core/node/observe/observe.h"
#include "core/problems/mentions.h"

#define SECOND_US INT64_C(1000000)
#define STEADY_US (5 * SECOND_US)
#define QUIET_US (5 * SECOND_US)    /* by then a commit of a busy client has been seen */
#define ACCEPTS_US (10 * SECOND_US) /* after a switchover, the faults that only a primary has show so soon */
#define SLOW_LOGIN_US (6 * SECOND_US)
#define HUNG_LOGIN_US (12 * SECOND_US) /* longer than the timeouts of a name service that is down */
#define BEHIND_BYTES 65536             /* more than the test commits that may be in transit */
#define HANDOVERS_KEPT_US (3600 * SECOND_US)
#define LOGINS (HINDERED(LOGIN) | HINDERED(OWN_LOGIN))

void service_tell(struct service *service, enum hindrance kind, const char *text)
{
    service->told = (service->told & ~(1U << kind)) | (uint32_t)(text[0] != '\0') << kind;
    if (text[0])
        (void)text_copy(service->findings[kind].text, TEXT_SIZE, text);
}

/* -- findings ----------------------------------------------------------------------------------------------------- */

static uint32_t service_find(struct service *service, enum hindrance kind, const char *text, const char *quoted)
{
    (void)text_print(service->findings[kind].text, TEXT_SIZE, "%s%s", text, quoted);
    return 1U << kind;
}

static uint32_t service_find_network(struct service *service, const struct node_view *view)
{
    enum listening fault = listening_fault(&view->listening);
    char *text = service->findings[HINDRANCE_NETWORK].text;

    if (fault == LISTENING_UNKNOWN)
        return 0;
    if (fault == LISTENING_NOT)
        (void)text_print(text, TEXT_SIZE,
                         "no client can connect to %s, because PostgreSQL does not listen there%s: check "
                         "listen_addresses and port, and " MENTION_RESTART,
                         view->pg.listening_at, view->listening.restarted ? ", even after a restart" : "");
    else
        (void)text_print(text, TEXT_SIZE, "no client can connect to %s, because %s", view->pg.listening_at,
                         fault == LISTENING_BLOCKED ? "something blocks it: check the firewall (\"nft list ruleset\")"
                         : fault == LISTENING_NO_LINK
                             ? "its network interface has no link: check cable and switch (\"ip link\")"
                             : "this host does not have that address: bring the address back, or correct conninfo");
    return HINDERED(NETWORK);
}

static uint32_t service_find_full(struct service *service, const struct pg_status *pg)
{
    char queue[TEXT_SIZE];

    if (!pg_status_is_full_of_waiters(pg))
        return service_find(service, HINDRANCE_LOGIN,
                            "all connection slots are in use: end sessions with pg_terminate_backend(), or raise the "
                            "limit with \"rmctl config set --postgresql max_connections NUMBER\"",
                            "");
    lock_queue_describe(&pg->lock_queue, queue);
    return service_find(service, HINDRANCE_LOGIN, "all connection slots are in use: ", queue);
}

static uint32_t service_find_login(struct service *service, const struct pg_status *pg)
{
    /* A restart makes new shared memory, but brings back no file. */
    if (pg->login == LOGIN_BROKEN)
        return service_find(service, HINDRANCE_SESSION,
                            "no new session can begin, and a restart is not known to help: correct this error. ",
                            pg->login_error);
    if (pg->login == LOGIN_NO_SHARED)
        return service_find(service, HINDRANCE_SESSION,
                            "no new session can begin: repair this host, and run \"rmctl restart NODE\".  ",
                            pg->login_error);
    if (pg->login == LOGIN_LACKS)
        return service_find(service, HINDRANCE_SESSION, "no new session can begin: install or repair what it needs. ",
                            pg->login_error);
    if (pg->state != PG_PRIMARY)
        return 0;
    if (pg->full || pg->login == LOGIN_FULL)
        return service_find_full(service, pg);
    if (pg->login == LOGIN_NO_FILES)
        return service_find(service, HINDRANCE_LOGIN, "PostgreSQL cannot accept a connection. ", pg->login_error);
    if (pg->login == LOGIN_NO_FORK)
        return service_find(service, HINDRANCE_LOGIN,
                            "PostgreSQL can start no more processes: end sessions, or raise the limit of its host "
                            "(pids.max, TasksMax, \"ulimit -u\", or memory)",
                            "");
    if (pg->login == LOGIN_USED_UP)
        return service_find(service, HINDRANCE_LOGIN,
                            "clients have exhausted locks, memory or open files: end the session that holds them "
                            "(pg_locks), or raise the limit. ",
                            pg->login_error);
    if (pg->login == LOGIN_HANGS)
        return service_find(
                   service, HINDRANCE_OWN_LOGIN,
                   "raftmgrd's own login is slow or hangs: check the name service (log_hostname), LDAP and the load",
                   "") |
               service_find(service, HINDRANCE_LOGIN,
                            "new logins get no answer in time: end a session that has locked a system catalog, such as "
                            "pg_authid, or lower the load",
                            "");
    if (pg->login == LOGIN_FAILS)
        return service_find(service, HINDRANCE_OWN_LOGIN,
                            "raftmgrd's own login fails, which need not affect other roles: ", pg->login_error);
    return 0;
}

/*
 * Finds a firewall that spares the host's own connections. One standby alone may be cut off while clients write. The
 * finding is only reported, because members cannot see whether the firewall admits clients.
 */
static uint32_t service_find_blocked(struct service *service, const struct node_view *view)
{
    if (listening_count_shut_out(view) < (view->pg.resting ? 1 : 2))
        return 0;
    return service_find(service, HINDRANCE_LOGIN,
                        "no other node can connect to its PostgreSQL: check its firewall (\"nft list ruleset\") and "
                        "the network, at ",
                        view->pg.listening_at);
}

static uint32_t service_find_commit(struct service *service, const struct pg_status *pg)
{
    if (pg->no_xids)
        return service_find(service, HINDRANCE_COMMIT,
                            "PostgreSQL refuses to write, because its transaction IDs are about to wrap around: end "
                            "old transactions, and run \"vacuumdb --all\"",
                            "");
    if (pg->read_only)
        return service_find(service, HINDRANCE_COMMIT,
                            "default_transaction_read_only is on, so clients cannot write: turn it off, for example by "
                            "\"ALTER SYSTEM RESET default_transaction_read_only\", and reload PostgreSQL",
                            "");
    return pg->commit_refused ? service_find(service, HINDRANCE_COMMIT, "PostgreSQL cannot write: ", pg->problem) : 0;
}

static struct lsn service_position(const struct walsender_status *walsender, bool replayed)
{
    return replayed ? walsender->replayed : walsender->flushed;
}

/* Up to where enough synchronous standbys have flushed, or replayed, the WAL; 0: too few of them stream. */
static struct lsn service_find_confirmed(const struct pg_status *pg, bool replayed)
{
    struct lsn confirmed = { 0 };

    for (uint32_t i = 0; i < pg->walsender_count; i++) {
        struct lsn position = service_position(&pg->walsenders[i], replayed);
        uint32_t count = 0;
        for (uint32_t j = 0; j < pg->walsender_count; j++)
            count += pg->walsenders[j].synchronous && pg->walsenders[j].streaming &&
                     service_position(&pg->walsenders[j], replayed).at >= position.at;
        if (count >= pg->conf.sync_count)
            confirmed = lsn_max(confirmed, position);
    }
    return confirmed;
}

static bool service_is_behind(const struct pg_status *pg, struct lsn position)
{
    return position.at != 0 && position.at + BEHIND_BYTES < pg->end.at;
}

/* Each test commit gives the standbys something to confirm. Without a session, only their own reports tell. */
static bool service_commits_wait(struct service *service, const struct node_view *view)
{
    const struct pg_status *pg = &view->pg;
    struct lsn before = service->confirmed;
    struct lsn replayed_before = service->replayed;
    uint32_t streaming = 0;

    for (uint32_t i = 0; i < MEMBERS_MAX; i++)
        streaming +=
            view->reports[i] && view->reports[i]->upstream == view->node_id && report_surely_receives(view->reports[i]);
    if (pg->from_files)
        return streaming < pg->conf.sync_count;
    service->confirmed = service_find_confirmed(pg, false);
    service->replayed = service_find_confirmed(pg, true);
    /* Standbys that work through a backlog only delay commits. With remote_apply, that may be a backlog of replay. */
    if ((service->confirmed.at > before.at && service_is_behind(pg, before)) ||
        (service->replayed.at > replayed_before.at && service->confirmed.at > before.at &&
         service_is_behind(pg, replayed_before))) {
        service->advanced_at_us = pg->at_us;
        return false;
    }
    return pg->conf.sync_count > 0 && !view->in_place &&
           (pg->commits_stand || (service->confirmed.at < pg->end.at && service->confirmed.at <= before.at));
}

static uint32_t service_find_waiting(struct service *service, const struct node_view *view,
                                     const struct cluster *cluster)
{
    const char *remedy = ": their synchronous standbys do not confirm them. Repair or restart these, or run \"rmctl "
                         "config set durability async\"";

    bool wait = service_commits_wait(service, view);
    /* A finding that flickers stays, and its remedy has to follow the settings. */
    if (!wait && service->findings[HINDRANCE_WAITING].since_us == 0)
        return 0;
    service->waits_cut_off = view->cut_off;
    if (cluster->policy.durability == DURABILITY_ASYNC)
        remedy = " until this server has loaded durability = async, which raftmgrd is about to do";
    else if (view->cut_off)
        remedy = ": their synchronous standbys do not confirm them, and no change of durability can reach this node "
                 "without a Raft leader. Check its network";
    else if (sync_set_is_inherited(cluster))
        remedy = " for the standbys that this server had before raftmgr, and too few of them stream. Bring them back, "
                 "or register a standby. To accept writes without one, run \"rmctl config set durability async\"";
    else if (cluster->policy.durability == DURABILITY_STRICT && service->confirmed.at < view->pg.end.at)
        remedy = ": with durability = strict, synchronous standbys must confirm them, and too few do. Bring a standby "
                 "back, or run \"rmctl config set durability quorum\"";
    uint32_t found = service_find(service, HINDRANCE_WAITING, "commits wait", remedy);
    return wait ? found : 0;
}

/* Only some roles or sessions may have chosen remote_apply. While others commit, the primary keeps its clients. */
static uint32_t service_find_replay(struct service *service, const struct node_view *view,
                                    const struct cluster *cluster, int64_t now_us)
{
    const struct walsender_status *walsender = node_find_held_replay(view);
    char text[TEXT_SIZE];

    if (!walsender)
        return service_find_waiting(service, view, cluster);
    (void)text_print(text, sizeof text,
                     "commits wait because of remote_apply: replay stands still on %s. Check there for a pause, a "
                     "query that conflicts, or a disk that hangs",
                     walsender->name);
    const int64_t since_us = node_find_reply(view, walsender)->replay.holds_since_us;
    const bool others_commit = stall_clients_commit(view, cluster, since_us, now_us);
    service->waits_cut_off = false;
    return service_find(service, HINDRANCE_REPLAY, text, "") |
           (others_commit ? 0 : service_find(service, HINDRANCE_WAITING, text, ""));
}

static uint32_t service_find_stall(struct service *service, const struct node_view *view, const struct cluster *cluster,
                                   int64_t now_us)
{
    char *text = service->findings[HINDRANCE_STALL].text;
    int64_t waited_us = stall_waited_us(view, now_us);

    /* Each test commit first waits for the postmaster's answer, which cannot come without a file descriptor. */
    if (waited_us <= (assess_current_us(cluster) + SECOND_US) * (view->pg.login == LOGIN_NO_FILES ? 3 : 1))
        return 0;
    if (now_us - view->pg.got_on_at_us < QUIET_US && view->pg.got_on_at_us != 0 && view->pg.stands_since_us == 0)
        (void)text_copy(text, TEXT_SIZE,
                        "PostgreSQL is slow, because its disk or its processors are at their limit. It gets more "
                        "time, since the load would follow it to a standby: lower the load (\"iostat -x\", \"top\")");
    else
        (void)text_print(text, TEXT_SIZE, "PostgreSQL stalls: %.100s", view->pg.problem);
    return HINDERED(STALL);
}

/* Another member has a virtual address, and this one has none. That member names it (traits.h). */
static uint32_t service_find_address(struct service *service, const struct node_view *view,
                                     const struct cluster *cluster, int64_t now_us)
{
    bool offered = service->report.has_address;
    bool all_heard = true;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        offered = offered || (view->reports[i] && view->reports[i]->service.has_address);
        all_heard = all_heard && (view->reports[i] || cluster->members[i].node_id == view->node_id);
    }
    if (!offered && all_heard && view->pg.state == PG_PRIMARY)
        service->no_address_us = now_us;
    service->address_by_hand = view->pg.state == PG_PRIMARY &&
                               (service->address_by_hand || service->report.has_address || (!offered && all_heard));
    return offered && !service->report.has_address ? service_find(service, HINDRANCE_ADDRESS, "", "") : 0;
}

static uint32_t service_find_all(struct node_view *view, const struct cluster *cluster, int64_t now_us)
{
    struct service *service = &view->service;
    const struct pg_status *pg = &view->pg;
    uint32_t found = service->told | service_find_address(service, view, cluster, now_us);

    found |= service_find_network(service, view);
    if ((pg->state == PG_PRIMARY || pg->state == PG_STANDBY) && !pg->stopping && !(found & HINDERED(NETWORK)))
        found |= service_find_login(service, pg);
    if (pg->state == PG_STANDBY && pg->hung)
        return (found & ~hindrances_with_remedy(REMEDY_NONE)) |
               service_find(service, HINDRANCE_STALL, "PostgreSQL hangs, which may hold up a failover: ", pg->problem);
    if (pg->state != PG_PRIMARY)
        return found & ~hindrances_with_remedy(REMEDY_NONE);
    /* A postmaster that runs but does not answer stalls only now and then. The time of failing logins must go on. */
    if (service_find_stall(service, view, cluster, now_us))
        return (pg->stands_since_us != 0 ? found : found & ~LOGINS) | HINDERED(STALL);
    if (!(found & HINDERED(LOGIN)))
        found |= service_find_blocked(service, view);
    return found | service_find_commit(service, pg) | service_find_replay(service, view, cluster, now_us);
}

/* For so long a primary keeps a finding to itself. Temporary files fill a disk for a moment, and so do clients a
 * server. A standby that hangs leaves the synchronous set after failure_timeout. */
static int64_t service_patience_us(const struct cluster *cluster, const struct node_view *view, enum hindrance kind)
{
    const struct pg_status *pg = &view->pg;
    bool passes = kind == HINDRANCE_DISK || kind == HINDRANCE_TABLESPACE || kind == HINDRANCE_OWN_FILES ||
                  kind == HINDRANCE_LOGIN || kind == HINDRANCE_OWN_LOGIN || kind == HINDRANCE_WAITING ||
                  (kind == HINDRANCE_SESSION && view->service.told & HINDERED(SESSION));

    if ((kind == HINDRANCE_LOGIN || kind == HINDRANCE_OWN_LOGIN) && pg->login == LOGIN_HANGS)
        return kind == HINDRANCE_LOGIN ? HUNG_LOGIN_US : SLOW_LOGIN_US;
    if (kind == HINDRANCE_LOGIN && pg->login == LOGIN_NO_FILES)
        return 0;
    return passes ? assess_current_us(cluster) + SECOND_US : 0;
}

/* The newest change of the primary has been a switchover to this node. */
static bool service_follows_switchover(const struct cluster *cluster, int32_t node_id)
{
    for (uint64_t i = cluster->record_count; i > 0 && cluster->record_count - i < RECORDS_MAX; i--) {
        const struct record *record = &cluster->records[(i - 1) % RECORDS_MAX];
        if (record->former_primary != 0)
            return record->kind == RECORD_STANDBY_SWITCHOVER && record->node_id == node_id;
    }
    return false;
}

void service_observe_command(struct service *service, const struct command *command)
{
    if (command->kind == COMMAND_SWITCHOVER)
        service->unchosen = command->switchover.reason[0] != '\0';
}

/* An operator's switchover accepts the lesser faults of its target. A new daemon takes those that it finds for them. */
static void service_observe_choice(struct node_view *view, const struct cluster *cluster, uint32_t found,
                                   int64_t now_us)
{
    struct service *service = &view->service;

    if (!cluster_is_primary(cluster, view->node_id))
        service->accepted = 0;
    else if (view->primary_since_us != 0 && now_us - view->primary_since_us < ACCEPTS_US && !service->unchosen &&
             service_follows_switchover(cluster, view->node_id))
        service->accepted |= found & service_list_lesser();
}

/*
 * Returns the lesser faults from which no client is known to suffer. A tablespace may be unused, so transactions must
 * keep failing. An operator adds or removes virtual_address on one host after the other.
 */
static uint32_t service_list_unfelt(const struct node_view *view, int64_t now_us)
{
    const struct service *service = &view->service;
    bool writes_fail = view->pg.failing_at_us != 0 && now_us - view->pg.failing_at_us < 2 * QUIET_US;

    return (writes_fail ? 0 : HINDERED(TABLESPACE)) |
           (service->address_by_hand && !service->report.has_address ? HINDERED(ADDRESS) : 0);
}

/*
 * Holds the primary's findings against the commits of its clients. Without a link or without shared memory, the open
 * sessions are the last ones, and no standby can attach. A grave finding waits until it is known whether clients
 * commit.
 */
static void service_spare_clients(struct node_view *view, const struct cluster *cluster, int64_t now_us)
{
    struct service *service = &view->service;
    uint32_t grave = HINDERED(DISK) | HINDERED(COMMIT);

    grave |= listening_fault(&view->listening) != LISTENING_NO_LINK ? HINDERED(NETWORK) : 0;
    grave |= view->pg.login != LOGIN_NO_SHARED ? HINDERED(SESSION) : 0;
    grave |= view->pg.login == LOGIN_WORKS && !view->pg.full ? HINDERED(LOGIN) : 0; /* only members are known to fail */
    grave &= service->report.hindered;
    for (uint32_t i = 0; i < HINDRANCE_COUNT; i++)
        if (grave >> i & 1 && stall_clients_commit(view, cluster, service->findings[i].since_us, now_us))
            service->report.spared |= 1U << i;
    if (service->disk_is_spared)
        service->report.spared |= grave & HINDERED(DISK);
    service->held = service->report.spared | service->accepted | hindrances_with_remedy(REMEDY_OPERATOR);
    if (stall_clients_commit(view, cluster, 0, now_us))
        service->held |= service_list_lesser();
    service->held |= service_list_unfelt(view, now_us);
    if (stall_clients_commit(view, cluster, now_us - QUIET_US, now_us)) {
        service->held |= grave;
        service->report.hindered &= ~grave | service->report.spared | HINDERED(NETWORK);
    }
}

/*
 * Returns the faults that this report proves not to follow the primary's role from host to host. A primary that has to
 * hand over itself proves nothing, because two different faults could otherwise pass the role back and forth.
 */
static uint32_t service_list_local(const struct report *other)
{
    uint32_t moving = hindrances_with_remedy(REMEDY_HANDOVER) | hindrances_with_remedy(REMEDY_FAILOVER);

    if (!other || other->service.unsure)
        return 0;
    if (other->pg_state == PG_STANDBY)
        return other->service.hindered;
    return other->pg_state == PG_PRIMARY && other->lease_valid && !(other->service.hindered & moving) ? moving : 0;
}

/* Notes what has become of the wish to hand over. */
static void service_observe_handover(struct node_view *view, const struct cluster *cluster, uint32_t found,
                                     int64_t now_us)
{
    struct service *service = &view->service;
    uint32_t begun = cluster->operation.kind != OPERATION_NONE ? service->report.asks : 0;
    bool primary = cluster->primary.node_id == view->node_id;

    for (uint32_t i = 0; i < HINDRANCE_COUNT; i++) {
        struct finding *finding = &service->findings[i];
        if ((begun & ~service->tried) >> i & 1) {
            finding->handovers++;
            finding->handed_us = now_us;
        } else if (now_us - finding->handed_us > HANDOVERS_KEPT_US) {
            finding->handovers = 0;
        }
    }
    service->tried |= begun;
    if (cluster->operation.kind == OPERATION_FAILOVER || !primary)
        service->spent = service->tried;
    if (!service->report.unsure)
        service->tried &= primary ? found : ~found;
    for (uint32_t i = 0; i < MEMBERS_MAX; i++)
        service->tried &= ~service_list_local(view->reports[i]);
    service->spent &= service->tried;
}

/*
 * A stall explains failing logins. But a stall of the postmaster alone gets the hindrance LOGIN. Open sessions still
 * commit then, so status must deny writes only for new clients. The stall keeps its time limit.
 */
static void service_qualify_stall(struct node_view *view, const struct cluster *cluster, int64_t now_us)
{
    struct service *service = &view->service;

    if (!(service->report.hindered & HINDERED(STALL)) || view->pg.login == LOGIN_NO_FILES)
        return;
    service->report.hindered &= ~LOGINS;
    if (view->pg.stands_since_us != 0 &&
        stall_clients_commit(view, cluster, view->pg.stands_since_us + 2 * SECOND_US, now_us))
        service->report.hindered |= service_find(service, HINDRANCE_LOGIN, "only open sessions still commit", "");
}

void service_observe(struct node_view *view, const struct cluster *cluster, int64_t now_us)
{
    struct service *service = &view->service;
    const struct pg_status *pg = &view->pg;
    bool primary = pg->state == PG_PRIMARY;

    stall_observe(view, now_us);
    uint32_t found = service_find_all(view, cluster, now_us);
    service->report.hindered = service->report.spared = service->held = 0;
    for (uint32_t i = 0; i < HINDRANCE_COUNT; i++) {
        struct finding *finding = &service->findings[i];
        /* Without a session, the primary knows of its standbys only by their reports, where a stream may be brief. */
        bool flickers =
            i == HINDRANCE_WAITING && primary && pg->from_files && now_us - finding->seen_us < SERVICE_FLICKER_US;
        bool is = found >> i & 1 || (flickers && finding->since_us != 0);
        if (found >> i & 1)
            finding->seen_us = now_us;
        if (is != (finding->since_us != 0)) {
            finding->since_us = is ? now_us : 0;
            service->steady_since_us = hindrances_weigh(1U << i) ? now_us : service->steady_since_us;
        }
        /* A wait counts only up to the newest status. Any one status may show a commit in transit, and it grows old
         * while the daemon waits for a disk. */
        int64_t known_us = i == HINDRANCE_WAITING && !pg->from_files ? pg->at_us : now_us;
        if (is && (!primary || known_us - finding->since_us >= service_patience_us(cluster, view, i)))
            service->report.hindered |= 1U << i;
    }
    if ((!primary && pg->state != PG_STANDBY) || cluster->operation.kind != OPERATION_NONE || !view->hello)
        service->steady_since_us = now_us;
    service->report.unsure = now_us - service->steady_since_us < STEADY_US;
    service->restarted = service->restarted && (service->report.unsure || found & HINDERED(SESSION));
    service->report.repairs = service->report.repairs && view->restart != RESTART_NONE;
    if (!primary || pg->from_files || pg->conf.sync_count == 0 || !service_is_behind(pg, service->confirmed))
        service->level_at_us = now_us;
    service->behind = now_us - service->level_at_us > SERVICE_FLICKER_US && service->report.hindered == 0 &&
                      now_us - service->advanced_at_us < SERVICE_FLICKER_US;
    service_observe_choice(view, cluster, found, now_us);
    if (primary)
        service_spare_clients(view, cluster, now_us);
    service_observe_handover(view, cluster, found, now_us);
    service_qualify_stall(view, cluster, now_us);
}

/* -- remedies ----------------------------------------------------------------------------------------------------- */
