/* fence_module.c - see fence_module.h. */
#include "pg/files/fence_module.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/background.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/our_file.h"
#include "base/path.h"
#include "base/text.h"
#include "core/problems/mentions.h"
#include "fence/protocol.h"
#include "pg/connections/programs.h"
#include "pg/files/data_directory.h"

#define NOT_INSTALLED FENCE_LIBRARY "%u.so is not installed"
#define QUOTE_SIZE 140 /* of PostgreSQL's error: the remedy behind it has to fit into a problem */
#define LIBRARY_BYTES_MAX (4u << 20)
#define ENVIRONMENT_BYTES_MAX (1u << 20)
#define CLOSED_COUNTS_US 2000000
#define SEARCH_EVERY_US 1000000

int fence_module_find(unsigned major, char *ret_path, struct err *err)
{
    static const char *const places[] = { "", "/../lib/raftmgr" };
    const struct path directory = path_parent(file_read_link("/proc/self/exe").text);

    for (size_t i = 0; directory.text[0] == '/' && i < ARRAY_LEN(places); i++) {
        (void)text_print(ret_path, PATH_SIZE, "%s%s/" FENCE_LIBRARY "%u.so", directory.text, places[i], major);
        if (access(ret_path, R_OK) == 0)
            return 0;
    }
    return err_set(err, ERR_NOT_FOUND, NOT_INSTALLED, major);
}

int fence_module_argument(const char *libraries, const char *path, char ret[FENCE_MODULE_ARGUMENT_SIZE],
                          struct err *err)
{
    bool others = libraries[strspn(libraries, " \t\r\n\f")] != '\0';

    int length = snprintf(ret, FENCE_MODULE_ARGUMENT_SIZE, FENCE_MODULE_SETTING "=%s%s\"%s\"", others ? libraries : "",
                          others ? "," : "", path);
    if (length < FENCE_MODULE_ARGUMENT_SIZE && !strchr(path, '"'))
        return 0;
    ret[0] = '\0';
    return err_set(err, ERR_TOO_BIG, "'%s' cannot be added to " FENCE_MODULE_SETTING, path);
}

static bool fence_module_contains(const char *path, const char *text)
{
    AUTO(buf) library = { .max = LIBRARY_BYTES_MAX };

    return file_read(path, &library, NULL) == 0 && library.length > 0 &&
           memmem(library.bytes, library.length, text, strlen(text) + 1);
}

/* A module of an earlier release may be left over from another installation, and would admit every client. */
bool fence_module_can_close(unsigned major)
{
    char path[PATH_SIZE];

    return fence_module_find(major, path, NULL) == 0 && fence_module_contains(path, FENCE_AGENT_ONLY_SETTING);
}

struct fence_search {
    struct path data_directory;
    struct installed_fence result; /* it begins as that of the last search */
};

static void fence_module_run_search(void *job)
{
    struct fence_search *search = job;
    const struct installed_fence before = search->result;
    struct installed_fence *result = &search->result;
    char path[PATH_SIZE];
    struct stat file;

    *result = (struct installed_fence){ .major = programs_major(search->data_directory.text) };
    if (fence_module_find(result->major, path, NULL) < 0 || stat(path, &file) < 0)
        return;
    result->found = true;
    result->changed = file.st_ctim;
    const bool is_same = before.changed.tv_sec == file.st_ctim.tv_sec && before.changed.tv_nsec == file.st_ctim.tv_nsec;
    result->is_current = is_same ? before.is_current : fence_module_contains(path, FENCE_REVISION_MARK);
}

void fence_module_search(const struct pg_config *config, struct fence_library *known)
{
    const int64_t now_us = clock_boot_us();
    const bool begins = !known->search && (known->searched_us == 0 || now_us - known->searched_us >= SEARCH_EVERY_US);

    if (begins) {
        known->search = background_new(sizeof *known->search, NULL);
        *known->search = (struct fence_search){ path_of("%s", config->data_directory), known->installed };
        known->searched_us = now_us;
        background_start(known->search, fence_module_run_search);
    }
    if (!known->search || !background_await(known->search, begins ? BACKGROUND_GLANCE_US : 0))
        return;
    known->installed = known->search->result;
    background_drop(known->search);
    known->search = NULL;
}

bool fence_module_can_renew(const struct installed_fence *installed, char ret_problem[TEXT_SIZE])
{
    if (!installed->is_current && installed->major != 0)
        (void)text_print(ret_problem, TEXT_SIZE,
                         "runs the fence module of an earlier release, because this release's " FENCE_LIBRARY
                         "%u.so is not installed: install raftmgr for this version of PostgreSQL",
                         installed->major);
    return installed->is_current;
}

bool fence_module_was_left_out(pid_t postmaster, struct fence_library *known)
{
    AUTO(buf) variables = { .max = ENVIRONMENT_BYTES_MAX };

    if (known->postmaster != postmaster &&
        file_read(path_of("/proc/%d/environ", (int)postmaster).text, &variables, NULL) == 0 && variables.length > 0) {
        known->postmaster = postmaster;
        known->was_left_out =
            !memmem(variables.bytes, variables.length, FENCE_DIRECTORY_VARIABLE "=", sizeof FENCE_DIRECTORY_VARIABLE) ||
            memmem(variables.bytes, variables.length, FENCE_MODULE_ABSENT, sizeof FENCE_MODULE_ABSENT);
    }
    return known->postmaster == postmaster && known->was_left_out;
}

bool fence_module_is_named(const char *error)
{
    return strstr(error, "/" FENCE_LIBRARY) != NULL;
}

static struct path fence_module_error_path(const struct pg_config *config)
{
    return our_file_numbered(OUR_FILE_FENCE_ERROR, config->runtime_directory, config->node_id);
}

void fence_module_note_error(const struct pg_config *config, const char *error)
{
    const struct path path = fence_module_error_path(config);
    if (error[0]) /* if this fails, status asks for a restart only */
        (void)file_replace(path.text, error, strlen(error), 0600, NULL);
    else
        (void)file_drop(path.text, NULL);
}

enum module_state fence_module_judge(const struct pg_config *config, const struct installed_fence *installed,
                                     bool in_force, char ret_problem[TEXT_SIZE])
{
    char error[QUOTE_SIZE];

    ret_problem[0] = '\0';
    if (in_force || !config->fence_module)
        return in_force ? MODULE_ON : MODULE_OFF;
    if (!installed->found && installed->major != 0) {
        (void)text_print(ret_problem, TEXT_SIZE,
                         "runs without the fence module, because " NOT_INSTALLED
                         ": install raftmgr for this version of PostgreSQL, "
                         "or set fence_module = off",
                         installed->major);
        return MODULE_FAILED;
    }
    if (file_read_start(AT_FDCWD, fence_module_error_path(config).text, error, sizeof error) <= 0)
        return MODULE_PENDING;
    (void)text_print(ret_problem, TEXT_SIZE,
                     "runs without the fence module: %s; install raftmgr again, and " MENTION_RESTART, error);
    return MODULE_FAILED;
}

/* An old time does not count, so that a postmaster which hangs with a closed port is still noticed. */
bool fence_module_port_is_closed(const struct pg_config *config)
{
    char text[32];

    const struct path path = path_of("%s/" FENCE_CLOSED_FILE, config->runtime_directory);
    return file_read_start(AT_FDCWD, path.text, text, sizeof text) > 0 &&
           llabs(clock_boot_us() - strtoll(text, NULL, 10)) < CLOSED_COUNTS_US;
}

/* Without the file, the module exempts each role that may replicate. That is better than an earlier role alone. */
void fence_module_announce_login(const struct pg_config *config, const char *role)
{
    char named[2 * NAME_SIZE];

    if (fence_module_port_is_closed(config))
        (void)file_replace(path_of("%s/" FENCE_WANTED_FILE, config->runtime_directory).text, "", 0, 0600, NULL);
    const struct path path = path_of("%s/" FENCE_ROLE_FILE, config->runtime_directory);
    if (!role || (file_read_start(AT_FDCWD, path.text, named, sizeof named) > 0 && strcmp(named, role) == 0))
        return;
    if (file_replace(path.text, role, strlen(role), 0600, NULL) < 0)
        (void)file_drop(path.text, NULL);
}

enum module_output fence_module_parse_output(const char *text)
{
    if (strcmp(text, FENCE_CLOSED_NO_LEASE) == 0)
        return MODULE_OUTPUT_NO_LEASE;
    if (strcmp(text, FENCE_CLOSED_UNCONFIRMED) == 0)
        return MODULE_OUTPUT_UNCONFIRMED;
    return MODULE_OUTPUT_OPEN;
}

void fence_module_parse_refused(const char *text, struct walsender_status *ret)
{
    char *at;

    *ret = (struct walsender_status){ .pid = (int32_t)strtol(text, &at, 10) };
    if (*at++ != ' ')
        return;
    int length = (int)strcspn(at, " ");
    if (at[0] != '[') /* "[local]" */
        (void)text_print(ret->address, sizeof ret->address, "%.*s", length, at);
    (void)text_copy(ret->name, sizeof ret->name, at + length + (at[length] == ' '));
}
