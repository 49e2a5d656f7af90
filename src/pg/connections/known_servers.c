/* known_servers.c - see known_servers.h. */
#include "pg/connections/known_servers.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/state_file.h"
#include "base/text.h"

#define ENTRIES_MAX (2 * MEMBERS_MAX)
#define PARAMETERS_MAX 24
#define MERGED_MAX ((size_t)4 * PARAMETERS_MAX * CONNINFO_SIZE)
#define NO_PASSWORD "withheld" /* libpq would replace an empty one by that of the password file */

struct server_name {
    char text[ADDRESS_SIZE + 16]; /* "5432 db1"; empty: a Unix socket */
};

struct known_server {
    struct server_name name;
    enum protection level;
    bool gets_no_password;
};

static struct {
    char state_directory[PATH_SIZE];
    bool is_read;
    struct known_server lists[SERVER_LISTS][ENTRIES_MAX]; /* the newest entry comes first */
} known;

struct option_value {
    char text[CONNINFO_SIZE];
};

static struct option_value option_of(const char *conninfo, const char *key, const char *variable)
{
    const char *inherited = variable ? getenv(variable) : NULL;
    struct option_value value;

    conninfo_value(conninfo, key, value.text, sizeof value.text);
    if (!value.text[0] && inherited)
        (void)text_copy(value.text, sizeof value.text, inherited);
    return value;
}

static struct server_name server_name_of(const char *conninfo)
{
    struct server_name name = { "" };
    struct option_value host = option_of(conninfo, "host", NULL);
    const struct option_value port = option_of(conninfo, "port", "PGPORT");

    if (!host.text[0])
        host = option_of(conninfo, "hostaddr", NULL);
    if (host.text[0] && host.text[0] != '/' && host.text[0] != '@')
        (void)text_print(name.text, sizeof name.text, "%d %s", port.text[0] ? atoi(port.text) : 5432, host.text);
    return name;
}

struct path known_servers_path(enum server_list list)
{
    return our_file_path(list == SERVERS_OF_MEMBERS ? OUR_FILE_SERVERS : OUR_FILE_SOURCE_SERVERS,
                         known.state_directory);
}

void known_servers_use(const char *state_directory)
{
    memset(&known, 0, sizeof known);
    (void)text_copy(known.state_directory, sizeof known.state_directory, state_directory);
}

static void known_servers_read_list(enum server_list list)
{
    struct known_server *next = known.lists[list];
    AUTO(buf) text = { 0 };

    if (state_file_read(known_servers_path(list).text, &text, NULL) < 0)
        return;
    for (char *rest = (char *)text.bytes; rest && next < known.lists[list] + ENTRIES_MAX;) {
        const char *line = strsep(&rest, "\n");
        if (line[0] < '0' + PROTECTION_PLAIN || line[0] > '0' + PROTECTION_PROVED || line[1] != ' ')
            continue;
        next->level = (enum protection)(line[0] - '0');
        (void)text_copy(next->name.text, sizeof next->name.text, line + 2);
        next++;
    }
}

static void known_servers_read(void)
{
    for (enum server_list list = 0; list < SERVER_LISTS && !known.is_read && known.state_directory[0]; list++)
        known_servers_read_list(list);
    known.is_read = true;
}

static struct known_server *known_server_in(enum server_list list, const struct server_name *name)
{
    known_servers_read();
    for (size_t i = 0; i < ENTRIES_MAX && name->text[0]; i++)
        if (strcmp(known.lists[list][i].name.text, name->text) == 0)
            return &known.lists[list][i];
    return NULL;
}

static const struct known_server *known_server_of(const char *conninfo)
{
    static const struct known_server stranger = { .level = PROTECTION_UNKNOWN };
    const struct server_name name = server_name_of(conninfo);

    for (enum server_list list = 0; list < SERVER_LISTS; list++)
        if (known_server_in(list, &name))
            return known_server_in(list, &name);
    return &stranger;
}

enum protection known_server_find(const char *conninfo)
{
    return known_server_of(conninfo)->level;
}

static void known_server_put(enum server_list list, const struct known_server *server)
{
    struct known_server *entries = known.lists[list];
    const struct known_server *old = known_server_in(list, &server->name);

    if (!server->name.text[0])
        return;
    memmove(entries + 1, entries, (old ? (size_t)(old - entries) : ENTRIES_MAX - 1) * sizeof *entries);
    entries[0] = *server;
}

void known_server_note(enum server_list list, const char *conninfo, enum protection level)
{
    if (level != PROTECTION_UNKNOWN)
        known_server_put(list, &(struct known_server){ .name = server_name_of(conninfo), .level = level });
}

void known_server_withhold_password(const char *conninfo)
{
    known_server_put(SERVERS_OF_MEMBERS, &(struct known_server){ .name = server_name_of(conninfo),
                                                                 .level = PROTECTION_PLAIN,
                                                                 .gets_no_password = true });
}

void known_servers_print(enum server_list list, char ret[KNOWN_SERVERS_TEXT_SIZE])
{
    known_servers_read();
    ret[0] = '\0';
    for (const struct known_server *at = known.lists[list]; at < known.lists[list] + ENTRIES_MAX; at++)
        if (at->name.text[0])
            text_add(ret, KNOWN_SERVERS_TEXT_SIZE, "", "%d %s\n", (int)at->level, at->name.text);
}

bool known_server_is_exempt(const char *conninfo)
{
    return !server_name_of(conninfo).text[0] || option_of(conninfo, "channel_binding", "PGCHANNELBINDING").text[0] ||
           strcmp(option_of(conninfo, "sslmode", "PGSSLMODE").text, "disable") == 0 ||
           strcmp(option_of(conninfo, "gssencmode", "PGGSSENCMODE").text, "require") == 0;
}

bool known_server_is_verified(const char *conninfo)
{
    return strncmp(option_of(conninfo, "sslmode", "PGSSLMODE").text, "verify-", strlen("verify-")) == 0;
}

static bool home_is_closed(void)
{
    const char *home = getenv("HOME");

    return home && access(path_of("%s/.postgresql/.", home).text, F_OK) < 0 && errno == EACCES;
}

/*
 * With sslmode=prefer, libpq goes on without TLS if the server does not suit ~/.postgresql/root.crt, which may be there
 * for another service, or if HOME is another user's. With sslmode=require, these would end the login.
 */
static size_t server_demand_tls(const char *conninfo, struct conninfo_pair ret[SERVER_DEMANDS_MAX])
{
    size_t count = 0;

    ret[count++] = (struct conninfo_pair){ "sslmode", "require" };
    if (!option_of(conninfo, "sslrootcert", "PGSSLROOTCERT").text[0])
        ret[count++] = (struct conninfo_pair){ "sslrootcert", CONNINFO_NO_FILE };
    if (!option_of(conninfo, "sslcert", "PGSSLCERT").text[0] && home_is_closed())
        ret[count++] = (struct conninfo_pair){ "sslcert", CONNINFO_NO_FILE };
    return count;
}

size_t server_demands_of(const char *conninfo, enum protection level, struct conninfo_pair ret[SERVER_DEMANDS_MAX])
{
    size_t count = 0;

    if (level < PROTECTION_ENCRYPTED || known_server_is_exempt(conninfo))
        return 0;
    const struct option_value mode = option_of(conninfo, "sslmode", "PGSSLMODE");
    if (!mode.text[0] || strcmp(mode.text, "prefer") == 0 || strcmp(mode.text, "allow") == 0)
        count = server_demand_tls(conninfo, ret);
    if (level == PROTECTION_PROVED) {
        ret[count++] = (struct conninfo_pair){ "channel_binding", "require" };
        ret[count++] = (struct conninfo_pair){ "gssencmode", "disable" }; /* with a ticket it would replace TLS */
    }
    return count;
}

size_t known_server_demands(const char *conninfo, struct conninfo_pair ret[SERVER_DEMANDS_MAX])
{
    const struct known_server *server = known_server_of(conninfo);

    if (!server->gets_no_password)
        return server_demands_of(conninfo, server->level, ret);
    ret[0] = (struct conninfo_pair){ "password", NO_PASSWORD };
    return 1;
}

void known_server_add_demands(char *conninfo)
{
    struct conninfo_pair demands[SERVER_DEMANDS_MAX];
    const size_t count = server_demands_of(conninfo, known_server_find(conninfo), demands);
    AUTO(buf) text = { .max = CONNINFO_SIZE - 1 };

    if (count > 0 && conninfo_change(conninfo, demands, count, &text, NULL) == 0)
        (void)text_print(conninfo, CONNINFO_SIZE, "%.*s", (int)text.length, (const char *)text.bytes);
}

/* Makes one connection string of the parameters, to find out which server they name. */
static void known_server_merge(const char *const *keys, const char *const *values, struct buf *ret)
{
    struct conninfo_pair pairs[PARAMETERS_MAX];
    const char *given = NULL;
    size_t count = 0;

    for (size_t i = 0; keys[i]; i++) {
        assert(i < PARAMETERS_MAX);
        if (!values[i] || !values[i][0])
            continue;
        if (strcmp(keys[i], "dbname") != 0)
            pairs[count++] = (struct conninfo_pair){ keys[i], values[i] };
        else if (!given)
            given = values[i];
    }
    if (!given || conninfo_change(given, pairs, count, ret, NULL) < 0) /* it may be the name of a database */
        (void)conninfo_change("", pairs, count, ret, NULL);
    buf_put_u8(ret, 0);
    assert(!ret->failed); /* out of memory */
}

static PGconn *known_server_open_by(server_open_fn *open, const char *const *keys, const char *const *values,
                                    const struct conninfo_pair *demands, size_t count)
{
    const char *all_keys[PARAMETERS_MAX + SERVER_DEMANDS_MAX + 1] = { NULL };
    const char *all_values[ARRAY_LEN(all_keys)] = { NULL };
    size_t used = 0;

    for (; keys[used]; used++) {
        all_keys[used] = keys[used];
        all_values[used] = values[used];
    }
    for (size_t i = 0; i < count; i++) {
        all_keys[used + i] = demands[i].key;
        all_values[used + i] = demands[i].value;
    }
    return open(all_keys, all_values, 1);
}

PGconn *known_server_open(server_open_fn *open, const char *const *keys, const char *const *values)
{
    struct conninfo_pair demands[SERVER_DEMANDS_MAX];
    AUTO(buf) merged = { .max = MERGED_MAX };

    known_server_merge(keys, values, &merged);
    return known_server_open_by(open, keys, values, demands, known_server_demands((const char *)merged.bytes, demands));
}

PGconn *known_server_open_without_password(const char *const *keys, const char *const *values)
{
    struct conninfo_pair demands[SERVER_DEMANDS_MAX];
    AUTO(buf) merged = { .max = MERGED_MAX };

    known_server_merge(keys, values, &merged);
    const char *conninfo = (const char *)merged.bytes;
    if (known_server_find(conninfo) != PROTECTION_PROVED || known_server_is_exempt(conninfo))
        return NULL;
    size_t count = server_demands_of(conninfo, PROTECTION_ENCRYPTED, demands);
    demands[count++] = (struct conninfo_pair){ "password", NO_PASSWORD };
    return known_server_open_by(PQconnectdbParams, keys, values, demands, count);
}
