/* overview_upgrade.c - which release each member runs, and what an upgrade of the format waits for. */
#include "view/parts.h"

#include "base/text.h"
#include "base/text_list.h"

/* Appends "BEFORE db2, db3 AFTER" for these members (bits by index), if there are any. */
static void upgrade_name_members(struct overview *overview, uint32_t members, const char *before, const char *after)
{
    char names[sizeof overview->upgrade_waits_for / 3] = "";

    for (uint32_t i = 0; i < overview->cluster->member_count; i++)
        if (members & 1u << i)
            text_list_add(names, sizeof names, "%s", overview->cluster->members[i].name);
    if (names[0])
        text_add(overview->upgrade_waits_for, sizeof overview->upgrade_waits_for, "; ", "%s%s%s", before, names, after);
}

static void upgrade_add_reasons(struct overview *overview)
{
    const struct upgrade *upgrade = &overview->upgrade;
    char *text = overview->upgrade_waits_for;
    size_t size = sizeof overview->upgrade_waits_for;

    if (upgrade->held_at != 0 && upgrade->held_at < upgrade->wanted)
        (void)text_print(text, size, "\"rmctl config set " FORMAT_MAX_SETTING " none\"");
    upgrade_name_members(overview, upgrade->older, "the upgrade of raftmgr on ", "");
    upgrade_name_members(overview, upgrade->unheard, "a heartbeat from raftmgrd on ",
                         " (start it, or run \"rmctl member remove NODE\")");
    if (!text[0])
        (void)text_copy(text, size,
                        overview->cluster->operation.kind != OPERATION_NONE ? "the end of the failover or switchover"
                                                                            : "a Raft leader that runs this release");
}

static void upgrade_name_standing(const struct status_facts *facts, enum border_standing standing, char *ret_names,
                                  size_t size)
{
    const struct manager_snapshot manager = manager_snapshot(facts->manager);
    const struct cluster *cluster = status_cluster(facts);

    ret_names[0] = '\0';
    for (const struct member *member = cluster->members; member < cluster->members + cluster->member_count; member++)
        if (member->raft_id != manager.node->raft_id &&
            border_find_standing(manager.border, member->raft_id, facts->now_us) == standing)
            text_list_add(ret_names, size, "%s", member->name);
}

bool overview_wait_for_conversion(const struct status_facts *facts, char ret_text[NOTE_SIZE])
{
    const struct cluster *cluster = status_cluster(facts);
    char earlier[NOTE_SIZE / 4];
    char unheard[NOTE_SIZE / 4];
    char step[NOTE_SIZE / 2];

    upgrade_name_standing(facts, BORDER_EARLIER, earlier, sizeof earlier);
    upgrade_name_standing(facts, BORDER_UNHEARD, unheard, sizeof unheard);
    const bool has_leader = status_cut_off_us(facts) == 0;
    const bool is_alone = !earlier[0] && unheard[0] && !has_leader;
    (void)text_copy(ret_text, NOTE_SIZE, "the conversion of the cluster");
    if (!earlier[0] && !is_alone)
        return false;
    if (!border_is_prepared(cluster)) {
        border_describe_step(cluster, step, sizeof step);
        text_add(ret_text, NOTE_SIZE, ": ", "%s", step);
    }
    if (is_alone)
        text_add(ret_text, NOTE_SIZE, ". ", "A majority must run this release, and no heartbeat arrives from %s",
                 unheard);
    else
        text_add(ret_text, NOTE_SIZE, ". ", "An earlier release still runs on %s%s", earlier,
                 border_is_prepared(cluster) ? ": upgrade raftmgr there" : "");
    return is_alone;
}

void overview_add_upgrade(struct overview *overview, const struct leader_plan *plan)
{
    struct manager_snapshot manager = manager_snapshot(overview->facts->manager);

    for (uint32_t i = 0; i < overview->member_count; i++) {
        struct overview_member *row = &overview->members[i];
        const struct known_release *known = releases_find(manager.releases, row->member->raft_id);
        if (row->member->raft_id == manager.node->raft_id)
            row->release = &manager.releases->own;
        else if (known)
            row->release = &known->release;
    }
    /* Before its HELLO is applied, this node may know an older state. */
    overview->upgrade.wanted = overview->cluster->format;
    if (!manager.node->hello)
        return;
    overview->upgrade = upgrade_assess(overview->cluster, &plan->members, manager.releases, manager.node->raft_id);
    if (overview->upgrade.wanted > overview->cluster->format)
        upgrade_add_reasons(overview);
}
