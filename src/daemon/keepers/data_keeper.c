/* data_keeper.c - see data_keeper.h. */
#include "daemon/keepers/data_keeper.h"

#include "base/background.h"
#include "base/file.h"
#include "base/text.h"
#include "core/log/generation.h"
#include "core/node/facts/facts.h"
#include "daemon/keepers/data_inspection.h"
#include "pg/files/aside.h"
#include "pg/files/data_directory.h"
#include "pg/files/own_files.h"
#include "pg/files/package.h"
#include "pg/files/volumes.h"

#define LOOK_EVERY_US (10 * INT64_C(1000000))
#define ASIDE_US (3 * INT64_C(1000000)) /* after the last report of a rewind or clone */
#define UNIT_EVERY_US INT64_C(500000)

/* Takes the texts of a finished inspection. Its file systems have just answered, so the loop may write to them. */
static void data_keeper_take(struct data_keeper *keeper, const struct data_inspection *found)
{
    const struct pg_config *config = &found->config;

    for (uint32_t i = 0; i < found->count; i++)
        manager_problem(keeper->manager, found->problems[i].source, found->problems[i].text);
    if (found->has_data && keeper->aside_until_us == 0)
        aside_put_back(config->data_directory); /* what an earlier daemon has left */
    if (found->has_data)
        data_directory_adapt_modes(config->data_directory);
    if (found->runs && found->has_wal && volumes_note(config, NULL) == 0) /* tried again at the next inspection */
        (void)volumes_note_links(config, NULL);
}

/* A result is dropped if an action or the server has changed the directory meanwhile. */
static void data_keeper_await(struct data_keeper *keeper, bool runs, bool busy, int64_t wait_us)
{
    struct data_inspection *inspection = keeper->inspection;

    if (!inspection)
        return;
    if (busy || runs != keeper->ran || manager_snapshot(keeper->manager).node->pg.state != inspection->state)
        keeper->overtaken = true;
    if (!background_await(inspection, wait_us))
        return;
    if (keeper->overtaken)
        keeper->next_at_us = 0;
    else if (!file_host_is_short())
        data_keeper_take(keeper, inspection);
    background_drop(inspection);
    keeper->inspection = NULL;
}

static void data_keeper_inspect(struct data_keeper *keeper)
{
    const struct manager_snapshot seen = manager_snapshot(keeper->manager);
    struct data_inspection *inspection = background_new(sizeof *inspection, NULL);

    pg_config_take(&inspection->config, keeper->settings);
    inspection->state = seen.node->pg.state;
    inspection->has_data = inspection->state != PG_ABSENT;
    inspection->runs = keeper->ran;
    inspection->token = seen.node->pg.conf.token;
    inspection->timeline = seen.node->pg.timeline;
    inspection->changes = change_is_open(&seen.cluster->change) && !change_is_held(seen.cluster);
    keeper->inspection = inspection;
    keeper->overtaken = false;
    background_start(inspection, data_inspection_run);
}

/* Follows an inspection that has found old data. It keeps its own pace, because inspections may run in each turn. */
static void data_keeper_look_at_old(struct data_keeper *keeper, int64_t now_us)
{
    const bool kept = manager_problem_text(keeper->manager, SOURCE_OLD_DATA)[0];
    const bool begins = kept && !keeper->old && now_us >= keeper->old_next_at_us;

    if (begins) {
        keeper->old_next_at_us = now_us + LOOK_EVERY_US;
        keeper->old = background_new(sizeof *keeper->old, NULL);
        pg_config_take(&keeper->old->config, keeper->settings);
        background_start(keeper->old, data_inspection_run_old);
    }
    if (keeper->old && background_await(keeper->old, begins ? BACKGROUND_GLANCE_US : 0)) {
        manager_problem(keeper->manager, SOURCE_OLD_STUCK, keeper->old->text);
        background_drop(keeper->old);
        keeper->old = NULL;
    }
    if (!kept)
        manager_problem(keeper->manager, SOURCE_OLD_STUCK, "");
}

static void data_keeper_look_at_unit(const struct data_keeper *keeper, bool managed)
{
    char unit[PACKAGE_UNIT_SIZE];
    char text[TEXT_SIZE] = "";

    if (managed && package_find_unit(keeper->settings->data_directory, unit))
        (void)text_print(text, sizeof text,
                         "an upgrade of PostgreSQL's package would stop its server, which belongs to %s: run \"rmctl "
                         "node claim\" there as root",
                         unit);
    manager_problem(keeper->manager, SOURCE_UNIT, text);
}

static bool data_keeper_sees_action(const struct data_keeper *keeper, enum act_kind kind)
{
    const struct manager_snapshot seen = manager_snapshot(keeper->manager);

    for (uint32_t i = 0; i < seen.cluster->member_count; i++)
        if (seen.node->reports[i] && seen.node->reports[i]->acting == kind)
            return true;
    return false;
}

/* A rewind has several steps before pg_rewind lists the source's files, so the report of it comes in time. */
static void data_keeper_clear_way(struct data_keeper *keeper, bool runs, int64_t now_us)
{
    bool primary = manager_snapshot(keeper->manager).node->pg.state == PG_PRIMARY;
    bool rewind = runs && primary && data_keeper_sees_action(keeper, ACT_REWIND);
    bool wanted = rewind || (runs && data_keeper_sees_action(keeper, ACT_CLONE));

    if (wanted && (keeper->aside_until_us == 0 || (rewind && !keeper->aside_for_rewind))) {
        struct pg_config config = { 0 };
        struct own_files files;
        pg_config_take(&config, keeper->settings);
        own_files_find_hindrances(&config, OWN_ENTRIES_MAX, &files);
        aside_move(config.data_directory, &files, rewind);
        keeper->aside_for_rewind = rewind;
    }
    if (wanted) {
        keeper->aside_until_us = now_us + ASIDE_US;
    } else if (keeper->aside_until_us != 0 && (!runs || now_us >= keeper->aside_until_us)) {
        keeper->aside_until_us = 0;
        aside_put_back(keeper->settings->data_directory);
    }
}

void data_keeper_turn(struct data_keeper *keeper, int64_t now_us)
{
    const struct node_view *node = manager_snapshot(keeper->manager).node;
    bool own = !node_other_system(manager_snapshot(keeper->manager).cluster, &node->pg);
    bool runs =
        own && node->pg.volumes == VOLUMES_COMPLETE && (node->pg.state == PG_PRIMARY || node->pg.state == PG_STANDBY);
    bool busy = node->acting == ACT_REWIND || node->acting == ACT_PROMOTE || node->acting == ACT_REMOVE_OLD;

    data_keeper_clear_way(keeper, runs, now_us);
    data_keeper_await(keeper, runs, busy, 0);
    data_keeper_look_at_old(keeper, now_us);
    /* The problem ends as soon as the command has run. */
    if (manager_problem_text(keeper->manager, SOURCE_UNIT)[0] && now_us - keeper->unit_at_us >= UNIT_EVERY_US) {
        keeper->unit_at_us = now_us;
        data_keeper_look_at_unit(keeper, runs);
    }
    if (node->acting == ACT_REMOVE_OLD || node->acting == ACT_CLONE || node->acting == ACT_TAKE_BACK)
        keeper->next_at_us = 0;
    bool has_data = own && node->pg.state != PG_ABSENT && node->acting != ACT_REWIND && node->acting != ACT_CLONE;
    if (node->pg.state == PG_UNKNOWN ||
        !disk_trial_turn(&keeper->disks, keeper->settings, keeper->manager, has_data, now_us))
        return;
    if (manager_problem_text(keeper->manager, SOURCE_OLD_INSIDE)[0])
        keeper->next_at_us = 0;
    if (busy || keeper->inspection || (now_us < keeper->next_at_us && (keeper->ran || !runs)))
        return;
    keeper->next_at_us = now_us + LOOK_EVERY_US;
    keeper->ran = runs;
    data_keeper_inspect(keeper);
    data_keeper_await(keeper, runs, busy, BACKGROUND_GLANCE_US);
    data_keeper_look_at_old(keeper, now_us);
    data_keeper_look_at_unit(keeper, runs && node->pg.conf_present);
}
