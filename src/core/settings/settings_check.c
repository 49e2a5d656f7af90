/*
 * settings_check.c - checks settings against each other, and handles the cluster's settings by name.
 *
 * Every refusal says what is wrong and what to change. Bounds of single values are in settings.def.
 */
#include "base/ip.h"
#include "base/text.h"
#include "base/text_list.h"
#include "base/words.h"
#include "core/settings/settings.h"
#include "core/settings/shell_quotes.h"

#define LEASE_MARGIN_MS 1000 /* time for a stall of the Raft disk, beyond two elections and guard_kill_time */
#define HEARTBEATS_MIN 5     /* in an election timeout: a few may be lost */

static bool settings_is_wildcard(const char *address)
{
    return !strncmp(address, "0.0.0.0:", 8) || !strncmp(address, "[::]:", 5) || !strncmp(address, "*:", 2);
}

/* The log that Debian rotates, if its postgresql-common has made this directory: /etc/postgresql/15/main. */
static void settings_derive_server_log(struct settings *settings)
{
    static const char clusters[] = "/etc/postgresql/";
    const char *version = settings->config_directory + strlen(clusters);

    if (strncmp(settings->config_directory, clusters, strlen(clusters)) != 0)
        return;
    const char *name = strchr(version, '/');
    size_t length = name ? strcspn(name + 1, "/") : 0;
    if (length > 0 && name[1 + length + strspn(name + 1 + length, "/")] == '\0')
        (void)text_print(settings->server_log_file, sizeof settings->server_log_file,
                         "/var/log/postgresql/postgresql-%.*s-%.*s.log", (int)(name - version), version, (int)length,
                         name + 1);
}

void settings_derive(struct settings *settings)
{
    size_t room = sizeof settings->control_socket;

    if (!settings->peer_advertise[0] && !settings_is_wildcard(settings->peer_listen))
        (void)text_copy(settings->peer_advertise, sizeof settings->peer_advertise, settings->peer_listen);
    if (!settings->control_socket[0])
        (void)snprintf(settings->control_socket, room, "%.900s/control.sock", settings->runtime_directory);
    if (!settings->server_log_file[0])
        settings_derive_server_log(settings);
}

void settings_status_socket(const struct settings *settings, char *ret_path)
{
    (void)text_print(ret_path, PATH_SIZE, "%s.status", settings->control_socket);
}

/* The path is this directory, or is inside it. */
static bool settings_path_is_in(const char *path, const char *directory)
{
    size_t length = strlen(directory);

    while (length > 1 && directory[length - 1] == '/')
        length--;
    return !strncmp(path, directory, length) && (path[length] == '\0' || path[length] == '/' || length == 1);
}

/* In synchronous_standby_names, "*" means all standbys even in quotes. Quoting rules differ from place to place. */
bool name_is_plain(const char *name)
{
    for (; *name; name++)
        if (*name <= ' ' || *name > '~' || strchr("\"'\\,*()", *name))
            return false;
    return true;
}

/* password= in any spelling (sslpassword too), or user:password@ of a URI. */
bool settings_has_password(const char *conninfo)
{
    const char *user = strstr(conninfo, "://");
    const char *colon = user ? strchr(user + 3, ':') : NULL;
    const char *at = user ? user + 3 + strcspn(user + 3, "@/?") : NULL;

    for (const char *word = conninfo; (word = strstr(word, "password"));) {
        word += strlen("password");
        if (word[strspn(word, " \t")] == '=')
            return true;
    }
    return colon && *at == '@' && colon < at;
}

/* The value that begins here, in quotes or not, contains a comma. */
static bool settings_is_list(const char *value, const char *ends)
{
    bool quoted = *value == '\'';
    size_t length = quoted ? strcspn(value + 1, "'") + 1 : strcspn(value, ends);

    return memchr(value, ',', length) != NULL;
}

/* host=a,b or hostaddr=a,b, or a URI with several hosts. Finds only the usual spellings; the adapter asks libpq. */
static bool has_several_hosts(const char *conninfo)
{
    const char *uri = strstr(conninfo, "://");

    if (uri) {
        const char *at = uri + 3 + strcspn(uri + 3, "@/?");
        if (settings_is_list(*at == '@' ? at + 1 : uri + 3, "/?"))
            return true;
    }
    for (const char *at = conninfo; (at = strstr(at, "host")); at += 4) {
        const char *value = at + 4 + (strncmp(at + 4, "addr", 4) == 0 ? 4 : 0);
        if (at > conninfo && !strchr(" \t?&", at[-1]))
            continue;
        value += strspn(value, " \t");
        if (*value == '=' && settings_is_list(value + 1 + strspn(value + 1, " \t"), " \t&"))
            return true;
    }
    return false;
}

static int check_identity(const struct settings *settings, struct err *err)
{
    if (settings->node_id < 1)
        return err_set(err, ERR_CONFIG, "node_id is not set: give each node a number of its own, from 1");
    if (!settings->node_name[0])
        return err_set(err, ERR_CONFIG, "node_name is not set: give each node a name of its own");
    if (settings->patroni_scope[0] && !name_is_plain(settings->patroni_scope))
        return err_set(err, ERR_CONFIG, "patroni_scope " NAME_RULE);
    if (!name_is_plain(settings->node_name))
        return err_set(err, ERR_CONFIG, "node_name '%s' " NAME_RULE, settings->node_name);
    if (!text_is_line(settings->location) || !text_is_line(settings->conninfo) ||
        !text_is_line(settings->replication_user))
        return err_set(err, ERR_CONFIG, "location, conninfo and replication_user must not contain a line break");
    if (settings->watchdog)
        return err_set(err, ERR_CONFIG, "watchdog must be off: this version does not support a watchdog");
    return 0;
}

static int check_witness(const struct settings *settings, struct err *err)
{
    const char *name = settings->conninfo[0]           ? "conninfo"
                       : settings->data_directory[0]   ? "data_directory"
                       : settings->config_directory[0] ? "config_directory"
                                                       : NULL;

    if (name)
        return err_set(err, ERR_CONFIG, "a witness has no PostgreSQL: remove %s, or set node_kind to data", name);
    return 0;
}

static int check_data(const struct settings *settings, struct err *err)
{
    if (!settings->conninfo[0])
        return err_set(err, ERR_CONFIG, "conninfo is not set: the other nodes need it to connect to this PostgreSQL");
    if (!settings->data_directory[0])
        return err_set(err, ERR_CONFIG, "data_directory is not set");
    if (has_several_hosts(settings->conninfo))
        return err_set(err, ERR_CONFIG, "conninfo names several hosts: it must name this node's PostgreSQL alone");
    if (settings_has_password(settings->conninfo))
        return err_set(err, ERR_CONFIG,
                       "conninfo contains a password, which every node and repmgr.nodes would show: "
                       "put it into a password file (passfile)");
    if (settings_path_is_in(settings->state_directory, settings->data_directory) ||
        settings_path_is_in(settings->data_directory, settings->state_directory))
        return err_set(err, ERR_CONFIG,
                       "state_directory '%s' and data_directory '%s' must not contain each other, because a clone "
                       "replaces the data directory",
                       settings->state_directory, settings->data_directory);
    if (settings_path_is_in(settings->runtime_directory, settings->data_directory))
        return err_set(err, ERR_CONFIG, "runtime_directory '%s' must not be inside data_directory '%s'",
                       settings->runtime_directory, settings->data_directory);
    return 0;
}

static int check_traffic(const struct settings *settings, struct err *err)
{
    int certificates = !!settings->tls_cert_file[0] + !!settings->tls_key_file[0] + !!settings->tls_ca_file[0];

    if (!settings->peer_advertise[0])
        return err_set(err, ERR_CONFIG,
                       "peer_advertise is not set, and peer_listen '%s' is not a single address: set peer_advertise to "
                       "the host:port by which the other nodes reach this one",
                       settings->peer_listen);
    if (settings_is_wildcard(settings->peer_advertise))
        return err_set(err, ERR_CONFIG, "peer_advertise '%s' is not an address that another node can reach",
                       settings->peer_advertise);
    if (settings->http_listen[0] &&
        strcmp(strrchr(settings->http_listen, ':'), strrchr(settings->peer_listen, ':')) == 0)
        return err_set(err, ERR_CONFIG,
                       "http_listen '%s' has the port of peer_listen: name another port, for example 8008",
                       settings->http_listen);
    if (settings->secret_file[0] && certificates)
        return err_set(err, ERR_CONFIG,
                       "secret_file and certificates are both set: remove either secret_file, or tls_cert_file, "
                       "tls_key_file and tls_ca_file");
    if (!settings->secret_file[0] && !certificates)
        return err_set(
            err, ERR_CONFIG,
            "neither secret_file nor certificates are set: make a file with \"rmctl secret create FILE\", and "
            "set secret_file. To join a cluster, register with --join and an invitation then");
    if (settings->tls_crl_file[0] && !certificates)
        return err_set(err, ERR_CONFIG,
                       "tls_crl_file revokes certificates, and this node has a secret: remove the setting");
    if (certificates && certificates < 3)
        return err_set(err, ERR_CONFIG,
                       "certificates need all three settings: tls_cert_file, tls_key_file and tls_ca_file");
    return 0;
}

static int check_virtual_address(const struct settings *settings, struct err *err)
{
    struct ip_list list;

    if (settings->virtual_address[0] && settings->node_kind == NODE_WITNESS)
        return err_set(err, ERR_CONFIG, "a witness never has the primary's address: remove virtual_address");
    return ip_list_read(settings->virtual_address, &list, err) < 0 ? err_wrap(err, "virtual_address") : 0;
}

static int check_limits(const struct settings *settings, struct err *err)
{
    if (settings->archive_ready_critical <= settings->archive_ready_warning)
        return err_set(err, ERR_CONFIG, "archive_ready_critical must be greater than archive_ready_warning");
    if (settings->replication_lag_critical <= settings->replication_lag_warning)
        return err_set(err, ERR_CONFIG, "replication_lag_critical must be greater than replication_lag_warning");
    return 0;
}

static int check_clone(const struct settings *settings, struct err *err)
{
    struct words words = { .count = 0 };
    struct err why;

    if (settings->waldir[0] && settings_path_is_in(settings->waldir, settings->data_directory))
        return err_set(err, ERR_CONFIG, "waldir '%s' must be outside of data_directory", settings->waldir);
    if (!settings->barman_host[0] != !settings->barman_server[0])
        return err_set(err, ERR_CONFIG, "barman_host and barman_server must be set together");
    if (settings->barman_host[0] && settings->clone_command[0])
        return err_set(err, ERR_CONFIG, "clone_command and barman_host are both set: remove one of them");
    if (words_split(&(struct words){ .count = 0 }, settings->restore_backup_command, &why) < 0)
        return err_set(err, ERR_CONFIG, "restore_backup_command: %s", why.text);
    if (words_split(&words, settings->clone_command, &why) < 0)
        return err_set(err, ERR_CONFIG, "clone_command: %s", why.text);
    if (words_split(&words, settings->pg_basebackup_options, &why) < 0)
        return err_set(err, ERR_CONFIG, "pg_basebackup_options: %s", why.text);
    if (settings->barman_host[0] && words_split(&words, settings->ssh_options, &why) < 0)
        return err_set(err, ERR_CONFIG, "ssh_options: %s", why.text);
    return 0;
}

int settings_check(const struct settings *settings, struct err *err)
{
    int failed = check_identity(settings, err);

    if (!failed)
        failed = check_clone(settings, err);
    if (!failed)
        failed = settings->node_kind == NODE_WITNESS ? check_witness(settings, err) : check_data(settings, err);
    if (!failed)
        failed = check_traffic(settings, err);
    if (!failed)
        failed = check_limits(settings, err);
    if (!failed)
        failed = check_virtual_address(settings, err);
    if (!failed)
        failed = shell_template_check(settings->event_notification_command, err);
    if (!failed && strlen(settings->control_socket) > (size_t)settings_find("control_socket")->max)
        failed = err_set(err, ERR_CONFIG,
                         "the path of a socket can have at most %" PRId64
                         " characters, and '%s' is longer: set control_socket",
                         settings_find("control_socket")->max, settings->control_socket);
    if (!failed && settings_path_is_in(settings->runtime_directory, settings->state_directory))
        failed = err_set(err, ERR_CONFIG,
                         "runtime_directory '%s' must not be inside state_directory '%s', because its files must not "
                         "survive a reboot",
                         settings->runtime_directory, settings->state_directory);
    return failed;
}

int settings_policy_check(const struct policy *policy, struct err *err)
{
    struct settings whole = { .policy = *policy };
    const struct setting *row;

    for (size_t i = 0; (row = settings_row(i)); i++) {
        int failed = row->scope == SCOPE_CLUSTER ? settings_within(&whole, row, err) : 0;
        if (failed)
            return failed;
    }
    if (policy->raft_heartbeat_ms * HEARTBEATS_MIN > policy->raft_election_timeout_ms)
        return err_set(err, ERR_CONFIG,
                       "raft_election_timeout (%u ms) must be at least %d times raft_heartbeat (%u ms): raise "
                       "raft_election_timeout or lower raft_heartbeat",
                       policy->raft_election_timeout_ms, HEARTBEATS_MIN, policy->raft_heartbeat_ms);
    if (policy->guard_kill_time_ms >= policy->lease_ttl_ms / 2)
        return err_set(err, ERR_CONFIG,
                       "guard_kill_time (%u ms) must be less than half of lease_ttl (%u ms): lower guard_kill_time or "
                       "raise lease_ttl",
                       policy->guard_kill_time_ms, policy->lease_ttl_ms);
    if (policy->voters_max % 2 == 0)
        return err_set(err, ERR_CONFIG,
                       "voters_max (%u) must be odd: an even number of voters survives no more failures than one less",
                       policy->voters_max);
    return 0;
}

bool settings_policy_warning(const struct policy *policy, char *ret_text, size_t size)
{
    uint32_t wanted = 2 * policy->raft_election_timeout_ms + policy->guard_kill_time_ms + LEASE_MARGIN_MS;

    ret_text[0] = '\0';
    if (policy->lease_ttl_ms >= wanted)
        return false;
    (void)snprintf(ret_text, size,
                   "lease_ttl (%u ms) is shorter than 2 * raft_election_timeout + guard_kill_time + 1 s (%u ms): if "
                   "the disk of the Raft log is slow, the primary can lose its lease",
                   policy->lease_ttl_ms, wanted);
    return true;
}

void settings_policy_init(struct policy *policy)
{
    struct settings whole;

    settings_init(&whole);
    *policy = whole.policy;
}

int settings_policy_set(struct policy *policy, const char *name, const char *value, struct err *err)
{
    struct settings whole = { .policy = *policy };
    const struct setting *row = settings_find(name);

    if (!row)
        return err_set(err, ERR_NOT_FOUND, "there is no setting '%s'", name);
    if (row->scope != SCOPE_CLUSTER)
        return err_set(err, ERR_REFUSED, "'%s' is a setting of the node: change it in the node's raftmgr.conf", name);
    int failed = settings_put(&whole, row, value, err);
    if (!failed)
        failed = settings_policy_check(&whole.policy, err);
    if (!failed)
        *policy = whole.policy;
    return failed;
}

int settings_policy_get(const struct policy *policy, const char *name, char *ret_text, size_t size)
{
    struct settings whole = { .policy = *policy };
    const struct setting *row = settings_find(name);

    if (!row || row->scope != SCOPE_CLUSTER)
        return -(int)ERR_NOT_FOUND;
    settings_get(&whole, row, ret_text, size);
    return 0;
}

bool settings_policy_diff(const struct policy *agreed, const struct policy *file, char *ret_text, size_t size)
{
    struct settings left = { .policy = *agreed };
    struct settings right = { .policy = *file };
    char agreed_text[32];
    char file_text[32];
    const struct setting *row;

    ret_text[0] = '\0';
    for (size_t i = 0; (row = settings_row(i)); i++) {
        if (row->scope != SCOPE_CLUSTER)
            continue;
        settings_get(&left, row, agreed_text, sizeof agreed_text);
        settings_get(&right, row, file_text, sizeof file_text);
        if (strcmp(agreed_text, file_text) != 0)
            text_list_add(ret_text, size, "%s is %s in the cluster and %s in the file", row->name, agreed_text,
                          file_text);
    }
    return ret_text[0] != '\0';
}

void settings_reload(struct settings *running, const struct settings *file)
{
    const struct setting *row;

    for (size_t i = 0; (row = settings_row(i)); i++) {
        if (row->scope != SCOPE_NODE || !row->reload)
            continue;
        memcpy((char *)running + row->offset, (const char *)file + row->offset, row->size);
        running->in_file[i] = file->in_file[i];
    }
}

bool settings_need_restart(const struct settings *running, const struct settings *file, char *ret_names, size_t size)
{
    char left[SETTING_TEXT_SIZE];
    char right[SETTING_TEXT_SIZE];
    const struct setting *row;

    ret_names[0] = '\0';
    for (size_t i = 0; (row = settings_row(i)); i++) {
        if (row->scope != SCOPE_NODE || row->reload)
            continue;
        settings_get(running, row, left, sizeof left);
        settings_get(file, row, right, sizeof right);
        if (strcmp(left, right) != 0)
            text_list_join(ret_names, size, " ", "%s", row->name);
    }
    return ret_names[0] != '\0';
}
