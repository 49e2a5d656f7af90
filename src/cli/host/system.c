/* system.c - users and programs of this host. See system.h. */
#include "cli/host/system.h"

#include <errno.h>
#include <grp.h>
#include <limits.h>
#include <pwd.h>
#include <stdlib.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/program.h"
#include "base/shell.h"
#include "base/text.h"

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

int system_act_as(const struct system_user *user, struct err *err)
{
    /* The real ids change too: by them root could signal any process, and the user chooses some of the numbers. */
    if (initgroups(user->name, user->gid) < 0 || setresgid(user->gid, user->gid, 0) < 0 ||
        setresuid(user->uid, user->uid, 0) < 0)
        return err_set_errno(err, errno, "could not act as user %s", user->name);
    return 0;
}

void system_act_as_root(void)
{
    int failed = setresuid(0, 0, 0) || setresgid(0, 0, 0) || setgroups(0, NULL);

    assert(!failed && "root can always take its rights back");
}

int system_find_owner(const char *directory, struct system_user *ret, struct err *err)
{
    struct stat found;

    if (stat(directory, &found) < 0)
        return err_set_errno(err, errno, "could not look at '%s'", directory);
    if (found.st_uid == 0)
        return err_set(err, ERR_REFUSED, "'%s' belongs to root", directory);
    const struct label number = label_of("%u", (unsigned)found.st_uid);
    const struct passwd *entry = getpwuid(found.st_uid);
    int failed = system_take_user(entry, number.text, ret, err);
    if (!failed)
        (void)setenv("HOME", entry->pw_dir, 1);
    return failed;
}

int system_become_owner(const char *directory, struct err *err)
{
    struct system_user user;

    int failed = system_find_owner(directory, &user, err);
    if (failed)
        return failed;
    if (initgroups(user.name, user.gid) < 0 || setresgid(user.gid, user.gid, user.gid) < 0 ||
        setresuid(user.uid, user.uid, user.uid) < 0 || chdir("/") < 0)
        return err_set_errno(err, errno, "could not become user %s", user.name);
    return 0;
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

struct path system_process_link(pid_t pid, const char *name)
{
    const struct path link = path_of("/proc/%d/%s", (int)pid, name);
    struct path target = file_read_link(link.text);
    struct stat owner;

    if (target.text[0] || lstat(link.text, &owner) < 0)
        return target;
    /* In a container, root may look at a process only as its user. */
    (void)setfsgid(owner.st_gid);
    (void)setfsuid(owner.st_uid);
    target = file_read_link(link.text);
    (void)setfsuid(geteuid());
    (void)setfsgid(getegid());
    return target;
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
        (void)text_print(ret, SYSTEM_START_SIZE, "%sraftmgrd -f %s", geteuid() == 0 ? "sudo -u postgres " : "",
                         shell_word(config_path).text);
    return ret;
}

bool system_can_start_daemon(const char *config_path)
{
    return geteuid() == 0 && system_runs_service(config_path);
}

bool system_start_daemon(const char *config_path)
{
    return system_can_start_daemon(config_path) && system_control("start", system_service(config_path).text, NULL) == 0;
}
