/*
 * migrate_config.c - makes a raftmgr.conf of a repmgr.conf.
 *
 * Settings with a common name are copied. Values that did something in repmgr and have no effect here become comments
 * with the reason. Some settings have the same name and are about repmgrd: they stay behind.
 */
#include "base/shell.h"
#include "cli/host/neighbours.h"
#include "cli/setup/migrate.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/key.h"
#include "base/writable.h"
#include "cli/old_path.h"
#include "cli/repmgr.h"
#include "cli/say.h"
#include "cli/setup/host_address.h"
#include "cli/setup/invitation.h"
#include "pg/connections/conninfo.h"
#include "pg/connections/programs.h"
#include "pg/files/settings_text.h"
#include "pg/node_config.h"

#define CONFIG_BYTES_MAX (256u << 10)

struct migration *migrate_new(struct cli *cli, struct err *err)
{
    struct migration *migration = calloc(1, sizeof *migration);

    if (!migration) {
        (void)err_set(err, ERR_MEMORY, "out of memory");
        return NULL;
    }
    migration->cli = cli;
    buf_init(&migration->lost, SETTINGS_NOTES_MAX * 2 * INI_VALUE_SIZE);
    return migration;
}

void migrate_free(struct migration *migration)
{
    buf_release(&migration->lost);
    free(migration);
}

/* A setting that may stand in the file several times: one line for each value. */
static void migrate_put_lines(struct buf *text, const char *name, const char *lines)
{
    char value[SETTING_TEXT_SIZE];

    while (*lines) {
        size_t length = strcspn(lines, "\n");
        (void)snprintf(value, sizeof value, "%.*s", (int)length, lines);
        settings_text_put_setting(text, name, value);
        lines += length + (lines[length] == '\n');
    }
}

struct migrate_reader {
    struct migration *migration;
    struct settings_reader settings;
};

static int migrate_accept(void *context, const struct ini_entry *entry, struct err *err)
{
    struct migrate_reader *reader = context;
    struct migration *migration = reader->migration;
    const char *why = "";

    migration->has_failover = migration->has_failover || !strcmp(entry->name, "failover");
    if (settings_repmgr_meaning(entry->name, entry->value, &why) == REPMGR_LOST) {
        say(SAY_WARNING, "repmgr's parameter \"%s\" has no effect in raftmgr: %s", entry->name, why);
        buf_print(&migration->lost, "\n# No effect in raftmgr: %s.\n# ", why);
        settings_text_put_setting(&migration->lost, entry->name, entry->value);
    }
    if (entry->value[0] && migrate_difference(entry->name))
        say(SAY_WARNING, "%s: %s", entry->name, migrate_difference(entry->name));
    return migrate_leaves_behind(entry->name) ? 0 : settings_accept(&reader->settings, entry, err);
}

/* Commands in repmgr.conf may contain passwords. So raftmgr.conf lets only the same users read it. */
static int migrate_read_mode(struct migration *migration, struct err *err)
{
    struct stat found;

    if (stat(migration->source, &found) < 0)
        return err_set_errno(err, errno, "could not look at '%s'", migration->source);
    migration->mode = found.st_mode & S_IROTH ? 0644 : 0600 | (found.st_mode & S_IRGRP);
    return 0;
}

static void migrate_warn_of_events(const char *events)
{
    char text[ERR_TEXT_MAX];

    while (repmgr_next_lost_event(&events, text, sizeof text))
        say(SAY_WARNING, "%s", text);
}

int migrate_read_config(struct migration *migration, struct err *err)
{
    struct migrate_reader *reader = calloc(1, sizeof *reader);

    if (!reader)
        return err_set(err, ERR_MEMORY, "out of memory");
    reader->migration = migration;
    settings_begin(&reader->settings, &migration->settings);
    int failed = migrate_read_mode(migration, err);
    if (!failed)
        failed = ini_load(migration->source, migrate_accept, reader, err);
    for (uint32_t i = 0; i < reader->settings.note_count && !failed; i++)
        if (reader->settings.notes[i].level == NOTE_ERROR)
            failed = err_set(err, ERR_CONFIG, "%s", reader->settings.notes[i].text);
        else if (reader->settings.notes[i].level == NOTE_WARNING)
            say(SAY_WARNING, "%s", reader->settings.notes[i].text);
    migrate_warn_of_events(migration->settings.event_notifications);
    free(reader);
    return failed;
}

/* What a member has only if it has PostgreSQL. */
static bool migrate_is_of_server(const char *name)
{
    static const char *const names[] = { "conninfo",  "data_directory",   "config_directory",
                                         "pg_bindir", "replication_user", "passfile" };

    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (!strcmp(names[i], name))
            return true;
    return false;
}

const char *migrate_leaves_behind(const char *name)
{
    static const struct {
        const char *name;
        const char *why;
    } settings[] = {
        { "log_file", "this is the log of repmgrd. raftmgrd has its own" },
        { "repmgrd_service_start_command", "the command starts repmgrd" },
        { "repmgrd_service_stop_command", "the command stops repmgrd" },
    };

    for (size_t i = 0; i < ARRAY_LEN(settings); i++)
        if (!strcmp(settings[i].name, name))
            return settings[i].why;
    return NULL;
}

const char *migrate_difference(const char *name)
{
    return strcmp(name, "event_notification_command") != 0
               ? NULL
               : "only the Raft leader runs the command, and repmgr ran it on the promoted node. To act on the "
                 "host of the primary, set post_promote or on_role_change. To move a virtual IP address, set "
                 "virtual_address";
}

/* Copies the settings that repmgr.conf changes. */
static void migrate_put_common(const struct migration *migration, struct buf *text)
{
    struct settings defaults;
    char value[SETTING_TEXT_SIZE];
    char initial[SETTING_TEXT_SIZE];
    const struct setting *row;

    settings_init(&defaults);
    for (size_t i = 0; (row = settings_row(i)); i++) {
        settings_get(&migration->settings, row, value, sizeof value);
        settings_get(&defaults, row, initial, sizeof initial);
        if (!strcmp(value, initial) || !strcmp(row->name, "failover") || migrate_leaves_behind(row->name) ||
            (migration->self.role == REPMGR_ROLE_WITNESS && migrate_is_of_server(row->name)))
            continue;
        const char *lines = settings_lines(&migration->settings, row);
        if (lines)
            migrate_put_lines(text, row->name, lines);
        else
            settings_text_put_setting(text, row->name, value);
    }
}

static void migrate_put_join(const struct migration *migration, struct buf *text)
{
    char list[MEMBERS_MAX * (ADDRESS_SIZE + 8)] = "";
    char address[ADDRESS_SIZE + 8];

    for (uint32_t i = 0; i < migration->old.count; i++) {
        const struct repmgr_node *node = &migration->old.nodes[i];
        if (node->node_id == migration->settings.node_id || !node->active)
            continue;
        host_address_for_peers(node->host, migration->cli->options.peer_port, address, sizeof address);
        (void)text_append(list, sizeof list, list[0] ? "," : "");
        (void)text_append(list, sizeof list, address);
    }
    settings_text_put_setting(text, "join", list);
}

static bool migrate_is_automatic(const struct migration *migration)
{
    return migration->has_failover && migration->settings.failover == FAILOVER_AUTOMATIC;
}

static void migrate_warn_of_manual(const struct migration *migration)
{
    if (migration->self.role == REPMGR_ROLE_WITNESS || migrate_is_automatic(migration))
        return;
    say(SAY_WARNING, "this node gets failover = manual, %s: a failover promotes it only after 'rmctl standby promote'",
        migration->has_failover ? "as in repmgr.conf" : "which is repmgr's default");
    say(SAY_HINT, "to change that once it is registered, run \"rmctl member set %s failover automatic\"",
        shell_word(migration->settings.node_name).text);
}

static void migrate_put_text(const struct migration *migration, const char *host, struct buf *text)
{
    bool witness = migration->self.role == REPMGR_ROLE_WITNESS;
    char address[ADDRESS_SIZE + 8];

    buf_print(text, "%s%s%s", OLD_PATH_BEFORE, migration->source, OLD_PATH_AFTER);
    migrate_put_common(migration, text);
    if (witness)
        settings_text_put_setting(text, "node_kind", "witness");
    else
        settings_text_put_setting(text, "failover", migrate_is_automatic(migration) ? "automatic" : "manual");
    host_address_for_peers(host, migration->cli->options.peer_port, address, sizeof address);
    settings_text_put_setting(text, "peer_listen",
                              migration->cli->options.peer_port ? path_of("*%s", strrchr(address, ':')).text : "*");
    settings_text_put_setting(text, "peer_advertise", address);
    settings_text_put_setting(text, "secret_file", migration->secret);
    if (migration->self.role != REPMGR_ROLE_PRIMARY)
        migrate_put_join(migration, text);
    buf_put(text, migration->lost.bytes, migration->lost.length);
}

/* The text must be what raftmgrd accepts. */
static int migrate_check_text(const struct buf *text, const char *path, struct settings *ret, struct err *err)
{
    struct settings_reader *reader = calloc(1, sizeof *reader);

    if (!reader)
        return err_set(err, ERR_MEMORY, "out of memory");
    node_config_begin(path, reader, ret);
    int failed = ini_parse((const char *)text->bytes, text->length, path, settings_accept, reader, err);
    if (!failed)
        failed = settings_finish(reader, err);
    free(reader);
    return failed;
}

int migrate_write_config(struct migration *migration, struct err *err)
{
    struct conninfo_facts facts;
    AUTO(buf) text = { .max = CONFIG_BYTES_MAX };

    if (migration->self.role == REPMGR_ROLE_STANDBY) /* repmgr.conf need not have the delay that is in effect */
        migration->settings.recovery_min_apply_delay = migration->self.apply_delay_ms;
    int failed = conninfo_read(migration->settings.conninfo, &facts, err);
    if (failed)
        return failed;
    const char *host = facts.hostaddr[0] ? facts.hostaddr : facts.host;
    if (!host[0] || host[0] == '/')
        return err_set(err, ERR_CONFIG, "conninfo in '%s' does not specify the host of this node", migration->source);
    migrate_put_text(migration, host, &text);
    if (text.failed)
        return err_set(err, ERR_TOO_BIG, "the text of '%s' is too long", migration->target);
    failed = migrate_check_text(&text, migration->target, &migration->written, err);
    if (!failed && migration->cli->cluster[0])
        failed = neighbours_check(migration->cli->cluster, &migration->written, err);
    if (!failed && file_exists(migration->target))
        failed = err_set(err, ERR_REFUSED, "'%s' exists already", migration->target);
    bool would_make =
        migration->root && migration->cli->options.dry_run && host_cluster_is_named(migration->cli->cluster);
    if (!failed && !would_make && !writable_path(migration->target, false))
        failed = err_set(err, ERR_SYSTEM, "this user cannot write '%s': make its directory, owned by this user",
                         migration->target);
    if (!failed && !migration->cli->options.dry_run)
        failed = file_replace(migration->target, text.bytes, text.length, migration->mode, err);
    if (!failed)
        migrate_warn_of_manual(migration);
    return failed;
}

static int migrate_take_invitation(struct migration *migration, const char *path, struct err *err)
{
    struct invitation invitation = { .secret = "" };

    int failed = invitation_ask(&invitation, err);
    if (!failed)
        failed = invitation_redeem(&invitation, migration->settings.node_id, migration->settings.node_name, false, err);
    if (failed)
        (void)snprintf(migration->cli->hint, HINT_SIZE,
                       "begin with the primary. Then run \"rmctl member invite\" there, and give this command the line "
                       "that it prints");
    else
        failed = file_replace(path, invitation.secret, strlen(invitation.secret), 0600, err);
    secret_wipe((char *)&invitation, sizeof invitation);
    return failed;
}

int migrate_make_secret(struct migration *migration, struct err *err)
{
    if (invitation_leaves_secret(migration->secret, migration->cli->options.dry_run))
        return 0;
    if (migration->cli->options.dry_run && migration->self.role != REPMGR_ROLE_PRIMARY) {
        say(SAY_NOTICE, "would ask for an invitation, on the terminal or on standard input");
        say(SAY_HINT, "\"rmctl member invite\" on the primary prints it");
    }
    if (migration->cli->options.dry_run)
        return 0;
    if (migration->self.role == REPMGR_ROLE_PRIMARY)
        return secret_create(migration->secret, err);
    return migrate_take_invitation(migration, migration->secret, err);
}

/* The daemon overwrites the invitation when it is admitted. */
static bool migrate_read_invitation(const struct settings *settings, struct invitation *ret)
{
    static const char used[] = KEY_INVITATION_PREFIX "used-";

    return secret_read(settings->secret_file, ret->secret, NULL) == 0 && invitation_ends(ret->secret) &&
           strncmp(ret->secret, used, strlen(used)) != 0;
}

int migrate_renew_invitation(struct migration *migration, struct err *err)
{
    const struct settings *settings = &migration->cli->settings;
    struct invitation stored = { .secret = "" };
    struct err refusals[MEMBERS_MAX];
    const char *next = settings->join;
    uint32_t count = 0;

    bool doubtful = migrate_read_invitation(settings, &stored);
    while (doubtful && count < MEMBERS_MAX && settings_next_address(&next, stored.join, sizeof stored.join))
        doubtful = invitation_redeem(&stored, settings->node_id, settings->node_name, false, &refusals[count++]) < 0 &&
                   migrate_read_invitation(settings, &stored);
    secret_wipe((char *)&stored, sizeof stored);
    if (!doubtful || count == 0)
        return 0;
    for (uint32_t i = 0; i < count; i++)
        say(SAY_WARNING, "%s", refusals[i].text);
    return migrate_take_invitation(migration, settings->secret_file, err);
}
