/* system.c - users and programs of this host. See system.h. */
#include "cli/host/system.h"

#include <errno.h>
#include <limits.h>
#include <pwd.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/program.h"
#include "base/shell.h"
#include "base/text.h"
#include "base/user.h"
#include "cli/rights/apart.h"
#include "cli/rights/rights.h"

#define SYSTEMD_RUNS "/run/systemd/system"
#define OUTPUT_BYTES_MAX (64U << 20)

static int system_take_user(const struct passwd *found, const char *name, struct system_user *ret, struct err *err)
{
    if (!found || !text_copy(ret->name, sizeof ret->name, found->pw_name))
        return err_set(err, ERR_NOT_FOUND, "there is no user %s", name);
    ret->uid = found->pw_uid;
    ret->gid = found->pw_gid;
    return 0;
}

int system_find_user(const char *name, struct system_user *ret, struct err *err)
{
    return system_take_user(getpwnam(name), name, ret, err);
}

int system_find_owner(const char *directory, struct system_user *ret, struct err *err)
{
    struct stat found;

    if (stat(directory, &found) < 0)
        return err_set_errno(err, errno, "could not look at '%s'", directory);
    if (found.st_uid == 0)
        return err_set(err, ERR_REFUSED, "'%s' belongs to root", directory);
    const struct label number = label_of("%u", (unsigned)found.st_uid);
    return system_take_user(getpwuid(found.st_uid), number.text, ret, err);
}

int system_run(const char *const *argv, struct err *err)
{
    if (program_run(&(struct program){ .argv = argv }, NULL) < 0)
        return err_set(err, ERR_COMMAND, "'%s %s' failed", argv[0], argv[1]);
    return 0;
}

char *system_read(const char *const *argv, struct buf *ret)
{
    buf_init(ret, OUTPUT_BYTES_MAX);
    (void)program_run(&(struct program){ .argv = argv, .output = ret, .log = PROGRAM_SILENT }, NULL);
    return ret->failed ? NULL : (char *)ret->bytes;
}

bool system_has_systemd(void)
{
    return access(SYSTEMD_RUNS, F_OK) == 0;
}

int system_write_beside_unit(const char *unit, const char *name, const char *text, struct err *err)
{
    const struct path folder = path_of(SYSTEM_UNITS "/%s.d", unit);

    int failed = file_make_directory(folder.text, 0755 | FILE_EXACT, err);
    return failed ? failed : file_replace(path_of("%s/%s", folder.text, name).text, text, strlen(text), 0644, err);
}

struct path system_real_path(const char *path)
{
    char real[PATH_MAX];
    struct path done = path_of("%s", path[0] != '/' && getcwd(real, sizeof real) ? real : "/");

    for (path += strspn(path, "/"); *path; path += strspn(path, "/")) {
        int length = (int)strcspn(path, "/");
        if (length > 2 || strncmp(path, "..", (size_t)length) != 0)
            done = path_of("%s/%.*s", done.text[1] ? done.text : "", length, path);
        else if (length == 2)
            done = path_parent(done.text);
        if (realpath(done.text, real))
            done = path_of("%s", real);
        path += length;
    }
    return done;
}

struct process_entry {
    struct path path;
    struct stat owner;
};

static bool system_read_entry(const char *path, struct buf *ret)
{
    if (strcmp(path_name(path), "environ") == 0)
        return file_read(path, ret, NULL) == 0;
    buf_add(ret, file_read_link(path).text);
    return ret->length > 0;
}

static int system_read_entry_as_owner(void *context, struct buf *ret, struct err *err)
{
    const struct process_entry *entry = context;

    int failed = user_become_in_group(entry->owner.st_uid, entry->owner.st_gid, err);
    return failed ? failed : system_read_entry(entry->path.text, ret);
}

bool system_process_read(pid_t pid, const char *name, struct buf *ret)
{
    struct process_entry entry = { .path = path_of("/proc/%d/%s", (int)pid, name) };

    if (system_read_entry(entry.path.text, ret))
        return true;
    /* In a container, root may look at a process only as its user. */
    return geteuid() == 0 && lstat(entry.path.text, &entry.owner) == 0 && entry.owner.st_uid != 0 &&
           apart_run(0, system_read_entry_as_owner, &entry, ret, NULL) > 0;
}

/* A user cannot look at its own process if that has another group or a capability. Root then does it. */
static bool system_process_find(pid_t pid, const char *name, struct buf *ret)
{
    buf_init(ret, OUTPUT_BYTES_MAX);
    return system_process_read(pid, name, ret) ||
           (geteuid() != 0 &&
            root_ask(ROOT_PROCESS, ROOT_WORDS_OF(label_of("%d", (int)pid).text, name), NULL, ret, NULL) == 0);
}

struct path system_process_link(pid_t pid, const char *name)
{
    AUTO(buf) target = { 0 };

    return system_process_find(pid, name, &target) ? path_of("%.*s", (int)target.length, (const char *)target.bytes)
                                                   : (struct path){ "" };
}

bool system_process_environment(pid_t pid, struct buf *ret)
{
    return system_process_find(pid, "environ", ret);
}

bool system_server_runs(const char *data_directory, struct postmaster_file *ret)
{
    return postmaster_read(data_directory, ret) &&
           file_is_same(system_process_link(ret->pid, "cwd").text, data_directory);
}

int system_control(const char *verb, const char *unit, struct err *err)
{
    const char *const argv[] = { "systemctl", verb, "--quiet", unit, NULL };

    return system_has_systemd() ? system_run(argv, err) : 0;
}

struct path system_service(const char *config_path)
{
    char name[HOST_CLUSTER_SIZE];

    (void)host_cluster_of_config(config_path, name);
    return host_cluster_unit(name, "raftmgrd");
}

bool system_has_service(const char *config_path)
{
    char name[HOST_CLUSTER_SIZE];

    return host_cluster_of_config(config_path, name);
}

static bool system_runs_service(const char *config_path)
{
    return system_has_service(config_path) && system_has_systemd();
}

const char *system_start_command(const char *config_path, char ret[SYSTEM_START_SIZE])
{
    if (system_runs_service(config_path))
        (void)text_print(ret, SYSTEM_START_SIZE, "sudo systemctl start %s",
                         shell_word(system_service(config_path).text).text);
    else
        (void)text_print(ret, SYSTEM_START_SIZE, "%sraftmgrd -f %s", rights_of_root() ? "sudo -u postgres " : "",
                         shell_word(config_path).text);
    return ret;
}

bool system_can_start_daemon(const char *config_path)
{
    return rights_of_root() && system_runs_service(config_path);
}

int system_control_daemon(const char *verb, struct err *err)
{
    return root_ask(ROOT_DAEMON_UNIT, ROOT_WORDS_OF(verb), NULL, NULL, err);
}

bool system_start_daemon(const char *config_path)
{
    return system_can_start_daemon(config_path) && system_control_daemon("start", NULL) == 0;
}
