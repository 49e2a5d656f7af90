/* host.c - see host.h. */
#include "worker/warm/host.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/file.h"
#include "base/text.h"
#include "pg/connections/conn.h"
#include "pg/connections/rights.h"
#include "pg/connections/source_hosts.h"

#define NICE 10
#define IO_OF_PROCESS 1
/* The last level of best effort. With the idle class, a backend that needs the same page could wait for seconds. */
#define IO_PRIORITY (2 << 13 | 7)
#define FIRST_TO_KILL "1000"
#define TEXT_BYTES 8192
#define ASK_MS 5000

/* Without pg_read_all_stats, the columns of other roles' sessions are null, so each of these counts. */
#define CLIENTS_SQL                                                                                                    \
    "SELECT EXISTS (SELECT FROM pg_stat_get_activity(NULL) WHERE pid <> pg_backend_pid()"                              \
    " AND application_name !~ '^(raftmgr|rmctl)' AND datid IS NOT NULL AND usesysid IS NOT NULL"                       \
    " AND NOT (pg_has_role(usesysid, 'pg_monitor', 'usage') AND query ~ '[[:<:]]pg_')"                                 \
    " AND coalesce(backend_type = 'client backend' AND (state = 'active' OR state_change > now() - interval '%d s'),"  \
    " true))"

/* The files of a control group. */
struct group_files {
    const char *mount, *limits[2], *usage, *inactive, *active;
};

/* The page cache of the nearest group that has statistics, without groups below it. */
struct own_cache {
    bool known;
    uint64_t inactive_bytes, active_bytes;
};

static const struct group_files version_1 = { "/sys/fs/cgroup/memory",
                                              { "memory.limit_in_bytes", "memory.soft_limit_in_bytes" },
                                              "memory.usage_in_bytes",
                                              "\ntotal_inactive_file ",
                                              "\ntotal_active_file " };
static const struct group_files version_2 = {
    "/sys/fs/cgroup", { "memory.max", "memory.high" }, "memory.current", "\ninactive_file ", "\nactive_file "
};

void warm_host_stand_back(void)
{
    (void)setpriority(PRIO_PROCESS, 0, NICE);
    (void)syscall(SYS_ioprio_set, IO_OF_PROCESS, 0, IO_PRIORITY);
    (void)file_write("/proc/self/oom_score_adj", FIRST_TO_KILL, strlen(FIRST_TO_KILL), 0, NULL);
}

uint64_t warm_host_used_us(void)
{
    struct rusage used = { 0 };

    (void)getrusage(RUSAGE_SELF, &used);
    return (uint64_t)((used.ru_utime.tv_sec + used.ru_stime.tv_sec) * 1000000 + used.ru_utime.tv_usec +
                      used.ru_stime.tv_usec);
}

/* The text begins with a line end, so that each line has one before it. */
static void read_lines(const char *path, char text[TEXT_BYTES])
{
    text[0] = '\n';
    if (file_read_start(AT_FDCWD, path, text + 1, TEXT_BYTES - 1) < 0)
        text[1] = '\0';
}

static uint64_t number_behind(const char *text, const char *name)
{
    const char *found = strstr(text, name);

    return found ? strtoull(found + strlen(name), NULL, 10) : 0;
}

static uint64_t read_number(const char *folder, const char *name, uint64_t unknown)
{
    char text[32];

    if (file_read_start(AT_FDCWD, path_in(folder, name).text, text, sizeof text) <= 0 || text[0] < '0' || text[0] > '9')
        return unknown;
    return strtoull(text, NULL, 10);
}

static void lower(uint64_t *value, uint64_t limit)
{
    *value = limit < *value ? limit : *value;
}

static void limit_by_group(struct warm_memory *memory, struct own_cache *own, const struct group_files *files,
                           const char *folder)
{
    uint64_t limit = read_number(folder, files->limits[0], UINT64_MAX);
    char text[TEXT_BYTES];

    read_lines(path_in(folder, "memory.stat").text, text);
    if (!own->known && text[1])
        *own =
            (struct own_cache){ true, number_behind(text, "\ninactive_file "), number_behind(text, "\nactive_file ") };
    lower(&limit, read_number(folder, files->limits[1], UINT64_MAX));
    if (limit > INT64_MAX / 2)
        return;
    const uint64_t usage = read_number(folder, files->usage, limit);
    const uint64_t spare = (limit > usage ? limit - usage : 0) + number_behind(text, files->inactive);
    lower(&memory->total_bytes, limit);
    lower(&memory->spare_bytes, spare);
    lower(&memory->available_bytes, spare + number_behind(text, files->active));
    lower(&memory->unclaimed_bytes, spare + own->active_bytes);
}

/* In a container, the group's path may lead nowhere. Its files are then at the top. */
static struct own_cache limit_by_groups(struct warm_memory *memory, const struct group_files *files, const char *root,
                                        const char *group)
{
    struct own_cache own = { 0 };
    struct path below = path_of("%.*s", (int)strcspn(group, "\n"), group);

    for (char *slash = below.text; slash;) {
        limit_by_group(memory, &own, files, path_of("%s%s%s", root, files->mount, below.text).text);
        slash = strrchr(below.text, '/');
        if (slash)
            *slash = '\0';
    }
    return own;
}

struct warm_memory warm_host_memory(const char *root)
{
    char text[TEXT_BYTES];

    read_lines(path_of("%s/proc/meminfo", root).text, text);
    struct warm_memory memory = {
        .total_bytes = number_behind(text, "\nMemTotal:") << 10,
        .available_bytes = number_behind(text, "\nMemAvailable:") << 10,
        .spare_bytes = (number_behind(text, "\nMemFree:") + number_behind(text, "\nInactive(file):")) << 10,
    };
    const uint64_t available = memory.unclaimed_bytes = memory.available_bytes;
    const uint64_t active = number_behind(text, "\nActive(file):") << 10;
    struct own_cache own = { 0 };
    read_lines(path_of("%s/proc/self/cgroup", root).text, text);
    const char *old = strstr(text, ":memory:");
    const char *unified = strstr(text, "\n0::");
    if (old)
        own = limit_by_groups(&memory, &version_1, root, old + strlen(":memory:"));
    else if (unified)
        own = limit_by_groups(&memory, &version_2, root, unified + strlen("\n0::"));
    if (own.known && active > own.active_bytes)
        lower(&memory.unclaimed_bytes,
              available + own.active_bytes > active ? available + own.active_bytes - active : 0);
    memory.own_bytes = own.inactive_bytes + own.active_bytes;
    return memory;
}

PGconn *warm_host_connect(const struct pg_config *config)
{
    PGconn *session = source_connect_even_if_full(config->conninfo, config->passfile);

    if (PQstatus(session) != CONNECTION_OK) {
        PQfinish(session);
        return NULL;
    }
    if (rights_is_superuser(session))
        PQclear(client_ask_within(session, CONN_QUIET_SQL, ASK_MS, "", NULL));
    return session;
}

bool warm_host_has_clients(PGconn *session, int within_s, bool unknown)
{
    AUTO_ROWS rows = session ? client_ask_within(session, text_of(CLIENTS_SQL, within_s).text, ASK_MS, "", NULL) : NULL;

    return rows ? value_is_true(rows, 0, 0) : unknown;
}
