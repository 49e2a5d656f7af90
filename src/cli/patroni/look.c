/* look.c - gathers the facts about Patroni, its server and this host, and has them judged. It changes nothing. */
#include "cli/patroni/move.h"

#include <grp.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/memory.h"
#include "base/rand.h"
#include "base/text.h"
#include "cli/host/neighbours.h"
#include "cli/patroni/variables.h"
#include "pg/files/fence_module.h"
#include "pg/files/settings_text.h"
#include "pg/patroni_server.h"

/* A configured directory of the programs is kept as it is, because it may be a link that an update changes. */
static void look_note_paths(struct move *move)
{
    const json_t *server = pick(move->seen, "config.postgresql");
    const char *directory = move_fact(move, "directory");
    const char *config = pick_text(server, pick_flag(server, "config_dir") ? "config_dir" : "data_dir");
    const struct path data = system_real_path(path_in(directory, pick_text(server, "data_dir")).text);

    pick_put_text(move->record, "data_directory", data.text);
    pick_put_text(move->record, "bindir",
                  pick_flag(server, "bin_dir") ? path_in(directory, pick_text(server, "bin_dir")).text
                                               : pick_text(move->seen, "bindir"));
    pick_put_text(move->record, "config_directory", system_real_path(path_in(directory, config).text).text);
}

static int look_at_patroni(struct move *move, struct err *err)
{
    int failed = process_find(move, err);

    if (!failed && !move->patroni)
        return err_set(err, ERR_REFUSED, "no Patroni runs with '%s' on this host", move_fact(move, "file"));
    if (!failed)
        failed = process_ask(move, NULL, err);
    if (failed)
        return failed;
    if (pick_flag(move->seen, "silent"))
        return err_set(err, ERR_REFUSED, "%s", pick_text(move->seen, "silent"));
    json_decref(move->unit);
    move->unit = unit_read(move_fact(move, "unit"));
    pick_put_text(move->record, "name", pick_text(move->seen, "config.name"));
    pick_put_text(move->record, "runtime_directory", pick_text(move->unit, "RuntimeDirectory"));
    pick_put(move->record, "environment", json_incref(pick(move->seen, "environment")));
    look_note_paths(move);
    return 0;
}

static int look_at_server(struct move *move, struct err *err)
{
    AUTO_TEXT text = patroni_server_describe(server_superuser(move), err);

    if (!text)
        return -(int)err->code;
    json_decref(move->server);
    move->server = json_loads(text, 0, NULL);
    if (!file_is_same(pick_text(move->server, "settings.data_directory"), move_fact(move, "data_directory")))
        return err_set(err, ERR_REFUSED, "the server that answers is not that of '%s'",
                       move_fact(move, "data_directory"));
    return 0;
}

static void look_note_encryption(struct move *move)
{
    const json_t *login = pick(move->seen, "config.postgresql.authentication.replication");

    pick_put_text(move->record, "encryption", config_encryption(login).text);
    pick_put(move->record, "needs_tls",
             json_boolean(pick_flag(move->server, "needs_tls") ||
                          move_matches("@(require|verify*)", pick_text(login, "sslmode"))));
}

/* Whether a unit that Patroni's unit starts would stay down after a boot without it. */
static bool look_is_started_alone(const struct move *move, const char *name)
{
    static const char *const starters[] = { "WantedBy", "RequiredBy", "BoundBy", "UpheldBy", "TriggeredBy" };

    if (!move_matches("*.@(service|socket|timer|path|mount|automount|target)", name) ||
        move_matches("@(network*|sysinit|basic|syslog|time-sync).target", name))
        return false;
    json_auto_t *unit = unit_read(name);
    for (size_t i = 0; i < ARRAY_LEN(starters); i++)
        if (pick_flag(unit, starters[i]) && !pick_is(unit, starters[i], move_fact(move, "unit")))
            return false;
    return pick_is(unit, "LoadState", "loaded") && pick_flag(unit, "FragmentPath");
}

static gid_t look_find_group(const struct move *move, const json_t *unit)
{
    const struct group *group = getgrnam(pick_text(unit, "Group"));

    return group ? group->gr_gid : (gid_t)pick_number(unit, "Group", move->owner.gid);
}

/* Gathers what service.c compares with Patroni's unit. */
static void look_at_next_unit(struct move *move)
{
    json_t *next = unit_read(host_cluster_unit(move->cli->cluster, "raftmgrd").text);
    json_t *alone = json_array();
    struct path list = text_of("%s %s %s %s", pick_text(move->unit, "Wants"), pick_text(move->unit, "Requires"),
                               pick_text(move->unit, "BindsTo"), pick_text(move->unit, "Upholds"));

    for (char *rest = list.text, *name; (name = strsep(&rest, " "));)
        if (!pick_row(alone, "", name) && look_is_started_alone(move, name))
            (void)json_array_append_new(alone, json_string(name));
    pick_put(move->unit, "starts_alone", alone);
    pick_put(move->unit, "other_group", json_boolean(look_find_group(move, move->unit) != look_find_group(move, next)));
    pick_put(move->unit, "next_variables", variables_of_next_server(move));
    pick_put(move->unit, "next_unit", next);
}

/* Notes what the later steps need to know, because Patroni and its superuser's password are gone by then. */
static void look_note_facts(struct move *move)
{
    static const char *const slot_keys[] = { "dynamic.slots", "dynamic.permanent_slots",
                                             "dynamic.permanent_replication_slots" };
    json_t *record = move->record;
    unsigned major = (unsigned)pick_number(move->server, "settings.server_version_num", 0) / 10000;
    char module[PATH_SIZE];

    pick_put_text(record, "hba_file", pick_text(move->server, "settings.hba_file"));
    look_note_encryption(move);
    pick_put_text(record, "system_identifier", pick_text(move->server, "system_identifier"));
    pick_put(record, "has_module", json_boolean(fence_module_find(major, module, NULL) == 0));
    pick_put(record, "has_password", json_boolean(file_exists(host_cluster_file(move->cli->cluster, "pgpass").text)));
    pick_put(record, "has_watchdog", json_boolean(process_holds_watchdog(move)));
    pick_put(record, "uses_slots", json_boolean(pick_flag(move->seen, "config.postgresql.use_slots")));
    pick_put(record, "writes_hba", json_boolean(pick_flag(move->seen, "config.postgresql.pg_hba")));
    pick_put(record, "ignored_slots", json_array());
    (void)json_array_extend(pick(record, "ignored_slots"), pick(move->seen, "dynamic.ignore_slots"));
    pick_put(record, "permanent_slots", json_object());
    for (size_t i = 0; i < ARRAY_LEN(slot_keys); i++)
        (void)json_object_update(pick(record, "permanent_slots"), pick(move->seen, slot_keys[i]));
    if (move->cli->options.peer_port || !pick(record, "peer_port"))
        pick_put(record, "peer_port",
                 json_integer(move->cli->options.peer_port ? move->cli->options.peer_port : PEER_PORT_DEFAULT));
}

/* A replica takes the leader's plan as soon as there is one, because Patroni forgets the members that have stopped. */
static void look_note_plan(struct move *move)
{
    const json_t *published = pick(move->seen, SEEN_PLAN);
    json_t *plan = plan_make(move, label_of("%016" PRIx64, rand_identity()).text);
    const char *leader = pick_text(plan, "leader");

    if (pick(published, "id") && pick_is(published, "leader", leader) && !pick_is(move->record, "name", leader) &&
        !pick_flag(published, "returning")) {
        json_decref(plan);
        plan = json_deep_copy(published);
        (void)json_object_del(plan, "blocked");
    } else if (move->has_begun) { /* the pause may be this command's own */
        pick_put(plan, "was_paused", json_boolean(pick_flag(move->record, "plan.was_paused")));
    }
    pick_put(move->record, "plan", plan);
}

static int look_check_files(struct move *move, struct err *err)
{
    const char *key = pick_text(move->report, "raftmgr_conf.http_key_file");
    const struct path rules = path_parent(system_real_path(move_fact(move, "hba_file")).text);
    const char *const written[] = { move_fact(move, "config_directory"), rules.text };
    struct stat found;

    (void)err;
    if (key[0] && (access(key, R_OK) < 0 || stat(key, &found) < 0 || (found.st_mode & (found.st_uid ? 077 : 037))))
        report_refusal(move, "http_key", "raftmgrd needs '%s' with mode 0600, or 0640 if root owns it", key);
    for (size_t i = 0; i < ARRAY_LEN(written); i++)
        if (access(written[i], W_OK) < 0)
            report_refusal(move, "files", "user %s must be able to replace files in '%s'", move->owner.name,
                           written[i]);
    if (access(path_of("%s/pg_ctl", move_fact(move, "bindir")).text, X_OK) < 0)
        report_refusal(move, "files", "there is no pg_ctl in '%s'", move_fact(move, "bindir"));
    return 0;
}

static void look_check_config(struct move *move)
{
    static const char *const commands[] = { "restore_command", "archive_cleanup_command" };
    const char *cluster = move->cli->cluster;
    struct settings *settings = memory_new(sizeof *settings);
    json_t *config = config_make(move);
    struct err problem = { 0 };
    AUTO(buf) text = { 0 };

    if (config_print(config, &text, settings, &problem) < 0 || neighbours_check(cluster, settings, &problem) < 0)
        report_refusal(move, "configuration", "raftmgr cannot use these settings: %s", problem.text);
    free(settings);
    for (size_t i = 0; i < ARRAY_LEN(commands); i++)
        if (pick(config, commands[i]))
            pick_put_text(config, commands[i], "(as in Patroni; it may contain a password)");
    pick_put(move->report, "raftmgr_conf", config);
}

static void look_check_host(struct move *move)
{
    const char *cluster = move->cli->cluster;
    const json_t *restapi = pick(move->seen, "config.restapi");
    struct err problem = { 0 };

    if (file_exists(host_cluster_config(cluster).text) || move_is_member(move))
        report_refusal(move, "host_in_use", "this host has a node of raftmgr already: name a new one with --cluster");
    if (!pick_is(move->unit, "next_unit.LoadState", "loaded"))
        report_refusal(move, "no_unit", "raftmgrd has no systemd unit, or it is masked: install the package");
    if (neighbours_check_free_port(cluster, (int)pick_number(move->record, "peer_port", 0), &problem) < 0)
        report_refusal(move, "peer_port", "%s: choose another port with --peer-port", problem.text);
    /* Removing a key that does not exist changes nothing, but passes through Patroni's access checks. */
    if ((pick_flag(restapi, "allowlist") || pick_flag(restapi, "verify_client")) &&
        process_ask(move, json_pack("[{s:n}]", PLAN_KEY "_check"), &problem) < 0)
        report_refusal(move, "rest_access", "this host must be allowed to pause Patroni: %s", problem.text);
}

int look_at_host(struct move *move, struct err *err)
{
    json_decref(move->report);
    move->report = report_new();
    int failed = look_at_patroni(move, err);
    if (!failed)
        failed = server_as_superuser(move, look_at_server, err);
    if (failed)
        return failed;
    look_note_facts(move);
    look_note_plan(move);
    if (!move_member(move, move_fact(move, "name")))
        return err_set(err, ERR_REFUSED, "%s is not among the members that move", move_fact(move, "name"));
    pick_put_text(move->report, "name", move_fact(move, "name"));
    pick_put_text(move->report, "role", move_leads(move) ? "leader" : "replica");
    pick_put_text(move->report, "scope", pick_text(move->seen, "config.scope"));
    pick_put_text(move->report, "patroni_version", pick_text(move->seen, "version"));
    pick_put_text(move->report, "unit", move_fact(move, "unit"));
    EACH_ITEM (member, pick(move->record, "plan.members"))
        (void)json_array_append(pick(move->report, "order"), pick(member, "name"));
    look_at_next_unit(move);
    settings_classify(move);
    checks_find_refusals(move);
    look_check_config(move);
    look_check_host(move);
    return look_check_files(move, err);
}
