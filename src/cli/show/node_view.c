/* node_view.c - this node, from the daemon's answer. See node_view.h. */
#include "cli/show/node_view.h"

#include "base/text.h"
#include "cli/control.h"

static void say_unknown(struct node_view *view, const json_t *server)
{
    const char *pg = result_text(view->self, "pg");

    if (!view->runs)
        (void)text_print(view->unknown, sizeof view->unknown, "PostgreSQL is not running (%s)",
                         *pg ? pg : "its state is not known yet");
    else if (result_has(server, "problem"))
        (void)text_print(view->unknown, sizeof view->unknown, "%s", result_text(server, "problem"));
    else
        (void)text_print(view->unknown, sizeof view->unknown, "PostgreSQL does not answer");
}

int node_view_make(const json_t *answer, const struct settings *settings, struct node_view *ret_view, struct err *err)
{
    const json_t *status = json_object_get(answer, "status");
    const json_t *server = json_object_get(answer, "server");
    const json_t *self = result_member(status, settings->node_id);

    if (!self)
        return err_set(err, ERR_CONFIG, "this node is not part of a cluster yet (%s)", result_text(status, "state"));
    const char *pg = result_text(self, "pg");
    *ret_view = (struct node_view){
        .settings = settings,
        .status = status,
        .self = self,
        .server = json_is_object(server) && !result_has(server, "problem") ? server : NULL,
        .primary = result_member(status, result_number(json_object_get(status, "primary"), "node_id", 0)),
        .name = result_text(self, "node_name"),
        .id = settings->node_id,
        .role = result_text(self, "role"),
        .runs = !strcmp(pg, "primary") || !strcmp(pg, "standby"),
        .in_recovery = !strcmp(pg, "standby"),
    };
    ret_view->is_primary = !strcmp(ret_view->role, "primary");
    ret_view->is_witness = !strcmp(ret_view->role, "witness");
    if (!ret_view->server)
        say_unknown(ret_view, server);
    return 0;
}

int node_view_ask(struct cli *cli, bool size, json_t **ret_answer, struct node_view *ret_view, struct err *err)
{
    char path[PATH_SIZE];
    int failed = cli_load_settings(cli, err);

    if (!failed)
        failed = control_ask(control_socket_path(&cli->settings, path), "node_status",
                             json_pack("{s:b}", "size", (int)size), CONTROL_WAIT_MS, ret_answer, cli->hint, err);
    return failed ? failed : node_view_make(*ret_answer, &cli->settings, ret_view, err);
}

/* A standby that no server sees as attached belongs to the primary. */
static int64_t upstream_of(const struct node_view *view, const json_t *member)
{
    bool attached = *result_text(member, "attached");

    return result_number(attached ? member : view->primary, attached ? "upstream" : "node_id", 0);
}

const json_t *node_view_upstream(const struct node_view *view)
{
    return view->is_primary || view->is_witness ? NULL : result_member(view->status, upstream_of(view, view->self));
}

bool node_view_is_below(const struct node_view *view, const json_t *member)
{
    return !strcmp(result_text(member, "role"), "standby") && result_true(member, "registered") &&
           upstream_of(view, member) == view->id;
}

static const json_t *slot_named(const struct node_view *view, const char *name)
{
    const json_t *slots = json_object_get(view->server, "slots");

    for (size_t i = 0; i < json_array_size(slots); i++)
        if (!strcmp(result_text(json_array_get(slots, i), "name"), name))
            return json_array_get(slots, i);
    return NULL;
}

json_t *node_view_missing_slots(const struct node_view *view)
{
    const json_t *members = json_object_get(view->status, "members");
    json_t *missing = json_array();

    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        const char *slot = result_text(member, "slot");
        if (*slot && result_number(member, "node_id", 0) != view->id && !slot_named(view, slot))
            (void)json_array_append_new(missing, json_string(slot));
    }
    return missing;
}

/* The slot of a node that is attached elsewhere, or would be after a failover. */
static bool slot_waits(const struct node_view *view, const char *name)
{
    const json_t *members = json_object_get(view->status, "members");

    for (size_t i = 0; i < json_array_size(members); i++)
        if (!strcmp(result_text(json_array_get(members, i), "slot"), name))
            return upstream_of(view, json_array_get(members, i)) != view->id;
    return false;
}

size_t node_view_inactive_slots(const struct node_view *view)
{
    const json_t *slots = json_object_get(view->server, "slots");
    size_t count = 0;

    for (size_t i = 0; i < json_array_size(slots); i++) {
        const json_t *slot = json_array_get(slots, i);
        count += !result_true(slot, "active") && !slot_waits(view, result_text(slot, "name"));
    }
    return count;
}

int64_t node_view_lag_s(const struct node_view *view)
{
    int64_t lag_ms = result_number(view->self, "lag_ms", -1);

    if (!view->runs)
        return -1;
    /* A standby that receives nothing has replayed all that it has. It is behind if the primary has more. The last
     * known position of a primary that does not report says nothing. */
    if (lag_ms < 0 && result_true(view->primary, "reachable") && result_number(view->self, "lag_bytes", -1) == 0)
        lag_ms = 0;
    if (lag_ms < 0)
        lag_ms = result_number(view->server, "replay_age_ms", -1);
    return lag_ms < 0 ? -1 : lag_ms / 1000;
}
