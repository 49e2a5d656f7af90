/* stale_locks.c - see stale_locks.h. */
#include "pg/actions/stale_locks.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/file.h"
#include "pg/connections/postmaster.h"

#define SOCKET_NAME "/.s.PGSQL."
#define LOCK_ENDING ".lock"

int stale_locks_remove_pid_file(struct action *action, struct err *err)
{
    struct postmaster_file file;

    const struct path path = path_of("%s/postmaster.pid", action->config->data_directory);
    if (!file_exists(path.text))
        return 0;
    bool in_use = postmaster_read(action->config->data_directory, &file)
                      ? instance_has(&action->probe->instance, file.pid)
                      : instance_count(&action->probe->instance, NULL) != 0;
    return in_use ? 0 : file_drop(path.text, err);
}

/* The message may be in any language, but the path begins behind a quote or a blank. */
static bool stale_locks_find_socket(const char *data_directory, const char *reason, struct sockaddr_un *ret)
{
    const char *name = strstr(reason, SOCKET_NAME);
    const char *begin = name;

    if (!name)
        return false;
    const char *end = name + strlen(SOCKET_NAME) + strspn(name + strlen(SOCKET_NAME), "0123456789");
    while (begin > reason && begin[-1] != '"' && begin[-1] != ' ')
        begin--;
    while (*begin & 0x80)
        begin++;
    bool relative = *begin != '/';
    *ret = (struct sockaddr_un){ .sun_family = AF_UNIX };
    return strncmp(end, LOCK_ENDING, strlen(LOCK_ENDING)) == 0 &&
           snprintf(ret->sun_path, sizeof ret->sun_path, "%s%s%.*s", relative ? data_directory : "",
                    relative ? "/" : "", (int)(end - begin), begin) < (int)sizeof ret->sun_path;
}

static bool stale_locks_is_deaf(const struct sockaddr_un *address)
{
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return false;
    bool deaf = connect(fd, (const struct sockaddr *)address, sizeof *address) < 0 &&
                (errno == ECONNREFUSED || errno == ENOENT);
    (void)close(fd);
    return deaf;
}

/* The second line of a lock file is the data directory. After a crash the file may have zeros, or nothing. */
static bool stale_locks_is_ours(const char *lock, const char *data_directory)
{
    char text[2 * PATH_SIZE];
    struct stat named;
    struct stat own;

    if (file_read_start(AT_FDCWD, lock, text, sizeof text) < 0)
        return false;
    char *directory = strchr(text, '\n');
    if (!directory)
        return !text[0];
    directory[1 + strcspn(directory + 1, "\n")] = '\0';
    return stat(directory + 1, &named) == 0 && stat(data_directory, &own) == 0 && named.st_dev == own.st_dev &&
           named.st_ino == own.st_ino;
}

bool stale_locks_remove_named(const char *data_directory, const char *reason)
{
    struct sockaddr_un address;
    char lock[sizeof address.sun_path + sizeof LOCK_ENDING];

    if (!stale_locks_find_socket(data_directory, reason, &address))
        return false;
    (void)snprintf(lock, sizeof lock, "%s" LOCK_ENDING, address.sun_path);
    /* A rewind or clone has brought the lock file of its source. */
    bool inside = strncmp(lock, data_directory, strlen(data_directory)) == 0 && lock[strlen(data_directory)] == '/';
    return (inside || stale_locks_is_ours(lock, data_directory)) && stale_locks_is_deaf(&address) &&
           file_exists(lock) && file_drop(lock, NULL) == 0;
}
