/* offers.c - see offers.h. */
#include "core/operate/offers.h"

#include "base/shell.h"
#include "base/text.h"
#include "core/assess/ranking.h"
#include "core/log/apply.h"
#include "core/operate/conditions.h"
#include "core/operate/evidence.h"
#include "core/operate/promotion.h"
#include "core/operate/reinit.h"
#include "core/operate/restart.h"
#include "core/settings/settings.h"

#define PROGRAM "rmctl "

/* An offer whose command has been read. */
struct reading {
    const struct sight *sight;
    const struct offer *offer;
    const char *arguments;       /* what follows the words of the command */
    const struct member *target; /* NULL: it acts on no single member */
};

/* -- single commands ---------------------------------------------------------------------------------------------- */

static bool offer_lacks_log(const struct sight *sight, const struct member *member)
{
    const struct assessed *row = assessment_member(sight->members, member->node_id);

    return row && row->lacks_log;
}

static const char *offer_judge_restart(const struct reading *reading)
{
    static const char *const conditions[] = {
        [RESTART_IS_SILENT] = "the node answers",
        [RESTART_IS_DOWN] = "its PostgreSQL is running",
        [RESTART_IN_OPERATION] = "the failover or switchover has ended",
        [RESTART_HAS_TROUBLE] = "its other problems are repaired",
        [RESTART_IS_LAST_COPY] = "it is known to start again",
    };
    const struct sight *sight = reading->sight;
    const struct report *own = sight_recent(sight, reading->target);

    if (!reading->target)
        return NULL; /* the operator chooses the nodes */
    if (own && problem_row(reading->offer->problem)->offer == OFFER_NEW_MODULE && !sight_has_one_release(sight, own))
        return "all nodes are upgraded";
    if (cluster_follows(sight->cluster) && !cluster_is_at_rest(sight->cluster))
        return "the promotion has ended";
    const enum restart_obstacle obstacle = restart_find_obstacle(sight->cluster, own);
    if (obstacle != RESTART_MAY_BEGIN)
        return conditions[obstacle];
    if (offer_lacks_log(sight, reading->target))
        return "the node stores the Raft log";
    return evidence_for_restart(sight, reading->offer->problem, reading->target);
}

/* A sentence that only mentions the rebuild has told the operator to save the data first, or knows of the failure. */
static const char *offer_judge_reinit(const struct reading *reading)
{
    const struct sight *sight = reading->sight;
    const struct member *member = reading->target;
    const struct report *report = sight_recent(sight, member);
    const bool mentioned = reading->offer->mentioned;
    struct command command;

    if (!report)
        return "the node answers";
    if (!mentioned && (reinit_is_open(&member->reinit) || report->acting == ACT_CLONE))
        return "the present attempt has ended without success";
    if (!mentioned && report->no_stream == PROBLEM_REBUILD_FAILED)
        return "another copy can help";
    enum reinit_obstacle obstacle =
        reinit_prepare(sight, member, (struct reinit){ .task = REINIT_CLONE }, false, &command);
    if (cluster_follows(sight->cluster))
        return obstacle == REINIT_MAY_BEGIN ? NULL : "the source can be copied safely";
    if (obstacle != REINIT_MAY_BEGIN)
        return obstacle == REINIT_STOPS_COMMITS ? "commits do not depend on it" : "another node runs as the primary";
    const enum last_copy evidence = mentioned ? LAST_COPY_NO : reinit_find_last_copy(sight, member, REINIT_CLONE);
    if (evidence == LAST_COPY_OF_PAGES)
        return "the primary has no damaged page";
    if (evidence != LAST_COPY_NO)
        return "the primary is known to have all commits of this node";
    return offer_lacks_log(sight, member) ? "the node stores the Raft log" : evidence_for_rebuild(sight, member);
}

static const char *offer_judge_cleanup(const struct reading *reading)
{
    const struct sight *sight = reading->sight;
    const struct member *member = reading->target;
    const bool forced = reading->offer->mentioned; /* the sentence names --force, after the data was examined */
    struct command command;

    if (!sight_recent(sight, member))
        return "the node answers";
    if (reinit_is_open(&member->reinit))
        return "its present rebuild or cleanup has ended";
    const enum reinit_obstacle obstacle =
        reinit_prepare(sight, member, (struct reinit){ .task = REINIT_CLEANUP }, forced, &command);
    if (obstacle != REINIT_MAY_BEGIN)
        return obstacle == REINIT_NO_PRIMARY ? "a primary is running" : "the node streams";
    if (!forced && reinit_find_last_copy(sight, member, REINIT_CLEANUP) != LAST_COPY_NO)
        return "that data cannot be the only copy";
    return evidence_for_cleanup(sight, member);
}

static const char *offer_judge_target(const struct sight *sight, const struct member *to)
{
    struct conditions conditions;

    if (!to || !cluster_member(sight->applied, sight->applied->primary.node_id) ||
        to->node_id == sight->applied->primary.node_id)
        return "a switchover is possible";
    conditions_check(sight, to, false, &conditions);
    if (!sight_recent(sight, to) || (conditions.failed != 0 && !conditions_await_link(sight, &conditions)))
        return "a switchover to it is possible";
    return evidence_for_switchover(sight, to);
}

bool offer_may_switch_to(const struct sight *sight, const struct member *to)
{
    return offer_judge_target(sight, to) == NULL;
}

const struct member *offer_find_successor(const struct sight *sight)
{
    const struct assessment *members = sight->members;
    const struct assessed *best = NULL;

    for (const struct assessed *row = members->members; row < members->members + members->count; row++) {
        if (!offer_may_switch_to(sight, row->member))
            continue;
        const bool electable = member_may_be_elected(row->member) == VERDICT_READY;
        if (best && electable != (member_may_be_elected(best->member) == VERDICT_READY))
            best = electable ? row : best;
        else if (!best || ranking_prefers(sight->applied, members, (uint32_t)(row - members->members),
                                          (uint32_t)(best - members->members)))
            best = row;
    }
    return best ? best->member : NULL;
}

static const char *offer_judge_switchover(const struct reading *reading)
{
    const char *obstacle = offer_judge_target(reading->sight, reading->target);

    return obstacle && !reading->arguments[0] ? "a switchover is possible" : obstacle;
}

static const char *offer_judge_rewind(const struct reading *reading)
{
    struct command command;

    return promotion_offer_rewind(reading->sight, &command)
               ? NULL
               : "its WAL has been compared with the source's primary again";
}

/* Applies the command to a copy of the agreed state, as a request does before it proposes one. */
static bool offer_is_applied(const struct sight *sight, struct command *command)
{
    struct cluster copy;
    char reason[TEXT_SIZE];

    cluster_copy(&copy, sight->applied);
    command->raft_id = sight->node->raft_id;
    command->start_no = sight->node->start_no;
    return cluster_apply(&copy, command, reason) < APPLY_REFUSED;
}

static const char *offer_judge_setting(const struct reading *reading)
{
    const struct cluster *cluster = reading->sight->cluster;
    const int length = (int)strcspn(reading->arguments, " ");
    const struct label name = label_of("%.*s", length, reading->arguments);
    const char *value = reading->arguments + length + (reading->arguments[length] == ' ');
    struct policy policy = cluster->policy;
    char change[TEXT_SIZE];
    struct err err = { 0 };

    /* The other settings are no part of the policy, or their value is left to the operator. */
    if (settings_policy_set(&policy, name.text, value, &err) < 0)
        return NULL;
    if (settings_policy_check(&policy, &err) < 0)
        return "the other settings allow that value";
    if (!settings_policy_diff(&cluster->policy, &policy, change, sizeof change))
        return "the setting has another value";
    return policy.start_alone != cluster->policy.start_alone ? NULL : evidence_excludes_loss(reading->sight);
}

/* A member is removed for its absence only if nobody hears from it, because a broken link looks the same. */
static const char *offer_judge_removal(const struct reading *reading)
{
    const struct sight *sight = reading->sight;
    const struct member *member = reading->target;

    if (!member || member == reading->offer->reporter)
        return NULL; /* the operator chooses the node */
    if (reading->offer->mentioned && evidence_is_heard(sight, member))
        return "no member hears from that node";
    struct command command = { .kind = COMMAND_REMOVE, .remove = { member->node_id, member->raft_id, false } };
    return offer_is_applied(sight, &command) ? NULL : "the cluster can remove that node";
}

static const char *offer_judge_password(const struct reading *reading)
{
    const struct cluster *cluster = reading->sight->cluster;
    const struct report *primary = sight_recent(reading->sight, cluster_member(cluster, cluster->primary.node_id));

    if (cluster_follows(cluster))
        return "this cluster is promoted. Until then, the role gets its password at the source";
    if (!primary || primary->pg_state != PG_PRIMARY)
        return "a primary is running";
    for (const struct member *member = cluster->members; member < cluster->members + cluster->member_count; member++)
        if (member->kind == NODE_DATA && !member->being_removed && !sight_recent(reading->sight, member))
            return "all nodes with data answer";
    return NULL;
}

static const char *offer_judge_forget(const struct reading *reading)
{
    return cluster_follows(reading->sight->cluster) ? "this cluster is promoted" : NULL;
}

static const char *offer_judge_promotion(const struct reading *reading)
{
    return cluster_fenced(reading->sight->cluster) ? NULL : evidence_for_promotion(reading->sight);
}

/* A node that hears from another member has not been left behind. */
static const char *offer_judge_return(const struct reading *reading)
{
    const struct sight *sight = reading->sight;

    if (reading->offer->problem != PROBLEM_MAYBE_LEFT_BEHIND)
        return NULL;
    for (uint32_t i = 0; i < sight->cluster->member_count; i++) {
        const struct report *report = sight_recent(sight, &sight->cluster->members[i]);
        if (report && report->node_id != sight->node->node_id && report->hello && !report->leaderless)
            return "the members that have a Raft leader no longer report to it";
    }
    return evidence_excludes_loss(sight);
}

/* The first row whose words begin the command applies. Any other command acts on its own host, and needs no check. */
static const struct offer_rule {
    const char *words;
    bool changes_cluster; /* it needs a trusted member that takes part in the Raft group */
    const char *(*judge)(const struct reading *reading);
} offer_rules[] = {
    { "restart", true, offer_judge_restart },
    { "node reinit", true, offer_judge_reinit },
    { "node cleanup", true, offer_judge_cleanup },
    { "switchover", true, offer_judge_switchover },
    { "cluster follow --rewind", true, offer_judge_rewind },
    { "config set", true, offer_judge_setting },
    { "member remove", true, offer_judge_removal },
    { "role password", true, offer_judge_password },
    { "slot forget", true, offer_judge_forget },
    { "standby promote", false, offer_judge_promotion },
    { "standby register --force", false, offer_judge_return },
    { "witness register --force", false, offer_judge_return },
    { "standby register", true, NULL },
    { "witness register", true, NULL },
    { "archive confirm-backup", true, NULL },
    { "cluster follow", true, NULL },
    { "config reset", true, NULL },
    { "failover accept-loss", true, NULL },
    { "failover host-off", true, NULL },
    { "hba add", true, NULL },
    { "member set", true, NULL },
    { "member take-back", true, NULL },
    { "restore", true, NULL },
    { "secret rotate", true, NULL },
    { "unpause", true, NULL },
    { "upgrade", true, NULL },
};

/* -- the host ----------------------------------------------------------------------------------------------------- */

static bool offer_is_unheard_by(const struct sight *sight, const struct member *listener, const struct member *member)
{
    const struct report *report = sight_recent(sight, listener);

    return report && member && listener->node_id != member->node_id &&
           contact_report_find(&report->contact, member->node_id).silent;
}

/* A request on this host would reach the Raft leader, and would see its result and its target. */
static bool offer_host_takes_part(const struct reading *reading, const struct member *host)
{
    const struct sight *sight = reading->sight;
    const struct member *leader = cluster_member_by_raft(sight->cluster, sight->raft->leader_id);
    const struct report *report = sight_recent(sight, host);

    if (offer_lacks_log(sight, host) || (leader && offer_is_unheard_by(sight, leader, host)))
        return false;
    return host->raft_id == sight->node->raft_id ||
           (report && report->hello && !report->leaderless && !offer_is_unheard_by(sight, host, reading->target));
}

static bool offer_host_is_fit(const struct reading *reading, const struct member *host)
{
    return host && !host->keys.untrusted && offer_host_takes_part(reading, host) &&
           !assessment_loses_packets(reading->sight->members, host->node_id);
}

/* Prefers this host, and then the primary's. */
static struct offer_verdict offer_find_host(const struct reading *reading)
{
    const struct sight *sight = reading->sight;
    const struct cluster *cluster = sight->cluster;
    const struct member *named = reading->offer->run_on;
    const struct member *primary = cluster_member(cluster, cluster->primary.node_id);

    if (!sight->node->hello || sight_isolated_us(sight) != 0)
        return (struct offer_verdict){ .obstacle = "this node reaches a majority" };
    if (named)
        return (struct offer_verdict){ offer_host_takes_part(reading, named) ? NULL
                                                                             : "that host reaches the Raft leader",
                                       named };
    if (offer_host_is_fit(reading, cluster_member(cluster, sight->node->node_id)))
        return (struct offer_verdict){ 0 };
    if (offer_host_is_fit(reading, primary))
        return (struct offer_verdict){ .run_on = primary };
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (offer_host_is_fit(reading, &cluster->members[i]))
            return (struct offer_verdict){ .run_on = &cluster->members[i] };
    return (struct offer_verdict){ .obstacle = "a trusted member reaches the Raft leader" };
}

/* -- the decision ------------------------------------------------------------------------------------------------- */

/* Returns what follows these words at the beginning of the text, or NULL if they are not there. */
static const char *offer_skip_words(const char *text, const char *words)
{
    const size_t length = strlen(words);

    if (strncmp(text, words, length) != 0 || (text[length] != '\0' && text[length] != ' '))
        return NULL;
    return text + length + (text[length] == ' ');
}

static const struct member *offer_find_target(const struct reading *reading)
{
    static const char option[] = "--to=";
    const struct cluster *cluster = reading->sight->cluster;
    const char *word = reading->arguments;

    if (strncmp(word, option, strlen(option)) == 0)
        word += strlen(option);
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (offer_skip_words(word, shell_word(cluster->members[i].name).text))
            return &cluster->members[i];
    return reading->offer->target;
}

struct offer_verdict offer_judge(const struct sight *sight, const struct offer *offer)
{
    struct reading reading = { .sight = sight, .offer = offer };
    const struct offer_rule *rule = offer_rules;
    struct offer_verdict verdict = { .run_on = offer->run_on };
    char words[TEXT_SIZE] = "";

    if (strncmp(offer->command, PROGRAM, strlen(PROGRAM)) == 0)
        (void)text_print(words, sizeof words, "%.*s", (int)(strcspn(offer->command, "\"") - strlen(PROGRAM)),
                         offer->command + strlen(PROGRAM));
    while (!(reading.arguments = offer_skip_words(words, rule->words)))
        if (++rule == offer_rules + ARRAY_LEN(offer_rules))
            return verdict;
    reading.target = offer_find_target(&reading);
    /* The texts of an untrusted witness are no evidence. Its own registration is the only command that it may need. */
    if (offer->reporter && offer->reporter->keys.untrusted && offer->mentioned && rule->changes_cluster)
        return (struct offer_verdict){ .obstacle = "a trusted member confirms this" };
    if (rule->changes_cluster)
        verdict = offer_find_host(&reading);
    if (!verdict.obstacle && rule->judge)
        verdict.obstacle = rule->judge(&reading);
    if (!verdict.obstacle && rule->changes_cluster)
        verdict.obstacle = evidence_is_current(sight, offer->reporter);
    return verdict;
}
