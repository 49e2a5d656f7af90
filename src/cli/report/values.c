/* values.c - see values.h. */
#include "cli/report/values.h"

#include <ctype.h>

#include "base/json_text.h"
#include "pg/connections/conninfo.h"

#define VALUE_BYTES_MAX (64u << 10)
#define NAME_CHARACTERS "_-.:/,"

/* The keys of a connection string that stay. A database name may itself be a URI, which has an "@" before a password's
 * host, and so is not plain. */
static const char *const values_conninfo_keys[] = { "host",    "hostaddr",         "port",           "user", "dbname",
                                                    "sslmode", "application_name", "connect_timeout" };

/* The parameters of PostgreSQL whose values stay although they are neither numbers nor booleans. */
static const char values_harmless_parameters[] =
    " archive_mode cluster_name data_directory default_transaction_isolation dynamic_shared_memory_type hba_file"
    " hosts_file huge_pages ident_file lc_messages listen_addresses log_destination log_directory log_min_messages"
    " log_statement"
    " log_timezone password_encryption primary_slot_name recovery_target_action recovery_target_timeline"
    " shared_preload_libraries synchronized_standby_slots synchronous_commit synchronous_standby_names timezone"
    " unix_socket_directories wal_compression wal_level wal_sync_method ";

static bool values_is_listed(const char *list, const char *name)
{
    for (const char *at = list; name[0] && (at = strcasestr(at, name)) != NULL; at++)
        if (at > list && at[-1] == ' ' && at[strlen(name)] == ' ')
            return true;
    return false;
}

/* False: the connection string lacks this key, or its value is not a plain name. */
static bool values_read_conninfo(const char *conninfo, const char *key, char ret_value[CONNINFO_SIZE])
{
    conninfo_value(conninfo, key, ret_value, CONNINFO_SIZE);
    return redact_is_plain(ret_value, strlen(ret_value), strncmp(key, "host", 4) == 0 ? NAME_CHARACTERS : "_-.,");
}

static void values_put_conninfo(const char *conninfo, struct buf *ret)
{
    char value[CONNINFO_SIZE];
    const char *between = "";

    for (size_t i = 0; i < ARRAY_LEN(values_conninfo_keys); i++) {
        if (!values_read_conninfo(conninfo, values_conninfo_keys[i], value))
            continue;
        buf_print(ret, "%s%s=%s", between, values_conninfo_keys[i], value);
        between = " ";
    }
    if (conninfo[0] && !between[0])
        buf_add(ret, REDACTED);
}

static void values_allow_conninfo(struct redactor *redactor, const char *conninfo)
{
    char value[CONNINFO_SIZE];

    for (size_t i = 0; i < ARRAY_LEN(values_conninfo_keys); i++)
        if (values_read_conninfo(conninfo, values_conninfo_keys[i], value))
            redactor_allow(redactor, value);
}

/* Free texts are commands, options and connection strings. */
static bool values_is_free_text(const struct setting *row)
{
    return row->type == TYPE_TEXT || row->type == TYPE_LINES;
}

void values_allow_settings(struct redactor *redactor, const struct settings *settings)
{
    char value[SETTING_TEXT_SIZE];
    const struct setting *row;

    for (size_t i = 0; (row = settings_row(i)) != NULL; i++) {
        settings_get(settings, row, value, sizeof value);
        if (row->type >= TYPE_NAME && !values_is_free_text(row))
            redactor_allow(redactor, value);
    }
    values_allow_conninfo(redactor, settings->conninfo);
}

void values_allow_members(struct redactor *redactor, const json_t *status)
{
    static const char *const keys[] = { "node_name", "location", "address", "slot", "daemon_version" };
    const json_t *members = json_object_get(status, "members");

    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        for (size_t key = 0; key < ARRAY_LEN(keys); key++)
            redactor_allow(redactor, json_text(json_object_get(member, keys[key])));
        values_allow_conninfo(redactor, json_text(json_object_get(member, "conninfo")));
    }
}

void values_put_setting(const struct redactor *redactor, const char *name, const char *value, struct buf *ret)
{
    const struct setting *row = settings_find(name);

    buf_print(ret, "%s = '", name);
    if (strcmp(name, "conninfo") == 0 || strcmp(name, "pgbouncer") == 0 || strcmp(name, "source") == 0)
        values_put_conninfo(value, ret);
    else if (!row || strcmp(name, "virtual_address") == 0)
        redact_text(redactor, value, ret);
    else if (values_is_free_text(row) || strchr(value, '@'))
        buf_add(ret, value[0] ? REDACTED : "");
    else
        buf_add(ret, value);
    buf_add(ret, "'\n");
}

static bool values_is_quantity(const char *value)
{
    size_t number = strspn(value, "-0123456789.");

    return values_is_listed(" on off true false yes no ", value) ||
           (number > 0 && (!value[number] || values_is_listed(" us ms s min h d B kB MB GB TB ",
                                                              value + number + (value[number] == ' '))));
}

void values_put_parameter(const struct redactor *redactor, const char *name, const char *value, struct buf *ret)
{
    /* An extension's parameter has a dot, and even a number may be a secret there. */
    bool may_be_secret = strchr(name, '.') || strcasestr(name, "pass") || strcasestr(name, "secret") ||
                         strcasestr(name, "key") || strcasestr(name, "command");

    if (redact_is_plain(name, strlen(name), "_."))
        buf_add(ret, name);
    else
        redact_text(redactor, name, ret);
    buf_add(ret, " = '");
    if (strcasecmp(name, "primary_conninfo") == 0)
        values_put_conninfo(value, ret);
    else if (values_is_listed(values_harmless_parameters, name) || (!may_be_secret && values_is_quantity(value)))
        buf_add(ret, value);
    else
        buf_add(ret, value[0] ? REDACTED : "");
    buf_add(ret, "'\n");
}

/* NOLINTNEXTLINE(misc-no-recursion): the parser of JSON limits the depth */
static void values_redact_member(const struct redactor *redactor, const char *key, json_t *value)
{
    AUTO(buf) text = { .max = VALUE_BYTES_MAX };

    for (size_t i = 0; i < json_array_size(value); i++)
        values_redact_member(redactor, key, json_array_get(value, i));
    for (void *at = json_object_iter(value); at; at = json_object_iter_next(value, at))
        values_redact_member(redactor, json_object_iter_key(at), json_object_iter_value(at));
    if (!json_is_string(value))
        return;
    if (strstr(key, "conninfo"))
        values_put_conninfo(json_string_value(value), &text);
    else
        redact_text(redactor, json_string_value(value), &text);
    buf_put_u8(&text, 0);
    if (text.failed || json_string_set(value, (const char *)text.bytes) < 0)
        (void)json_string_set(value, REDACTED);
}

void values_redact_json(const struct redactor *redactor, json_t *value)
{
    values_redact_member(redactor, "", value);
}
