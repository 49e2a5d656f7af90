/* init_host.c - see init_host.h. */
#include "cli/setup/init_host.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/rand.h"
#include "base/text.h"
#include "cli/say.h"
#include "cli/setup/invitation.h"
#include "pg/connections/programs.h"

#define HEADING "# Written by rmctl init.\n"
#define DROP_IN "rmctl-init.conf"
#define TMPFILES "/etc/tmpfiles.d/raftmgr.conf"
#define USUAL_USER "postgres"

/*
 * Makes the last part of a path in an open directory, and returns its descriptor. That directory may be another user's,
 * so no link is followed. anew: it also gives away a directory that exists.
 */
static int init_host_make_in(int parent, const char *path, mode_t mode, const struct system_user *owner, bool anew,
                             struct err *err)
{
    bool is_new = mkdirat(parent, path_name(path), mode) == 0;
    if (!is_new && errno != EEXIST)
        return err_set_errno(err, errno, "could not make directory '%s'", path);
    int fd = openat(parent, path_name(path), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd >= 0 &&
        (!(is_new || anew) || (fchown(fd, owner->uid, owner->gid) == 0 && fchmod(fd, mode) == 0 && fsync(parent) == 0)))
        return fd;
    file_close(&fd);
    return err_set_errno(err, errno, "could not give '%s' to user %s", path, owner->name);
}

/* For a path whose parent no other user can replace. */
static int init_host_make(const char *path, mode_t mode, const struct system_user *owner, bool anew, struct err *err)
{
    if (!anew && file_exists(path))
        return 0;
    AUTO_FD parent = open(path_parent(path).text, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    AUTO_FD made = parent < 0 ? err_set_errno(err, errno, "could not make directory '%s'", path)
                              : init_host_make_in(parent, path, mode, owner, anew, err);
    return made < 0 ? made : 0;
}

static int init_host_give(const char *path, mode_t mode, const struct system_user *owner, struct err *err)
{
    struct stat found;

    return init_host_make(path, mode, owner,
                          stat(path, &found) < 0 || found.st_uid != owner->uid || !S_ISDIR(found.st_mode), err);
}

/*
 * The owner of /etc/raftmgr could replace the folder of another user's cluster. So it becomes root's, and sticky:
 * `first`, the user of the default cluster, still writes its own files. The package would undo that at each boot.
 */
static int init_host_share(const struct system_user *first, struct err *err)
{
    char text[4 * TEXT_SIZE];
    unsigned group = first->gid;

    if (file_read_start(AT_FDCWD, TMPFILES, text, sizeof HEADING) > 0 && strcmp(text, HEADING) != 0)
        return 0; /* the operator's */
    size_t length = text_print(text, sizeof text,
                               HEADING "d " HOST_CLUSTER_ROOT " 1775 root %u -\nd /run/raftmgr 0755 %s %u -\n"
                                       "d /var/lib/raftmgr 0700 %s %u -\nd /var/log/raftmgr 0750 %s %u -\n",
                               group, first->name, group, first->name, group, first->name, group);
    int failed = file_make_directory(path_parent(TMPFILES).text, 0755, err);
    if (!failed)
        failed = file_replace(TMPFILES, text, length, 0644, err);
    if (!failed)
        say(SAY_NOTICE, "wrote the owners of raftmgr's directories: '" TMPFILES "'");
    return failed ? failed
                  : init_host_make(HOST_CLUSTER_ROOT, 01775, &(struct system_user){ "root", 0, group }, true, err);
}

int init_host_make_directories(const char *cluster, const struct system_user *owner, struct err *err)
{
    bool named = host_cluster_is_named(cluster);
    struct system_user first = *owner;

    if (named && system_find_owner(host_cluster_state("").text, &first, NULL) < 0)
        (void)system_find_user(USUAL_USER, &first, NULL);
    int failed = init_host_make(HOST_CLUSTER_ROOT, 0755, &first, false, err);
    if (!failed && (strcmp(owner->name, USUAL_USER) != 0 || (!named && file_exists(TMPFILES))))
        failed = init_host_share(&first, err);
    if (!failed && named)
        failed = init_host_give(path_parent(host_cluster_config(cluster).text).text, 0755, owner, err);
    if (!failed)
        failed = init_host_give(host_cluster_runtime(cluster).text, 0755, owner, err);
    return failed ? failed : init_host_give(host_cluster_state(cluster).text, 0700, owner, err);
}

/* The directories above it that are missing become the owner's too: an upgrade makes its new directory there. */
int init_host_make_data_directory(const struct host_server *server, struct err *err)
{
    const char *data = server->data_directory;

    if (server->is_debian || !server->is_named_by_root || programs_major(data))
        return 0;
    /* Each step begins at the descriptor of the one before, because its owner could replace that by a link. */
    int at = open("/", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    for (const char *end = data; *end && at >= 0;) {
        AUTO_FD parent = at;
        end += 1 + strcspn(end + 1, "/");
        at = init_host_make_in(parent, path_of("%.*s", (int)(end - data), data).text, *end ? 0755 : 0700,
                               &server->owner, !*end, err);
    }
    file_close(&at);
    return at < 0 ? at : 0;
}

static int init_host_write_drop_in(const char *cluster, const char *program, const char *lines, struct err *err)
{
    const struct path unit = path_of("%s.service", host_cluster_unit(cluster, program).text);
    const struct path path = path_of(SYSTEM_UNITS "/%s.d/" DROP_IN, unit.text);

    if (!lines[0])
        return file_exists(path.text) ? file_remove(path.text, err) : 0;
    int failed = system_write_beside_unit(unit.text, DROP_IN, path_of(HEADING "[Service]\n%s", lines).text, err);
    if (!failed)
        say(SAY_NOTICE, "wrote settings of the unit: '%s'", path.text);
    return failed;
}

int init_host_adapt_units(const char *cluster, const struct host_server *server, struct err *err)
{
    char lines[PATH_SIZE + 2 * TEXT_SIZE] = "";
    size_t used = 0;

    if (!system_has_systemd())
        return 0;
    if (strcmp(server->owner.name, USUAL_USER) != 0)
        used = text_print(lines, sizeof lines, "User=%s\n", server->owner.name);
    int failed = init_host_write_drop_in(cluster, "raftmgr-address", lines, err);
    /* Not ReadWritePaths: a clone or an upgrade works beside the data directory, and cannot rename across a mount. */
    if (path_is_within(system_real_path(server->data_directory).text, "/usr"))
        used += text_print(lines + used, sizeof lines - used, "ProtectSystem=no\n");
    if (server->unit.runtime_directory[0])
        (void)text_print(lines + used, sizeof lines - used, "RuntimeDirectory=%s\nRuntimeDirectoryPreserve=yes\n",
                         server->unit.runtime_directory);
    if (!failed)
        failed = init_host_write_drop_in(cluster, "raftmgrd", lines, err);
    return failed ? failed : system_control("daemon-reload", NULL, err);
}

int init_host_make_password(const char *passfile, char *ret, struct err *err)
{
    AUTO(buf) text = { 0 };
    int failed = 0;

    if (!file_exists(passfile)) {
        int length = snprintf(ret, PASSFILE_SIZE, PASSFILE_START "%016" PRIx64 "%016" PRIx64 "%016" PRIx64 "\n",
                              rand_identity(), rand_identity(), rand_identity());
        failed = file_replace(passfile, ret, (size_t)length, 0600, err);
        if (!failed)
            say(SAY_NOTICE, "wrote a new password: '%s'", passfile);
    }
    if (!failed)
        failed = file_read_text(passfile, PASSFILE_BYTES_MAX, &text, err);
    if (failed)
        return failed;
    if (!invitation_find_password((const char *)text.bytes, PASSFILE_START, ret, PASSFILE_SIZE))
        return err_set(err, ERR_CONFIG, "%s has no line " PASSFILE_START "PASSWORD", passfile);
    return 0;
}
