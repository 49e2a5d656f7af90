/* environment.c - puts an environment together. See environment.h. */
#include "pg/connections/environment.h"

#include <libpq-fe.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/ini.h"

/* raftmgrd(8) names them. */
static const char *const withheld[] = {
    "NOTIFY_SOCKET",        /* the server would speak to systemd in raftmgrd's name */
    "RAFTMGR_PROGRAM_OF",   /* the next raftmgrd would end the server */
    "PGHOSTADDR",           /* the WAL receiver would go there, whichever host is its upstream */
    "PGSERVICE",            /* likewise */
    "PGTARGETSESSIONATTRS", /* it would refuse a standby as its upstream */
    "PGOPTIONS",            /* these two belong to raftmgrd's own sessions; */
    "PGPASSWORD",           /* a password would hide that of passfile */
};

static bool environment_names(const char *pair, const char *name)
{
    size_t length = strcspn(name, "=");

    return strncmp(pair, name, length) == 0 && pair[length] == '=';
}

/* Takes the pair over. Without memory the daemon ends, which is as safe as a slow one. */
static void environment_take(struct environment *environment, char *pair)
{
    assert(pair);
    for (size_t i = 0; i < environment->count; i++) {
        if (environment_names(environment->pairs[i], pair)) {
            free(environment->pairs[i]);
            environment->pairs[i] = pair;
            return;
        }
    }
    char **pairs = realloc(environment->pairs, (environment->count + 2) * sizeof *pairs);
    assert(pairs);
    pairs[environment->count++] = pair;
    pairs[environment->count] = NULL;
    environment->pairs = pairs;
}

void environment_put(struct environment *environment, const char *pair)
{
    environment_take(environment, strdup(pair));
}

static void environment_set(struct environment *environment, const char *name, const char *value)
{
    char *pair = NULL;

    environment_take(environment, asprintf(&pair, "%s=%s", name, value) < 0 ? NULL : pair);
}

static int environment_take_line(void *context, const struct ini_entry *entry, struct err *err)
{
    (void)err;
    environment_set(context, entry->name, entry->value);
    return 0;
}

static bool environment_is_withheld(const char *pair)
{
    for (size_t i = 0; i < ARRAY_LEN(withheld); i++)
        if (environment_names(pair, withheld[i]))
            return true;
    return false;
}

void environment_of_server(struct environment *ret, const char *file, const char *data_directory)
{
    *ret = (struct environment){ 0 };
    for (char **at = environ; *at; at++)
        if (!environment_is_withheld(*at))
            environment_put(ret, *at);
    /* The server's children are ordinary victims of the OOM killer. */
    environment_put(ret, "PG_OOM_ADJUST_FILE=/proc/self/oom_score_adj");
    environment_put(ret, "PG_OOM_ADJUST_VALUE=0");
    (void)ini_load(file, environment_take_line, ret, NULL);
    environment_set(ret, "PGDATA", data_directory); /* as pg_ctl does */
}

static bool environment_is_of_libpq(const char *name)
{
    PQconninfoOption *options = PQconninfoParse("", NULL);
    bool found = false;

    for (const PQconninfoOption *at = options; at && at->keyword && !found; at++)
        found = at->envvar && strcmp(at->envvar, name) == 0;
    PQconninfoFree(options);
    return found;
}

static int environment_take_line_for_program(void *context, const struct ini_entry *entry, struct err *err)
{
    return environment_is_of_libpq(entry->name) ? 0 : environment_take_line(context, entry, err);
}

void environment_of_program(struct environment *ret, const char *file)
{
    *ret = (struct environment){ .pairs = calloc(1, sizeof *ret->pairs) };
    assert(ret->pairs);
    for (char **at = environ; *at; at++)
        environment_put(ret, *at);
    if (file)
        (void)ini_load(file, environment_take_line_for_program, ret, NULL);
}

int environment_check_file(const char *file, struct err *err)
{
    AUTO(environment) read = { 0 };

    return access(file, F_OK) < 0 ? 0 : ini_load(file, environment_take_line, &read, err);
}

void environment_release(struct environment *environment)
{
    for (size_t i = 0; i < environment->count; i++)
        free(environment->pairs[i]);
    free(environment->pairs);
    *environment = (struct environment){ 0 };
}
