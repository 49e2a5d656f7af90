/* config.c - see config.h. */
#include "proxy/config.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/crc.h"
#include "base/ini.h"
#include "core/proxy/defaults.h"
#include "core/proxy/invitation.h"
#include "core/settings/settings.h"
#include "net/address.h"

#define WAIT_LIMIT_MS 30000
#define WAIT_LIMIT_MIN_MS 100
#define WAIT_LIMIT_MAX_MS 3600000
#define SEPARATORS " ,\t"

/* A word without a port gets `port`. With 0 it needs one, or may be a path instead. */
static int config_read_addresses(const char *value, int port, uint32_t max, struct config_addresses *ret,
                                 struct err *err)
{
    struct address parsed;

    ret->count = 0;
    for (const char *at = value + strspn(value, SEPARATORS); *at; at += strspn(at, SEPARATORS)) {
        const size_t length = strcspn(at, SEPARATORS);
        if (ret->count == max || length >= ADDRESS_HOST_MAX)
            return err_set(err, ERR_CONFIG, "an address is too long, or there are more than %" PRIu32, max);
        char *word = ret->at[ret->count++];
        (void)snprintf(word, ADDRESS_SIZE, "%.*s", (int)length, at);
        at += length;
        if (port != 0 && (!strchr(word, ':') || word[length - 1] == ']'))
            (void)snprintf(word + length, ADDRESS_SIZE - length, ":%d", port);
        const int failed = port == 0 && word[0] == '/' ? 0 : address_parse(&parsed, word, err);
        if (failed)
            return failed;
    }
    return 0;
}

static int config_read_path(const char *value, char ret_path[PATH_SIZE], struct err *err)
{
    if ((value[0] && value[0] != '/') || strpbrk(value, "\n\r") || !text_copy(ret_path, PATH_SIZE, value))
        return err_set(err, ERR_CONFIG, "it must be an absolute path in one line, of less than %d bytes", PATH_SIZE);
    return 0;
}

static int config_read_count(const char *value, uint32_t *ret_count, struct err *err)
{
    char *end = NULL;
    const long count = strtol(value, &end, 10);

    if (end == value || *end || count < 0 || count > INT32_MAX)
        return err_set(err, ERR_CONFIG, "it must be a number, or 0 for no limit");
    *ret_count = (uint32_t)count;
    return 0;
}

static int config_set(struct proxy_config *config, const char *name, const char *value, struct err *err)
{
    if (strcmp(name, "cluster") == 0) {
        config->invitation_sum = crc_of((const uint8_t *)value, strlen(value));
        return proxy_invitation_read(value, &config->invited, err);
    }
    if (strcmp(name, "nodes") == 0)
        return config_read_addresses(value, PEER_PORT_DEFAULT, MEMBERS_MAX, &config->nodes, err);
    if (strcmp(name, "write_listen") == 0)
        return config_read_addresses(value, 0, CONFIG_LISTENS_MAX, &config->write_listen, err);
    if (strcmp(name, "read_listen") == 0)
        return config_read_addresses(value, 0, CONFIG_LISTENS_MAX, &config->read_listen, err);
    if (strcmp(name, "pgbouncer_listen") == 0)
        return config_read_addresses(value, PROXY_PGBOUNCER_PORT, 1, &config->pgbouncer_listen, err);
    if (strcmp(name, "state_directory") == 0)
        return config_read_path(value, config->state_directory, err);
    if (strcmp(name, "pgbouncer_users") == 0)
        return config_read_path(value, config->pgbouncer_users, err);
    if (strcmp(name, "pgbouncer_include") == 0)
        return config_read_path(value, config->pgbouncer_include, err);
    if (strcmp(name, "name") == 0)
        return proxy_name_is_valid(value) && text_copy(config->name, sizeof config->name, value)
                   ? 0
                   : err_set(err, ERR_CONFIG, "it must have 1 to 63 letters, digits, '_', '.' or '-'");
    if (strcmp(name, "max_sessions") == 0)
        return config_read_count(value, &config->max_sessions, err);
    if (strcmp(name, "wait_limit") != 0)
        return err_set(err, ERR_CONFIG, "there is no such setting: see raftmgr-proxy(8)");
    if (!settings_read_duration(value, &config->wait_limit_ms) || config->wait_limit_ms < WAIT_LIMIT_MIN_MS ||
        config->wait_limit_ms > WAIT_LIMIT_MAX_MS)
        return err_set(err, ERR_CONFIG, "it must be a time from 100ms to 1h, such as 30s");
    return 0;
}

static int config_accept(void *context, const struct ini_entry *entry, struct err *err)
{
    if (config_set(context, entry->name, entry->value, err) < 0)
        return err_wrap(err, "%s:%" PRIu32 ": %s", entry->file, entry->line, entry->name);
    return 0;
}

static void config_put_defaults(struct proxy_config *config)
{
    const char *state = getenv("STATE_DIRECTORY"); /* of systemd */
    char host[TEXT_SIZE] = "";

    *config = (struct proxy_config){ .write_listen.count = 1, .read_listen.count = 1, .wait_limit_ms = WAIT_LIMIT_MS };
    (void)snprintf(config->write_listen.at[0], ADDRESS_SIZE, PROXY_HOST ":%d", PROXY_WRITE_PORT);
    (void)snprintf(config->read_listen.at[0], ADDRESS_SIZE, PROXY_HOST ":%d", PROXY_READ_PORT);
    (void)text_copy(config->state_directory, sizeof config->state_directory, state ? state : "");
    (void)gethostname(host, sizeof host - 1);
    (void)text_copy(config->name, sizeof config->name, proxy_name_is_valid(host) ? host : "proxy");
}

int config_load(const char *path, struct proxy_config *ret_config, struct err *err)
{
    config_put_defaults(ret_config);
    const int failed = ini_load(path, config_accept, ret_config, err);
    if (failed)
        return failed;
    if (ret_config->invited.cluster_id == 0 && ret_config->nodes.count == 0)
        return err_set(err, ERR_CONFIG, "%s: set cluster to the output of \"rmctl proxy invite\"", path);
    if (!ret_config->state_directory[0])
        return err_set(err, ERR_CONFIG, "%s: state_directory is not set", path);
    if (ret_config->write_listen.count + ret_config->read_listen.count == 0)
        return err_set(err, ERR_CONFIG, "%s: both write_listen and read_listen are empty", path);
    if (ret_config->pgbouncer_listen.count > 0 && !ret_config->pgbouncer_users[0])
        return err_set(err, ERR_CONFIG, "%s: pgbouncer_listen needs pgbouncer_users", path);
    return 0;
}
