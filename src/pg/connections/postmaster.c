/* postmaster.c - postmaster.pid and the titles of its children. See postmaster.h. */
#include "pg/connections/postmaster.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/file.h"

#define LINES 8
#define TITLE_SIZE 256
#define CHILDREN_BYTES_MAX (1 << 20)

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

bool postmaster_read(const char *data_directory, struct postmaster_file *ret)
{
    char path[PATH_SIZE + 32];
    AUTO(buf) text;

    buf_init(&text, LINES * PATH_SIZE);
    (void)snprintf(path, sizeof path, "%s/postmaster.pid", data_directory);
    if (file_read(path, &text, NULL) < 0)
        return false;
    buf_put_u8(&text, 0);
    return !text.failed && postmaster_parse((const char *)text.bytes, ret);
}

/* The parent of a process from field 4 of /proc/PID/stat; 0 when it is gone. */
static pid_t postmaster_parent_of(int proc, const char *pid)
{
    char path[64];
    char text[512];

    (void)snprintf(path, sizeof path, "%s/stat", pid);
    if (file_read_start(proc, path, text, sizeof text) <= 0)
        return 0;
    const char *after_name = strrchr(text, ')');
    int parent = 0;
    if (!after_name || sscanf(after_name, ") %*c %d", &parent) != 1)
        return 0;
    return parent;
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

static bool postmaster_child_is(int proc, const char *pid, title_fn is)
{
    char path[64];
    char title[TITLE_SIZE];

    (void)snprintf(path, sizeof path, "%s/cmdline", pid);
    if (file_read_start(proc, path, title, sizeof title) <= 0)
        return false;
    return is == postmaster_title_is_none ? is(title) : !postmaster_title_is_none(title) && is(title);
}

struct child_search {
    int proc;
    title_fn is;
    int signal;
    const pid_t *spared; /* these are passed over */
    size_t spared_count;
    int count;
    pid_t last;
};

static void postmaster_meet_child(struct child_search *search, const char *pid)
{
    pid_t number = (pid_t)strtol(pid, NULL, 10);

    for (size_t i = 0; i < search->spared_count; i++)
        if (search->spared[i] == number)
            return;
    if (search->is && !postmaster_child_is(search->proc, pid, search->is))
        return;
    search->count++;
    search->last = number;
    if (search->signal)
        (void)kill(search->last, search->signal);
}

/* Appends the numbers of a process's children, with a blank after each. The kernel's own list costs less than a look
 * at each process, but it skips a child if another one ends meanwhile. So it has to be the same twice. */
static bool postmaster_list_children(pid_t parent, struct buf *ret_list)
{
    char path[64];
    AUTO(buf) again;

    buf_init(&again, CHILDREN_BYTES_MAX);
    (void)snprintf(path, sizeof path, "/proc/%d/task/%d/children", (int)parent, (int)parent);
    if (file_read(path, ret_list, NULL) < 0 || file_read(path, &again, NULL) < 0 || again.length != ret_list->length ||
        (again.length > 0 && memcmp(again.bytes, ret_list->bytes, again.length) != 0))
        return false;
    buf_put_u8(ret_list, 0);
    return !ret_list->failed;
}

/* False: /proc could not be read. */
static bool postmaster_search(pid_t parent, struct child_search *search)
{
    struct dirent *entry;
    char *rest;
    DIR *directory = opendir("/proc");
    AUTO(buf) list;

    buf_init(&list, CHILDREN_BYTES_MAX);
    if (!directory)
        return false;
    search->proc = dirfd(directory);
    if (postmaster_list_children(parent, &list)) {
        for (char *pid = strtok_r((char *)list.bytes, " \n", &rest); pid; pid = strtok_r(NULL, " \n", &rest))
            postmaster_meet_child(search, pid);
    } else {
        while ((entry = readdir(directory)) != NULL)
            if (entry->d_name[0] >= '1' && entry->d_name[0] <= '9' &&
                postmaster_parent_of(search->proc, entry->d_name) == parent)
                postmaster_meet_child(search, entry->d_name);
    }
    (void)closedir(directory);
    return true;
}

/* Finds the children of a process by their titles, NULL: all of them. Sends them a signal, if it is not 0. Returns the
 * number of the last one, and counts them. */
static pid_t postmaster_find_children(pid_t parent, title_fn is, int signal, int *ret_count)
{
    struct child_search search = { .is = is, .signal = signal };

    (void)postmaster_search(parent, &search);
    *ret_count = search.count;
    return search.last;
}

int postmaster_count_children(pid_t postmaster)
{
    int count;

    (void)postmaster_find_children(postmaster, NULL, 0, &count);
    return count;
}

bool postmaster_has_only(pid_t postmaster, const pid_t *spared, size_t count)
{
    struct child_search search = { .is = postmaster_title_is_no_helper, .spared = spared, .spared_count = count };

    return postmaster_search(postmaster, &search) && search.count == 0;
}

pid_t postmaster_find_idle_archiver(pid_t postmaster)
{
    int count;
    pid_t archiver = postmaster_find_children(postmaster, postmaster_title_is_idle_archiver, 0, &count);

    return archiver > 0 && postmaster_count_children(archiver) == 0 ? archiver : 0;
}

void postmaster_signal_senders(pid_t postmaster, int signal)
{
    int count;

    (void)postmaster_find_children(postmaster, postmaster_title_is_walsender, signal, &count);
}

int postmaster_signal_receivers(pid_t postmaster, int signal)
{
    int count;

    (void)postmaster_find_children(postmaster, postmaster_title_is_receiver, signal, &count);
    return count;
}

void postmaster_end_child(pid_t postmaster, pid_t child)
{
    char path[32];

    (void)snprintf(path, sizeof path, "/proc/%d", (int)child);
    if (postmaster > 0 && child > 0 && postmaster_parent_of(AT_FDCWD, path) == postmaster)
        (void)kill(child, SIGTERM);
}

void postmaster_end_silent_logins(pid_t postmaster)
{
    int count;

    (void)postmaster_find_children(postmaster, postmaster_title_is_none, SIGTERM, &count);
}

pid_t postmaster_find_startup(pid_t postmaster)
{
    int count;

    return postmaster_find_children(postmaster, postmaster_title_is_startup, 0, &count);
}

pid_t postmaster_find_summarizer(pid_t postmaster)
{
    int count;

    return postmaster_find_children(postmaster, postmaster_title_is_summarizer, 0, &count);
}

void postmaster_wake_archiver(pid_t postmaster)
{
    int count;

    (void)postmaster_find_children(postmaster, postmaster_title_is_archiver, SIGUSR1, &count);
}

void postmaster_rest_archiver(pid_t postmaster)
{
    int count;

    (void)postmaster_find_children(postmaster, postmaster_title_is_archiver, SIGTERM, &count);
}

bool postmaster_read_segment(pid_t startup, char *ret_name, size_t size)
{
    char path[64];
    char title[TITLE_SIZE];

    (void)snprintf(path, sizeof path, "/proc/%d/cmdline", (int)startup);
    if (file_read_start(AT_FDCWD, path, title, sizeof title) <= 0 || !postmaster_title_is_startup(title))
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
    int count;
    pid_t archiver = postmaster_find_children(postmaster, postmaster_title_is_archiver, 0, &count);

    return archiver > 0 ? postmaster_find_children(archiver, NULL, 0, &count) : 0;
}

bool postmaster_startup_runs_program(pid_t postmaster)
{
    pid_t startup = postmaster_find_startup(postmaster);
    int count;

    return startup > 0 && postmaster_find_children(startup, NULL, 0, &count) > 0;
}

/* With update_process_title = off, the title names no activity. But a startup process that replays does not sleep. */
static bool postmaster_startup_is_held(pid_t startup)
{
    static const char name[] = ": startup";
    char path[64];
    char text[TITLE_SIZE];

    (void)snprintf(path, sizeof path, "/proc/%d/cmdline", (int)startup);
    const char *activity = file_read_start(AT_FDCWD, path, text, sizeof text) > 0 ? strstr(text, name) : NULL;
    if (!activity)
        return false;
    activity += strlen(name);
    if (activity[strspn(activity, " ")] != '\0')
        return strstr(activity, " waiting") != NULL;
    (void)snprintf(path, sizeof path, "/proc/%d/stat", (int)startup);
    const char *state = file_read_start(AT_FDCWD, path, text, sizeof text) > 0 ? strrchr(text, ')') : NULL;
    return state && strncmp(state, ") S", 3) == 0;
}

void postmaster_end_sessions(pid_t postmaster)
{
    int count;

    (void)postmaster_find_children(postmaster, postmaster_title_is_session, SIGTERM, &count);
}

void postmaster_end_blockers(pid_t postmaster)
{
    if (postmaster_startup_is_held(postmaster_find_startup(postmaster)))
        postmaster_end_sessions(postmaster);
}

bool postmaster_is_outdated(pid_t postmaster)
{
    static const char deleted[] = " (deleted)";
    char link[64];
    char program[PATH_MAX];

    (void)snprintf(link, sizeof link, "/proc/%d/exe", (int)postmaster);
    ssize_t length = readlink(link, program, sizeof program) - (ssize_t)strlen(deleted);
    if (length <= 0 || memcmp(program + length, deleted, strlen(deleted)) != 0)
        return false;
    program[length] = '\0';
    return file_exists(program);
}
