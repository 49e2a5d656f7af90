/* node.c - see node.h. */
#include "container/node.h"

#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/file.h"
#include "base/ini.h"
#include "base/memory.h"
#include "base/our_file.h"
#include "base/program.h"

#define STATUS_BYTES_MAX (16U << 20)
#define STATUS_WAIT_S "5"
#define DETACHED_NOTE "# raftmgr does not manage this server any more"

static int container_take_peer(struct container_peer *peer, const char *text, struct err *err)
{
    const char *colon = strrchr(text, ':');

    if (!colon || (size_t)(colon - text) >= sizeof peer->host || !text_copy(peer->port, sizeof peer->port, colon + 1))
        return err_set(err, ERR_CONFIG, "'%s' is not a host with a port", text);
    (void)text_print(peer->host, sizeof peer->host, "%.*s", (int)(colon - text), text);
    return 0;
}

/* A superuser of the database can read /proc/PID/environ, which shows the original text even after unsetenv(). */
static int container_take_secret(struct container_node *node, const char *name, struct err *err)
{
    char *value = getenv(name);

    if (!value)
        return 0;
    if (node->secret_count == CONTAINER_SECRETS_MAX)
        return err_set(err, ERR_CONFIG, "more than %d variables have a password", CONTAINER_SECRETS_MAX);
    const size_t size = strlen(name) + strlen(value) + sizeof "=";
    char *copy = memory_new(size);
    (void)text_print(copy, size, "%s=%s", name, value);
    node->secrets[node->secret_count++] = copy;
    (void)unsetenv(name);
    explicit_bzero(value, strlen(value));
    return 0;
}

static int container_take_entry(void *context, const struct ini_entry *entry, struct err *err)
{
    struct container_node *node = context;
    const struct {
        const char *name;
        struct path *text;
        bool *flag;
    } fields[] = {
        { "witness", NULL, &node->witness },
        { "first", NULL, &node->first },
        { "creates", NULL, &node->creates },
        { "adopts", NULL, &node->adopts },
        { "role", &node->role, NULL },
        { "database", &node->database, NULL },
        { "superuser", &node->superuser, NULL },
        { "volume", &node->volume, NULL },
        { "data", &node->data, NULL },
        { "state", &node->state, NULL },
        { "runtime", &node->runtime, NULL },
        { "config", &node->config, NULL },
        { "passfile", &node->passfile, NULL },
        { "kept_passfile", &node->kept_passfile, NULL },
        { "variable_passfile", &node->variable_passfile, NULL },
        { "next_conf", &node->next_conf, NULL },
        { "server_log", &node->server_log, NULL },
        { "secret", &node->secret, NULL },
        { "witness_secret", &node->witness_secret, NULL },
        { "barrier", &node->barrier, NULL },
        { "hba", &node->hba, NULL },
    };

    for (size_t i = 0; i < ARRAY_LEN(fields); i++) {
        if (strcmp(entry->name, fields[i].name) != 0)
            continue;
        if (fields[i].text)
            *fields[i].text = path_of("%s", entry->value);
        else
            *fields[i].flag = strcmp(entry->value, "yes") == 0;
        return 0;
    }
    if (strcmp(entry->name, "id") == 0) {
        node->id = strtoll(entry->value, NULL, 10);
        return 0;
    }
    if (strcmp(entry->name, "secret_variable") == 0)
        return container_take_secret(node, entry->value, err);
    if (strcmp(entry->name, "self") == 0)
        return container_take_peer(&node->self, entry->value, err);
    if (strcmp(entry->name, "other") != 0)
        return err_set(err, ERR_CONFIG, "'%s' has the unknown name '%s'", entry->file, entry->name);
    if (node->other_count == ARRAY_LEN(node->others))
        return err_set(err, ERR_CONFIG, "REPMGR_PARTNER_NODES has more than %d other nodes", CONTAINER_NODES_MAX);
    return container_take_peer(&node->others[node->other_count++], entry->value, err);
}

int container_node_load(struct container_node *node, const char *path, struct err *err)
{
    return ini_load_literally(path, container_take_entry, node, err);
}

bool container_has_mark(const struct container_node *node, const char *mark)
{
    return file_exists(path_in(node->volume.text, mark).text);
}

int container_set_mark(const struct container_node *node, const char *mark, struct err *err)
{
    return container_has_mark(node, mark) ? 0 : file_replace(path_in(node->volume.text, mark).text, "", 0, 0644, err);
}

int container_remove_mark(const struct container_node *node, const char *mark, struct err *err)
{
    return file_remove(path_in(node->volume.text, mark).text, err);
}

bool container_is_member(const struct container_node *node)
{
    return file_exists(our_file_path(OUR_FILE_MEMBER, node->state.text).text);
}

bool container_has_data(const struct container_node *node)
{
    return !node->witness && file_exists(path_in(node->data.text, "PG_VERSION").text);
}

bool container_data_is_managed(const struct container_node *node)
{
    char start[sizeof DETACHED_NOTE];
    const struct path settings = our_file_path(OUR_FILE_POSTGRESQL_CONF, node->data.text);

    return file_read_start(AT_FDCWD, settings.text, start, sizeof start) >= 0 && strcmp(start, DETACHED_NOTE) != 0;
}

int container_run(const char *const *argv, struct err *err)
{
    return program_run(&(struct program){ .argv = argv, .in_place = true }, err);
}

int container_run_step(const struct container_node *node, const char *step, struct err *err)
{
    const struct label variable = label_of("RAFTMGR_STEP=%s", step);
    const char *env[1 + ARRAY_LEN(node->secrets)] = { variable.text };

    memcpy(env + 1, node->secrets, sizeof node->secrets);
    return program_run(
        &(struct program){ .argv = (const char *const *)node->command + 3, .env = env, .in_place = true }, err);
}

json_t *container_ask_status(void)
{
    static const char *const argv[] = { "timeout", STATUS_WAIT_S, "rmctl", "status", "--json", NULL };
    AUTO(buf) output = { .max = STATUS_BYTES_MAX };

    /* Its exit status also reports the problems of the cluster. */
    (void)program_run(&(struct program){ .argv = argv, .output = &output, .log = PROGRAM_SILENT }, NULL);
    return output.length > 0 ? json_loadb((const char *)output.bytes, output.length, 0, NULL) : NULL;
}

bool container_is_primary(const struct container_node *node, const json_t *status)
{
    return json_integer_value(json_object_get(json_object_get(status, "primary"), "node_id")) == node->id;
}

void container_say(const char *format, ...)
{
    char text[2 * ERR_TEXT_MAX];
    struct pollfd log = { STDERR_FILENO, POLLOUT, 0 };

    TEXT_PRINT_ARGUMENTS(text, sizeof text, format);
    if (poll(&log, 1, CONTAINER_PAUSE_MS) > 0)
        (void)dprintf(STDERR_FILENO, "entrypoint: %s\n", text);
}

void container_sleep(int duration_ms)
{
    (void)poll(NULL, 0, duration_ms);
}
