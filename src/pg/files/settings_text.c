/* settings_text.c - rendering, reading back and including raftmgr's settings file. See settings_text.h. */
#include "pg/files/settings_text.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

#include "base/ini.h"
#include "base/state_file.h"
#include "base/text.h"
#include "core/wal/source.h"
#include "fence/protocol.h"
#include "pg/connections/conninfo.h"

#define NOTE "# raftmgr: "
#define AWAITED_NOTE "# raftmgr awaits: "
#define COPIES_NOTE "# raftmgr keeps copies of logical slots.\n"
#define RESTORE_NOTE "# The next line follows restore_command in raftmgr.conf or postgresql.conf.\n"
#define SETTING_NAME_MAX 64
#define RETRY_SETTING "wal_retrieve_retry_interval"
#define RETRY_NEVER "20d" /* close to PostgreSQL's limit */
#define RETRY_ARCHIVE "2s"
#define RESTORE_BY_RELOAD_MAJOR 14 /* from this version on restore_command changes without a restart */
#define NO_STATS_FILES_MAJOR 15    /* from this version on there is no stats_temp_directory */

/* How long a shutdown waits for subscribers: less than any deadline of a stop. */
#define SHUTDOWN_TIMEOUT "5s"

/* NULL value: depends on the state, see settings_text_write. */
static const struct {
    const char *name;
    const char *value;
} owned[] = {
    { "primary_conninfo", NULL },           { "primary_slot_name", NULL },           { "restore_command", NULL },
    { "synchronous_standby_names", NULL },  { "recovery_min_apply_delay", NULL },    { "raftmgr.written", NULL },
    { "synchronized_standby_slots", NULL }, { "wal_sender_shutdown_timeout", NULL },
#define CONF(name, value, why) { name, value },
#include "pg/files/settings_text.def"
#undef CONF
};

void settings_text_put_quoted(struct buf *text, const char *value)
{
    buf_add(text, "'");
    for (; *value; value++) {
        if (*value == '\'' || *value == '\\')
            buf_put(text, value, 1);
        buf_put(text, *value == '\n' ? " " : value, 1);
    }
    buf_add(text, "'");
}

void settings_text_put_setting(struct buf *text, const char *name, const char *value)
{
    buf_print(text, "%s = ", name);
    settings_text_put_quoted(text, value);
    buf_add(text, "\n");
}

/* Leaves the value of postgresql.conf in force where raftmgr.conf has none. */
static void settings_text_put_given(struct buf *text, const char *name, const char *value)
{
    if (value && value[0])
        settings_text_put_setting(text, name, value);
}

static void settings_text_put_restore(struct buf *text, const char *command)
{
    buf_add(text, RESTORE_NOTE);
    settings_text_put_setting(text, "restore_command", command);
}

void settings_text_sync_names(const struct pg_conf *conf, char *text, size_t size)
{
    size_t used = 0;

    assert(size >= SETTINGS_VALUE_MAX);
    text[0] = '\0';
    if (conf->sync_count == 0)
        return;
    used += (size_t)snprintf(text, size, "ANY %" PRIu32 " (", conf->sync_count);
    for (uint32_t i = 0; i < conf->sync_name_count && i < MEMBERS_MAX; i++) {
        if (i > 0)
            text[used++] = ',';
        text[used++] = '"';
        for (const char *at = conf->sync_names[i]; *at; at++) {
            if (*at == '"')
                text[used++] = '"';
            text[used++] = *at;
        }
        text[used++] = '"';
    }
    text[used++] = ')';
    text[used] = '\0';
}

static void settings_text_put_note(struct buf *text, const struct pg_conf *conf, uint64_t written)
{
    char line[256];

    (void)snprintf(line, sizeof line,
                   NOTE "upstream=%" PRId32 " version=%" PRIu64 " token=%" PRIu64 " agent_only=%d"
                        " written=%" PRIu64 " source=%" PRIx64 " cascaded=%d copy_slots=%d",
                   conf->upstream, conf->requirement_version, conf->token.no, conf->agent_only, written, conf->source,
                   conf->cascaded, conf->copy_slots);
    buf_add(text, line);
    (void)snprintf(line, sizeof line, " cloned_for=%" PRIu64 "\n", conf->cloned_for);
    buf_print(text, "%s%s", conf->cloned_for != 0 ? line : "\n", STATE_FILE_VERSION_LINE);
}

/*
 * The extension would use the WAL receiver's connection string, which has lost its quotes and its password. It has no
 * switch, but does nothing while its list of names is empty.
 */
static void settings_text_put_extension(struct buf *text, const struct pg_conf *conf,
                                        const struct settings_extra *extra, const char *awaited)
{
    settings_text_put_setting(text, SLOTS_EXTENSION ".standby_slot_names", awaited);
    settings_text_put_setting(text, SLOTS_EXTENSION ".standby_slots_min_confirmed", "-1");
    if (conf->upstream > 0 && !extra->has_extension_dsn)
        settings_text_put_setting(text, SLOTS_EXTENSION ".primary_dsn", extra->primary_conninfo);
    if (conf->keeps_copies && !conf->copy_slots)
        settings_text_put_setting(text, SLOTS_EXTENSION ".synchronize_slot_names", "");
}

/*
 * Writes the settings for logical failover slots (core/node/state/logical.h). A standby has no consumers of such slots.
 * It copies them from the primary only, because PostgreSQL refuses copies of copies. A delayed standby that copies none
 * keeps the operator's hot_standby_feedback.
 */
static void settings_text_put_logical(struct buf *text, const struct pg_conf *conf, const struct settings_extra *extra)
{
    char slots[MEMBERS_MAX * (NAME_SIZE + 1)] = "";
    const char *awaited = conf->awaited_slots[0] ? conf->awaited_slots : slots;
    bool direct = conf->upstream && !conf->cascaded;

    for (uint32_t i = 0; i < conf->sync_slot_count && i < MEMBERS_MAX && !conf->upstream; i++)
        text_add(slots, sizeof slots, ",", "%s", conf->sync_slots[i]);
    if (conf->awaited_slots[0])
        buf_print(text, AWAITED_NOTE "%s\n", awaited);
    if (conf->keeps_copies)
        buf_add(text, COPIES_NOTE);
    if (extra->major >= FAILOVER_SLOTS_MAJOR) {
        settings_text_put_setting(text, "synchronized_standby_slots", awaited);
        if (direct && (conf->copy_slots || conf->keeps_copies))
            settings_text_put_setting(text, "sync_replication_slots", conf->copy_slots ? "on" : "off");
    } else if (extra->has_extension) {
        settings_text_put_extension(text, conf, extra, awaited);
    } else {
        return;
    }
    if (direct && (conf->copy_slots || (conf->keeps_copies && conf->apply_delay_ms == 0)))
        settings_text_put_setting(text, "hot_standby_feedback", "on");
}

/* By this list the fence module knows the standbys from other programs with their names. */
static void settings_text_put_slots(struct buf *text, const struct pg_conf *conf)
{
    char list[SETTINGS_VALUE_MAX + MEMBERS_MAX * (NAME_SIZE + 1)] = "";

    for (uint32_t i = 0; i < conf->sync_slot_count && i < MEMBERS_MAX; i++) {
        (void)text_append(list, sizeof list, i > 0 ? ",\"" : "\"");
        for (const char *at = conf->sync_names[i]; *at; at++)
            (void)text_append(list, sizeof list, *at == '"' ? "\"\"" : (char[]){ *at, '\0' });
        (void)text_append(list, sizeof list, "\",");
        (void)text_append(list, sizeof list, conf->sync_slots[i]);
    }
    settings_text_put_setting(text, FENCE_SLOTS_SETTING, list);
}

/*
 * A server that streams from a source does not retry by itself, because its WAL has to be compared before each
 * connection. The reload that brings its next upstream wakes it. No command may remove files of the source's archive.
 */
static void settings_text_put_source(struct buf *text, const struct pg_conf *conf)
{
    if (conf->connects_once || conf->upstream == UPSTREAM_ARCHIVE)
        settings_text_put_setting(text, RETRY_SETTING, conf->connects_once ? RETRY_NEVER : RETRY_ARCHIVE);
    settings_text_put_setting(text, "archive_cleanup_command", "");
}

void settings_text_write(const struct pg_conf *conf, const struct settings_extra *extra, struct buf *text)
{
    char value[SETTINGS_VALUE_MAX];

    buf_add(text, "# Written by raftmgrd, which replaces this file whenever the cluster changes: do not edit.\n");
    settings_text_put_note(text, conf, extra->written);
    if (extra->latch) {
        buf_add(text,
                "# This file is gone after a boot; only raftmgrd writes it. Without it the server does not start.\n");
        buf_add(text, "include ");
        settings_text_put_quoted(text, extra->latch);
        buf_add(text, "\n");
    }
    buf_add(text, "include_if_exists '" LIMIT_FILE "'\n");
    settings_text_put_given(text, "include_if_exists", extra->tls);
    for (size_t i = 0; i < ARRAY_LEN(owned); i++) {
        if (owned[i].value)
            settings_text_put_setting(text, owned[i].name, owned[i].value);
    }
    settings_text_put_setting(text, "primary_conninfo", conf->upstream ? extra->primary_conninfo : "");
    settings_text_put_setting(text, "primary_slot_name", conf->upstream ? conf->slot : "");
    if (conf->upstream) /* subscriptions have this timeout too, but run on a primary only */
        settings_text_put_setting(text, "wal_receiver_timeout", CONNINFO_SILENCE);
    bool must_restart = extra->major > 0 && extra->major < RESTORE_BY_RELOAD_MAJOR;
    if ((!conf->upstream || conf->no_archive || extra->no_archive || must_restart) && !extra->keep_restore)
        settings_text_put_setting(text, "restore_command", "");
    else if (conf->upstream == UPSTREAM_ARCHIVE)
        settings_text_put_given(text, "restore_command", extra->restore_command);
    else
        settings_text_put_restore(text, extra->restore_command ? extra->restore_command : "");
    settings_text_put_given(text, "archive_cleanup_command", extra->archive_cleanup_command);
    if (conf->upstream < 0)
        settings_text_put_source(text, conf);
    /* Debian sets a directory below /run, which its own start script makes again after a boot. */
    if (extra->major > 0 && extra->major < NO_STATS_FILES_MAJOR)
        settings_text_put_setting(text, "stats_temp_directory", "pg_stat_tmp");
    settings_text_put_logical(text, conf, extra);
    if (extra->major >= SHUTDOWN_TIMEOUT_MAJOR)
        settings_text_put_setting(text, "wal_sender_shutdown_timeout", SHUTDOWN_TIMEOUT);
    if (extra->fence_module)
        settings_text_put_slots(text, conf);
    if (extra->fence_module || conf->agent_only)
        settings_text_put_setting(text, FENCE_AGENT_ONLY_SETTING, conf->agent_only ? "on" : "off");
    settings_text_put_given(text, "synchronous_commit", extra->synchronous_commit);
    settings_text_sync_names(conf, value, sizeof value);
    settings_text_put_setting(text, "synchronous_standby_names", value);
    (void)snprintf(value, sizeof value, "%" PRIu32 "ms", conf->apply_delay_ms);
    settings_text_put_setting(text, "recovery_min_apply_delay", value);
    settings_text_put_setting(text, "raftmgr.written", label_of("%" PRIu64, extra->written).text);
}

/* A line's setting name in lower case and where its value begins; false for blank lines and comments. */
static bool settings_text_parse_line(const char *line, size_t length, char *name, const char **ret_value)
{
    const char *end = line + length;
    size_t used = 0;

    while (line < end && isspace((unsigned char)*line))
        line++;
    for (; line < end && (isalnum((unsigned char)*line) || *line == '_' || *line == '.' || *line & 0x80); line++)
        if (used + 1 < SETTING_NAME_MAX) /* a longer name is none that raftmgr looks for */
            name[used++] = text_lower_letter(*line);
    name[used] = '\0';
    while (line < end && isspace((unsigned char)*line))
        line++;
    if (line < end && *line == '=')
        line++;
    while (line < end && isspace((unsigned char)*line))
        line++;
    *ret_value = line;
    return used > 0;
}

/* The length of the line at text, without its end. */
static size_t settings_text_line_length(const char *text)
{
    return strcspn(text, "\n");
}

static const char *settings_text_next_line(const char *text)
{
    text += settings_text_line_length(text);
    return *text ? text + 1 : text;
}

bool settings_text_renew_restore(const char *text, const char *command, struct buf *ret)
{
    const char *note = strstr(text, RESTORE_NOTE);

    if (!note)
        return false;
    buf_put(ret, text, (size_t)(note - text));
    settings_text_put_restore(ret, command);
    buf_add(ret, settings_text_next_line(note + strlen(RESTORE_NOTE)));
    return ret->length != strlen(text) || memcmp(ret->bytes, text, ret->length) != 0;
}

/* Reads a value as PostgreSQL does. False when there is no closing quote or no room. */
static bool settings_text_unquote(const char *at, const char *end, char *value, size_t size)
{
    size_t used = 0;

    if (at == end || *at != '\'') {
        used = strcspn(at, " \t\r\n#");
        return used > 0 && snprintf(value, size, "%.*s", (int)used, at) < (int)size;
    }
    for (at++; at < end && used < size;) {
        char letter = *at++;
        if (letter == '\'' && (at == end || *at++ != '\'')) {
            value[used] = '\0';
            return true;
        }
        if (letter == '\\' && at < end)
            letter = ini_unescape(&at, end);
        value[used++] = letter;
    }
    return false;
}

int settings_text_each(const char *text, settings_text_fn *visit, void *ctx, struct err *err)
{
    size_t size = strlen(text) + 1;
    char *value = malloc(size);
    int failed = 0;

    if (!value)
        return err_set(err, ERR_MEMORY, "out of memory");
    for (const char *at = text; *at && !failed; at = settings_text_next_line(at)) {
        char name[SETTING_NAME_MAX];
        const char *begin;
        size_t length = settings_text_line_length(at);
        if (settings_text_parse_line(at, length, name, &begin) &&
            settings_text_unquote(begin, at + length, value, size))
            failed = visit(ctx, name, value, err);
    }
    free(value);
    return failed;
}

bool settings_text_is_include(const char *name)
{
    return strcmp(name, "include") == 0 || strcmp(name, "include_if_exists") == 0 || strcmp(name, "include_dir") == 0;
}

void settings_text_find(const char *text, const char *setting, char *value, size_t size)
{
    value[0] = '\0';
    for (const char *at = text; *at; at = settings_text_next_line(at)) {
        char name[SETTING_NAME_MAX];
        const char *begin;
        size_t length = settings_text_line_length(at);
        if (settings_text_parse_line(at, length, name, &begin) && strcmp(name, setting) == 0 &&
            !settings_text_unquote(begin, at + length, value, size))
            value[0] = '\0';
    }
}

/* Reads ANY k ("a","b") as settings_text_sync_names wrote it. */
static bool settings_text_parse_sync_names(const char *value, struct pg_conf *conf)
{
    char *at;

    conf->sync_count = 0;
    conf->sync_name_count = 0;
    if (!value[0])
        return true;
    if (strncmp(value, "ANY ", 4) != 0)
        return false;
    conf->sync_count = (uint32_t)strtoul(value + 4, &at, 10);
    if (strncmp(at, " (", 2) != 0)
        return false;
    for (at += 1; (*at == '(' || *at == ',') && at[1] == '"';) {
        size_t used = 0;
        if (conf->sync_name_count == MEMBERS_MAX)
            return false;
        char *name = conf->sync_names[conf->sync_name_count];
        for (at += 2; *at && (*at != '"' || at[1] == '"'); at++) {
            if (*at == '"')
                at++;
            if (used + 1 >= NAME_SIZE)
                return false;
            name[used++] = *at;
        }
        name[used] = '\0';
        conf->sync_name_count++;
        if (*at++ != '"')
            return false;
    }
    return strcmp(at, ")") == 0;
}

static bool settings_text_parse_note(const char *line, struct pg_conf *conf, uint64_t *written)
{
    int agent_only = 0;
    int cascaded = 0;
    int copy_slots = 0;
    bool good = sscanf(line,
                       NOTE "upstream=%" SCNd32 " version=%" SCNu64 " token=%" SCNu64 " agent_only=%d written=%" SCNu64
                            " source=%" SCNx64 " cascaded=%d copy_slots=%d cloned_for=%" SCNu64,
                       &conf->upstream, &conf->requirement_version, &conf->token.no, &agent_only, written,
                       &conf->source, &cascaded, &copy_slots, &conf->cloned_for) >= 5;

    conf->agent_only = agent_only != 0;
    conf->cascaded = cascaded != 0;
    conf->copy_slots = copy_slots != 0;
    return good;
}

bool settings_text_read(const char *text, struct pg_conf *ret_conf, uint64_t *ret_written)
{
    struct pg_conf conf = { 0 };
    uint64_t written = 0;
    bool noted = false;
    bool synced = false;
    bool ended = false; /* the last line that settings_text_write writes: the file is whole */

    for (const char *at = text; *at; at = settings_text_next_line(at)) {
        char name[SETTING_NAME_MAX];
        char value[SETTINGS_VALUE_MAX];
        const char *begin;
        const char *end = at + settings_text_line_length(at);
        if (strncmp(at, NOTE, strlen(NOTE)) == 0)
            noted = settings_text_parse_note(at, &conf, &written);
        if (strncmp(at, AWAITED_NOTE, strlen(AWAITED_NOTE)) == 0)
            (void)text_print(conf.awaited_slots, sizeof conf.awaited_slots, "%.*s",
                             (int)settings_text_line_length(at + strlen(AWAITED_NOTE)), at + strlen(AWAITED_NOTE));
        conf.keeps_copies = conf.keeps_copies || strncmp(at, COPIES_NOTE, strlen(COPIES_NOTE)) == 0;
        if (!settings_text_parse_line(at, settings_text_line_length(at), name, &begin))
            continue;
        if (strcmp(name, "synchronous_standby_names") == 0)
            synced =
                settings_text_unquote(begin, end, value, sizeof value) && settings_text_parse_sync_names(value, &conf);
        else if (strcmp(name, "primary_slot_name") == 0 && settings_text_unquote(begin, end, value, sizeof value))
            (void)text_copy(conf.slot, sizeof conf.slot, value);
        else if (strcmp(name, "recovery_min_apply_delay") == 0 &&
                 settings_text_unquote(begin, end, value, sizeof value))
            conf.apply_delay_ms = (uint32_t)strtoul(value, NULL, 10);
        else if (strcmp(name, RETRY_SETTING) == 0 && settings_text_unquote(begin, end, value, sizeof value))
            conf.connects_once = strcmp(value, RETRY_NEVER) == 0;
        else if (strcmp(name, "raftmgr.written") == 0)
            ended = true;
    }
    if (!noted || !synced || !ended)
        return false;
    *ret_conf = conf;
    *ret_written = written;
    return true;
}

bool settings_text_owns(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(owned); i++) {
        if (strcasecmp(owned[i].name, name) == 0)
            return true;
    }
    return false;
}

bool settings_text_owns_any(const void *ctx, const char *name)
{
    (void)ctx;
    return settings_text_owns(name);
}

unsigned settings_text_remove(const char *text, bool (*matches)(const void *ctx, const char *name), const void *ctx,
                              struct buf *ret)
{
    unsigned left_out = 0;

    for (const char *at = text; *at; at = settings_text_next_line(at)) {
        char name[SETTING_NAME_MAX];
        const char *value;
        size_t length = settings_text_line_length(at);
        if (settings_text_parse_line(at, length, name, &value) && matches(ctx, name)) {
            left_out++;
            continue;
        }
        buf_put(ret, at, length);
        buf_add(ret, "\n");
    }
    return left_out;
}

/* True for a line that includes a file with the name of one of raftmgr's, in any directory. */
static bool settings_text_includes_ours(const char *line, size_t length)
{
    char name[SETTING_NAME_MAX];
    char path[PATH_SIZE];
    const char *value;

    if (!settings_text_parse_line(line, length, name, &value) || !settings_text_is_include(name) ||
        !settings_text_unquote(value, line + length, path, sizeof path))
        return false;
    const char *slash = strrchr(path, '/');
    return strcmp(slash ? slash + 1 : path, SETTINGS_FILE) == 0 || strcmp(slash ? slash + 1 : path, SHARED_FILE) == 0;
}

static void settings_text_put_include(struct buf *text, const char *how, const char *directory, const char *file)
{
    char path[PATH_SIZE * 2];

    (void)snprintf(path, sizeof path, "%s%s", directory, file);
    buf_add(text, how);
    settings_text_put_quoted(text, path);
    buf_add(text, "\n");
}

bool settings_text_include(const char *text, const char *directory, bool shared, struct buf *ret)
{
    bool last = true; /* no setting follows the includes that were found */
    AUTO(buf) found = { .max = SETTINGS_BYTES_MAX };
    AUTO(buf) wanted = { .max = SETTINGS_BYTES_MAX };

    if (shared) /* a copy of postgresql.conf on another host may come before the file */
        settings_text_put_include(&wanted, "include_if_exists ", directory, SHARED_FILE);
    settings_text_put_include(&wanted, "include ", directory, SETTINGS_FILE);
    for (const char *at = text; *at; at = settings_text_next_line(at)) {
        char name[SETTING_NAME_MAX];
        const char *value;
        size_t length = settings_text_line_length(at);
        bool ours = settings_text_includes_ours(at, length);
        if (!ours && found.length > 0 && settings_text_parse_line(at, length, name, &value))
            last = false;
        buf_put(ours ? &found : ret, at, length);
        buf_add(ours ? &found : ret, "\n");
    }
    buf_put(ret, wanted.bytes, wanted.length);
    return !last || found.length != wanted.length || memcmp(found.bytes, wanted.bytes, wanted.length) != 0;
}
