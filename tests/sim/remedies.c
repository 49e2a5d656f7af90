/* remedies.c - see remedies.h. */
#include "remedies.h"

#include "core/operate/conditions.h"
#include "core/operate/outage.h"
#include "core/operate/reinit.h"
#include "core/operate/restart.h"
#include "member/sight.h"
#include "view/overview.h"
#include "world.h"

#define WRONG_US (8 * SEC) /* for a report to expire, and for a broken link to be noticed */
#define PROGRAM "rmctl "

/* One command in the status of a host. */
struct printed {
    struct host *host; /* on which it is to run */
    const struct host *victim;
    bool commits;
    const char *text; /* from the word after "rmctl" on */
};

static bool remedy_is(const struct printed *remedy, const char *words)
{
    return strncmp(remedy->text, words, strlen(words)) == 0;
}

/* Returns the first host that the command names, or NULL. */
static struct host *remedy_find_target(const struct printed *remedy)
{
    struct world *world = remedy->host->world;
    const char *end = remedy->text + strcspn(remedy->text, "\"");

    for (uint32_t i = 0; i < world->profile.hosts; i++) {
        const char *at = strstr(remedy->text, world->hosts[i].name);
        if (at && at < end)
            return &world->hosts[i];
    }
    return NULL;
}

static bool remedy_primary_is_lossy(const struct printed *remedy)
{
    return remedy->victim->lasting.loses_packets && remedy->victim->server.state == SERVER_PRIMARY;
}

/* Returns why the command would not help, by the true state of the hosts, or NULL. */
static const char *remedy_judge_cause(const struct printed *remedy, const struct host *target)
{
    const struct server *server = target ? &target->server : NULL;
    const int64_t now_us = remedy->host->world->now_us;

    if (remedy_is(remedy, "restart") && server && !lasting_receiver_is_stopped(target) &&
        now_us >= server->no_library_until_us && now_us >= server->no_address_until_us)
        return "that server has no fault";
    if (remedy_is(remedy, "node reinit") && server && !server->wal_gone && !server->needs_clone &&
        target->stranded_us == 0)
        return "that node's data is sound";
    if (remedy_is(remedy, "switchover") && (remedy->victim->server.state != SERVER_PRIMARY || target == remedy->victim))
        return "the primary has no fault";
    if (remedy_is(remedy, "member remove") && target && target->up && target->daemon_up && !host_frozen(target) &&
        target != remedy->victim)
        return "that member works";
    if (remedy_is(remedy, "config set") && remedy_primary_is_lossy(remedy))
        return "the primary loses packets, and the setting is right";
    return NULL;
}

/* Returns why the daemon on that host would refuse the command or could not carry it out, or NULL. */
static const char *remedy_judge_request(const struct printed *remedy, const struct host *target)
{
    struct host *host = remedy->host;
    const struct sight sight = manager_sight(&host->manager, clock_of(host));
    const struct member *self = cluster_member(sight.cluster, host->node_id);
    const struct member *member = target ? cluster_member(sight.cluster, target->node_id) : NULL;
    const struct host *leader = world_host_by_raft(host, sight.raft->leader_id);
    struct conditions conditions;
    struct command command;

    if (!host->up || !host->daemon_up || !self)
        return "no daemon runs on that host";
    if (remedy_is(remedy, "standby promote") || remedy_is(remedy, "status") || remedy_is(remedy, "detach") ||
        strstr(remedy->text, " register --force"))
        return NULL;
    if (self->keys.untrusted)
        return "an untrusted witness refuses it";
    if (!leader || (leader != host && !net_open(host->world, host->index, leader->index, TRAFFIC_PEER)))
        return "that host reaches no Raft leader";
    if (!member)
        return NULL;
    if (remedy_is(remedy, "restart"))
        return restart_find_obstacle(sight.applied, sight_recent(&sight, member)) ? "it is refused" : NULL;
    if (remedy_is(remedy, "node reinit"))
        return reinit_prepare(&sight, member, (struct reinit){ .task = REINIT_CLONE }, false, &command)
                   ? "it is refused"
                   : NULL;
    if (!remedy_is(remedy, "switchover") || member->node_id == sight.applied->primary.node_id)
        return NULL;
    conditions_check(&sight, member, false, &conditions);
    return conditions.failed != 0 && !conditions_await_link(&sight, &conditions) ? "it is refused" : NULL;
}

/* Keeps the first finding in `wrong`. */
static void remedies_judge_one(const struct printed *remedy, char wrong[TEXT_SIZE])
{
    const struct host *target = remedy_find_target(remedy);
    const char *why = remedy_judge_cause(remedy, target);

    why = why ? why : remedy_judge_request(remedy, target);
    if (why && !wrong[0])
        (void)text_print(wrong, TEXT_SIZE, "\"rmctl %.*s\" on %s, but %s", (int)strcspn(remedy->text, "\""),
                         remedy->text, remedy->host->name, why);
}

/* Returns the host that the words around a command name: "run on n1: rmctl ...", or "... restart n2" on n1". */
static struct host *remedies_find_host(struct host *asked, const char *text, const char *command)
{
    struct world *world = asked->world;
    const char *after = command + strcspn(command, "\"");

    for (uint32_t i = 0; i < world->profile.hosts; i++) {
        const struct label before = label_of("on %s: ", world->hosts[i].name);
        const struct label behind = label_of("\" on %s", world->hosts[i].name);
        const size_t length = strlen(before.text);
        if (((size_t)(command - text) >= length && strncmp(command - length, before.text, length) == 0) ||
            strncmp(after, behind.text, strlen(behind.text)) == 0)
            return &world->hosts[i];
    }
    return asked;
}

static void remedies_judge_notes(struct printed remedy, const struct notes *notes, char wrong[TEXT_SIZE])
{
    struct host *asked = remedy.host;

    for (const char *text = notes_next(notes, NULL); text; text = notes_next(notes, text)) {
        const struct note_head head = notes_head(text);
        const struct host *about = world_host(asked->world, head.node_id);
        if (head.name == PROBLEM_PACKET_LOSS && !(about && about->lasting.loses_packets))
            check_fail(asked->world, "CAUSE", "status on %s says wrongly that n%d loses packets on all its links",
                       asked->name, head.node_id);
        for (const char *at = strstr(text, PROGRAM); at; at = strstr(at + 1, PROGRAM)) {
            remedy.host = remedies_find_host(asked, text, at);
            remedy.text = at + strlen(PROGRAM);
            remedies_judge_one(&remedy, wrong);
        }
    }
}

/* A promotion ends all sessions, so the wait of an outage must not offer it while there is none. */
static void remedies_judge_wait(struct printed remedy, struct outage_wait outage, char wrong[TEXT_SIZE])
{
    const struct member *subject = outage.way == WAY_SWITCHOVER ? outage.run_on : outage.about;
    char command[TEXT_SIZE];

    if (outage.wait.kind == WAIT_NONE || outage.way == WAY_NONE || !subject)
        return;
    wait_describe_command(outage.way, subject->name, command, sizeof command);
    if (remedy.commits && outage.way != WAY_REINIT && outage.way != WAY_SWITCHOVER && !wrong[0])
        (void)text_print(wrong, TEXT_SIZE, "\"%s\" for the wait %s, but clients commit", command,
                         wait_row(outage.wait.kind)->name);
    remedy.host = outage.run_on ? world_host(remedy.host->world, outage.run_on->node_id) : remedy.host;
    remedy.text = command + strlen(PROGRAM);
    remedies_judge_one(&remedy, wrong);
}

void remedies_judge(struct host *host, const struct overview *overview, const struct host *victim, bool commits,
                    int64_t *wrong_since_us)
{
    static struct leader_plan plan; /* large */
    const struct printed remedy = { .host = host, .victim = victim, .commits = commits };
    const struct sight sight = manager_sight(&host->manager, clock_of(host));
    struct world *world = host->world;
    char wrong[TEXT_SIZE] = "";

    remedies_judge_notes(remedy, &overview->problems, wrong);
    remedies_judge_notes(remedy, &overview->notes, wrong);
    remedies_judge_notes(remedy, &overview->operation.why, wrong);
    manager_plan_as_leader(&host->manager, clock_of(host), &plan);
    remedies_judge_wait(remedy, outage_find(&sight, &plan), wrong);
    for (uint32_t i = 0; i < overview->member_count; i++) {
        remedies_judge_notes(remedy, &overview->members[i].problems, wrong);
        remedies_judge_wait(remedy, outage_find_standby(&sight, overview->members[i].member), wrong);
    }
    if (!wrong[0])
        *wrong_since_us = 0;
    else if (*wrong_since_us == 0)
        *wrong_since_us = world->now_us;
    else if (world->now_us - *wrong_since_us > WRONG_US)
        check_fail(world, "REMEDY", "status on %s keeps advising %s", host->name, wrong);
}
