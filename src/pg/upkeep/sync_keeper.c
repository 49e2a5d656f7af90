/* sync_keeper.c - see sync_keeper.h. */
#include "pg/upkeep/sync_keeper.h"

#include <signal.h>
#include <stdlib.h>

#include "base/file.h"
#include "base/memory.h"
#include "pg/files/settings_file.h"
#include "pg/upkeep/upkeep.h"

#define NAMES "synchronous_standby_names"

static struct path sync_keeper_path(const struct probe *probe)
{
    return path_of("%s/postgresql.auto.conf", probe->config->data_directory);
}

static bool sync_keeper_applies(const struct probe *probe)
{
    return !probe->away && probe->postmaster.pid && probe_requires_standbys(probe);
}

static bool sync_keeper_is_names(const void *ctx, const char *name)
{
    (void)ctx;
    return strcmp(name, NAMES) == 0;
}

/* A harmless change is left to the force keeper, because an edit at this moment could lose the next ALTER SYSTEM. */
void sync_keeper_repair(struct probe *probe)
{
    AUTO(buf) text = { 0 };
    AUTO(buf) edited = { .max = SETTINGS_BYTES_MAX };

    if (!sync_keeper_applies(probe))
        return;
    struct auto_conf_edit edit = { .pin = force_keeper_pin(probe), .matches = sync_keeper_is_names };
    bool read = file_read_text(sync_keeper_path(probe).text, SETTINGS_BYTES_MAX, &text, NULL) == 0;
    (void)auto_conf_edit_text(read ? (const char *)text.bytes : "", false, &edit, &edited);
    if (!edit.removed[0] && !(edit.pin_added && settings_file_lacks_include(probe->config)))
        return;
    probe->upkeep->sync_keeper.overridden = true;
    if (auto_conf_edit(probe->config->data_directory, &edit, NULL) == 0)
        (void)probe_signal_postmaster(probe, SIGHUP);
    probe_refresh(probe);
}

static void sync_keeper_edited(uv_fs_event_t *watch, const char *name, int events, int status)
{
    struct probe *probe = watch->data;

    (void)name, (void)events, (void)status;
    probe->upkeep->sync_keeper.watching = false;
    probe_refresh(probe);
}

/* ALTER SYSTEM replaces the file, so each change needs a new watch. Without a watch, each status reads the file. */
static void sync_keeper_watch(struct probe *probe, struct sync_keeper *keeper)
{
    if (!keeper->watch) {
        keeper->watch = memory_new(sizeof *keeper->watch);
        (void)uv_fs_event_init(probe->pool->loop, keeper->watch);
        keeper->watch->data = probe;
    }
    (void)uv_fs_event_stop(keeper->watch);
    keeper->watching = uv_fs_event_start(keeper->watch, sync_keeper_edited, sync_keeper_path(probe).text, 0) == 0;
}

void sync_keeper_follow(struct probe *probe)
{
    struct sync_keeper *keeper = &probe->upkeep->sync_keeper;

    if (!sync_keeper_applies(probe)) {
        keeper->watching = false;
    } else if (!keeper->watching) {
        sync_keeper_watch(probe, keeper);
        sync_keeper_repair(probe);
    }
    if (!keeper->overridden)
        return;
    keeper->overridden = false;
    probe->as_written = probe->status.conf_loaded = false;
    (void)text_copy(probe->status.overridden, sizeof probe->status.overridden, NAMES);
}

static void sync_keeper_closed(uv_handle_t *watch)
{
    free(watch);
}

void sync_keeper_end(struct sync_keeper *keeper)
{
    if (keeper->watch)
        uv_close((uv_handle_t *)keeper->watch, sync_keeper_closed);
}
