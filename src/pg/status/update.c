/* update.c - see update.h. */
#include "pg/status/update.h"

#include <stdlib.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/symbols.h"
#include "base/text.h"
#include "pg/connections/postmaster.h"
#include "pg/connections/programs.h"
#include "pg/files/libraries.h"

#define MAPS_BYTES_MAX (1U << 20)
#define VERSION_PREFIX "postgres (PostgreSQL) "
#define BINARY_BYTES_MAX (128U << 20)

static int64_t update_changed_ns(const char *path, int64_t at_least_ns)
{
    struct stat file;
    int64_t changed_ns = stat(path, &file) == 0 ? file.st_ctim.tv_sec * INT64_C(1000000000) + file.st_ctim.tv_nsec : 0;

    return changed_ns > at_least_ns ? changed_ns : at_least_ns;
}

static bool update_breaks(const char *library, const struct symbols *running, const struct symbols *installed)
{
    AUTO(symbols) needed = symbols_read(library, SYMBOLS_NEEDED);

    for (size_t i = 0; i < needed.count; i++)
        if (!symbols_contain(running, needed.names[i]) && symbols_contain(installed, needed.names[i]))
            return true;
    return false;
}

static bool update_is_loaded(pid_t pid, const char *name)
{
    AUTO(buf) maps = { 0 };

    return file_read_text(path_of("/proc/%d/maps", (int)pid).text, MAPS_BYTES_MAX, &maps, NULL) == 0 &&
           strstr((const char *)maps.bytes, path_of("/%s", name).text);
}

/*
 * Notes this library if it is the first broken one. A preloaded library does not count, because new processes inherit
 * the postmaster's working copy. Any other one does, because a session that fails to load it leaves no trace.
 */
static void update_judge(struct probe *probe, const char *libraries, const char *name, const struct symbols *running,
                         const struct symbols *installed)
{
    struct pg_status *status = &probe->status;

    if (status->broken_library[0] || running->count == 0 ||
        !update_breaks(path_of("%s/%s", libraries, name).text, running, installed) ||
        update_is_loaded(probe->postmaster.pid, name))
        return;
    (void)text_copy(status->broken_library, sizeof status->broken_library, name);
}

/* PL/pgSQL comes first, because users see its error first. */
static void update_find_broken(struct probe *probe, const char *old, const char *new, const char *libraries)
{
    AUTO(symbols) running = symbols_read(old, SYMBOLS_DEFINED);
    AUTO(symbols) installed = symbols_read(new, SYMBOLS_DEFINED);

    probe->status.broken_library[0] = '\0';
    update_judge(probe, libraries, LIBRARY_PLPGSQL, &running, &installed);
    for (AUTO(folder) folder = folder_of(libraries); folder_next(&folder);) {
        const char *suffix = strrchr(folder.name, '.');
        if (suffix && strcmp(suffix, ".so") == 0)
            update_judge(probe, libraries, folder.name, &running, &installed);
    }
}

/* Reads the version from the binary. A server that is stopped for another major version would not start again. */
static bool update_is_other_major(const char *binary, const char *data_directory)
{
    AUTO(buf) bytes = { 0 };

    if (file_read_text(binary, BINARY_BYTES_MAX, &bytes, NULL) < 0)
        return false;
    const char *found = memmem(bytes.bytes, bytes.length, VERSION_PREFIX, strlen(VERSION_PREFIX));
    return found && strtoul(found + strlen(VERSION_PREFIX), NULL, 10) != programs_major(data_directory);
}

void update_check(struct probe *probe)
{
    struct pg_status *status = &probe->status;
    bool known = status->updated || probe->postmaster.other_major;

    status->updated = postmaster_is_outdated(probe->postmaster.pid);
    if (!status->updated) {
        status->broken_library[0] = '\0';
        return;
    }
    const struct path running = path_of("/proc/%d/exe", (int)probe->postmaster.pid);
    const struct path bindir = path_parent(file_read_link(running.text).text);
    const struct path installed = path_of("%s/postgres", bindir.text);
    const struct path libraries = libraries_directory(bindir.text);
    int64_t changed_ns = update_changed_ns(installed.text, update_changed_ns(libraries.text, 0));
    changed_ns = update_changed_ns(path_of("%s/" LIBRARY_PLPGSQL, libraries.text).text, changed_ns);
    if (!known || changed_ns != probe->postmaster.update_ns) {
        probe->postmaster.other_major = update_is_other_major(installed.text, probe->config->data_directory);
        update_find_broken(probe, running.text, installed.text, libraries.text);
    }
    probe->postmaster.update_ns = changed_ns;
    if (probe->postmaster.other_major) {
        status->updated = false;
        status->broken_library[0] = '\0';
    }
}
