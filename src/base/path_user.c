/* path_user.c - see path_user.h. */
#include "base/path_user.h"

#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <pwd.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/file.h"
#include "base/ini.h"
#include "base/ini_tidy.h"
#include "base/linux.h"
#include "base/path.h"

#define LINKS_MAX 40 /* as in the kernel */
#define NOBODY 65534
#define FIRST_PERSON 1000

struct path_user {
    uid_t owner;  /* the first one other than root */
    uid_t writer; /* stands for those who may write to a step of root */
};

/* In a sticky directory above the path, such as /tmp, nobody can replace an entry of root. */
static void path_user_note_writer(struct path_user *user, const char *path, const struct stat *found, bool is_last)
{
    bool counts = S_ISDIR(found->st_mode) ? is_last || !(found->st_mode & S_ISVTX) : S_ISREG(found->st_mode);
    /* With an access control list, the bits of the group limit what the users in that list may do. */
    bool by_all = found->st_mode & S_IWOTH ||
                  (counts && found->st_mode & S_IWGRP && lgetxattr(path, "system.posix_acl_access", NULL, 0) > 0);

    if (!counts || !(by_all || ((found->st_mode & S_IWGRP) && found->st_gid != 0)))
        return;
    const struct group *group = by_all ? NULL : getgrgid(found->st_gid);
    const struct passwd *namesake = group ? getpwnam(group->gr_name) : NULL;
    user->writer = namesake && namesake->pw_uid != 0 ? namesake->pw_uid : NOBODY;
}

static struct path_user path_user_walk(const char *path)
{
    struct path_user user = { 0 };
    struct path done = { "" }; /* without links */
    struct path rest = path_in(file_read_link("/proc/self/cwd").text, path);
    struct stat found;

    for (unsigned links = 0; rest.text[strspn(rest.text, "/")] && links < LINKS_MAX;) {
        const char *name = rest.text + strspn(rest.text, "/");
        const char *after = name + strcspn(name, "/");
        const struct path step = path_of("%s/%.*s", done.text, (int)(after - name), name);

        if (lstat(step.text, &found) < 0) {
            /* Whoever may write to the directory can make the missing entry. */
            if (lstat(path_of("%s/", done.text).text, &found) == 0)
                path_user_note_writer(&user, path_of("%s/", done.text).text, &found, true);
            break;
        }
        user.owner = found.st_uid;
        if (user.owner != 0)
            break;
        path_user_note_writer(&user, step.text, &found, !after[strspn(after, "/")]);
        const struct path target = S_ISLNK(found.st_mode) ? file_read_link(step.text) : (struct path){ "" };
        if (!S_ISLNK(found.st_mode))
            done = step;
        else if (target.text[0] == '/')
            done.text[0] = '\0';
        links += S_ISLNK(found.st_mode);
        rest = path_of("%s%s", target.text, after);
    }
    return user;
}

uid_t path_user_find(const char *path)
{
    return path_user_walk(path).owner;
}

/* Judges what it has opened, so that a link which changes meanwhile does not matter. */
uid_t path_user_owner(const char *path)
{
    AUTO_FD place = open(path, O_PATH | O_CLOEXEC);
    struct stat found;

    if (place < 0 || fstat(place, &found) < 0 || found.st_uid == 0)
        return 0;
    uid_t first = path_user_find(path);
    bool stays_inside = path_user_find(file_read_link(path_of("/proc/self/fd/%d", place).text).text) == first;
    return first == 0 || stays_inside ? found.st_uid : first;
}

struct config_search {
    uid_t user;
    unsigned depth;
    unsigned files;
};

static int path_user_search_file(void *context, const char *path, struct err *err);

/* Notes who can change this path. Returns true if only root can change it and all paths before it. */
static bool path_user_note(struct config_search *search, const char *path)
{
    const struct path_user user = path_user_walk(path);

    if (search->user == 0)
        search->user = user.owner != 0 ? user.owner : user.writer;
    return search->user == 0;
}

static int path_user_search_entry(void *context, const struct ini_entry *entry, struct err *err)
{
    const struct path path = path_beside(entry->file, entry->value);

    if (strcmp(entry->name, "include") == 0 || strcmp(entry->name, "include_if_exists") == 0)
        return path_user_search_file(context, path.text, err);
    if (strcmp(entry->name, "include_dir") == 0 && path_user_note(context, path.text))
        (void)folder_each_conf(path.text, path_user_search_file, context, err);
    return 0;
}

/* An error in a file is left to the caller's own reading, which reports it. So is a pipe, which can be read only once.
 */
static int path_user_search_file(void *context, const char *path, struct err *err)
{
    struct config_search *search = context;
    AUTO(buf) text = { .max = INI_BYTES_MAX };
    AUTO(buf) tidy = { .max = 2 * INI_BYTES_MAX + 2 };
    struct stat found;

    if (search->depth > INI_DEPTH_MAX || ++search->files > INI_FILES_MAX || !path_user_note(search, path) ||
        stat(path, &found) < 0 || !S_ISREG(found.st_mode) || file_read(path, &text, err) < 0 || !text.bytes)
        return 0;
    const struct buf *plain = ini_tidy((const char *)text.bytes, text.length, path, &tidy, err) == 0 ? &tidy : &text;
    search->depth++;
    if (plain->bytes)
        (void)ini_parse((const char *)plain->bytes, plain->length, path, path_user_search_entry, search, err);
    search->depth--;
    return 0;
}

uid_t path_user_of_config(const char *path)
{
    struct config_search search = { 0 };
    struct err ignored;

    (void)path_user_search_file(&search, path, &ignored);
    return search.user;
}

bool path_user_is_only_root(const char *path)
{
    return path_user_note(&(struct config_search){ 0 }, path);
}

bool path_user_is_person(uid_t user)
{
    const struct passwd *usual = getpwnam("postgres");

    return user >= FIRST_PERSON && !(usual && usual->pw_uid == user);
}

void path_user_leave_terminal(void)
{
    /* The leader of a session would hang up its terminal. No shell reads from that one after it. */
    int terminal = getsid(0) == getpid() ? -1 : open("/dev/tty", O_RDONLY | O_NOCTTY | O_CLOEXEC);
    if (terminal >= 0)
        (void)ioctl(terminal, TIOCNOTTY);
    int null = isatty(STDIN_FILENO) ? open("/dev/null", O_RDONLY) : -1;
    if (null > STDIN_FILENO)
        (void)dup2(null, STDIN_FILENO);
    (void)close_range(STDERR_FILENO + 1, UINT_MAX, 0);
}
