/* instance.c - finding and signalling the processes of a PostgreSQL instance. See instance.h. */
#include "guard/instance.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/linux.h"
#include "guard/doubt.h"
#include "guard/process.h"

#define ENTRY_BYTES 8192 /* of /proc, read at a time */
#define NAME_BYTES 32    /* "PID/exe" */
#define TITLE_BYTES 512
#define DELETED " (deleted)"

/* Server binaries; the second is EDB's. */
static const char *const servers[] = { "postgres", "edb-postgres" };

/* The identity of a directory on disk. */
struct place {
    bool exists;
    uint32_t device_major;
    uint32_t device_minor;
    uint64_t inode;
    uid_t owner; /* if the directory does not exist: the user that our server would have */
};

/* The result of a check of a process. LOOK_DENIED: the kernel refused the check. */
enum look { LOOK_NO, LOOK_YES, LOOK_DENIED };

/* The data directory of an instance, by path and by identity. */
struct where {
    const struct instance *instance;
    const struct place *place;
};

struct pass {
    struct instance *instance;
    struct place place;
    enum instance_whom whom;
    int signal;         /* 0 = count only */
    bool one_is_enough; /* the pass ends at the first process that it finds */
    int found;
    int sent;
};

int instance_open(struct instance *instance, const char *data_directory, struct err *err)
{
    int fd = open("/proc", O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0)
        return err_set_errno(err, errno, "could not open directory '/proc'");
    *instance = (struct instance){ .data_directory = data_directory, .proc_fd = fd, .open = true };
    return 0;
}

void instance_release(struct instance *instance)
{
    if (instance->open)
        (void)close(instance->proc_fd);
    *instance = (struct instance){ 0 };
}

/* Reads the identity of a directory without a request to a remote or dead disk: the kernel's cached data are good
 * enough. If there is no directory, errno says why. */
static struct place place_at(int fd, const char *path)
{
    struct statx found;

    if (statx(fd, path, AT_STATX_DONT_SYNC, STATX_TYPE | STATX_INO | STATX_UID, &found) < 0)
        return (struct place){ .owner = geteuid() };
    if (!S_ISDIR(found.stx_mode)) {
        errno = ENOENT;
        return (struct place){ .owner = geteuid() };
    }
    return (struct place){
        .exists = true,
        .owner = found.stx_uid,
        .device_major = found.stx_dev_major,
        .device_minor = found.stx_dev_minor,
        .inode = found.stx_ino,
    };
}

static bool place_is(const struct place *left, const struct place *right)
{
    return left->exists && right->exists && left->device_major == right->device_major &&
           left->device_minor == right->device_minor && left->inode == right->inode;
}

/* Reads the link /proc/PID/<name>; zombies and kernel threads have none. */
static enum look process_link(const struct instance *instance, pid_t pid, const char *name, char *text, size_t size)
{
    char path[NAME_BYTES];

    (void)snprintf(path, sizeof path, "%d/%s", (int)pid, name);
    ssize_t length = readlinkat(instance->proc_fd, path, text, size - 1);
    if (length <= 0)
        return length < 0 && doubt_denied(errno) ? LOOK_DENIED : LOOK_NO;
    text[length] = '\0';
    return LOOK_YES;
}

/* Removes " (deleted)" from the end of the text. The kernel appends it to names of removed files. True if it was
 * there. */
static bool cut_deleted(char *text)
{
    size_t length = strlen(text);
    size_t tail = sizeof DELETED - 1;

    if (length <= tail || strcmp(text + length - tail, DELETED) != 0)
        return false;
    text[length - tail] = '\0';
    return true;
}

static enum look is_server(const struct instance *instance, pid_t pid)
{
    char text[PATH_MAX];

    if (process_is_between_programs(pid))
        return LOOK_NO;
    enum look looked = process_link(instance, pid, "exe", text, sizeof text);
    if (looked != LOOK_YES)
        return looked;
    (void)cut_deleted(text);
    const char *slash = strrchr(text, '/');
    const char *base = slash ? slash + 1 : text;
    for (size_t i = 0; i < ARRAY_LEN(servers); i++)
        if (strcmp(base, servers[i]) == 0)
            return LOOK_YES;
    return LOOK_NO;
}

static enum look process_works_in(const struct instance *instance, const struct place *place, pid_t pid)
{
    char path[NAME_BYTES];
    char text[PATH_MAX];

    (void)snprintf(path, sizeof path, "%d/cwd", (int)pid);
    struct place cwd = place_at(instance->proc_fd, path);
    if (!cwd.exists && doubt_denied(errno))
        return LOOK_DENIED;
    if (place_is(&cwd, place))
        return LOOK_YES;
    /* A directory that was removed under a running server: its processes still hold the files open. */
    enum look looked = process_link(instance, pid, "cwd", text, sizeof text);
    if (looked != LOOK_YES)
        return looked;
    return cut_deleted(text) && strcmp(text, instance->data_directory) == 0 ? LOOK_YES : LOOK_NO;
}

static bool is_our_directory(const void *context, const char *directory)
{
    const struct where *where = context;

    if (strcmp(directory, where->instance->data_directory) == 0)
        return true;
    struct place there = place_at(AT_FDCWD, directory);
    return place_is(&there, where->place);
}

/* Decides about a process that may not be inspected. It is not treated as absent (decision 3). */
static bool instance_may_own(const struct where *where, pid_t pid)
{
    pid_t parent = 0;

    enum doubt doubt = doubt_judge(pid, where->place->owner, is_our_directory, where, &parent);
    if (doubt != DOUBT_PARENT)
        return doubt == DOUBT_YES;
    enum look server = is_server(where->instance, parent);
    enum look there = server == LOOK_YES ? process_works_in(where->instance, where->place, parent) : server;
    if (there != LOOK_DENIED)
        return there == LOOK_YES;
    return doubt_judge(parent, where->place->owner, is_our_directory, where, &parent) != DOUBT_NO;
}

static bool instance_owns_process(const struct instance *instance, const struct place *place, pid_t pid)
{
    enum look server = is_server(instance, pid);
    enum look there = server == LOOK_YES ? process_works_in(instance, place, pid) : server;

    return there == LOOK_DENIED ? instance_may_own(&(struct where){ instance, place }, pid) : there == LOOK_YES;
}

/* True when the parent of the process is not of the instance, or is unknown: an extra signal does no harm. */
static bool pass_is_head(const struct pass *pass, pid_t pid)
{
    struct process process;

    return !process_look(pid, &process) || !instance_owns_process(pass->instance, &pass->place, process.parent);
}

/* "postgres: [cluster_name: ]user database host(port) activity", with "[local]" for a Unix socket. */
bool instance_title_is_client(const char *title)
{
    const char *port = strchr(title, '(');

    while (port && (port[1] == ')' || port[1 + strspn(port + 1, "0123456789")] != ')'))
        port = strchr(port + 1, '(');
    return strstr(title, ": ") && (port || strstr(title, " [local]")) && !strstr(title, ": walsender ") &&
           !strstr(title, " idle in transaction");
}

static bool pass_chooses_title(const struct pass *pass, const char *title)
{
    if (pass->whom == INSTANCE_ARCHIVER)
        return strstr(title, ": archiver") != NULL;
    if (pass->whom == INSTANCE_WALSENDERS)
        return strstr(title, ": walsender ") != NULL;
    return instance_title_is_client(title) || strstr(title, " worker for subscription ");
}

static bool pass_chooses(const struct pass *pass, pid_t pid)
{
    char name[NAME_BYTES];
    char title[TITLE_BYTES];

    if (pass->whom == INSTANCE_ALL || pass->whom == INSTANCE_HEADS)
        return pass->whom == INSTANCE_ALL || pass_is_head(pass, pid);
    (void)snprintf(name, sizeof name, "%d/cmdline", (int)pid);
    return !pass_is_head(pass, pid) && file_read_start(pass->instance->proc_fd, name, title, sizeof title) > 0 &&
           pass_chooses_title(pass, title);
}

static bool pass_send_signal(const struct pass *pass, pid_t pid)
{
    int fd = pidfd_open(pid, 0);

    if (fd < 0 && errno == ESRCH)
        return false;
    bool sent = false;
    /* Checked again, because only now the descriptor is fixed to the process. */
    if (instance_owns_process(pass->instance, &pass->place, pid))
        /* If the system has no descriptor left, the signal goes to the process number, right after the check: the
         * guard must still stop PostgreSQL. */
        sent = fd >= 0 ? pidfd_send_signal(fd, pass->signal, NULL, 0) == 0 : kill(pid, pass->signal) == 0;
    if (fd >= 0)
        (void)close(fd);
    return sent;
}

static void pass_visit_process(struct pass *pass, pid_t pid)
{
    if (!instance_owns_process(pass->instance, &pass->place, pid))
        return;
    pass->found++;
    if (pass->signal && pass_chooses(pass, pid) && pass_send_signal(pass, pid))
        pass->sent++;
}

/* The process number of an entry of /proc; 0 when the entry is not a process. */
static pid_t pid_of(const char *name)
{
    char *end;
    long number = name[0] >= '1' && name[0] <= '9' ? strtol(name, &end, 10) : 0;

    return number > 0 && number <= INT_MAX && *end == '\0' ? (pid_t)number : 0;
}

static int pass_run(struct pass *pass, struct err *err)
{
    _Alignas(struct dirent64) char bytes[ENTRY_BYTES];

    pass->place = place_at(AT_FDCWD, pass->instance->data_directory);
    if (lseek(pass->instance->proc_fd, 0, SEEK_SET) < 0)
        return err_set_errno(err, errno, "could not rewind directory '/proc'");
    for (;;) {
        ssize_t got = getdents64(pass->instance->proc_fd, bytes, sizeof bytes);
        if (got < 0)
            return err_set_errno(err, errno, "could not read directory '/proc'");
        if (got == 0)
            return pass->found;
        for (ssize_t at = 0; at < got;) {
            const struct dirent64 *entry = (const void *)(bytes + at);
            pid_t pid = pid_of(entry->d_name);
            if (pid > 0)
                pass_visit_process(pass, pid);
            if (pass->one_is_enough && pass->found > 0)
                return pass->found;
            at += entry->d_reclen;
        }
    }
}

static int pass_search(struct pass *pass, struct err *err)
{
    int found = pass_run(pass, err);
    /* One pass can miss a child: its parent ends before the reader reaches it, and the child's number lies behind
     * the reader. So the instance counts as stopped only when a second pass finds no process either. */
    return found == 0 ? pass_run(pass, err) : found;
}

int instance_count(struct instance *instance, struct err *err)
{
    return pass_search(&(struct pass){ .instance = instance }, err);
}

int instance_has_any(struct instance *instance, struct err *err)
{
    return pass_search(&(struct pass){ .instance = instance, .one_is_enough = true }, err);
}

int instance_signal(struct instance *instance, enum instance_whom whom, int signal, int *ret_sent, struct err *err)
{
    struct pass pass = { .instance = instance, .whom = whom, .signal = signal };

    assert(signal > 0);
    int found = pass_run(&pass, err);
    if (found >= 0 && ret_sent)
        *ret_sent = pass.sent;
    return found;
}

pid_t instance_postmaster_pid(struct instance *instance)
{
    char path[PATH_MAX];
    char text[16];

    if (snprintf(path, sizeof path, "%s/postmaster.pid", instance->data_directory) >= (int)sizeof path)
        return 0;
    if (file_read_start(AT_FDCWD, path, text, sizeof text) <= 0)
        return 0;
    text[strcspn(text, "\n")] = '\0';
    /* A single-user server writes its number negated. */
    pid_t pid = pid_of(text);
    return pid > 0 && instance_has(instance, pid) ? pid : 0;
}

bool instance_has(struct instance *instance, pid_t pid)
{
    struct place place = place_at(AT_FDCWD, instance->data_directory);

    return instance_owns_process(instance, &place, pid);
}
