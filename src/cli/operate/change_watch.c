/* change_watch.c - see change_watch.h. */
#include "cli/operate/change_watch.h"

#include "base/clock.h"
#include "base/fixed_words.h"
#include "base/our_file.h"
#include "base/shell.h"
#include "base/text.h"
#include "cli/await.h"
#include "cli/say.h"
#include "core/server/instance.h"
#include "core/words/units.h"

#define FOLLOW_S (30 * 86400)
#define SILENT_MAX_US INT64_C(60000000) /* of the daemon of this host */
#define RETURN_US INT64_C(5000000)      /* for a node whose daemon executes itself again */
#define ATTACH_US INT64_C(30000000)     /* for the standbys to stream, once all else is done */
#define NO_START_US INT64_C(15000000)   /* for another node to become the primary, if a new server does not start */
#define FIGURES_EVERY_US INT64_C(5000000)

enum ending { GOES_ON = 0, ENDED, REPLACED, NONE_TO_WATCH, FAILS };

struct watch {
    const struct cli *cli;
    enum change_kind kind;
    int64_t number;
    enum ending ending;
    int64_t answered_us;
    char text[ERR_TEXT_MAX]; /* of the change, as printed last */
    bool noted;              /* its first notes are printed, */
    size_t note_count;       /* and so many in all */
    size_t warning_count;
    int64_t no_start_us; /* since when a new server fails to start, and there is no primary; 0: none does */
    struct {
        char doing[TEXT_SIZE];
        int64_t shown_us, seen_us;
    } nodes[MEMBERS_MAX];
    int64_t paused_us;  /* since when writes pause; 0: they do not */
    int64_t settled_us; /* since when only standbys are waited for */
    char error[ERR_TEXT_MAX];
    char keeper[NAME_SIZE]; /* the error is that this node keeps its old data; "": it is another one */
};

static void watch_show_node(struct watch *watch, size_t index, const struct status_change_node *node)
{
    const char *shown = watch->nodes[index].doing;
    bool only_figures = shown[0] && strncmp(node->doing, shown, strcspn(node->doing, "0123456789")) == 0;

    /* A task without a word of its own shows its name. */
    if (!strchr(node->doing, ' ') || strcmp(node->doing, shown) == 0 ||
        (only_figures && watch->answered_us - watch->nodes[index].shown_us < FIGURES_EVERY_US))
        return;
    (void)text_copy(watch->nodes[index].doing, sizeof watch->nodes[index].doing, node->doing);
    watch->nodes[index].shown_us = watch->answered_us;
    say(SAY_INFO, "%s: %s", node->node_name, node->doing);
}

/* What a copy lacks is the error of the command. */
static void watch_show_note(const char *note)
{
    bool warns = strncmp(note, CHANGE_WARNING, strlen(CHANGE_WARNING)) == 0;

    if (!fixed_words_shortfall(note))
        say(warns ? SAY_WARNING : SAY_NOTICE, "%s", note + (warns ? strlen(CHANGE_WARNING) : 0));
}

/* --commit repeats no note, as far as it can tell: a restore may get more at the end of the phase "making". */
static void watch_show_notes(struct watch *watch, const struct status_change *change)
{
    const struct options *options = &watch->cli->options;

    if (options->cancel || options->finish || (change->notes.count == 0 && !change->has_pause_ms))
        return;
    if (options->commit && !watch->noted && (watch->kind == CHANGE_UPGRADE || change->is_held || change->is_making))
        watch->note_count = change->notes.count;
    for (size_t i = watch->note_count; i < change->notes.count; i++)
        watch_show_note(change->notes.at[i]);
    watch->note_count = change->notes.count;
    if (change->has_pause_ms && !watch->noted && !options->commit)
        say(SAY_NOTICE, "the rehearsal expects writes to pause for about %s", duration_text(change->pause_ms).text);
    watch->noted = true;
}

static void watch_show(struct watch *watch, const struct status *status)
{
    const struct status_change *change = &status->change;

    watch_show_notes(watch, change);
    for (; watch->warning_count < change->warnings.count; watch->warning_count++)
        if (!watch->cli->options.cancel && !watch->cli->options.finish)
            say(SAY_WARNING, "%s", change->warnings.at[watch->warning_count]);
    if (change->open && !change->is_held && strcmp(change->text, watch->text) != 0)
        say(SAY_INFO, "%s", change->text);
    (void)text_copy(watch->text, sizeof watch->text, change->text);
    for (size_t i = 0; i < change->nodes.count && i < MEMBERS_MAX; i++)
        watch_show_node(watch, i, &change->nodes.at[i]);
    if (!status->writable && status->operation.given && watch->paused_us == 0)
        watch->paused_us = watch->answered_us;
    if (status->writable && watch->paused_us != 0 && !change->open) {
        watch->paused_us = 0;
        say(SAY_NOTICE, "the cluster accepts writes on node \"%s\"",
            status_member_by_id(status, status->primary.node_id)->node_name);
    }
}

/* A node that is away, or delayed, does its part later. One whose task keeps failing is not waited for either. */
static bool watch_has_work(struct watch *watch, const struct status *status, bool *ret_attached)
{
    bool works = false;

    *ret_attached = true;
    for (size_t i = 0; i < status->change.nodes.count && i < MEMBERS_MAX; i++) {
        const struct status_change_node *node = &status->change.nodes.at[i];
        const struct status_member *member = status_member_by_id(status, node->node_id);
        bool primary = node->node_id == status->primary.node_id;
        if (member->reachable)
            watch->nodes[i].seen_us = watch->answered_us;
        if (watch->nodes[i].seen_us == 0 || watch->answered_us - watch->nodes[i].seen_us > RETURN_US ||
            node->is_delayed)
            continue;
        EACH (problem, member->problems)
            if (status_name_problem(status, member->node_id, *problem) == PROBLEM_CHANGE_TASK_FAILS)
                (void)text_print(watch->error, sizeof watch->error, "node \"%s\": %s", node->node_name, *problem);
        works = works || !node->is_done || (primary && status->change.chores_due && status->change.is_committed);
        *ret_attached = *ret_attached && (primary || member->order.is_open || member->streaming);
    }
    return works;
}

/* After the commit, only the operator can help a server that does not start. */
static void watch_find_failing_start(struct watch *watch, const struct status *status)
{
    bool fails = false;

    EACH (member, status->members)
        EACH (problem, member->problems) {
            if (!status->change.is_committed || status->writable ||
                status_name_problem(status, member->node_id, *problem) != PROBLEM_START_FAILED)
                continue;
            fails = true;
            if (watch->no_start_us == 0)
                say(SAY_WARNING, "node \"%s\": %s", member->node_name, *problem);
            else if (watch->answered_us - watch->no_start_us > NO_START_US)
                (void)text_print(watch->error, sizeof watch->error, "node \"%s\": %s", member->node_name, *problem);
        }
    watch->no_start_us = !fails ? 0 : watch->no_start_us ? watch->no_start_us : watch->answered_us;
}

/* A node keeps old data that may be the only copy of something, until an operator confirms its loss. */
static void watch_find_sole_copy(struct watch *watch, const struct status *status)
{
    EACH (node, status->change.nodes)
        EACH (problem, status_member_by_id(status, node->node_id)->problems) {
            if (!watch->cli->options.finish || !node->keeps_old_data ||
                status_name_problem(status, node->node_id, *problem) != PROBLEM_OLD_SOLE_COPY)
                continue;
            (void)text_print(watch->error, sizeof watch->error, "node \"%s\": %s", node->node_name, *problem);
            (void)text_copy(watch->keeper, sizeof watch->keeper, node->node_name);
        }
}

static enum ending watch_judge(struct watch *watch, const struct status *status)
{
    const struct status_change *change = &status->change;
    bool attached;

    if (change->number < watch->number)
        return GOES_ON;
    if (watch->number == 0 && (!change->given || strcmp(change->kind, change_kind_name(watch->kind)) != 0))
        return NONE_TO_WATCH;
    if (watch->number != 0 && change->number != watch->number)
        return REPLACED;
    watch->number = change->number;
    watch_show(watch, status);
    watch->error[0] = watch->keeper[0] = '\0';
    bool works = watch_has_work(watch, status, &attached);
    watch_find_failing_start(watch, status);
    watch_find_sole_copy(watch, status);
    if (change->open)
        return change->is_held ? ENDED : GOES_ON;
    if (watch->error[0])
        return FAILS;
    /* A restore may have been tried, because the cluster has no data. */
    if (works || (status->operation.given && (change->is_committed || watch->kind == CHANGE_UPGRADE)))
        return GOES_ON;
    if (status->operation.given && strcmp(status->operation.kind, "failover") == 0)
        return ENDED;
    if (watch->settled_us == 0)
        watch->settled_us = watch->answered_us;
    bool had_pause =
        watch->paused_us != 0 || (change->is_committed && !watch->cli->options.finish) || watch->kind == CHANGE_UPGRADE;
    return (attached && status->writable) || !had_pause || watch->answered_us - watch->settled_us > ATTACH_US ? ENDED
                                                                                                              : GOES_ON;
}

static void watch_say_committed(const struct watch *watch, const struct status *status)
{
    const char *name = change_kind_name(watch->kind);
    bool kept = false;

    EACH (node, status->change.nodes) {
        const struct status_member *member = status_member_by_id(status, node->node_id);
        kept = kept || node->keeps_old_data;
        if (node->is_delayed)
            say(SAY_NOTICE, "node \"%s\" keeps its delay, and is upgraded when its replay reaches the upgrade",
                node->node_name);
        else if (!node->is_done && !member->reachable)
            say(SAY_WARNING, "node \"%s\" does not answer: it does its part when it is back", node->node_name);
        else if (member->order.is_open)
            say(SAY_NOTICE, "node \"%s\" is being rebuilt", node->node_name);
    }
    if (watch->cli->options.finish) {
        say(SAY_NOTICE, kept ? "the nodes that answer have removed their old data" : "the old data is removed");
        return;
    }
    say(SAY_NOTICE, "%s", status->change.text);
    if (kept)
        say(SAY_HINT, "take a new backup%s. Then \"rmctl %s --finish\" removes the old data",
            watch->kind == CHANGE_RESTORE ? ", and test it with \"rmctl restore --drill\"" : "", shell_word(name).text);
}

/* A server that was stopped starts again as a standby, which empties its unlogged tables. */
static const char *watch_data_text(const struct watch *watch, const struct status_change *change)
{
    return watch->kind == CHANGE_UPGRADE && change->stopped_primary
               ? "the cluster's data is unchanged, but unlogged tables are empty, as after a switchover"
               : "the cluster's data is unchanged";
}

static int watch_say_refusals(struct cli *cli, const struct watch *watch, const struct status_change *change,
                              struct err *err)
{
    bool acceptable = false;

    for (size_t i = 0; i < change->refusals.count; i++) {
        acceptable = acceptable || strstr(change->refusals.at[i], "(--accept ");
        if (i + 1 < change->refusals.count)
            say(SAY_ERROR, "%s", change->refusals.at[i]);
    }
    (void)text_print(cli->hint, sizeof cli->hint, "%s; %s%s", change->text, watch_data_text(watch, change),
                     acceptable ? ". --force stands for module, unlogged, slots and subscriptions together" : "");
    return err_set(err, ERR_REFUSED, "%s", change->refusals.at[change->refusals.count - 1]);
}

/* Only the host of the copy knows its runtime directory. */
static void watch_say_socket(const struct settings *settings, const struct status_change *change)
{
    const struct path directory = our_file_numbered(OUR_FILE_CANDIDATE, settings->runtime_directory, settings->node_id);

    if (change->maker == settings->node_id)
        say(SAY_NOTICE,
            "PostgreSQL's user can connect to the copy, for example with pg_dump, by: -h %s -p " CANDIDATE_PORT,
            shell_word(directory.text).text);
    else
        say(SAY_NOTICE, "on that node, \"rmctl restore\" prints the copy's socket for programs such as pg_dump");
}

static int watch_say_end(struct cli *cli, const struct watch *watch, const struct status *status, struct err *err)
{
    const struct status_change *change = &status->change;
    const struct options *options = &cli->options;

    if (change->is_committed || options->finish) {
        watch_say_committed(watch, status);
        return 0;
    }
    if (change->refusals.count > 0 && !options->cancel)
        return watch_say_refusals(cli, watch, change, err);
    if (change->incomplete[0] && !options->cancel &&
        (change->drill || strcmp(change->error, change->incomplete) == 0)) {
        (void)text_print(cli->hint, sizeof cli->hint, "%s; the cluster's data is unchanged%s", change->text,
                         change->drill ? ". If the missing WAL cannot be recovered, take a new base backup" : "");
        return err_set(err, ERR_REFUSED, "on %s: %s", status_member_by_id(status, change->maker)->node_name,
                       change->incomplete);
    }
    if (change->error[0] && !options->cancel) {
        EACH (node, change->nodes)
            if (node->error[0] && !strstr(change->error, node->node_name))
                say(SAY_ERROR, "on %s: %s", node->node_name, node->error);
        (void)text_print(cli->hint, sizeof cli->hint, "%s; %s", change->text, watch_data_text(watch, change));
        EACH (node, change->nodes)
            if (node->error[0] && strstr(change->error, node->node_name))
                return err_set(err, ERR_REFUSED, "on %s: %s", node->node_name, node->error);
        return err_set(err, ERR_REFUSED, "%s", change->error);
    }
    if (change->is_held)
        say(watch->kind == CHANGE_UPGRADE ? SAY_WARNING : SAY_NOTICE, "%s is on node \"%s\"",
            watch->kind == CHANGE_UPGRADE ? "writes pause, and the new version" : "the copy",
            status_member_by_id(status, change->maker)->node_name);
    if (change->is_held && watch->kind == CHANGE_RESTORE)
        watch_say_socket(&cli->settings, change);
    say(SAY_NOTICE, "%s%s%s", change->text, change->is_held ? "" : "; ",
        change->is_held ? "" : watch_data_text(watch, change));
    return 0;
}

struct watching {
    struct watch watch;
    struct cli *cli;
    struct err *err;
    int failed;
};

static bool watch_has_ended(const struct status *status, void *ctx)
{
    struct watching *watching = ctx;
    struct watch *watch = &watching->watch;

    /* A daemon that has just started knows only a part of the log. */
    if (!status->given || !status->node.hello_applied)
        return clock_boot_us() - watch->answered_us > (watch->number ? SILENT_MAX_US : RETURN_US);
    watch->answered_us = clock_boot_us();
    watch->ending = watch_judge(watch, status);
    if (watch->ending == ENDED)
        watching->failed = watch_say_end(watching->cli, watch, status, watching->err);
    return watch->ending != GOES_ON;
}

int change_watch(struct cli *cli, enum change_kind kind, int64_t number, struct err *err)
{
    struct watching watching = {
        { .cli = cli, .kind = kind, .number = number, .answered_us = clock_boot_us() }, cli, err, 0
    };
    const struct watch *watch = &watching.watch;
    const char *name = change_kind_name(kind);

    (void)await_status(cli, cli->options.given[OPTION_TIMEOUT] ? cli->options.timeout_s : FOLLOW_S, watch_has_ended,
                       &watching);
    switch (watch->ending) {
    case ENDED:
        return watching.failed;
    case NONE_TO_WATCH:
        say(SAY_NOTICE, "no %s is in progress: --to begins one", name);
        return 0;
    case REPLACED:
        return err_set(err, ERR_STALE, "another upgrade or restore has begun since: see \"rmctl cluster event\"");
    case FAILS:
        if (watch->keeper[0])
            return err_advise(err, ERR_REFUSED,
                              advice_anywhere("rmctl node cleanup %s", shell_word(watch->keeper).text),
                              "%s. It is kept. For the code that gives it up, run", watch->error);
        (void)text_print(cli->hint, sizeof cli->hint, "%s. raftmgrd repeats that task until it succeeds", watch->text);
        return err_set(err, ERR_COMMAND, "%s", watch->error);
    default:
        (void)text_print(cli->hint, sizeof cli->hint,
                         "the daemons continue without this command: \"rmctl %s\" watches again",
                         shell_word(name).text);
        if (clock_boot_us() - watch->answered_us >= RETURN_US)
            return err_set(err, ERR_DAEMON, "raftmgrd on this host does not answer, or reaches no majority");
        return err_set(err, ERR_TIMEOUT, "it has not ended yet: %s", watch->text);
    }
}
