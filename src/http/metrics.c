/* metrics.c - see metrics.h. */
#include "http/metrics.h"

#include <stdlib.h>

#include "base/host_cluster.h"
#include "core/problems/client_errors.h"
#include "http/checks.h"
#include "view/backups.h"
#include "view/change.h"
#include "view/last_failover.h"
#include "view/patroni_json.h"
#include "view/proxy_view.h"
#include "view/silences.h"
#include "view/source_view.h"

struct metrics {
    FILE *out;
    char labels[4 * NAME_SIZE];
};

/* -- values ------------------------------------------------------------------------------------------------------- */

static void metrics_describe(const struct metrics *metrics, const char *name, const char *help)
{
    (void)fprintf(metrics->out, "# HELP %s %s\n# TYPE %s gauge\n", name, help, name);
}

/* A value that is not known is left out. */
static void metrics_put(const struct metrics *metrics, const char *name, int64_t value, const char *help)
{
    if (value == NOT_KNOWN)
        return;
    metrics_describe(metrics, name, help);
    (void)fprintf(metrics->out, "%s{%s} %" PRId64 "\n", name, metrics->labels, value);
}

static void metrics_put_ms(const struct metrics *metrics, const char *name, int64_t value_ms, const char *help)
{
    if (value_ms == NOT_KNOWN)
        return;
    metrics_describe(metrics, name, help);
    (void)fprintf(metrics->out, "%s{%s} %" PRId64 ".%03" PRId64 "\n", name, metrics->labels, value_ms / 1000,
                  value_ms % 1000);
}

/* -- Patroni's metrics: each has its name, and 0 where Patroni has 0 ---------------------------------------------- */

/* Patroni writes 4.0.2 as 040002. */
static int64_t metrics_version(const char *text)
{
    int64_t version = 0;
    char *at = NULL;

    for (const char *part = text; *part; part = *at ? at + 1 : at)
        version = version * 100 + strtol(part, &at, 10);
    return version;
}

static void metrics_put_role(const struct metrics *metrics, const struct check_node *node,
                             const struct overview_member *self)
{
    metrics_put(metrics, "patroni_postgres_running", node->running, "Value is 1 if PostgreSQL answers.");
    metrics_put(
        metrics, "patroni_postgres_state", patroni_state(self),
        "State of PostgreSQL: 4 cloning, 5 running, 6 starting, 11 stopping, 12 stopped, 14 crashed, -1 unknown.");
    metrics_put(metrics, "patroni_primary", node->primary,
                "Value is 1 if this node is the primary, with a valid lease.");
    metrics_put(metrics, "patroni_master", node->primary, "The same, for dashboards of Patroni 3.");
    metrics_put(metrics, "patroni_standby_leader", node->standby_leader,
                "Value is 1 if this node of a standby cluster answers /standby-leader.");
    metrics_put(metrics, "patroni_replica", node->standby && !node->standby_leader,
                "Value is 1 if this node is a standby.");
    metrics_put(metrics, "patroni_sync_standby", node->standby && node->synchronous,
                "Value is 1 if commits may wait for this standby.");
    metrics_put(metrics, "patroni_quorum_standby", 0, "Always 0: see patroni_sync_standby.");
    metrics_put(metrics, "patroni_postgres_streaming", node->streaming, "Value is 1 if this standby streams.");
    metrics_put(metrics, "patroni_postgres_in_archive_recovery", node->standby && !node->streaming,
                "Value is 1 if this standby does not stream.");
}

static void metrics_put_server(const struct metrics *metrics, const struct status_facts *facts,
                               const struct check_node *node, const struct overview_member *self)
{
    bool streams = node->standby && self->lag_ms != NOT_KNOWN;

    metrics_put(metrics, "patroni_postgres_server_version", self->server_version, "Version of PostgreSQL.");
    metrics_put(metrics, "patroni_postgres_timeline", self->timeline, "Timeline of PostgreSQL.");
    metrics_put_ms(metrics, "patroni_postmaster_start_time",
                   manager_snapshot(facts->manager).node->pg.postmaster_started_us / 1000,
                   "Time at which PostgreSQL was started, in seconds since 1970.");
    metrics_put(metrics, "patroni_pending_restart", pg_waits_for_restart(&manager_snapshot(facts->manager).node->pg),
                "Value is 1 if settings wait for a restart of PostgreSQL.");
    metrics_put(metrics, "patroni_xlog_location", node->standby ? 0 : (int64_t)self->lsn.at,
                "Position of the primary in the WAL, in bytes. 0 on a standby.");
    metrics_put(metrics, "patroni_xlog_received_location", node->standby ? (int64_t)self->lsn.at : 0,
                "Position up to which this standby has WAL, in bytes. 0 on the primary.");
    metrics_put(metrics, "patroni_xlog_replayed_location", node->standby ? (int64_t)self->replayed.at : 0,
                "Position up to which this standby has applied WAL, in bytes. 0 on the primary.");
    metrics_put_ms(metrics, "patroni_xlog_replayed_timestamp", streams ? facts->wall_us / 1000 - self->lag_ms : 0,
                   "Time up to which this standby has applied all commits, in seconds since 1970. 0 if not known.");
    metrics_put(metrics, "patroni_failover_priority", self->member->priority,
                "Between standbys with the same data, the highest one becomes primary. With 0, the node never does.");
    metrics_put(metrics, "patroni_xlog_paused", self->replay_paused, "Value is 1 if replay is paused.");
}

static void metrics_put_shared(const struct metrics *metrics, const struct overview *overview)
{
    const struct status_facts *facts = overview->facts;

    metrics_put(metrics, "patroni_version", metrics_version(patroni_version(facts)),
                "Version of raftmgr, or with patroni_scope that of the imitated Patroni, without periods.");
    metrics_put(metrics, "patroni_cluster_unlocked", patroni_is_unlocked(overview),
                "Value is 1 if no primary has a valid lease. While failover is paused, none is needed.");
    metrics_put(metrics, "patroni_is_paused", overview->cluster->pause != PAUSE_OFF,
                "Value is 1 if failover is paused.");
    metrics_put(metrics, "patroni_failsafe_mode_enabled", 0, "Always 0.");
    metrics_put(metrics, "patroni_failsafe_mode_is_active", 0, "Always 0.");
    metrics_put(metrics, "patroni_failsafe_member", 0, "Always 0.");
    metrics_put(metrics, "patroni_dcs_last_seen",
                manager_snapshot(facts->manager).node->hello ? (facts->wall_us - status_cut_off_us(facts)) / 1000000
                                                             : 0,
                "Time at which this node last knew a Raft leader, in seconds since 1970.");
}

/* -- raftmgr's own metrics ---------------------------------------------------------------------------------------- */

static void metrics_put_synchronous(const struct metrics *metrics, const struct overview *overview)
{
    static const char name[] = "raftmgr_synchronous";
    const struct requirement *requirement = cluster_requirement(overview->cluster);

    metrics_put(metrics, "raftmgr_synchronous_confirmations", requirement ? requirement->k : NOT_KNOWN,
                "Number of standbys that must confirm each commit.");
    metrics_describe(metrics, name, "Value is 1 if commits may wait for this member.");
    for (uint32_t i = 0; i < overview->member_count; i++)
        if (overview->members[i].member->kind == NODE_DATA)
            (void)fprintf(metrics->out, "%s{%s,member=\"%s\"} %d\n", name, metrics->labels,
                          overview->members[i].member->name, overview->members[i].synchronous);
}

static void metrics_put_warmth(const struct metrics *metrics, const struct overview *overview)
{
    for (const struct overview_candidate *row = overview->candidates;
         row < overview->candidates + overview->candidate_count; row++)
        if (row->rank == 1 && row->warm_percent != NOT_KNOWN)
            metrics_put_ms(metrics, "raftmgr_next_primary_warm_ratio", row->warm_percent * 10,
                           "Share of the primary's hot pages that the next primary has in memory.");
}

static void metrics_put_drained(const struct metrics *metrics, const struct cluster *cluster)
{
    static const char name[] = "raftmgr_noloadbalance";

    metrics_describe(metrics, name, "Value is 1 if this member is out of the read pool while it is a standby.");
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (cluster->members[i].kind == NODE_DATA)
            (void)fprintf(metrics->out, "%s{%s,member=\"%s\"} %d\n", name, metrics->labels, cluster->members[i].name,
                          cluster->members[i].replication.noloadbalance);
}

static void metrics_put_phase(const struct metrics *metrics, const char *name, const char *phase, int64_t us)
{
    int64_t ms = us > 0 ? us / 1000 : 0; /* the clocks of two hosts may differ */

    (void)fprintf(metrics->out, "%s{%s,phase=\"%s\"} %" PRId64 ".%03" PRId64 "\n", name, metrics->labels, phase,
                  ms / 1000, ms % 1000);
}

static void metrics_put_last_failover(const struct metrics *metrics, const struct cluster *cluster)
{
    static const char name[] = "raftmgr_last_failover_phase_seconds";
    struct last_failover last;

    if (!last_failover_find(cluster, &last))
        return;
    metrics_put_ms(metrics, "raftmgr_last_failover_timestamp_seconds", last.promoted_us / 1000,
                   "Time at which the last failover ended, in seconds since 1970.");
    metrics_describe(metrics, name,
                     "Length of the phases of the last failover: until a new primary was elected, and until it "
                     "accepted writes.");
    metrics_put_phase(metrics, name, "election", last.elected_us - last.begun_us);
    metrics_put_phase(metrics, name, "promotion", last.promoted_us - last.elected_us);
}

static void metrics_put_silences(const struct metrics *metrics, const struct overview *overview)
{
    const struct policy *policy = &overview->cluster->policy;
    struct silence_record longest = silences_find(overview->facts);

    metrics_put_ms(metrics, "raftmgr_longest_silence_seconds", longest.host_ms,
                   "Longest silence of the primary's host in the last days that ended by itself.");
    metrics_put_ms(metrics, "raftmgr_failure_timeout_seconds", policy->failure_timeout_ms,
                   "A longer silence of the primary's host causes a failover.");
    metrics_put_ms(metrics, "raftmgr_longest_stall_seconds", longest.daemon_ms,
                   "Longest silence of the primary's raftmgrd alone in the last days that ended by itself.");
    metrics_put_ms(metrics, "raftmgr_stall_timeout_seconds", policy_stall_us(policy) / 1000,
                   "A longer stall of the primary's raftmgrd or PostgreSQL causes a failover.");
}

static void metrics_put_drills(const struct metrics *metrics, const struct drills *drills, int64_t backup_us)
{
    metrics_put(metrics, "raftmgr_restore_drill_failed", drills->failure[0] != '\0',
                "Value is 1 if the last restore drill has failed.");
    if (drills->proved_us == 0)
        return;
    metrics_put_ms(metrics, "raftmgr_restore_proved_timestamp_seconds", drills->proved_us / 1000,
                   "Time at which a restore drill last passed, in seconds since 1970.");
    metrics_put_ms(metrics, "raftmgr_restore_proved_duration_seconds", drills->took_us / 1000,
                   "How long that drill took.");
    metrics_put(metrics, "raftmgr_restore_proved_backup_timestamp_seconds",
                backup_us != 0 ? backup_us / 1000000 : NOT_KNOWN,
                "Time at which the backup ended that this drill has used, in seconds since 1970. Absent if not known.");
}

static int64_t metrics_seconds(int64_t wall_us)
{
    return wall_us != 0 ? wall_us / 1000000 : NOT_KNOWN;
}

static void metrics_put_backups(const struct metrics *metrics, const struct status_facts *facts)
{
    static const char last[] = "raftmgr_backup_last_timestamp_seconds";
    const struct backup_answer *answer = backups_answer(facts);

    if (!facts->backups || !facts->backups->tool[0])
        return;
    metrics_put(metrics, "raftmgr_backup_known", answer && !backup_answer_find_unread(answer),
                "Value is 1 if pgBackRest or Barman has listed all its repositories at the last question.");
    metrics_put(metrics, "raftmgr_backup_answer_timestamp_seconds", metrics_seconds(facts->backups->answered_us),
                "Time at which it last answered this node, in seconds since 1970.");
    if (!answer)
        return;
    metrics_describe(metrics, last,
                     "End of the last backup of the present data, in seconds since 1970. 0 if there is none.");
    for (uint32_t i = 0; i < answer->repository_count; i++)
        if (!answer->repositories[i].error[0])
            (void)fprintf(metrics->out, "%s{%s,repository=\"%" PRIu32 "\"} %" PRId64 "\n", last, metrics->labels,
                          answer->repositories[i].number, answer->repositories[i].last_us / 1000000);
    metrics_put(metrics, "raftmgr_restorable_from_timestamp_seconds", metrics_seconds(answer->from_us),
                "Earliest time from which on the archive has all WAL, in seconds since 1970.");
    metrics_put(metrics, "raftmgr_restorable_to_timestamp_seconds", metrics_seconds(answer->to_us),
                "Time of the last commit that a restore from the archive reaches, in seconds since 1970.");
}

static void metrics_put_slots(const struct metrics *metrics, const struct slot_outlook *outlook)
{
    static const char name[] = "raftmgr_logical_slot_ready";

    if (outlook->count > 0)
        metrics_describe(metrics, name, "Value is 1 if this logical slot is intact, and would survive a failover.");
    for (const struct slot_prospect *slot = outlook->slots; slot < outlook->slots + outlook->count; slot++)
        if (slot->state != SLOT_STATE_UNKNOWN)
            (void)fprintf(metrics->out, "%s{%s,slot=\"%s\",failover=\"%s\"} %d\n", name, metrics->labels, slot->name,
                          slot->failover ? "true" : "false", slot->state == SLOT_STATE_READY);
}

/* The cluster as this node sees it. */
static void metrics_put_cluster(const struct metrics *metrics, const struct overview *overview)
{
    metrics_put(metrics, "raftmgr_cluster_writable",
                overview->writes == WRITES_UNKNOWN ? NOT_KNOWN : overview->writes == WRITES_YES,
                "Value is 1 if the cluster accepts writes.");
    metrics_put(metrics, "raftmgr_standby_cluster", cluster_follows(overview->cluster),
                "Value is 1 if this is a standby cluster, which is meant to accept no writes.");
    metrics_put(metrics, "raftmgr_survives_one_more_failure",
                overview->takes_part ? overview->survives_one_more : NOT_KNOWN,
                "Value is 1 if the cluster goes on after the loss of one more host.");
    metrics_put_ms(metrics, "raftmgr_failover_estimate_seconds",
                   overview->takes_part ? overview->host_failover_ms : NOT_KNOWN,
                   "About how long a failover would take if the primary's host were lost now.");
    metrics_put(metrics, "raftmgr_raft_leader", manager_snapshot(overview->facts->manager).raft->leader,
                "Value is 1 if this node is the Raft leader.");
    metrics_put(metrics, "raftmgr_raft_term", (int64_t)overview->raft.term, "Term of the Raft group.");
    metrics_put_synchronous(metrics, overview);
    metrics_put_drained(metrics, overview->cluster);
    metrics_put_warmth(metrics, overview);
    metrics_put_silences(metrics, overview);
    metrics_put_last_failover(metrics, overview->cluster);
    metrics_put(metrics, "raftmgr_wal_archiving", overview_archives(overview),
                "Value is 1 if the primary has archive_mode on.");
    metrics_put_drills(metrics, &overview->cluster->drills, change_drilled_backup_us(overview->facts));
    metrics_put_backups(metrics, overview->facts);
    metrics_put_slots(metrics, &overview->logical_slots);
}

/* Those of the server, and those of the connections between the members. */
static void metrics_put_ends(const struct metrics *metrics, const struct status_facts *facts)
{
    static const char expiry[] = "raftmgr_expiry_timestamp_seconds";
    static const char ids[] = "raftmgr_ids_left";
    const struct traits *traits = manager_snapshot(facts->manager).traits;
    const struct ends *all[] = { traits ? &traits->ends : NULL, facts->member_ends, facts->http_ends };
    unsigned rows = 0;

    for (size_t i = 0; i < ARRAY_LEN(all) * END_KINDS; i++) {
        const struct ends *ends = all[i / END_KINDS];
        enum end_kind kind = (enum end_kind)(i % END_KINDS);
        if (!ends || ends->list[kind].ends_s == 0)
            continue;
        if (rows++ == 0)
            metrics_describe(
                metrics, expiry,
                "Time at which a certificate, a revocation list or a password expires, in seconds since 1970.");
        (void)fprintf(metrics->out, "%s{%s,what=\"%s\"} %" PRId64 "\n", expiry, metrics->labels, end_label(kind),
                      ends->list[kind].ends_s);
    }
    if (!traits || !traits->ends.ids[ID_TRANSACTION].known)
        return;
    metrics_describe(metrics, ids, "Number of IDs that can be used before PostgreSQL refuses to write.");
    for (enum id_kind kind = ID_TRANSACTION; kind < ID_KINDS; kind++)
        if (traits->ends.ids[kind].known)
            (void)fprintf(metrics->out, "%s{%s,kind=\"%s\"} %" PRId64 "\n", ids, metrics->labels, id_label(kind),
                          ids_left(kind, &traits->ends.ids[kind]));
}

static void metrics_put_pages(const struct metrics *metrics, const struct status_facts *facts)
{
    const struct traits *traits = manager_snapshot(facts->manager).traits;

    metrics_put(metrics, "raftmgr_checksum_failures",
                traits && traits->known && traits->has_checksums ? findings_count_pages(&traits->findings) : NOT_KNOWN,
                "Reads of damaged pages, until they are repaired. Absent without data checksums.");
}

static void metrics_put_client_errors(const struct metrics *metrics, const struct client_errors *errors)
{
    static const char *const series[][2] = {
        { "raftmgr_client_errors",
          "Logins or statements that have failed through the server's fault with this error." },
        { "raftmgr_client_errors_first_timestamp_seconds", "Time of the first of them, in seconds since 1970." },
        { "raftmgr_client_errors_last_timestamp_seconds", "Time of the last of them, in seconds since 1970." },
    };

    metrics_put(metrics, "raftmgr_client_errors_counted", errors != NULL,
                "Value is 1 if the fence module counts the errors of this node's clients.");
    for (size_t i = 0; errors && errors->count > 0 && i < ARRAY_LEN(series); i++) {
        metrics_describe(metrics, series[i][0], series[i][1]);
        for (const struct client_error *error = errors->list; error < errors->list + errors->count; error++) {
            const int64_t values[] = { error->count, error->first_s, error->last_s };
            (void)fprintf(metrics->out,
                          "%s{%s,database=\"%s\",phase=\"%s\",sqlstate=\"%s\",routine=\"%s\"} %" PRId64 "\n",
                          series[i][0], metrics->labels, error->database, error->at_login ? "login" : "statement",
                          error->sqlstate, error->routine, values[i]);
        }
    }
}

static void metrics_put_daemon(const struct metrics *metrics, const struct status_facts *facts)
{
    metrics_put(metrics, "raftmgr_daemon_uptime_seconds", (facts->now_us - facts->begun_us) / 1000000,
                "Time since this raftmgrd has started.");
    metrics_put(metrics, "raftmgr_daemon_crash_timestamp_seconds", facts->crashed_wall_us / 1000000,
                "Time at which raftmgrd last crashed or hung, in seconds since 1970. 0 if it has not since the boot.");
}

static void metrics_put_proxies(const struct metrics *metrics, const struct status_facts *facts)
{
    static const char *const states[] = { "writing", "reading", "waiting" };
    struct proxy_guest proxies[PROXIES_MAX];
    const uint32_t count = proxy_view_list(facts->proxies, proxies);

    if (count > 0)
        metrics_describe(metrics, "raftmgr_proxy_sessions", "Sessions of each proxy that follows this node.");
    for (const struct proxy_guest *proxy = proxies; proxy < proxies + count; proxy++) {
        const uint32_t values[] = { proxy->report.writing, proxy->report.reading, proxy->report.waiting };
        for (size_t i = 0; i < ARRAY_LEN(states); i++)
            (void)fprintf(metrics->out,
                          "raftmgr_proxy_sessions{%s,proxy=\"%s\",host=\"%s\",state=\"%s\"} %" PRIu32 "\n",
                          metrics->labels, proxy->report.name, proxy->host, states[i], values[i]);
    }
}

/* Writes one series for each name among the notes about a node, or about the cluster (NULL). Returns their number. */
static unsigned metrics_put_problems_of(const struct metrics *metrics, const struct overview *overview,
                                        const struct overview_member *about, unsigned written)
{
    const struct notes *lists[] = { about ? &about->problems : &overview->problems, &overview->notes };
    bool present[PROBLEM_NAMES] = { false };
    unsigned count = 0;

    for (size_t i = 0; i < ARRAY_LEN(lists); i++)
        for (const char *text = notes_next(lists[i], NULL); text; text = notes_next(lists[i], text))
            present[notes_head(text).name] |= notes_head(text).node_id == (about ? about->member->node_id : 0);
    for (enum problem_name name = PROBLEM_NONE + 1; name < PROBLEM_NAMES; name++) {
        if (!present[name])
            continue;
        if (written + count++ == 0)
            metrics_describe(metrics, "raftmgr_problem",
                             "Value is 1 for each problem or note that rmctl status shows.");
        (void)fprintf(metrics->out, "raftmgr_problem{%s,problem=\"%s\",severity=\"%s\",member=\"%s\"} 1\n",
                      metrics->labels, problem_row(name)->name, problem_severity_name(problem_row(name)->severity),
                      about ? about->member->name : "");
    }
    return count;
}

static void metrics_put_problems(const struct metrics *metrics, const struct overview *overview)
{
    unsigned written = metrics_put_problems_of(metrics, overview, NULL, 0);

    for (uint32_t i = 0; i < overview->member_count; i++)
        written += metrics_put_problems_of(metrics, overview, &overview->members[i], written);
}

static void metrics_put_source(const struct metrics *metrics, struct follower_view node)
{
    const uint32_t timeline = node.report ? node.report->end.timeline.no : 0;

    metrics_put(metrics, "raftmgr_source_following", node.follows,
                "Value is 1 if this node takes WAL from the source.");
    metrics_put(metrics, "raftmgr_source_timeline", timeline != 0 ? (int64_t)timeline : NOT_KNOWN,
                "Timeline of the source at its last answer.");
    metrics_put_ms(metrics, "raftmgr_source_contact_age_seconds", node.contact_ms,
                   "Time since the source last answered this node, which is also the age of the lag.");
    metrics_put(metrics, "raftmgr_source_lag_bytes", node.lag.bytes,
                "WAL of the source that this node has not replayed. Absent if not known.");
    metrics_put_ms(metrics, "raftmgr_source_lag_seconds", node.lag.ms,
                   "Time by which replay is at most behind the source. Absent if not known.");
}

static void metrics_put_self(const struct metrics *metrics, const struct overview *overview,
                             const struct overview_member *self)
{
    int64_t problems = 0;
    struct check_node node;

    for (const char *text = notes_next(&self->problems, NULL); text; text = notes_next(&self->problems, text))
        problems++;
    metrics_put(metrics, "raftmgr_problems", problems, "Number of problems of this node that rmctl status shows.");
    metrics_put_ends(metrics, overview->facts);
    metrics_put_pages(metrics, overview->facts);
    metrics_put_daemon(metrics, overview->facts);
    metrics_put_proxies(metrics, overview->facts);
    if (self->member->kind != NODE_DATA)
        return;
    check_node_make(overview->facts, &node);
    if (cluster_follows(overview->cluster))
        metrics_put_source(metrics, source_view_follower(overview->facts, self->member));
    metrics_put_role(metrics, &node, self);
    metrics_put_server(metrics, overview->facts, &node, self);
    metrics_put_client_errors(metrics, manager_snapshot(overview->facts->manager).node->pg.module.errors);
    metrics_put(metrics, "raftmgr_lag_bytes", node.lag_bytes, "Bytes that this standby is behind the primary.");
    metrics_put_ms(metrics, "raftmgr_lease_left_seconds", self->lease_left_ms,
                   "Time until this primary's lease ends, unless it is renewed.");
}

char *metrics_text(const struct status_facts *facts)
{
    struct overview overview;
    char *text = NULL;
    size_t size = 0;
    struct metrics metrics = { .out = open_memstream(&text, &size) };

    if (!metrics.out)
        return NULL;
    overview_make(facts, &overview);
    (void)snprintf(metrics.labels, sizeof metrics.labels, "scope=\"%s\",name=\"%s\"", patroni_scope(facts).text,
                   facts->settings->node_name); /* both are plain names (name_is_plain()) */
    if (host_cluster_used()[0])
        (void)text_append(metrics.labels, sizeof metrics.labels, text_of(",cluster=\"%s\"", host_cluster_used()).text);
    if (overview.founded) {
        metrics_put_shared(&metrics, &overview);
        metrics_put_cluster(&metrics, &overview);
    }
    for (uint32_t i = 0; i < overview.member_count; i++)
        if (overview.members[i].member->raft_id == manager_snapshot(facts->manager).node->raft_id)
            metrics_put_self(&metrics, &overview, &overview.members[i]);
    metrics_put_problems(&metrics, &overview);
    if (fclose(metrics.out) == 0)
        return text;
    free(text);
    return NULL;
}
