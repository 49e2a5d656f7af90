/* host_cluster.c - see host_cluster.h. */
#include "base/host_cluster.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/file.h"

#define LOWER "abcdefghijklmnopqrstuvwxyz"
#define NAME_LETTERS LOWER "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"

static char used[HOST_CLUSTER_SIZE];

int host_cluster_check_name(const char *name, struct err *err)
{
    if (!isalnum((unsigned char)name[0]) || name[strspn(name, NAME_LETTERS)] || strlen(name) >= HOST_CLUSTER_SIZE)
        return err_set(err, ERR_USAGE,
                       "'%.64s' is not a valid cluster name: use up to %d letters, digits, \"_\" and \"-\", and begin "
                       "with a letter or a digit",
                       name, HOST_CLUSTER_SIZE - 1);
    if (strcmp(name, "secret") == 0 || strcmp(name, "pgpass") == 0)
        return err_set(err, ERR_USAGE, "'%s' is not a valid cluster name: a file in " HOST_CLUSTER_ROOT " has it",
                       name);
    return 0;
}

bool host_cluster_is_named(const char *name)
{
    return name[0] && strcmp(name, HOST_CLUSTER_DEFAULT) != 0;
}

static struct path host_cluster_join(const char *plain, char between, const char *name)
{
    return host_cluster_is_named(name) ? path_of("%s%c%s", plain, between, name) : path_of("%s", plain);
}

struct path host_cluster_file(const char *name, const char *file)
{
    return path_of("%s/%s", host_cluster_join(HOST_CLUSTER_ROOT, '/', name).text, file);
}

struct path host_cluster_config(const char *name)
{
    return host_cluster_file(name, "raftmgr.conf");
}

struct path host_cluster_state(const char *name)
{
    return host_cluster_join("/var/lib/raftmgr", '-', name);
}

struct path host_cluster_runtime(const char *name)
{
    return host_cluster_join("/run/raftmgr", '-', name);
}

struct path host_cluster_unit(const char *name, const char *program)
{
    return host_cluster_join(program, '@', name);
}

bool host_cluster_is_set_up(const char *name)
{
    return file_exists(host_cluster_state(name).text) || file_exists(host_cluster_runtime(name).text);
}

/* An operator may have given the default cluster a file in a folder: by a link, or by a unit of their own. */
static bool host_cluster_is_apart(const char *name)
{
    const struct path plain = host_cluster_config("");

    if (!host_cluster_is_named(name) || host_cluster_check_name(name, NULL) < 0)
        return false;
    if (file_exists(plain.text))
        return !file_is_same(plain.text, host_cluster_config(name).text);
    return host_cluster_is_set_up(name) || !file_exists(path_of("%s/member", host_cluster_state("").text).text);
}

bool host_cluster_next(char *name)
{
    const char *after = host_cluster_is_named(name) ? name : "";
    char next[HOST_CLUSTER_SIZE] = "";

    if (!name[0] && file_exists(host_cluster_config("").text))
        return text_copy(name, HOST_CLUSTER_SIZE, HOST_CLUSTER_DEFAULT);
    for (AUTO(folder) folder = folder_of(HOST_CLUSTER_ROOT); folder_next(&folder);) {
        if (strcmp(folder.name, after) <= 0 || (next[0] && strcmp(folder.name, next) > 0) ||
            !host_cluster_is_apart(folder.name))
            continue;
        if (access(host_cluster_config(folder.name).text, F_OK) == 0 ||
            (errno == EACCES && host_cluster_is_set_up(folder.name)))
            (void)text_copy(next, sizeof next, folder.name);
    }
    return text_copy(name, HOST_CLUSTER_SIZE, next) && name[0];
}

bool host_cluster_of_config(const char *path, char *ret_name)
{
    if (file_is_same(path, host_cluster_config("").text))
        return text_copy(ret_name, HOST_CLUSTER_SIZE, HOST_CLUSTER_DEFAULT);
    if (text_copy(ret_name, HOST_CLUSTER_SIZE, path_name(path_parent(path).text)) &&
        strcmp(path, host_cluster_config(ret_name).text) == 0 && host_cluster_is_apart(ret_name))
        return true;
    ret_name[0] = '\0';
    while (host_cluster_next(ret_name))
        if (file_is_same(path, host_cluster_config(ret_name).text))
            return true;
    return false;
}

void host_cluster_put_defaults(const char *path, char *state, char *runtime, size_t size)
{
    char name[HOST_CLUSTER_SIZE];

    /* The only daemon of a host may have run with such a file and the plain defaults since an earlier release. */
    if (!host_cluster_of_config(path, name) ||
        (!host_cluster_is_set_up(name) && !file_exists(host_cluster_config("").text)))
        return;
    (void)text_copy(state, size, host_cluster_state(name).text);
    (void)text_copy(runtime, size, host_cluster_runtime(name).text);
}

void host_cluster_use(const char *name)
{
    (void)text_copy(used, sizeof used, name);
}

const char *host_cluster_used(void)
{
    return used;
}

static bool host_cluster_begins(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

/* The length of the command that begins here, up to the place for the name. 0: there is none. */
static size_t host_cluster_find_command(const char *text, const char *at, bool is_command)
{
    if (host_cluster_begins(at, "rmctl ")) {
        const char *word = at + strlen("rmctl ");
        bool quoted = at > text && strchr("\"';>", at[-1]); /* also in HTML */
        bool told = (at == text && is_command) || (at - text >= 2 && host_cluster_begins(at - 2, ": ")) ||
                    (at - text >= 4 && host_cluster_begins(at - 4, "run "));
        bool other =
            !islower((unsigned char)*word) || host_cluster_begins(word, "as ") || host_cluster_begins(word, "clusters");
        return (quoted || told) && !other ? strlen("rmctl") : 0;
    }
    if (!host_cluster_begins(at, "systemctl ") || !host_cluster_is_named(used))
        return 0;
    const char *unit = strstr(at, " raftmgr");
    if (!unit || unit >= at + strspn(at, LOWER " -"))
        return 0;
    const char *end = unit + 1 + strspn(unit + 1, LOWER "-");
    return *end == '@' ? 0 : (size_t)(end - at);
}

static char *host_cluster_name_in(const char *text, bool is_command)
{
    char *advice = NULL;
    size_t size = 0;

    if (!used[0])
        return strdup(text);
    FILE *out = open_memstream(&advice, &size);
    for (const char *at = text; out && *at;) {
        size_t length = host_cluster_find_command(text, at, is_command);
        if (length)
            (void)fprintf(out, "%.*s%s%s", (int)length, at, *at == 'r' ? " --cluster " : "@", used);
        else
            (void)fputc(*at, out);
        at += length ? length : 1;
    }
    if (out && fclose(out) == 0)
        return advice;
    free(advice);
    return NULL;
}

char *host_cluster_advise(const char *text)
{
    return host_cluster_name_in(text, false);
}

char *host_cluster_command(const char *command)
{
    return host_cluster_name_in(command, true);
}

void host_cluster_advise_in(char *text, size_t size)
{
    char *advice = used[0] ? host_cluster_advise(text) : NULL;

    if (advice && strlen(advice) < size)
        (void)text_copy(text, size, advice);
    free(advice);
}
