/* protection_keeper.c - see protection_keeper.h. */
#include "daemon/keepers/protection_keeper.h"

#include "base/background.h"
#include "base/state_file.h"
#include "base/text.h"
#include "member/protections.h"
#include "pg/connections/known_servers.h"

#define RETRY_US INT64_C(5000000)

struct protection_save {
    struct path path;
    char lines[KNOWN_SERVERS_TEXT_SIZE];
    int failed;
};

static void protection_write(void *job)
{
    struct protection_save *save = job;

    save->failed = state_file_write_checked(save->path.text, save->lines, NULL);
}

static void protection_save(struct protection_keeper *keeper, int64_t now_us)
{
    if (keeper->save && !background_await(keeper->save, 0))
        return;
    if (keeper->save && keeper->save->failed) {
        keeper->is_unsaved = true;
        keeper->retry_at_us = now_us + RETRY_US;
    }
    protection_keeper_end(keeper);
    if (!keeper->is_unsaved || now_us < keeper->retry_at_us)
        return;
    keeper->is_unsaved = false;
    keeper->save = background_new(sizeof *keeper->save, NULL);
    keeper->save->path = known_servers_path(SERVERS_OF_MEMBERS);
    known_servers_print(SERVERS_OF_MEMBERS, keeper->save->lines);
    background_start(keeper->save, protection_write);
}

static void protection_note(struct protection_keeper *keeper, const char *conninfo, enum protection *recorded,
                            enum protection level)
{
    if (level == *recorded)
        return;
    *recorded = level;
    known_server_note(SERVERS_OF_MEMBERS, conninfo, level);
    keeper->is_unsaved = true;
    crank_wake(keeper->crank);
}

/* Servers of present members are noted anew, so that those of former members leave the list first. */
static void protection_list_members(struct protection_keeper *keeper, const struct cluster *cluster)
{
    keeper->version = cluster->version;
    keeper->clients = (struct protection_clients){ 0 };
    known_server_note(SERVERS_OF_MEMBERS, keeper->settings->conninfo, keeper->own);
    for (const struct member *member = cluster->members; member < cluster->members + cluster->member_count; member++) {
        if (member->kind != NODE_DATA || member->node_id == keeper->settings->node_id)
            continue;
        const uint32_t at = keeper->clients.count++;
        (void)text_copy(keeper->clients.conninfos[at], CONNINFO_SIZE, member->conninfo);
        keeper->levels.list[at].node_id = member->node_id;
        keeper->levels.list[at].level = known_server_find(member->conninfo);
        known_server_note(SERVERS_OF_MEMBERS, member->conninfo, keeper->levels.list[at].level);
    }
    keeper->levels.count = keeper->clients.count;
}

void protection_keeper_turn(struct protection_keeper *keeper, int64_t now_us)
{
    const struct manager_snapshot manager = manager_snapshot(keeper->manager);

    if (!keeper->pg || manager.node->removed)
        return;
    if (!keeper->own)
        keeper->own = known_server_find(keeper->settings->conninfo);
    if (manager.cluster->version != keeper->version)
        protection_list_members(keeper, manager.cluster);
    for (uint32_t i = 0; i < keeper->levels.count; i++) {
        enum protection *level = &keeper->levels.list[i].level;
        protection_note(keeper, keeper->clients.conninfos[i], level,
                        manager_judge_protection(keeper->manager, keeper->levels.list[i].node_id, *level, now_us));
    }
    const struct protection_look *look = pg_look_at_protection(keeper->pg, keeper->own, &keeper->clients);
    protection_note(keeper, keeper->settings->conninfo, &keeper->own, look->level ? look->level : keeper->own);
    manager_protections(keeper->manager, keeper->own, &keeper->levels);
    manager_problem(
        keeper->manager, SOURCE_PROTECTION,
        look->lack[0] ? text_of("logins cannot tell its server from a false one, because %s", look->lack).text : "");
    protection_save(keeper, now_us);
}

void protection_keeper_end(struct protection_keeper *keeper)
{
    background_drop(keeper->save);
    keeper->save = NULL;
}
