/* data_keeper.c - see data_keeper.h. */
#include "daemon/keepers/data_keeper.h"

#include "base/text.h"
#include "core/log/generation.h"
#include "pg/clone/old_data.h"
#include "pg/connections/environment.h"
#include "pg/files/aside.h"
#include "pg/files/clone_paths.h"
#include "pg/files/foreign_timeline.h"
#include "pg/files/own_files.h"
#include "pg/files/package.h"
#include "pg/files/settings_file.h"
#include "pg/files/volumes.h"
#include "pg/files/wal.h"

#define LOOK_EVERY_US (10 * INT64_C(1000000))
#define ASIDE_US (3 * INT64_C(1000000)) /* after the last report of a rewind or clone */
#define UNIT_EVERY_US INT64_C(500000)

static void data_keeper_tell(const struct data_keeper *keeper, enum problem_source source, const char *effect,
                             const char *reason)
{
    char text[TEXT_SIZE] = "";

    if (reason[0])
        (void)text_print(text, sizeof text, "%s: %s", effect, reason);
    manager_problem(keeper->manager, source, text);
}

static void data_keeper_tell_timeline(const struct data_keeper *keeper, const struct pg_config *config)
{
    struct timeline foreign = foreign_timeline_noted(config, manager_snapshot(keeper->manager).node->pg.conf.token);
    char text[TEXT_SIZE] = "";

    if (foreign.no != 0)
        (void)text_print(text, sizeof text,
                         "%08" PRIX32 ".history in the archive is not this cluster's, and would mislead a restore too. "
                         "Run \"rmctl archive repair DIRECTORY --take-out %08" PRIX32 "\", then \"rmctl restart NODE\"",
                         foreign.no, foreign.no);
    data_keeper_tell(keeper, SOURCE_TIMELINE, "does not use restore_command", text);
}

static void data_keeper_tell_history(const struct data_keeper *keeper, const struct pg_config *config)
{
    struct timeline timeline = manager_snapshot(keeper->manager).node->pg.timeline;
    struct history history;
    char text[TEXT_SIZE] = "";

    if (keeper->ran && timeline.no > 1 && history_read(config->data_directory, timeline, &history, NULL) < 0)
        (void)text_print(text, sizeof text, "pg_wal/%08" PRIX32 ".history is missing or damaged: %s", timeline.no,
                         manager_snapshot(keeper->manager).node->pg.state == PG_PRIMARY
                             ? "run \"rmctl switchover\", then \"rmctl node reinit NODE\""
                             : RUN_REINIT);
    data_keeper_tell(keeper, SOURCE_HISTORY, "no node could follow it, or be rewound or cloned from it", text);
}

static void data_keeper_tell_old_data(const struct data_keeper *keeper, const struct pg_config *config)
{
    struct old_data old;
    char text[TEXT_SIZE] = "";
    char more[48] = "";

    old_data_find(config, false, &old);
    if (old.large > 1)
        (void)text_print(more, sizeof more, " and %u more", old.large - 1);
    if (old.large > 0)
        (void)text_print(
            text, sizeof text,
            "data from before a clone uses disk space in '%.130s'%s: \"rmctl node cleanup NODE\" removes it",
            old.paths[0], more);
    manager_problem(keeper->manager, SOURCE_OLD_DATA, text);
}

/* An upgrade or restore that is at work keeps its candidate there too, but not for long. */
static void data_keeper_tell_old_inside(const struct data_keeper *keeper)
{
    const struct cluster *cluster = manager_snapshot(keeper->manager).cluster;
    struct err obstacle = { 0 };

    if (!change_is_open(&cluster->change) || change_is_held(cluster))
        (void)clone_paths_check_rewind(keeper->settings->data_directory, &obstacle);
    data_keeper_tell(keeper, SOURCE_OLD_INSIDE, "pg_rewind could not repair it after a failover", obstacle.text);
}

static void data_keeper_look(const struct data_keeper *keeper, bool has_data)
{
    struct pg_config config = { 0 };
    struct own_files files = { 0 };
    struct control control;
    struct err wal = { 0 };
    struct err environment = { 0 };

    pg_config_take(&config, keeper->settings);
    data_directory_follow_links(config.data_directory);
    if (has_data && keeper->aside_until_us == 0)
        aside_put_back(config.data_directory); /* what an earlier daemon has left */
    if (has_data) {
        (void)data_directory_check_wal(config.data_directory, &wal);
        own_files_find_hindrances(&config, &files);
        data_directory_adapt_modes(config.data_directory);
    }
    if (keeper->ran && !wal.code && volumes_note(&config, NULL) == 0) /* tried again at the next look */
        (void)volumes_note_links(&config, NULL);
    data_keeper_tell_old_data(keeper, &config);
    data_keeper_tell_old_inside(keeper);
    (void)environment_check_file(settings_file_environment_path(&config).text, &environment);
    data_keeper_tell(keeper, SOURCE_WAL_FOLDER, "PostgreSQL cannot run", wal.text);
    data_keeper_tell(keeper, SOURCE_REWIND, "pg_rewind could not repair it after a failover", files.obstacle);
    data_keeper_tell(keeper, SOURCE_UNREADABLE, "no node could be rewound or cloned from it", files.unreadable);
    data_keeper_tell(keeper, SOURCE_NO_BACKUP, "a base backup of it would fail", files.no_backup);
    data_keeper_tell(keeper, SOURCE_CONTROL, "a failover, a rewind or a restore may fail",
                     control_read(config.data_directory, &control, NULL) == 0 && !control.is_whole ? CONTROL_UNKNOWN
                                                                                                   : "");
    data_keeper_tell_timeline(keeper, &config);
    data_keeper_tell_history(keeper, &config);
    data_keeper_tell(keeper, SOURCE_ENVIRONMENT, "PostgreSQL would start without some variables", environment.text);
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
        own_files_find_hindrances(&config, &files);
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
    bool busy = node->acting == ACT_REWIND || node->acting == ACT_PROMOTE;

    data_keeper_clear_way(keeper, runs, now_us);
    /* The problem ends as soon as the command has run. */
    if (manager_problem_text(keeper->manager, SOURCE_UNIT)[0] && now_us - keeper->unit_at_us >= UNIT_EVERY_US) {
        keeper->unit_at_us = now_us;
        data_keeper_look_at_unit(keeper, runs);
    }
    if (node->acting == ACT_REMOVE_OLD || node->acting == ACT_CLONE || node->acting == ACT_TAKE_BACK)
        keeper->next_at_us = 0;
    bool has_data = own && node->pg.state != PG_ABSENT && node->acting != ACT_REWIND && node->acting != ACT_CLONE;
    /* The daemon itself looks only at file systems that have just answered. */
    if (node->pg.state == PG_UNKNOWN ||
        !disk_trial_turn(&keeper->disks, keeper->settings, keeper->manager, has_data, now_us))
        return;
    if (manager_problem_text(keeper->manager, SOURCE_OLD_INSIDE)[0])
        data_keeper_tell_old_inside(keeper);
    if (busy || node->acting == ACT_REMOVE_OLD || (now_us < keeper->next_at_us && (keeper->ran || !runs)))
        return;
    keeper->next_at_us = now_us + LOOK_EVERY_US;
    keeper->ran = runs;
    data_keeper_look(keeper, node->pg.state != PG_ABSENT);
    data_keeper_look_at_unit(keeper, runs && node->pg.conf_present);
}
