/* leave.c - tries what Patroni will need on this host, and names what the way back would lose. It changes nothing. */
#include "cli/patroni/leave.h"

#include "base/memory.h"
#include "base/text.h"
#include "cli/control.h"
#include "pg/files/settings_text.h"

#define LOGIN_OPTIONS_MAX 24

/* member: NULL for the address that the login has itself. */
static void leave_try_login(const struct patroni_login *login, const struct plan_member *member,
                            struct login_result *ret)
{
    json_auto_t *options = json_deep_copy(login->options);
    const char *keys[LOGIN_OPTIONS_MAX + 1] = { NULL };
    const char *values[LOGIN_OPTIONS_MAX + 1] = { NULL };
    size_t count = 0;
    const char *key;
    json_t *value;

    if (member) {
        pick_put_text(options, "host", member->host);
        pick_put_text(options, "port", label_of("%d", (int)member->port).text);
    }
    json_object_foreach (options, key, value) {
        if (count == LOGIN_OPTIONS_MAX)
            break;
        keys[count] = key;
        values[count++] = pick_text(value, "");
    }
    ret->server = member ? member->name : "this host";
    ret->answer = patroni_server_try_login(keys, values, &ret->error);
}

/* The superuser logs in on its own host. The other roles log in at whichever member is the primary, now or later. */
static void leave_check_login(struct move *move, const struct patroni_login *login)
{
    struct login_result *results = memory_new(MEMBERS_MAX * sizeof *results);
    bool is_local = move_is(login->kind, "superuser");
    bool can_try = !login->is_hidden;
    size_t count = 0;

    if (can_try && is_local)
        leave_try_login(login, NULL, &results[count++]);
    EACH (member, move->record.plan.members) {
        const char *name = member->name;
        bool is_silent = gate_host_is_silent(move, name);
        if (!can_try || is_local || count == MEMBERS_MAX || (is_silent && !move_is_self(move, member->name)))
            continue;
        results[count].is_upstream =
            !move_is_self(move, member->name) && (strcmp(name, move->primary) == 0 || move_probe(move, name)->leads);
        leave_try_login(login, member, &results[count++]);
    }
    losses_judge_login(move, login, results, count);
    free(results);
}

static void leave_check_slots(struct move *move)
{
    const struct plan_member *self = move_member(move, move->record.name);
    AUTO_TEXT text = patroni_server_list_slots(config_conninfo(move, self).text,
                                               host_cluster_file(move->cli->cluster, "pgpass").text, NULL);
    json_auto_t *json = text ? json_loads(text, 0, NULL) : NULL;
    struct patroni_slots found;

    if (json && patroni_slots_decode(json, &move->store, &found, NULL) == 0)
        losses_judge_slots(move, &found);
    else
        report_loss(move, NULL, "Patroni will drop any slot that is not in its slots or ignore_slots");
}

/* Names the settings of raftmgr's cluster that Patroni may lack. A value is not shown, since it can be a password. */
static int leave_check_cluster(struct move *move, struct label *ret_durability, struct err *err)
{
    struct cli *cli = move->cli;
    json_auto_t *export = NULL;

    int failed =
        control_ask(cli->settings.control_socket, "config_export", NULL, CONTROL_WAIT_MS, &export, cli->hint, err);
    if (failed)
        return failed;
    char *text = strdup(pick_text(export, "text"));
    settings_text_find(pick_text(export, "text"), "durability", ret_durability->text, sizeof ret_durability->text);
    if (!ret_durability->text[0]) /* the export leaves out a default */
        *ret_durability = label_of("quorum");
    for (char *rest = text, *line; (line = strsep(&rest, "\n"));)
        if (move_matches("@(postgresql.|virtual_address|pgbouncer)*", line))
            report_loss(move, NULL,
                        "Patroni lacks this setting of \"rmctl config export\", unless you have added it there: %.*s",
                        (int)strcspn(line, " ="), line);
    free(text);
    return 0;
}

int leave_check(struct move *move, struct err *err)
{
    bool is_primary = move->record.was_primary;
    struct label durability = { "" };

    json_decref(move->report);
    move->report = report_new();
    int failed = is_primary && move->record.was_member ? leave_check_cluster(move, &durability, err) : 0;
    if (failed)
        return failed;
    edits_find_losses(move, host_cluster_config(move->cli->cluster).text, edits_state_path(move).text);
    EACH (login, move->seen.next.logins)
        leave_check_login(move, login);
    leave_check_slots(move);
    if (is_primary)
        losses_judge_commits(move, durability.text);
    return report_conclude_return(move, err);
}
