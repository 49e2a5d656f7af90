/* doubt.c - judges processes that may not be inspected. See doubt.h. */
#include "guard/doubt.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/proc.h"
#include "guard/process.h"

#define STATUS_BYTES 2048 /* enough for the lines up to "NSpid:" of a user with many groups */
#define WORDS_BYTES (2 * PATH_MAX)

/* The names that a server's process can have: the name of the executed file. */
static const char *const names[] = { "postgres", "edb-postgres", "postmaster" };

bool doubt_denied(int error)
{
    return error != ENOENT && error != ESRCH;
}

static bool doubt_is_server_name(pid_t pid)
{
    char name[32];

    if (proc_read(pid, "comm", name, sizeof name) < 0)
        return doubt_denied(errno);
    name[strcspn(name, "\n")] = '\0';
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (strcmp(name, names[i]) == 0)
            return true;
    return false;
}

/* A process of a container: it has a second number there. Its user and its data directory may have our names. */
static bool doubt_is_contained(const char *status)
{
    const char *line = strstr(status, "\nNSpid:\t");

    return line && strcspn(line + 8, "\t\n") < strcspn(line + 8, "\n");
}

/* Reads the user from the status file. The owner of /proc/PID is no help: it is root for a process that got
 * privileges from its file. */
static bool doubt_runs_as(pid_t pid, uid_t owner)
{
    char text[STATUS_BYTES];

    if (proc_read(pid, "status", text, sizeof text) < 0)
        return doubt_denied(errno);
    if (doubt_is_contained(text))
        return false;
    const char *line = strstr(text, "\nUid:");
    char *next = NULL;
    /* The real user, then the effective one. */
    unsigned long real = line ? strtoul(line + 5, &next, 10) : 0;
    return !line || real == owner || strtoul(next, NULL, 10) == owner;
}

/* The data directory on a postmaster's command line: "-D", "DIR" or "-DDIR". NULL when it is not there. */
static const char *doubt_find_directory(pid_t pid, char *words, size_t size)
{
    ssize_t length = proc_read(pid, "cmdline", words, size);
    const char *end = words + (length > 0 ? length : 0);

    for (const char *word = words; word < end; word += strlen(word) + 1) {
        if (strncmp(word, "-D", 2) != 0)
            continue;
        const char *directory = word[2] ? word + 2 : word + 3;
        return directory < end && directory[0] == '/' ? directory : NULL;
    }
    return NULL;
}

enum doubt doubt_judge(pid_t pid, uid_t owner, bool (*is_ours)(const void *context, const char *directory),
                       const void *context, pid_t *ret_parent)
{
    char words[WORDS_BYTES];
    struct process process;

    /* A process that has ended, but was not reaped yet, also refuses the inspection. */
    if (!doubt_is_server_name(pid) || !doubt_runs_as(pid, owner) || !process_look(pid, &process))
        return DOUBT_NO;
    const char *directory = doubt_find_directory(pid, words, sizeof words);
    if (directory)
        return is_ours(context, directory) ? DOUBT_YES : DOUBT_NO;
    if (process.parent <= 1 || !doubt_is_server_name(process.parent))
        return DOUBT_YES;
    *ret_parent = process.parent;
    return DOUBT_PARENT;
}
