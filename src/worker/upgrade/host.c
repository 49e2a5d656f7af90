/*
 * host.c - tries those of the node's settings that no private server can run with.
 *
 * Such a server must not listen where clients look for one, and its log is read by the worker. Until the seal, the huge
 * pages belong to the old server.
 */
#include "pg/connections/programs.h"
#include "pg/files/archive_reader.h"
#include "worker/upgrade/parts.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <netdb.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/file.h"

#define PAGES_KNOWN_MAJOR 15
#define HALF_LOCKS_MAJOR 19
#define MEMINFO_BYTES 8192
#define ANSWER_BYTES_MAX 4096

static bool host_can_bind(const char *name, const char *port)
{
    const struct addrinfo hints = { .ai_flags = AI_PASSIVE, .ai_socktype = SOCK_STREAM };
    struct addrinfo *found = NULL;
    const int yes = 1;
    bool bound = false;

    if (getaddrinfo(strcmp(name, "*") == 0 ? NULL : name, port, &hints, &found) != 0)
        return false;
    for (const struct addrinfo *at = found; at && !bound; at = at->ai_next) {
        int trial = socket(at->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
        if (trial < 0)
            continue;
        bound = setsockopt(trial, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) == 0 &&
                bind(trial, at->ai_addr, at->ai_addrlen) == 0;
        (void)close(trial);
    }
    freeaddrinfo(found);
    return bound;
}

/* PostgreSQL starts if it gets one of its addresses. The old server has the port until the seal. */
static void host_check_addresses(struct work *work)
{
    const struct path port = work_setting(&work->config, "port");
    const struct path addresses = work_setting(&work->config, "listen_addresses");
    bool sealed = work->order.task != WORK_CHECK && port.text[0];
    struct path list = addresses;

    for (char *rest = list.text, *name; (name = strsep(&rest, ", "));)
        if (name[0] && host_can_bind(name, sealed ? port.text : "0"))
            return;
    if (addresses.text[0])
        work_refuse(work, "the new server could not listen at '%s': correct listen_addresses, or free its port",
                    addresses.text);
}

/* A relative one lies in the data directory. */
static void host_check_directory(struct work *work, const char *setting, const char *path, bool is_made)
{
    const struct path tried = is_made && !file_exists(path) ? path_parent(path) : path_of("%s", path);

    if (path[0] == '/' && access(tried.text, W_OK | X_OK) < 0)
        work_refuse(work, "the new server could not write to '%s': %s; correct that, or %s", path, strerror(errno),
                    setting);
}

/* The upgrade runs archive_command itself for the last WAL of the old data, after the primary has stopped. */
static void host_check_archive_command(struct work *work)
{
    static struct archive_reader reader;
    struct err err = { 0 };

    archive_reader_read(&reader, &work->config, "", "");
    if (reader.archive_too_long && work_setting_is_on(&work->config, "archive_mode") &&
        archive_reader_check(&reader, &err) < 0)
        work_refuse(work, "%s", err.text);
}

/* From this version on, the same value gives half as many locks. The default has doubled. */
static void host_note_locks(struct work *work)
{
    const long locks = strtol(work_setting(&work->config, "max_locks_per_transaction").text, NULL, 10);

    if (locks > 0 && work->order.maker && work->order.task == WORK_CHECK &&
        work->order.wish.major >= HALF_LOCKS_MAJOR && programs_major(work->config.data_directory) < HALF_LOCKS_MAJOR)
        work_note(work, "PostgreSQL %d needs max_locks_per_transaction = %ld for as many locks as %ld gives now.",
                  HALF_LOCKS_MAJOR, 2 * locks, locks);
}

void host_check_settings(struct work *work)
{
    struct path sockets = work_setting(&work->config, "unix_socket_directories");
    const struct path group = work_setting(&work->config, "unix_socket_group");

    host_check_addresses(work);
    host_check_archive_command(work);
    host_note_locks(work);
    for (char *rest = sockets.text, *name; (name = strsep(&rest, ","));) {
        name += strspn(name, " \"");
        for (size_t length = strlen(name); length > 0 && strchr(" \"", name[length - 1]); length--)
            name[length - 1] = '\0';
        host_check_directory(work, "unix_socket_directories", name, false);
    }
    if (group.text[strspn(group.text, "0123456789")] && !getgrnam(group.text))
        work_refuse(work, "the new server would not find the group %s: correct unix_socket_group", group.text);
    if (work_setting_is_on(&work->config, "logging_collector"))
        host_check_directory(work, "log_directory", work_setting(&work->config, "log_directory").text, true);
}

static uint64_t host_read_number(const char *path, const char *name)
{
    char text[MEMINFO_BYTES];
    const char *at = file_read_start(AT_FDCWD, path, text, sizeof text) > 0 ? strstr(text, name) : NULL;

    return at ? strtoull(at + strlen(name), NULL, 10) : 0;
}

/* Pages of another size than the kernel's default are tried only at the seal. */
void host_check_huge_pages(const struct upgrade *upgrade)
{
    struct work *work = upgrade->work;
    const struct path program = path_of("%s/postgres", upgrade->places.bindir.text);
    const struct path config = text_of("--config_file=%s/postgresql.conf", upgrade->places.config.text);
    const char *const argv[] = {
        program.text,       "-C", "shared_memory_size_in_huge_pages", "-D", upgrade->places.data.text, config.text,
        "--huge_pages=off", NULL
    };
    AUTO(buf) answer = { .max = ANSWER_BYTES_MAX };

    if (!work_setting_is_on(&work->config, "huge_pages") ||
        strtoul(work_setting(&work->config, "huge_page_size").text, NULL, 10) != 0)
        return;
    bool known = upgrade->places.major >= PAGES_KNOWN_MAJOR && private_run(work, argv, &answer, NULL) == 0;
    int64_t needed = known ? strtoll((const char *)answer.bytes, NULL, 10) : 1;
    uint64_t pool = host_read_number("/proc/meminfo", "HugePages_Total:") +
                    host_read_number("/proc/sys/vm/nr_overcommit_hugepages", "");
    if (needed < 0 || (uint64_t)needed > pool)
        work_refuse(work,
                    "PostgreSQL %u needs %" PRId64 " huge pages, and this host has %" PRIu64
                    ": raise vm.nr_hugepages, or set huge_pages = try",
                    upgrade->places.major, needed, pool);
}
