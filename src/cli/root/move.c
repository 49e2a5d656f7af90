/*
 * move.c - root's part of the move from Patroni. It acts only on the unit and for the user of patroni/pins.h.
 *
 * The block is a drop-in with a condition that fails while the drop-in exists. Unlike a mask, it works for a unit file
 * in /etc, and survives configuration management that installs, enables or starts the unit. The unit is also disabled,
 * because such a tool may remove drop-ins that it does not know.
 */
#include <fnmatch.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/our_file.h"
#include "base/shell.h"
#include "base/text.h"
#include "cli/move_record.h"
#include "cli/patroni/pins.h"
#include "cli/pick.h"
#include "cli/root/parts.h"
#include "cli/setup/init_host.h"

#define RECORD_BYTES_MAX (4U << 20)

/* Overwrites the keys on which root acts in a later command, whatever the command has put there. */
int root_move_record(const struct root_call *call, struct err *err)
{
    const struct move_pins *pins = call->facts->more;
    const char *cluster = call->facts->cli->cluster;

    if (pins && strcmp(call->words[0], "remove") == 0)
        return move_record_store(cluster, NULL, err);
    if (!pins || strcmp(call->words[0], "write") != 0 || call->data->length > RECORD_BYTES_MAX)
        return root_refuse(err);
    json_auto_t *record = json_loadb((const char *)call->data->bytes, call->data->length, 0, NULL);
    if (!json_is_object(record) ||
        json_object_update_new(record, json_pack("{s:s, s:s, s:s, s:s, s:b}", "unit", pins->unit.text, "user",
                                                 pins->owner.name, "file", pins->file.text, "runtime_directory",
                                                 pins->runtime_directory.text, "was_enabled", pins->was_enabled)) < 0)
        return root_refuse(err);
    return move_record_store(cluster, record, err);
}

static struct path move_tmpfiles_path(const struct root_call *call)
{
    return path_of("/etc/tmpfiles.d/%s-sockets.conf", host_cluster_unit(call->facts->cli->cluster, "raftmgr").text);
}

/*
 * Has systemd create the server's directories that a boot removes, because Patroni did so at each start. Only those
 * count that the user has already. PostgreSQL's packages have a rule for /run/postgresql.
 */
static int move_keep_boot_directories(const struct root_call *call, const struct system_user *owner, struct err *err)
{
    struct path list = text_of("%s,%s", call->words[1], call->words[2]);
    char rules[2 * PATH_TEXT_SIZE] = "";
    struct stat found;

    for (char *rest = list.text, *item; (item = strsep(&rest, ", \""));) {
        const struct path path = system_real_path(item);
        if (fnmatch("/@(run/!(postgresql)|tmp/*|dev/shm/*)", path.text, FNM_EXTMATCH) == 0 &&
            !path.text[strspn(path.text, SHELL_PLAIN)] && !strchr(path.text, '%') && lstat(path.text, &found) == 0 &&
            S_ISDIR(found.st_mode) && found.st_uid == owner->uid)
            text_add(rules, sizeof rules, "", "d %s %04o %s %u -\n", path.text, found.st_mode & 07777, owner->name,
                     found.st_gid);
    }
    if (strlen(rules) == sizeof rules - 1)
        return root_refuse(err); /* the last rule may be cut */
    return rules[0] ? file_replace(move_tmpfiles_path(call).text, rules, strlen(rules), 0644, err) : 0;
}

/* The data directory only decides whether raftmgrd's unit may write below /usr. */
int root_move_host(const struct root_call *call, struct err *err)
{
    const struct move_pins *pins = call->facts->more;
    const char *cluster = call->facts->cli->cluster;

    if (!pins)
        return root_refuse(err);
    struct host_server server = { .owner = pins->owner };
    (void)text_copy(server.data_directory, sizeof server.data_directory, call->words[0]);
    (void)text_copy(server.unit.runtime_directory, sizeof server.unit.runtime_directory, pins->runtime_directory.text);
    int failed = init_host_make_directories(cluster, &pins->owner, err);
    if (!failed)
        failed = init_host_adapt_units(cluster, &server, err);
    return failed ? failed : move_keep_boot_directories(call, &pins->owner, err);
}

static int move_block(const struct move_pins *pins, struct err *err)
{
    static const char text[] = "# raftmgr manages this server. \"rmctl migrate --undo\" removes this file.\n"
                               "[Unit]\nConditionPathExists=!" SYSTEM_UNITS "/%n.d/" MOVE_DROP_IN "\n\n"
                               "# The end of Patroni must leave PostgreSQL and its socket alone.\n"
                               "[Service]\nKillMode=process\nRuntimeDirectoryPreserve=yes\nRestart=no\n"
                               "SuccessExitStatus=SIGKILL\n";

    int failed = system_write_beside_unit(pins->unit.text, MOVE_DROP_IN, text, err);
    if (!failed)
        failed = file_sync_dir(SYSTEM_UNITS, err);
    if (!failed && pins->was_enabled)
        failed = system_control("disable", pins->unit.text, err);
    return failed ? failed : system_control("daemon-reload", NULL, err);
}

static int move_unblock(const struct root_call *call, const struct move_pins *pins, struct err *err)
{
    const struct path path = path_of(SYSTEM_UNITS "/%s.d/" MOVE_DROP_IN, pins->unit.text);

    (void)file_drop(move_tmpfiles_path(call).text, NULL);
    int failed = file_exists(path.text) ? file_remove(path.text, err) : 0;
    (void)file_drop_directory(path_parent(path.text).text, NULL);
    if (!failed && pins->was_enabled)
        failed = system_control("enable", pins->unit.text, err);
    return failed ? failed : system_control("daemon-reload", NULL, err);
}

int root_move_unit(const struct root_call *call, struct err *err)
{
    const struct move_pins *pins = call->facts->more;
    const char *verb = call->words[0];

    if (!pins || !root_word_is(verb, "block|unblock|start|stop"))
        return root_refuse(err);
    if (strcmp(verb, "block") == 0)
        return move_block(pins, err);
    if (strcmp(verb, "unblock") == 0)
        return move_unblock(call, pins, err);
    if (strcmp(verb, "stop") == 0)
        return system_control(verb, pins->unit.text, err);
    /* Does not wait, because Patroni is not ready before its store is, and that may need the other hosts. */
    return system_run((const char *const[]){ "systemctl", "start", "--no-block", pins->unit.text, NULL }, err);
}

/*
 * Starts the server in a transient service that ends at once, so that it does not depend on the operator's login. The
 * user chooses the program and its arguments, and systemd runs them as that user.
 */
int root_move_server(const struct root_call *call, struct err *err)
{
    const struct move_pins *pins = call->facts->more;
    const char *data = call->words[1];

    if (!pins || call->words[0][0] != '/' || !text_is_line(call->words[0]) || !text_is_line(data) ||
        !text_is_line(call->words[2]))
        return root_refuse(err);
    const struct path user = text_of("--uid=%s", pins->owner.name);
    const struct path runtime = text_of("-pRuntimeDirectory=%s", pins->runtime_directory.text);
    const struct path program = path_of("%s/pg_ctl", call->words[0]);
    const struct path log = our_file_path(OUR_FILE_SERVER_LOG, data);
    const struct path options = text_of("--options=--config-file=%s/postgresql.conf", shell_word(call->words[2]).text);
    const char *const argv[] = { "systemd-run",
                                 "--quiet",
                                 "--collect",
                                 "-pType=oneshot",
                                 "-pKillMode=process",
                                 "-pTasksMax=infinity",
                                 "-pRuntimeDirectoryPreserve=yes",
                                 runtime.text,
                                 user.text,
                                 "--",
                                 program.text,
                                 "start",
                                 "--timeout=3600",
                                 "-D",
                                 data,
                                 "-l",
                                 log.text,
                                 options.text,
                                 NULL };

    return system_run(argv, err);
}
