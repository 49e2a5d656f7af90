/*
 * release.c - takes a server away from raftmgr, so that Patroni can manage it without a restart.
 *
 * Unlike `rmctl detach`, this leaves nothing in raftmgr's settings file, which would override what Patroni writes. It
 * also needs no running server, because it must be repeatable after a boot.
 */
#include "cli/patroni/move.h"

#include <sys/stat.h>

#include "base/file.h"
#include "base/memory.h"
#include "cli/await.h"
#include "cli/host/debian.h"
#include "cli/patroni/leave.h"
#include "cli/say.h"
#include "cli/setup/detach_host.h"
#include "pg/connections/stale_programs.h"
#include "pg/detached_server.h"
#include "pg/files/data_directory.h"
#include "pg/files/detached.h"
#include "pg/files/settings_text.h"
#include "pg/patroni_server.h"

/* Appends these to postgresql.conf, so that replication continues as it is until Patroni replaces that file. */
static int release_keep_replication(const struct move *move, const char *settings, struct err *err)
{
    static const char *const names[] = { "primary_conninfo", "primary_slot_name", "synchronous_standby_names",
                                         "recovery_min_apply_delay" };
    const struct path path = system_real_path(path_of("%s/postgresql.conf", move->record.config_directory).text);
    char value[SETTINGS_CONNINFO_MAX];
    AUTO(buf) text = { .max = SETTINGS_BYTES_MAX };

    int failed = file_read(path.text, &text, err);
    buf_add(&text, "\n# Left by raftmgr, until Patroni writes this file again.\n");
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        settings_text_find(settings, names[i], value, sizeof value);
        settings_text_put_setting(&text, names[i], !value[0] && strstr(names[i], "delay") ? "0" : value);
    }
    struct stat old;
    if (!failed && (text.failed || stat(path.text, &old) < 0))
        return err_set(err, ERR_SYSTEM, "could not extend '%s'", path.text);
    return failed ? failed : file_replace(path.text, text.bytes, text.length, old.st_mode & 0777, err);
}

static int release_files(struct move *move, struct err *err)
{
    const struct settings *settings = &move->cli->settings;
    const struct path path = path_of("%s/" SETTINGS_FILE, settings->data_directory);
    AUTO(buf) text = { 0 };

    int failed = file_exists(path.text) ? file_read_text(path.text, SETTINGS_BYTES_MAX, &text, err) : 0;
    if (!failed && text.bytes && strstr((const char *)text.bytes, "raftmgr.written"))
        failed = release_keep_replication(move, (const char *)text.bytes, err);
    if (!failed)
        failed = data_directory_write(settings->data_directory, path.text, "", 0, err);
    if (!failed)
        failed =
            detached_write(settings->data_directory, settings->state_directory, !move->record.was_primary, "", err);
    if (!failed)
        failed = detached_forget_options(settings, err);
    if (!failed)
        failed = server_reload(move, err);
    if (!failed)
        stale_programs_end_guard(settings->runtime_directory);
    return failed || !settings->config_directory[0] ? failed : debian_let_start(settings->config_directory, err);
}

/* Creates Patroni's slots in advance, because a replica could not stream until its upstream's Patroni has done so. */
static void release_slots(const struct move *move)
{
    const struct settings *settings = &move->cli->settings;
    json_auto_t *names = json_array();
    struct err problem = { 0 };
    char left[TEXT_SIZE];

    EACH (member, move->record.plan.members)
        if (!move_is_self(move, member->name) && move->record.uses_slots && move->record.was_primary)
            (void)json_array_append_new(names, json_string(member->slot));
    AUTO_TEXT slots = json_dumps(names, JSON_COMPACT);
    if (detached_server_drop_slots(settings, left, sizeof left, &problem) < 0 ||
        patroni_server_make_slots(settings->conninfo, settings->passfile, slots, &problem) < 0)
        say(SAY_WARNING, "the replication slots are left to Patroni: %s", problem.text);
}

static int release_leftovers(struct move *move, struct err *err)
{
    const struct path paths[] = { prepare_draft_path(move), edits_state_path(move) };

    for (size_t i = 0; i < ARRAY_LEN(paths); i++)
        if (file_exists(paths[i].text) && file_remove(paths[i].text, err) < 0)
            return -(int)err->code;
    return 0;
}

/* raftmgr.conf goes last, because a repeated run needs it for everything before. */
static int release_forget(struct move *move, struct err *err)
{
    const struct path config = host_cluster_config(move->cli->cluster);

    if (move->record.was_member)
        release_slots(move);
    say_be_brief(true);
    int failed = detach_forget_cluster(move->cli->settings.state_directory, err);
    say_be_brief(false);
    if (!failed)
        failed = release_leftovers(move, err);
    return failed ? failed : file_rename(config.text, path_of("%s.detached", config.text).text, FILE_SYNC, err);
}

static int release_lock(struct move *move, struct err *err)
{
    return await_lock(move->cli, move->cli->options.timeout_s, err);
}

int release_host(struct move *move, struct err *err)
{
    if (!file_exists(host_cluster_config(move->cli->cluster).text))
        return release_leftovers(move, err);
    int failed = move_load_settings(move, err);
    if (!failed)
        failed = system_control_daemon("stop", err);
    if (!failed)
        failed = release_lock(move, err);
    if (!failed && move->record.was_member)
        failed = release_files(move, err);
    if (!failed && move->record.was_member)
        failed = server_ensure(move, err);
    if (!failed)
        failed = release_forget(move, err);
    if (!failed)
        say(SAY_NOTICE, "raftmgr has released this server; PostgreSQL keeps running");
    return failed;
}
