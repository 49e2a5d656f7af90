/* postmaster.c - postmaster.pid and the titles of its children. See postmaster.h. */
#include "pg/connections/postmaster.h"

#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/proc.h"
#include "guard/process.h"

#define LINES 8
#define ALIVE_PIPE_FD_MAX 32
#define SOCKET_PATH_MAX 107 /* sun_path */
#define TITLE_SIZE 256
#define CHILDREN_BYTES_MAX (1 << 20)
#define RECEIVER_CONNECTS_US INT64_C(12000000) /* longer than the tcp_user_timeout of primary_conninfo */

static enum postmaster_status postmaster_parse_status(const char *word)
{
    if (strncmp(word, "ready", 5) == 0)
        return POSTMASTER_READY;
    if (strncmp(word, "standby", 7) == 0)
        return POSTMASTER_CLOSED;
    if (strncmp(word, "stopping", 8) == 0)
        return POSTMASTER_STOPPING;
    return POSTMASTER_STARTING;
}

bool postmaster_parse(const char *text, struct postmaster_file *ret)
{
    char line[LINES][PATH_SIZE];
    size_t count = 0;

    for (; *text && count < LINES; count++) {
        size_t length = strcspn(text, "\n");
        (void)snprintf(line[count], PATH_SIZE, "%.*s", (int)length, text);
        text += length + (text[length] == '\n');
    }
    for (size_t i = count; i < LINES; i++)
        line[i][0] = '\0';
    long pid = strtol(line[0], NULL, 10); /* negative: a single-user server */
    if (pid <= 0 || pid > INT32_MAX)
        return false;
    *ret = (struct postmaster_file){ .pid = (pid_t)pid, .port = (uint16_t)strtoul(line[3], NULL, 10) };
    (void)text_copy(ret->socket_directory, sizeof ret->socket_directory, line[4]);
    (void)text_copy(ret->listen_address, sizeof ret->listen_address, line[5]);
    ret->status = postmaster_parse_status(line[7]);
    ret->recovering = line[7][0] != '\0';
    return true;
}

void postmaster_resolve_socket(const char *data_directory, struct postmaster_file *file)
{
    if (strchr("/@", file->socket_directory[0]))
        return;
    const struct path directory = path_of("%s/%s", data_directory, file->socket_directory);
    bool fits = strlen(path_of("%s/.s.PGSQL.%u", directory.text, file->port).text) <= SOCKET_PATH_MAX;
    (void)text_copy(file->socket_directory, sizeof file->socket_directory, fits ? directory.text : "");
}

bool postmaster_read(const char *data_directory, struct postmaster_file *ret)
{
    AUTO(buf) text = { 0 };

    if (file_read_text(path_of("%s/postmaster.pid", data_directory).text, LINES * PATH_SIZE, &text, NULL) < 0 ||
        !postmaster_parse((const char *)text.bytes, ret))
        return false;
    postmaster_resolve_socket(data_directory, ret);
    return true;
}

/* Returns 0 if the process has ended. This reads "status", because "stat" can wait (process_is_between_programs()). */
static pid_t postmaster_parent_of(pid_t pid)
{
    char text[512];

    const char *parent = proc_read(pid, "status", text, sizeof text) > 0 ? strstr(text, "\nPPid:\t") : NULL;
    if (!parent || strstr(text, "\nState:\tZ") || strstr(text, "\nState:\tX"))
        return 0;
    return (pid_t)strtol(parent + strlen("\nPPid:\t"), NULL, 10);
}

typedef bool (*title_fn)(const char *title);

/* A child has the postmaster's command line until its client has said who it is. */
static bool postmaster_title_is_none(const char *title)
{
    return strncmp(title, "postgres: ", 10) != 0;
}

static bool postmaster_title_is_receiver(const char *title)
{
    return strstr(title, ": walreceiver") != NULL;
}

static bool postmaster_title_is_streaming_receiver(const char *title)
{
    return postmaster_title_is_receiver(title) && strstr(title, " streaming ") != NULL;
}

static bool postmaster_title_is_startup(const char *title)
{
    return strstr(title, ": startup") != NULL;
}

static bool postmaster_title_is_summarizer(const char *title)
{
    return strstr(title, ": walsummarizer") != NULL;
}

static bool postmaster_title_is_archiver(const char *title)
{
    return strstr(title, ": archiver") != NULL;
}

static bool postmaster_title_is_idle_archiver(const char *title)
{
    return postmaster_title_is_archiver(title) && strstr(title, " archiving ") == NULL;
}

static bool postmaster_title_is_walsender(const char *title)
{
    return strstr(title, ": walsender ") != NULL;
}

static bool postmaster_title_is_no_helper(const char *title)
{
    static const char *const helpers[] = { ": logger", ": syslogger", ": checkpointer", ": stats collector",
                                           ": io worker" };

    for (size_t i = 0; i < ARRAY_LEN(helpers); i++)
        if (strstr(title, helpers[i]))
            return false;
    return true;
}

bool postmaster_title_is_session(const char *title)
{
    const char *port = strchr(title, '(');

    if (strstr(title, ": walsender "))
        return false;
    while (port && strspn(port + 1, "0123456789") == 0)
        port = strchr(port + 1, '(');
    return port || strstr(title, " [local]") != NULL;
}

static bool postmaster_child_is(pid_t pid, title_fn is)
{
    char title[TITLE_SIZE];

    if (proc_read(pid, "cmdline", title, sizeof title) <= 0)
        return false;
    return is == postmaster_title_is_none ? is(title) : !postmaster_title_is_none(title) && is(title);
}

struct child_search {
    title_fn is;
    int signal;
    const pid_t *spared; /* these are passed over */
    size_t spared_count;
    struct buf *found; /* gets each pid_t; may be NULL */
    int count;
    pid_t last;
};

static void postmaster_meet_child(struct child_search *search, pid_t pid)
{
    for (size_t i = 0; i < search->spared_count; i++)
        if (search->spared[i] == pid)
            return;
    if (search->is && !postmaster_child_is(pid, search->is))
        return;
    search->count++;
    search->last = pid;
    if (search->found)
        buf_put(search->found, &pid, sizeof pid);
    if (search->signal)
        (void)kill(search->last, search->signal);
}

/* Appends the numbers of a process's children, with a blank after each. The kernel's own list costs less than a look
 * at each process, but it skips a child if another one ends meanwhile. So it has to be the same twice. */
static bool postmaster_list_children(pid_t parent, struct buf *ret_list)
{
    AUTO(buf) again = { .max = CHILDREN_BYTES_MAX };

    const struct path path = path_of("/proc/%d/task/%d/children", (int)parent, (int)parent);
    if (file_read(path.text, ret_list, NULL) < 0 || file_read(path.text, &again, NULL) < 0 ||
        again.length != ret_list->length ||
        (again.length > 0 && memcmp(again.bytes, ret_list->bytes, again.length) != 0))
        return false;
    buf_put_u8(ret_list, 0);
    return !ret_list->failed;
}

/* False: /proc could not be read. */
static bool postmaster_search(pid_t parent, struct child_search *search)
{
    char *rest;
    pid_t pid;
    AUTO(buf) list = { .max = CHILDREN_BYTES_MAX };

    if (postmaster_list_children(parent, &list)) {
        for (char *word = strtok_r((char *)list.bytes, " \n", &rest); word; word = strtok_r(NULL, " \n", &rest))
            postmaster_meet_child(search, (pid_t)strtol(word, NULL, 10));
        return true;
    }
    AUTO(folder) processes = folder_of("/proc");
    while (proc_next(&processes, &pid))
        if (postmaster_parent_of(pid) == parent && parent != 0)
            postmaster_meet_child(search, pid);
    return processes.handle != NULL;
}

/* Finds the children of a process by their titles, NULL: all of them. Sends them a signal, if it is not 0. */
static struct child_search postmaster_find_children(pid_t parent, title_fn is, int signal)
{
    struct child_search search = { .is = is, .signal = signal };

    (void)postmaster_search(parent, &search);
    return search;
}

int postmaster_count_children(pid_t postmaster)
{
    return postmaster_find_children(postmaster, NULL, 0).count;
}

void postmaster_list_young_sessions(pid_t postmaster, int64_t since_us, struct buf *ret_list)
{
    AUTO(buf) children = { .max = CHILDREN_BYTES_MAX };
    struct child_search search = { .found = &children };
    struct process process;
    pid_t pid;

    (void)postmaster_search(postmaster, &search);
    for (size_t at = 0; at < children.length; at += sizeof pid) {
        memcpy(&pid, children.bytes + at, sizeof pid);
        if (!process_look(pid, &process) || process_started_us(&process) < since_us)
            continue;
        /* In this order, because a process gets its title only once. */
        if (postmaster_child_is(pid, postmaster_title_is_none) || postmaster_child_is(pid, postmaster_title_is_session))
            buf_put(ret_list, &(struct young_session){ pid, process_started_us(&process) },
                    sizeof(struct young_session));
    }
}

/* Each child is stopped first, so that it starts nothing new and its own children can still be found. */
void postmaster_kill_descendants(pid_t parent)
{
    pid_t pid;

    for (AUTO(folder) processes = folder_of("/proc"); proc_next(&processes, &pid);) {
        if (postmaster_parent_of(pid) != parent)
            continue;
        (void)kill(pid, SIGSTOP);
        postmaster_kill_descendants(pid);
        (void)kill(pid, SIGKILL);
    }
}

bool postmaster_has_only(pid_t postmaster, const pid_t *spared, size_t count)
{
    struct child_search search = { .is = postmaster_title_is_no_helper, .spared = spared, .spared_count = count };

    return postmaster_search(postmaster, &search) && search.count == 0;
}

pid_t postmaster_find_idle_archiver(pid_t postmaster)
{
    pid_t archiver = postmaster_find_children(postmaster, postmaster_title_is_idle_archiver, 0).last;

    return archiver > 0 && postmaster_count_children(archiver) == 0 ? archiver : 0;
}

void postmaster_signal_senders(pid_t postmaster, int signal)
{
    (void)postmaster_find_children(postmaster, postmaster_title_is_walsender, signal);
}

int postmaster_signal_receivers(pid_t postmaster, int signal)
{
    return postmaster_find_children(postmaster, postmaster_title_is_receiver, signal).count;
}

/* The title names a position only after the first WAL, and never with update_process_title = off. */
bool postmaster_receiver_is_proved(pid_t postmaster, int64_t now_us)
{
    const pid_t pid = postmaster_find_children(postmaster, postmaster_title_is_receiver, 0).last;
    struct process receiver;

    if (pid == 0 || !process_look(pid, &receiver))
        return false;
    return postmaster_child_is(pid, postmaster_title_is_streaming_receiver) ||
           now_us - process_started_us(&receiver) >= RECEIVER_CONNECTS_US;
}

void postmaster_end_child(pid_t postmaster, pid_t child)
{
    if (postmaster > 0 && child > 0 && postmaster_parent_of(child) == postmaster)
        (void)kill(child, SIGTERM);
}

void postmaster_end_silent_logins(pid_t postmaster)
{
    (void)postmaster_find_children(postmaster, postmaster_title_is_none, SIGTERM);
}

pid_t postmaster_find_startup(pid_t postmaster)
{
    return postmaster_find_children(postmaster, postmaster_title_is_startup, 0).last;
}

pid_t postmaster_find_stopped_replication(pid_t postmaster)
{
    const pid_t pids[] = { postmaster_find_children(postmaster, postmaster_title_is_receiver, 0).last,
                           postmaster_find_startup(postmaster) };
    struct process process;

    for (size_t i = 0; i < ARRAY_LEN(pids); i++)
        if (pids[i] > 0 && process_look(pids[i], &process) && (process.state == 'T' || process.state == 't'))
            return pids[i];
    return 0;
}

pid_t postmaster_find_summarizer(pid_t postmaster)
{
    return postmaster_find_children(postmaster, postmaster_title_is_summarizer, 0).last;
}

void postmaster_wake_archiver(pid_t postmaster)
{
    (void)postmaster_find_children(postmaster, postmaster_title_is_archiver, SIGUSR1);
}

static bool postmaster_title_is_slot_copier(const char *title)
{
    return strstr(title, ": slotsync worker") || strstr(title, ": pg_failover_slots worker");
}

void postmaster_wake_slot_copier(pid_t postmaster)
{
    (void)postmaster_find_children(postmaster, postmaster_title_is_slot_copier, SIGHUP);
}

void postmaster_rest_archiver(pid_t postmaster)
{
    (void)postmaster_find_children(postmaster, postmaster_title_is_archiver, SIGTERM);
}

bool postmaster_read_segment(pid_t startup, char *ret_name, size_t size)
{
    char title[TITLE_SIZE];

    if (proc_read(startup, "cmdline", title, sizeof title) <= 0 || !postmaster_title_is_startup(title))
        return false;
    /* PostgreSQL fills the rest of an old, longer title with blanks. */
    size_t length = strlen(title);
    while (length > 0 && title[length - 1] == ' ')
        title[--length] = '\0';
    const char *last = strrchr(title, ' ');
    return last && text_copy(ret_name, size, last + 1);
}

pid_t postmaster_find_archive_command(pid_t postmaster)
{
    pid_t archiver = postmaster_find_children(postmaster, postmaster_title_is_archiver, 0).last;

    return archiver > 0 ? postmaster_find_children(archiver, NULL, 0).last : 0;
}

pid_t postmaster_startup_runs_program(pid_t postmaster)
{
    pid_t startup = postmaster_find_startup(postmaster);

    return startup > 0 ? postmaster_find_children(startup, NULL, 0).last : 0;
}

bool postmaster_startup_sleeps(pid_t postmaster)
{
    pid_t startup = postmaster_find_startup(postmaster);
    struct process process;

    return startup > 0 && process_look(startup, &process) && process.state == 'S' &&
           postmaster_count_children(startup) == 0;
}

/* With update_process_title = off, the title names no activity. But a startup process that replays does not sleep. */
static bool postmaster_startup_is_held(pid_t startup)
{
    static const char name[] = ": startup";
    char text[TITLE_SIZE];
    struct process process;

    const char *activity = proc_read(startup, "cmdline", text, sizeof text) > 0 ? strstr(text, name) : NULL;
    if (!activity)
        return false;
    activity += strlen(name);
    if (activity[strspn(activity, " ")] != '\0')
        return strstr(activity, " waiting") != NULL;
    return process_look(startup, &process) && process.state == 'S';
}

void postmaster_end_sessions(pid_t postmaster)
{
    (void)postmaster_find_children(postmaster, postmaster_title_is_session, SIGTERM);
}

void postmaster_end_blockers(pid_t postmaster)
{
    if (postmaster_startup_is_held(postmaster_find_startup(postmaster)))
        postmaster_end_sessions(postmaster);
}

bool postmaster_is_outdated(pid_t postmaster)
{
    static const char deleted[] = " (deleted)";
    const struct path program = file_read_link(path_of("/proc/%d/exe", (int)postmaster).text);
    int length = (int)strlen(program.text) - (int)strlen(deleted);

    return length > 0 && strcmp(program.text + length, deleted) == 0 &&
           file_exists(path_of("%.*s", length, program.text).text);
}

/* It is the first pipe of which the postmaster has both ends. PostgreSQL calls it postmaster_alive_fds. */
int postmaster_open_alive_pipe(pid_t postmaster)
{
    ino_t before = 0;

    for (int fd = 3; fd < ALIVE_PIPE_FD_MAX; fd++) {
        const struct path path = path_of("/proc/%d/fd/%d", (int)postmaster, fd);
        struct statx found;
        if (statx(AT_FDCWD, path.text, AT_STATX_DONT_SYNC, STATX_TYPE | STATX_INO, &found) < 0 ||
            !S_ISFIFO(found.stx_mode))
            continue;
        if (found.stx_ino == before)
            return open(path.text, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
        before = found.stx_ino;
    }
    return -1;
}

/* The limit applies to the number of a new descriptor, so those above it take no place. */
int64_t postmaster_count_spare_files(pid_t postmaster, int64_t *ret_limit)
{
    struct rlimit limit;

    if (postmaster == 0 || prlimit(postmaster, RLIMIT_NOFILE, NULL, &limit) < 0 || limit.rlim_cur > INT32_MAX)
        return -1;
    int64_t spare = *ret_limit = (int64_t)limit.rlim_cur;
    AUTO(folder) files = folder_of(path_of("/proc/%d/fd", (int)postmaster).text);
    while (folder_next(&files))
        spare -= strtol(files.name, NULL, 10) < *ret_limit;
    return files.error ? -1 : spare;
}
