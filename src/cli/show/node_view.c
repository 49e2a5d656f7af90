/* node_view.c - this node, from the daemon's answer. See node_view.h. */
#include "cli/show/node_view.h"

#include "base/text.h"
#include "cli/control.h"

static void say_unknown(struct node_view *view, const struct server_reply *server)
{
    const char *pg = view->self->pg;

    if (!view->runs)
        (void)text_print(view->unknown, sizeof view->unknown, "PostgreSQL is not running (%s)",
                         *pg ? pg : "its state is not known yet");
    else if (server->has_problem)
        (void)text_print(view->unknown, sizeof view->unknown, "%s", server->problem);
    else
        (void)text_print(view->unknown, sizeof view->unknown, "PostgreSQL does not answer");
}

int node_view_make(const struct node_reply *answer, const struct settings *settings, struct node_view *ret_view,
                   struct err *err)
{
    const struct status *status = &answer->status;
    const struct server_reply *server = &answer->server;
    const struct status_member *self = status_member_by_id(status, settings->node_id);

    if (!self->given)
        return err_set(err, ERR_CONFIG, "this node is not part of a cluster yet (%s)", status->state);
    *ret_view = (struct node_view){
        .settings = settings,
        .status = status,
        .self = self,
        .server = server->given && !server->has_problem ? server : NULL,
        .runs = self->runs_as_primary || self->runs_as_standby,
    };
    if (!ret_view->server)
        say_unknown(ret_view, server);
    return 0;
}

int node_view_ask(struct cli *cli, bool size, struct node_reply *ret_answer, struct node_view *ret_view,
                  struct err *err)
{
    char path[PATH_SIZE];
    json_auto_t *result = NULL;
    int failed = cli_load_settings(cli, err);

    if (!failed)
        failed = control_ask(control_socket_path(&cli->settings, path), "node_status",
                             json_pack("{s:b}", "size", (int)size), CONTROL_WAIT_MS, &result, cli->hint, err);
    node_reply_read(result, ret_answer);
    return failed ? failed : node_view_make(ret_answer, &cli->settings, ret_view, err);
}

/* A standby that no server sees as attached belongs to the primary. */
static int64_t upstream_of(const struct node_view *view, const struct status_member *member)
{
    return *member->attached ? member->upstream : view->status->primary.node_id;
}

const struct status_member *node_view_upstream(const struct node_view *view)
{
    const struct status_member *upstream = status_member_by_id(view->status, upstream_of(view, view->self));

    return view->self->is_standby && upstream->given ? upstream : NULL;
}

bool node_view_is_below(const struct node_view *view, const struct status_member *member)
{
    return member->is_standby && member->registered && upstream_of(view, member) == view->self->node_id;
}

static bool slot_exists(const struct node_view *view, const char *name)
{
    EACH (slot, view->server->slots)
        if (!strcmp(slot->name, name))
            return true;
    return false;
}

json_t *node_view_missing_slots(const struct node_view *view)
{
    json_t *missing = json_array();

    EACH (member, view->status->members) {
        const char *slot = member->slot;
        if (*slot && member->node_id != view->self->node_id && !slot_exists(view, slot))
            (void)json_array_append_new(missing, json_string(slot));
    }
    return missing;
}

/* The slot of a node that is attached elsewhere, or would be after a failover. */
static bool slot_waits(const struct node_view *view, const char *name)
{
    EACH (member, view->status->members)
        if (!strcmp(member->slot, name))
            return upstream_of(view, member) != view->self->node_id;
    return false;
}

size_t node_view_inactive_slots(const struct node_view *view)
{
    size_t count = 0;

    EACH (slot, view->server->slots) {
        count += !slot->active && !slot->copy && !slot_waits(view, slot->name);
    }
    return count;
}

int64_t node_view_lag_s(const struct node_view *view)
{
    int64_t lag_ms = view->self->has_lag_ms ? view->self->lag_ms : -1;

    if (!view->runs)
        return -1;
    /* A standby that receives nothing has replayed all that it has. It is behind if the primary has more. The last
     * known position of a primary that does not report says nothing. */
    if (lag_ms < 0 && status_primary_member(view->status)->reachable && view->self->has_lag_bytes &&
        view->self->lag_bytes == 0)
        lag_ms = 0;
    if (lag_ms < 0 && !view->self->source.given && view->server && view->server->has_replay_age_ms)
        lag_ms = view->server->replay_age_ms;
    return lag_ms < 0 ? -1 : lag_ms / 1000;
}
