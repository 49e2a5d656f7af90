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
    const json_t *server = pick(move->seen.config, "postgresql");
    const char *directory = move->record.directory;
    const char *config = pick_text(server, pick_flag(server, "config_dir") ? "config_dir" : "data_dir");
    const struct path data = system_real_path(path_in(directory, pick_text(server, "data_dir")).text);

    move->record.data_directory = move_keep(move, data.text);
    move->record.bindir = move_keep(
        move, pick_flag(server, "bin_dir") ? path_in(directory, pick_text(server, "bin_dir")).text : move->seen.bindir);
    move->record.config_directory = move_keep(move, system_real_path(path_in(directory, config).text).text);
}

static int look_at_patroni(struct move *move, struct err *err)
{
    int failed = process_find(move, err);

    if (!failed && !move->patroni)
        return err_set(err, ERR_REFUSED, "no Patroni runs with '%s' on this host", move->record.file);
    if (!failed)
        failed = process_ask(move, NULL, err);
    if (failed)
        return failed;
    if (move->seen.silent[0])
        return err_set(err, ERR_REFUSED, "%s", move->seen.silent);
    json_decref(move->unit);
    move->unit = unit_read(move->record.unit);
    move->record.name = move_keep(move, move->seen.name);
    move->record.runtime_directory = move_keep(move, pick_text(move->unit, "RuntimeDirectory"));
    move->record.environment.count = 0;
    EACH (pair, move->seen.environment)
        facts_add_text(&move->store, &move->record.environment, *pair);
    look_note_paths(move);
    return 0;
}

static int look_at_server(struct move *move, struct err *err)
{
    AUTO_TEXT text = patroni_server_describe(server_superuser(move), err);

    if (!text)
        return -(int)err->code;
    json_auto_t *json = json_loads(text, 0, NULL);
    if (!json)
        return err_set(err, ERR_CORRUPT, "the server's description is not valid JSON");
    if (patroni_server_decode(json, &move->store, &move->server, err) < 0)
        return err_wrap(err, "could not read the server's description");
    if (!file_is_same(move->server.data_directory, move->record.data_directory))
        return err_set(err, ERR_REFUSED, "the server that answers is not that of '%s'", move->record.data_directory);
    return 0;
}

static void look_note_encryption(struct move *move)
{
    const json_t *login = pick(move->seen.config, "postgresql.authentication.replication");

    move->record.encryption = move_keep(move, config_encryption(login).text);
    move->record.needs_tls = move->server.needs_tls || move_matches("@(require|verify*)", pick_text(login, "sslmode"));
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
        if (pick_flag(unit, starters[i]) && !pick_is(unit, starters[i], move->record.unit))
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
    struct path list = text_of("%s %s %s %s", pick_text(move->unit, "Wants"), pick_text(move->unit, "Requires"),
                               pick_text(move->unit, "BindsTo"), pick_text(move->unit, "Upholds"));

    json_decref(move->next_unit.properties);
    json_decref(move->next_unit.variables);
    move->next_unit.properties = next;
    move->next_unit.variables = variables_of_next_server(move);
    move->next_unit.has_other_group = look_find_group(move, move->unit) != look_find_group(move, next);
    move->next_unit.not_started.count = 0;
    for (char *rest = list.text, *name; (name = strsep(&rest, " "));)
        if (!facts_has_text(&move->next_unit.not_started, name) && look_is_started_alone(move, name))
            facts_add_text(&move->store, &move->next_unit.not_started, name);
}

/* Notes what the later steps need to know, because Patroni and its superuser's password are gone by then. */
static void look_note_facts(struct move *move)
{
    static const char *const slot_keys[] = { "slots", "permanent_slots", "permanent_replication_slots" };
    struct move_record *record = &move->record;
    unsigned major = (unsigned)move->server.server_version_num / 10000;
    char module[PATH_SIZE];

    record->hba_file = move->server.hba_file;
    look_note_encryption(move);
    record->system_identifier = move->server.system_identifier;
    record->has_module = fence_module_find(major, module, NULL) == 0;
    record->has_password = file_exists(host_cluster_file(move->cli->cluster, "pgpass").text);
    record->has_watchdog = process_holds_watchdog(move);
    record->uses_slots = pick_flag(move->seen.config, "postgresql.use_slots");
    record->writes_hba = pick_flag(move->seen.config, "postgresql.pg_hba");
    json_auto_t *ignored = json_array();
    json_auto_t *permanent = json_object();
    (void)json_array_extend(ignored, pick(move->seen.cluster.dynamic, "ignore_slots"));
    for (size_t i = 0; i < ARRAY_LEN(slot_keys); i++)
        (void)json_object_update(permanent, pick(move->seen.cluster.dynamic, slot_keys[i]));
    record->ignored_slots = facts_keep(&move->store, ignored);
    record->permanent_slots = facts_keep(&move->store, permanent);
    if (move->cli->options.peer_port || !record->peer_port)
        record->peer_port = move->cli->options.peer_port ? move->cli->options.peer_port : PEER_PORT_DEFAULT;
}

/* A replica takes the leader's plan as soon as there is one, because Patroni forgets the members that have stopped. */
static int look_note_plan(struct move *move, struct err *err)
{
    const struct move_plan *published = &move->seen.cluster.plan;
    struct move_plan plan = plan_make(move, label_of("%016" PRIx64, rand_identity()).text);

    if (published->given && move_is(published->leader, plan.leader) && !move_is_self(move, plan.leader) &&
        !published->returning) {
        /* The next answer of Patroni ends the life of `published`, so the record gets a copy. */
        json_auto_t *copy = move_plan_encode(published);
        if (!copy || move_plan_decode(copy, &move->store, &plan, NULL) < 0)
            return err_set(err, ERR_MEMORY, "out of memory");
        plan.blocked = NULL;
    } else if (move->has_begun) { /* the pause may be this command's own */
        plan.was_paused = move->record.plan.was_paused;
    }
    move->record.plan = plan;
    return 0;
}

static int look_check_files(struct move *move, struct err *err)
{
    const char *key = pick_text(move->report, "raftmgr_conf.http_key_file");
    const struct path rules = path_parent(system_real_path(move->record.hba_file).text);
    const char *const written[] = { move->record.config_directory, rules.text };
    struct stat found;

    (void)err;
    if (key[0] && (access(key, R_OK) < 0 || stat(key, &found) < 0 || (found.st_mode & (found.st_uid ? 077 : 037))))
        report_refusal(move, "http_key", "raftmgrd needs '%s' with mode 0600, or 0640 if root owns it", key);
    for (size_t i = 0; i < ARRAY_LEN(written); i++)
        if (access(written[i], W_OK) < 0)
            report_refusal(move, "files", "user %s must be able to replace files in '%s'", move->owner.name,
                           written[i]);
    if (access(path_of("%s/pg_ctl", move->record.bindir).text, X_OK) < 0)
        report_refusal(move, "files", "there is no pg_ctl in '%s'", move->record.bindir);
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
    const json_t *restapi = pick(move->seen.config, "restapi");
    struct err problem = { 0 };

    if (file_exists(host_cluster_config(cluster).text) || move_is_member(move))
        report_refusal(move, "host_in_use", "this host has a node of raftmgr already: name a new one with --cluster");
    if (!pick_is(move->next_unit.properties, "LoadState", "loaded"))
        report_refusal(move, "no_unit", "raftmgrd has no systemd unit, or it is masked: install the package");
    if (neighbours_check_free_port(cluster, (int)move->record.peer_port, &problem) < 0)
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
    if (look_note_plan(move, err) < 0)
        return -(int)err->code;
    if (!move_member(move, move->record.name)->given)
        return err_set(err, ERR_REFUSED, "%s is not among the members that move", move->record.name);
    pick_put_text(move->report, "name", move->record.name);
    pick_put_text(move->report, "role", move_leads(move) ? "leader" : "replica");
    pick_put_text(move->report, "scope", pick_text(move->seen.config, "scope"));
    pick_put_text(move->report, "patroni_version", move->seen.version);
    pick_put_text(move->report, "unit", move->record.unit);
    EACH (member, move->record.plan.members)
        (void)json_array_append_new(pick(move->report, "order"), json_string(member->name));
    look_at_next_unit(move);
    settings_classify(move);
    checks_find_refusals(move);
    look_check_config(move);
    look_check_host(move);
    return look_check_files(move, err);
}
