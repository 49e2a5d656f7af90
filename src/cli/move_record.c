/* move_record.c - stores the progress of a move from Patroni, and reports it. See move_record.h. */
#include "cli/move_record.h"

#include "base/file.h"
#include "base/host_cluster.h"
#include "base/memory.h"
#include "base/shell.h"
#include "base/text.h"
#include "base/text_list.h"
#include "cli/pick.h"
#include "cli/rights/rights.h"
#include "cli/say.h"
#include "core/problems/problem_table.h"

#define DIRECTORY HOST_CLUSTER_ROOT ".patroni"

/* The names are stored, so they must not change. */
static const struct {
    const char *name;
    const char *remains;
} steps[MOVE_STEPS] = {
    [MOVE_PREPARE] = { "prepare", "this host is not prepared yet, and Patroni may be paused" },
    [MOVE_INVITE] = { "invite", "Patroni is paused, and the replicas must stop it before the leader" },
    [MOVE_STOP] = { "stop", "Patroni must be stopped here, and a boot may start no PostgreSQL" },
    [MOVE_START] = { "start", "Patroni is stopped and raftmgrd must be started, so nothing manages this server" },
    [MOVE_REGISTER] = { "register", "Patroni is stopped, and this node must be registered, after the leader" },
    [MOVE_SLOTS] = { "slots", "Patroni's replication slots still retain WAL" },
    [MOVE_MEMBERS] = { "members", "Patroni's slots retain WAL for the members that have not moved:" },
    [MOVE_DONE] = { "done", "Patroni's unit is enabled and not blocked, so a boot would start both managers" },
    [MOVE_RELEASE] = { "release", "raftmgr must release this server" },
    [MOVE_RETURN] = { "return", "Patroni must be started, so nothing manages this server" },
    [MOVE_RESUME] = { "resume", "Patroni may still be paused" },
};

static struct path move_record_path(const char *cluster)
{
    return path_of(DIRECTORY "/%s.json", cluster[0] ? cluster : HOST_CLUSTER_DEFAULT);
}

enum move_step move_record_step(const struct move_record *record)
{
    enum move_step step = MOVE_PREPARE;

    while (step < MOVE_STEPS && strcmp(steps[step].name, record->step) != 0)
        step++;
    return step;
}

int move_record_check(const json_t *json, struct facts_store *store, struct move_record *ret, struct err *err)
{
    int failed = move_record_decode(json, store, ret, err);

    if (failed)
        return failed;
    if (ret->version != MOVE_RECORD_VERSION || move_record_step(ret) == MOVE_STEPS)
        return err_set(err, ERR_CORRUPT, "its version or step is unknown");
    if (move_record_step(ret) > MOVE_DONE && !(pick(json, "was_member") && pick(json, "was_primary")))
        return err_set(err, ERR_CORRUPT, "the key \"was_member\" or \"was_primary\" is missing");
    return 0;
}

int move_record_read(const char *cluster, struct facts_store *store, struct move_record *ret, struct err *err)
{
    const struct path path = move_record_path(cluster);
    json_error_t problem;

    if (!file_exists(path.text))
        return move_record_decode(NULL, store, ret, err);
    json_auto_t *json = json_load_file(path.text, 0, &problem);
    if (!json)
        return err_set(err, ERR_CORRUPT, "could not read '%s': %s", path.text, problem.text);
    if (move_record_check(json, store, ret, err) < 0)
        return err_wrap(err, "'%s' is damaged, or a later release has written it", path.text);
    return 0;
}

struct path move_record_find_cluster(void)
{
    for (AUTO(folder) records = folder_of(DIRECTORY); folder_next(&records);) {
        const char *suffix = strrchr(records.name, '.');
        if (suffix && strcmp(suffix, ".json") == 0)
            return text_of("%.*s", (int)(suffix - records.name), records.name);
    }
    return (struct path){ "" };
}

int move_record_write(struct move_record *record, enum move_step step, struct err *err)
{
    record->step = steps[step].name;
    json_auto_t *json = move_record_encode(record);
    AUTO_TEXT text = json ? json_dumps(json, JSON_COMPACT) : NULL;
    if (!text)
        return err_set(err, ERR_CONFIG, "the move cannot be recorded, because a name or path is not valid UTF-8");
    const struct buf data = { .bytes = (uint8_t *)text, .length = strlen(text) };
    return root_ask(ROOT_MOVE_RECORD, ROOT_WORDS_OF("write"), &data, NULL, err);
}

int move_record_remove(struct err *err)
{
    return root_ask(ROOT_MOVE_RECORD, ROOT_WORDS_OF("remove"), NULL, NULL, err);
}

int move_record_store(const char *cluster, const json_t *record, struct err *err)
{
    if (!record) {
        int failed = file_remove(move_record_path(cluster).text, err);
        (void)file_drop_directory(DIRECTORY, NULL);
        return failed;
    }
    AUTO_TEXT text = json_dumps(record, JSON_INDENT(2));
    if (!text)
        return err_set(err, ERR_MEMORY, "out of memory");
    int failed = file_make_directory(DIRECTORY, 0755 | FILE_EXACT | FILE_SYNC, err);
    return failed ? failed : file_replace(move_record_path(cluster).text, text, strlen(text), 0644, err);
}

bool move_record_has_moved(const json_t *status, const char *name)
{
    return pick_flag(pick_row(pick(status, "members"), "node_name", name), "registered");
}

bool move_record_awaits(const json_t *status, const struct plan_member *member)
{
    EACH_ITEM (node_id, pick(status, "removed_node_ids"))
        if (json_integer_value(node_id) == member->node_id)
            return false;
    return !move_record_has_moved(status, member->name);
}

/* Follows the unit's link, because removing Patroni's package can leave that behind. */
static bool move_record_lacks_block(const struct move_record *record)
{
    const char *unit = record->unit;

    return unit[0] && !file_exists(path_of("/etc/systemd/system/%s.d/" MOVE_DROP_IN, unit).text) &&
           file_size(path_of("/etc/systemd/system/multi-user.target.wants/%s", unit).text) > 0 &&
           file_size(path_of("/etc/systemd/system/%s", unit).text) != 0; /* a masked unit is empty */
}

bool move_record_remains(const struct move_record *record, const json_t *status, char *ret_text,
                         struct advice *ret_advice)
{
    enum move_step step = move_record_step(record);
    char missing[TEXT_SIZE] = "";

    EACH (member, record->plan.members)
        if (step == MOVE_MEMBERS && status && move_record_awaits(status, member))
            text_list_join(missing, sizeof missing, ",", " %s", member->name);
    if (step == MOVE_MEMBERS && !missing[0])
        step = MOVE_DONE;
    if (step == MOVE_DONE && !move_record_lacks_block(record))
        return false;
    *ret_advice = step > MOVE_DONE ? advice_here("rmctl migrate --undo")
                                   : advice_here("rmctl migrate %s", shell_word(record->file).text);
    (void)text_print(ret_text, HINT_SIZE, "the %s Patroni is incomplete: %s%s. %s run",
                     step > MOVE_DONE ? "return to" : "move from", steps[step].remains, missing,
                     missing[0] ? "Move them, and then" : "To continue,");
    return true;
}

static void move_record_add_problem(json_t *status, const char *sentence, const struct advice *advice)
{
    const char *level = pick_text(status, "verdict.level");
    char text[2 * HINT_SIZE];

    advice_print(text, sizeof text, advice, "%s", sentence);
    (void)json_array_insert_new(pick(status, "problems"), 0, json_string(text));
    (void)json_array_insert_new(
        pick(status, "advice"), 0,
        json_pack("{s:s, s:s, s:s}", "text", text, "command", advice->command, "run_on", advice->host));
    (void)json_array_insert_new(pick(status, "named_problems"), 0,
                                json_pack("{s:s, s:i, s:s, s:b, s:s, s:s, s:s}", "name",
                                          problem_row(PROBLEM_MIGRATION_INCOMPLETE)->name, "node_id", 0, "severity",
                                          "warning", "passes", false, "text", text, "command", advice->command,
                                          "run_on", advice->host));
    if (strcmp(level, "ok") == 0 || strcmp(level, "at_risk") == 0)
        pick_put(status, "verdict", json_pack("{s:s, s:s}", "level", "warning", "text", text));
}

void move_record_report(struct cli *cli, json_t *status)
{
    char cluster[HOST_CLUSTER_SIZE];
    char sentence[HINT_SIZE];
    struct advice advice;
    AUTO(facts_store) store = { 0 };
    struct move_record record = { 0 };

    (void)text_copy(cluster, sizeof cluster,
                    cli->cluster[0] || cli->config_path[0] ? cli->cluster : move_record_find_cluster().text);
    if ((cli->config_path[0] && !host_cluster_of_config(cli->config_path, cluster)) ||
        move_record_read(cluster, &store, &record, NULL) < 0 || !record.given ||
        !move_record_remains(&record, status, sentence, &advice))
        return;
    (void)text_copy(advice.host, sizeof advice.host, record.name);
    if (!cli->config_path[0] && host_cluster_is_named(cluster))
        host_cluster_use(cluster);
    if (status)
        move_record_add_problem(status, sentence, &advice);
    else
        cli_advise(cli, advice, sentence);
}

void move_record_mention_return(const struct cli *cli)
{
    char cluster[HOST_CLUSTER_SIZE];

    if (host_cluster_of_config(cli->config_path, cluster) && file_exists(move_record_path(cluster).text))
        say_advice(SAY_WARNING, advice_here("rmctl migrate --undo"),
                   "the move has blocked Patroni's unit, so a start has no effect. To return to Patroni, run");
}
