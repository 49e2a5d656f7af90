/*
 * unit.c - reads, blocks, stops and starts Patroni's systemd unit.
 *
 * The block is a drop-in with a condition that fails while the drop-in exists. Unlike a mask, it works for a unit file
 * in /etc, and survives configuration management that installs, enables or starts the unit. The unit is also disabled,
 * because such a tool may remove drop-ins that it does not know.
 */
#include "cli/patroni/move.h"

#include <errno.h>
#include <signal.h>

#include "base/file.h"

json_t *unit_read(const char *unit)
{
    json_t *properties = json_pack("{s:[]}", "directives");
    json_t *directives = pick(properties, "directives");
    AUTO(buf) shown = { 0 };
    AUTO(buf) files = { 0 };

    char *rest = system_read((const char *const[]){ "systemctl", "show", "--", unit, NULL }, &shown);
    for (char *line; (line = strsep(&rest, "\n"));) {
        const char *name = strsep(&line, "=");
        if (line)
            pick_put_text(properties, name, line);
    }
    rest = system_read((const char *const[]){ "systemctl", "cat", "--", unit, NULL }, &files);
    for (char *line; (line = strsep(&rest, "\n"));) {
        const char *name = strsep(&line, "=");
        if (line && json_object_get(properties, name) && !pick_row(directives, "", name))
            (void)json_array_append_new(directives, json_string(name));
    }
    return properties;
}

static struct path unit_block_path(const struct move *move)
{
    return path_of(SYSTEM_UNITS "/%s.d/" MOVE_DROP_IN, move_fact(move, "unit"));
}

bool unit_is_blocked(const struct move *move)
{
    return file_exists(unit_block_path(move).text);
}

int unit_block(struct move *move, struct err *err)
{
    const char *unit = move_fact(move, "unit");
    const struct path text = text_of("# raftmgr manages this server. \"rmctl migrate --undo\" removes this file.\n"
                                     "[Unit]\nConditionPathExists=!" SYSTEM_UNITS "/%%n.d/" MOVE_DROP_IN "\n\n"
                                     "# The end of Patroni must leave PostgreSQL and its socket alone.\n"
                                     "[Service]\nKillMode=process\nRuntimeDirectoryPreserve=yes\nRestart=no\n"
                                     "SuccessExitStatus=SIGKILL\n");

    int failed = system_write_beside_unit(unit, MOVE_DROP_IN, text.text, err);
    if (!failed)
        failed = file_sync_dir(SYSTEM_UNITS, err);
    if (!failed && pick_flag(move->record, "was_enabled"))
        failed = system_control("disable", unit, err);
    if (!failed)
        failed = system_control("daemon-reload", NULL, err);
    if (failed)
        return failed;
    json_auto_t *loaded = unit_read(unit);
    if (!strstr(pick_text(loaded, "DropInPaths"), MOVE_DROP_IN) || !pick_is(loaded, "KillMode", "process"))
        return err_set(err, ERR_COMMAND, "'%s' has not taken effect", unit_block_path(move).text);
    return 0;
}

int unit_unblock(struct move *move, struct err *err)
{
    const struct path path = unit_block_path(move);
    int failed = file_exists(path.text) ? file_remove(path.text, err) : 0;

    (void)file_drop_directory(path_parent(path.text).text, NULL);
    if (!failed && pick_flag(move->record, "was_enabled"))
        failed = system_control("enable", move_fact(move, "unit"), err);
    return failed ? failed : system_control("daemon-reload", NULL, err);
}

/* Kills Patroni, because SIGTERM makes it stop PostgreSQL if it has not noticed the pause, or was just resumed. */
int unit_stop(struct move *move, struct err *err)
{
    if (move->patroni && kill(move->patroni, SIGKILL) < 0 && errno != ESRCH)
        return err_set_errno(err, errno, "could not stop Patroni (process %d)", (int)move->patroni);
    move->patroni = 0;
    return system_control("stop", move_fact(move, "unit"), err);
}

/* Does not wait, because Patroni is not ready before its store is, and that may need the other hosts. */
int unit_start(struct move *move, struct err *err)
{
    return system_run((const char *const[]){ "systemctl", "start", "--no-block", move_fact(move, "unit"), NULL }, err);
}
