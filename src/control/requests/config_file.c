/*
 * config_file.c - all that operators have set, as a file (core/settings/manifest.h): exports it, and imports it.
 *
 * PostgreSQL checks the new parameters of an import at once, and then all rules. A witness has another node check them
 * one by one. Then one command with everything is proposed, which the log refuses if anything was changed since.
 */
#include "control/request.h"

#include "base/text.h"
#include "control/common_values.h"
#include "control/format_max.h"
#include "control/parameter_room.h"
#include "core/leader/upgrade.h"
#include "core/log/apply.h"
#include "core/log/compatibility.h"
#include "core/operate/pending.h"
#include "core/settings/manifest.h"
#include "core/settings/safeguards.h"
#include "core/settings/shared_rules.h"

#define NOTHING "nothing has changed"

struct config_import {
    char text[MANIFEST_BYTES_MAX];
    char file[TEXT_SIZE]; /* its name, for errors */
    bool dry_run;
    enum { IMPORT_READ, IMPORT_PARAMETERS, IMPORT_RULES, IMPORT_CHECK, IMPORT_PROPOSE, IMPORT_LOAD } step;
    struct manifest manifest;
    struct command command;
    struct cluster wanted;           /* the state after the command */
    char before[MANIFEST_BYTES_MAX]; /* the export when the request began */
    char after[MANIFEST_BYTES_MAX];  /* and that of `wanted` */
    struct shared_parameters asked;  /* what PostgreSQL checks at once */
    char refusal[TEXT_SIZE];         /* its answer, */
    char suspect[NAME_SIZE];         /* and the row that this is about */
    uint32_t checked_line;
    int64_t load_until_us;
};

static const struct argument config_import_arguments[] = {
    { ARGUMENT(config_import, text, TEXT), .needed = true },
    { ARGUMENT(config_import, file, TEXT) },
    { ARGUMENT(config_import, dry_run, FLAG) },
    { .name = NULL },
};

static const struct cluster *config_cluster(const struct request *request)
{
    return manager_snapshot(request->control->manager).cluster;
}

static void config_write(const struct cluster *cluster, bool exports, struct buf *ret)
{
    struct manifest manifest;

    buf_init(ret, MANIFEST_BYTES_MAX);
    manifest_of_cluster(cluster, &manifest);
    if (exports) /* an import ignores an old value */
        manifest.policy.compatibility = COMPATIBILITY_0_6;
    manifest_write(&manifest, ret);
    buf_put_u8(ret, 0);
    assert(!ret->failed);
}

static void config_keep(const struct cluster *cluster, char ret_text[MANIFEST_BYTES_MAX])
{
    AUTO(buf) text;

    config_write(cluster, false, &text);
    memcpy(ret_text, text.bytes, text.length);
}

static void config_export_step(struct request *request)
{
    AUTO(buf) text = { 0 };

    if (!request_is_trusted(request) || !request_knows_cluster(request))
        return;
    config_write(config_cluster(request), true, &text);
    request_answer(request, json_pack("{s:s}", "text", (const char *)text.bytes));
}

/* -- reading ------------------------------------------------------------------------------------------------------ */

/* The number of an upstream may mean a node that has not joined yet. */
static void import_tell_lacking(struct request *request)
{
    struct config_import *import = request->task;

    for (uint32_t i = 0; i < import->manifest.member_count; i++) {
        struct manifest_member *named = &import->manifest.members[i];
        int32_t upstream = named->values.which & MEMBER_SET_UPSTREAM ? named->values.replication.upstream : 0;
        const struct member *member = cluster_member_by_name(config_cluster(request), named->name);
        if (!member) {
            request_tell(request, "WARNING",
                         "this cluster has no node \"%s\", so its settings are left out: import the file again when it "
                         "has joined",
                         named->name);
        } else if (upstream != 0 && upstream != member->replication.upstream &&
                   !cluster_member(config_cluster(request), upstream)) {
            request_tell(request, "WARNING", "this cluster has no node %d, so the upstream of node \"%s\" is left out",
                         upstream, named->name);
            named->values.which &= ~(uint32_t)MEMBER_SET_UPSTREAM;
        }
    }
}

/* The rule makes `wanted`, also in a cluster that lacks the format: the difference can be shown there all the same. */
static int import_find_wanted(struct request *request, struct err *err)
{
    struct config_import *import = request->task;
    const struct node_view *node = manager_snapshot(request->control->manager).node;
    char reason[TEXT_SIZE];

    import->command =
        (struct command){ .kind = COMMAND_SETTINGS, .raft_id = node->raft_id, .start_no = node->start_no };
    import->wanted = *config_cluster(request);
    int failed = manifest_to_command(&import->manifest, &import->wanted, &import->command.settings, err);
    if (!failed && cluster_apply(&import->wanted, &import->command, reason) != APPLY_OK)
        failed = err_set(err, ERR_REFUSED, "%s: %s", import->file, reason);
    return failed;
}

static void import_tell_kept(void *request, const char *name)
{
    request_tell(request, "WARNING",
                 "%s stays, although the file lacks it: only a file that says so turns archiving or durability down",
                 name);
}

/*
 * An export of an earlier release may name a choice that no longer exists, and it must still restore a cluster.
 * Returns why such a line is ignored, or NULL for any other line.
 */
static const char *import_find_obsolete(const struct request *request, const struct ini_entry *entry)
{
    for (enum compatibility old = 0; old < COMPATIBILITY_0_6; old++)
        if (strcmp(entry->name, "compatibility") == 0 && strcmp(entry->value, compatibility_name(old)) == 0)
            return "the behavior of that release is gone. Check your scripts: see \"Scripts for earlier releases\" in "
                   "the manual";
    const bool pins = strcmp(entry->name, FORMAT_MAX_SETTING) == 0 && entry->value[0] >= '0' + (int)FORMAT_OLDEST &&
                      entry->value[0] <= '0' + (int)FORMAT_NEWEST && !entry->value[1];
    /* Where a pin is stored, a file without the line would remove it. */
    return pins && upgrade_held_at(config_cluster(request)) == 0 ? "a format can no longer be pinned" : NULL;
}

static int import_take_line(void *context, const struct ini_entry *entry, struct err *err)
{
    struct request *request = context;
    struct config_import *import = request->task;
    const char *obsolete = import_find_obsolete(request, entry);

    if (!obsolete)
        return manifest_accept(&import->manifest, entry, err);
    request_tell(request, "WARNING", "%s:%" PRIu32 ": %s = %s is ignored, because %s", entry->file, entry->line,
                 entry->name, entry->value, obsolete);
    return 0;
}

static void import_read(struct request *request)
{
    struct config_import *import = request->task;
    char warning[2 * TEXT_SIZE];
    struct err err = { 0 };

    manifest_begin(&import->manifest);
    int failed = ini_parse(import->text, strlen(import->text), import->file, import_take_line, request, &err);
    if (!failed)
        failed = manifest_finish(&import->manifest, import->file, &err);
    if (!failed) {
        import_tell_lacking(request);
        safeguards_keep(&import->manifest, config_cluster(request), import_tell_kept, request);
    }
    if (failed || import_find_wanted(request, &err) < 0) {
        request_fail(request, &err, NOTHING);
        return;
    }
    config_keep(config_cluster(request), import->before);
    config_keep(&import->wanted, import->after);
    if (settings_policy_warning(&import->manifest.policy, warning, sizeof warning))
        request_tell(request, "WARNING", "%s", warning);
    import->step = request->control->try_rows ? IMPORT_PARAMETERS : IMPORT_CHECK;
}

/* -- checking ----------------------------------------------------------------------------------------------------- */

/* The rules are equal, and have the same order. */
static bool import_keeps_rules(const struct config_import *import)
{
    const char *before = strstr(import->before, "\n" MANIFEST_RULE " = ");
    const char *after = strstr(import->after, "\n" MANIFEST_RULE " = ");

    return before && after ? strcmp(before, after) == 0 : before == after;
}

/* A refusal is kept for import_try(), which knows the number of its line. */
static void import_try_at_once(struct request *request)
{
    struct config_import *import = request->task;
    const struct control *control = request->control;
    struct shared_parameters *rows = import->step == IMPORT_RULES ? &import->manifest.shared : &import->asked;
    struct shared_parameter row;
    struct shared_parameter now;

    for (const char *at = import->manifest.shared.text; !import->asked.version && (at = shared_next(at, &row));)
        if (manifest_is_parameter(row.name) &&
            (!shared_find(&config_cluster(request)->shared, row.name, &now) || strcmp(now.value, row.value) != 0))
            (void)shared_set(&import->asked, row.name, row.value);
    rows->version = (uint64_t)request->begun_us + 1;
    bool needed = import->step == IMPORT_RULES ? !import_keeps_rules(import) : rows->text[0] != '\0';
    const char *refusal = needed ? control->try_rows(control->ctx, rows, rows != &import->asked, import->suspect) : "";
    request_wait(request, "PostgreSQL to check the %s", import->step == IMPORT_RULES ? "rules" : "parameters");
    if (!refusal)
        return;
    (void)text_copy(import->refusal, sizeof import->refusal, refusal);
    import->step = refusal[0] || import->step == IMPORT_RULES ? IMPORT_CHECK : IMPORT_RULES;
}

/* ERR_TIMEOUT: PostgreSQL has not answered yet. */
static int import_try(struct request *request, const struct shared_parameter *row, struct err *err)
{
    const struct config_import *import = request->task;
    const struct control *control = request->control;
    const char *at_once = strcmp(import->suspect, row->name) == 0 ? import->refusal : "";
    const char *refusal = control->try_rows ? at_once : control->try_parameter(control->ctx, row);

    if (!refusal)
        return -(int)ERR_TIMEOUT;
    return refusal[0] ? err_set(err, ERR_REFUSED, "%s", refusal) : 0;
}

static int import_check_upstream(const struct request *request, const char *words, struct err *err)
{
    const struct cluster *wanted = &((const struct config_import *)request->task)->wanted;
    char name[NAME_SIZE];

    (void)text_print(name, sizeof name, "%.*s", (int)strcspn(words, " "), words);
    const struct member *member = cluster_member_by_name(wanted, name);
    const struct member *now = cluster_member_by_name(config_cluster(request), name);
    if (!member || !now || !strstr(words, " upstream_node_id ") || member->replication.upstream == 0 ||
        member->replication.upstream == now->replication.upstream)
        return 0;
    const struct member *upstream = cluster_member(wanted, member->replication.upstream);
    if (!upstream || upstream == member || upstream->kind != NODE_DATA || !upstream->registered)
        return err_set(err, ERR_REFUSED, "node %d is not another registered node with data",
                       member->replication.upstream);
    if (upstream->replication.upstream != 0 && !(upstream->given_back & MEMBER_SET_UPSTREAM))
        return err_set(err, ERR_REFUSED, "node \"%s\" streams from a standby itself", upstream->name);
    return 0;
}

static int import_check_value(struct request *request, const struct ini_entry *entry, struct err *err)
{
    const struct config_import *import = request->task;
    const struct cluster *cluster = config_cluster(request);
    struct shared_parameter row;
    struct shared_parameter now;

    if (manifest_read_parameter(entry, &row)) {
        if (shared_find(&cluster->shared, row.name, &now) && strcmp(now.value, row.value) == 0)
            return 0;
        int failed = parameter_room_check(cluster, &row, err);
        return failed ? failed : import_try(request, &row, err);
    }
    if (strcmp(entry->name, MANIFEST_RULE) == 0) {
        (void)shared_tidy_rule(entry->value, row.value);
        if (request->control->try_rows)
            return import->refusal[0] && shared_find_rule(&import->manifest.shared, &row)
                       ? import_try(request, &row, err)
                       : 0;
        return shared_find_rule(&cluster->shared, &row) ? 0 : import_try(request, &row, err);
    }
    if (strcmp(entry->name, MANIFEST_MEMBER) == 0)
        return import_check_upstream(request, entry->value, err);
    if (strcmp(entry->name, FORMAT_MAX_SETTING) == 0)
        return format_max_check(cluster, entry->value, err);
    return common_values_check(request, &import->manifest.common, common_find(entry->name), err);
}

static int import_check_line(void *context, const struct ini_entry *entry, struct err *err)
{
    struct request *request = context;
    struct config_import *import = request->task;

    if (entry->line <= import->checked_line || import_find_obsolete(request, entry))
        return 0;
    int failed = import_check_value(request, entry, err);
    if (failed == -(int)ERR_TIMEOUT)
        request_wait(request, "PostgreSQL to check line %" PRIu32 "; a node with data checks all at once", entry->line);
    if (!failed)
        import->checked_line = entry->line;
    return failed && failed != -(int)ERR_TIMEOUT ? err_wrap(err, "%s:%" PRIu32, entry->file, entry->line) : failed;
}

/* The rules that go are tried together: one of them may be needed. */
static int import_check_removals(struct request *request, struct err *err)
{
    const struct config_import *import = request->task;
    struct shared_parameter staying = { .name = SHARED_RULES_STAYING };
    struct shared_parameter row;

    if (request->control->try_rows)
        return import->refusal[0] ? err_set(err, ERR_REFUSED, "%s", import->refusal) : 0;
    for (const char *at = config_cluster(request)->shared.text; (at = shared_next_rule(at, &row)) != NULL;) {
        bool stays = shared_find_rule(&import->manifest.shared, &row);
        if (!text_append(staying.value, sizeof staying.value, stays ? "1" : "0") && !stays)
            return err_set(err, ERR_REFUSED, "a witness cannot have so many rules checked: import on a node with data");
    }
    request_wait(request, "PostgreSQL to check the rules");
    return strchr(staying.value, '0') ? import_try(request, &staying, err) : 0;
}

static void import_check(struct request *request)
{
    struct config_import *import = request->task;
    struct err err = { 0 };

    int failed = ini_parse(import->text, strlen(import->text), import->file, import_check_line, request, &err);
    if (!failed)
        failed = import_check_removals(request, &err);
    if (!failed)
        import->step = IMPORT_PROPOSE;
    else if (failed != -(int)ERR_TIMEOUT)
        request_fail(request, &err, NOTHING);
}

/* -- changing ----------------------------------------------------------------------------------------------------- */

static void import_note_line(void *context, char sign, const char *line, size_t length)
{
    (void)json_array_append_new(context, json_sprintf("%c %.*s", sign, (int)length, line));
}

static json_t *import_list_changes(const struct config_import *import)
{
    json_t *changes = json_array();

    (void)manifest_compare(import->before, import->after, import_note_line, changes);
    return changes;
}

static void import_answer(struct request *request)
{
    const struct config_import *import = request->task;

    for (enum common_setting which = 0; which < COMMON_COUNT; which++)
        if (common_get(&import->manifest.common, which)[0])
            (void)common_values_tell_files(request, which);
    request_answer(request, json_pack("{s:o, s:b}", "changes", import_list_changes(import), "applied",
                                      import->step == IMPORT_LOAD));
}

static void import_propose(struct request *request)
{
    struct config_import *import = request->task;
    AUTO(buf) now = { 0 };

    if (strcmp(import->before, import->after) == 0) {
        import_answer(request);
        return;
    }
    config_write(config_cluster(request), false, &now);
    (void)text_copy(import->command.settings.change, TEXT_SIZE, "the settings are imported from a file");
    request_wait(request, "the change to be committed");
    if (import->dry_run) {
        import_answer(request);
    } else if (strcmp((const char *)now.bytes, import->after) != 0) {
        (void)request_propose(request, &import->command);
    } else {
        import->step = IMPORT_LOAD;
        import->load_until_us = request->now_us + PENDING_PATIENCE_US;
    }
}

static void import_await_nodes(struct request *request)
{
    const struct config_import *import = request->task;
    const struct cluster *cluster = config_cluster(request);
    bool rules = strstr(import->before, "\n" MANIFEST_RULE " = ") || strstr(import->after, "\n" MANIFEST_RULE " = ");
    bool waits = request->now_us < import->load_until_us && !request_is_late(request);

    for (const struct member *member = cluster->members; member < cluster->members + cluster->member_count; member++) {
        const struct report *report = request_report(request, member->node_id);
        bool loads = rules && pending_rules(cluster, report);
        if (!report || (!loads && !member->given_back))
            continue;
        request_wait(request, "node \"%s\" to take the change", member->name);
        if (waits)
            return;
        request_tell(request, "WARNING", "node \"%s\" has not taken the change yet: \"rmctl status\" shows its state",
                     member->name);
    }
    import_answer(request);
}

static void config_import_step(struct request *request)
{
    const struct config_import *import = request->task;

    if (!request_knows_cluster(request))
        return;
    if (import->step == IMPORT_READ)
        import_read(request);
    if (request->open && import->step == IMPORT_PARAMETERS)
        import_try_at_once(request);
    if (request->open && import->step == IMPORT_RULES)
        import_try_at_once(request);
    if (request->open && import->step == IMPORT_CHECK)
        import_check(request);
    if (request->open && import->step == IMPORT_PROPOSE)
        import_propose(request);
    if (request->open && import->step == IMPORT_LOAD)
        import_await_nodes(request);
}

const struct request_kind requests_config_file[] = {
    { .name = "config_export", .timeout_ms = REQUEST_QUICK_MS, .only_looks = true, .step = config_export_step },
    { .name = "config_import",
      .timeout_ms = REQUEST_LONG_MS,
      .may_have_secrets = true,
      .arguments = config_import_arguments,
      .task_size = sizeof(struct config_import),
      .step = config_import_step },
    { .name = NULL },
};
