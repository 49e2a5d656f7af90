/* rolling.c - see rolling.h. */
#include "core/operate/rolling.h"

/* A node that is not listed answers nothing. */
static const struct rolling_node *rolling_find(const struct rolling_view *view, int32_t node_id)
{
    static const struct rolling_node none;

    for (uint32_t i = 0; i < view->count; i++)
        if (view->nodes[i].node_id == node_id)
            return &view->nodes[i];
    return &none;
}

/*
 * Parameters that were changed a moment ago show on one node sooner than on another. A node that another restart has
 * stopped is back in a moment.
 */
bool rolling_count_waiting(const struct rolling_view *view, uint32_t *ret_waiting)
{
    uint32_t answering = 0;
    uint32_t waiting = 0;

    for (uint32_t i = 0; i < view->count; i++) {
        answering += view->nodes[i].answering;
        waiting += view->nodes[i].answering && view->nodes[i].need != RESTART_NOT_NEEDED;
    }
    *ret_waiting = waiting;
    return answering == view->count && (waiting == 0 || waiting == answering);
}

/*
 * Standbys that do not answer start with the present settings when they are back. All others wait for a restart as soon
 * as their primary has a lower value.
 */
static void rolling_consider(struct rolling *rolling, const struct rolling_node *node)
{
    bool wanted = rolling->every || rolling->in_place || node->need != RESTART_NOT_NEEDED;

    if (node->answering && wanted)
        rolling->order[rolling->count++] = node->node_id;
    else
        rolling->omitted[rolling->omitted_count++] =
            (struct rolling_omitted){ node->node_id, node->answering ? ROLLING_NO_NEED : ROLLING_SILENT };
}

static void rolling_add_broken(struct rolling *rolling, const struct rolling_view *view, bool streaming)
{
    for (const struct rolling_node *node = view->nodes; node < view->nodes + view->count; node++)
        if (node->broken && node->streaming == streaming && node->node_id != view->primary)
            rolling_consider(rolling, node);
}

void rolling_begin(struct rolling *rolling, const struct rolling_view *view)
{
    const struct rolling_node *primary = rolling_find(view, view->primary);

    assert(view->count <= MEMBERS_MAX);
    *rolling = (struct rolling){ .every = rolling->every, .survives = rolling->survives, .primary = view->primary };
    rolling->strands_slot = view->strands_slot;
    rolling_add_broken(rolling, view, false);
    rolling_add_broken(rolling, view, true);
    /* A switchover would keep a value that was lowered: a standby has the value of its primary at least. After broken
     * standbys, the next pass does this. */
    rolling->in_place = primary->need == RESTART_IN_PLACE && rolling->count == 0;
    if (rolling->in_place)
        rolling->order[rolling->count++] = primary->node_id;
    for (const struct rolling_node *node = view->nodes; node < view->nodes + view->count; node++) {
        if (node == primary)
            continue;
        rolling->replaceable = rolling->replaceable || node->answering;
        if (!node->broken)
            rolling_consider(rolling, node);
    }
    if (!rolling->in_place && primary->node_id != 0)
        rolling_consider(rolling, primary);
}

enum rolling_step rolling_way(const struct rolling *rolling)
{
    assert(rolling->next < rolling->count);
    bool last = rolling->order[rolling->next] == rolling->primary && !rolling->in_place;
    return last && rolling->replaceable && !rolling->strands_slot && !rolling->loses ? ROLLING_SWITCHOVER
                                                                                     : ROLLING_RESTART;
}

/* WAL tells a standby that its primary has a lower value now. Before that, it would start with the old one again. */
static bool rolling_has_replayed(const struct rolling *rolling, const struct rolling_node *node)
{
    return node->delayed || node->replay_paused || lsn_cmp(node->replayed, rolling->position) >= 0;
}

/* Its upstream sends to it again, so that a switchover accepts it. A delayed standby is no target of a switchover. */
static bool rolling_streams_again(const struct rolling_node *node)
{
    return node->streaming && (node->attached || node->delayed);
}

/* If the loss of a host was no outage before the first restart, it has to be none again before each further one. */
enum rolling_step rolling_decide(struct rolling *rolling, const struct rolling_view *view)
{
    assert(rolling->next < rolling->count);
    const struct rolling_node *next = rolling_find(view, rolling->order[rolling->next]);
    const struct rolling_node *primary = rolling_find(view, view->primary);
    bool survives = !rolling->survives || view->survivable;

    rolling->strands_slot = view->strands_slot;
    if (view->follows && rolling->primary == 0)
        return rolling->restarted == 0 || rolling_find(view, rolling->restarted)->answering ? ROLLING_RESTART
                                                                                            : ROLLING_WAIT_FORMER;
    if (primary->node_id == 0)
        return ROLLING_WAIT_PRIMARY;
    if (view->primary != rolling->primary)
        return survives ? ROLLING_AGAIN_MOVED : ROLLING_WAIT_SURVIVAL;
    bool broken = next != primary && next->broken;
    if (broken && !next->streaming)
        return ROLLING_RESTART;
    if (!broken && !rolling->in_place && primary->need == RESTART_IN_PLACE)
        return survives ? ROLLING_AGAIN_LOWERED : ROLLING_WAIT_SURVIVAL;
    if (rolling->position.at == 0)
        rolling->position = primary->end;
    if (next != primary && !(next->streaming && rolling_has_replayed(rolling, next)))
        return ROLLING_WAIT_NEXT;
    if (rolling->restarted != 0 && !rolling_streams_again(rolling_find(view, rolling->restarted)))
        return ROLLING_WAIT_FORMER;
    return survives ? rolling_way(rolling) : ROLLING_WAIT_SURVIVAL;
}

void rolling_advance(struct rolling *rolling)
{
    assert(rolling->next < rolling->count);
    if (rolling->order[rolling->next] != rolling->primary)
        rolling->restarted = rolling->order[rolling->next];
    rolling->next++;
    rolling->position = (struct lsn){ 0 };
}
