/* test_tree.c - what a removal spares, and what a walk, a copy and a move of a whole directory do. */
#include "unit.h"

#include <sched.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/program.h"
#include "base/text.h"
#include "base/tree.h"

static char top[PATH_TEXT_SIZE];

static struct path at(const char *name)
{
    return path_of("%s/%s", top, name);
}

static bool sh(const char *script)
{
    const char *const argv[] = { "sh", "-ec", script, NULL };

    return program_run(&(struct program){ .argv = argv, .directory = top }, NULL) == 0;
}

static void begin(const char *name, const char *script)
{
    CU_ASSERT_FATAL(file_make_directory(unit_path(top, sizeof top, name), 0755, NULL) == 0 && sh(script));
}

static void removal_follows_no_link(void)
{
    struct err err;

    begin("tree-links", "mkdir -p t/a/b out; touch t/a/b/f out/f; ln -s ../out t/link; ln -s out link; ln -s t in");
    CU_ASSERT(tree_remove(at("link/").text, TREE_ALL, &err) == 0 && sh("[ -e out/f ]; [ ! -L link ]"));
    CU_ASSERT(tree_remove(at("in").text, TREE_INSIDE | FILE_SYNC, &err) == 0 && sh("[ -e out/f ]; [ -L in ]; rmdir t"));
    CU_ASSERT(tree_remove(at("out").text, FILE_SYNC, &err) == 0 && sh("[ ! -e out ]"));
    CU_ASSERT(tree_remove(at("none/none").text, FILE_SYNC | TREE_ALL, &err) == 0 && tree_remove("", 0, &err) == 0);
}

static void removal_spares_other_users(void)
{
    struct err err;

    if (geteuid() != 0) {
        unit_skip("only root can give a file away");
        return;
    }
    begin("tree-users", "mkdir -p t/a t/b; touch t/a/theirs t/a/ours t/b/ours; chown 65534 t/a/theirs");
    CU_ASSERT(tree_remove(at("t").text, FILE_SYNC, &err) == 0 && sh("[ \"$(find t | xargs)\" = 't t/a t/a/theirs' ]"));
    CU_ASSERT(tree_remove(at("t").text, TREE_ALL, &err) == 0 && sh("[ ! -e t ]"));
}

static void removal_names_a_closed_directory(void)
{
    struct err err;
    int status = 0;

    begin("tree-closed", "chmod 777 .");
    (void)fflush(NULL);
    pid_t pid = fork();
    if (pid == 0) {
        if (chdir(top) < 0 || (geteuid() == 0 && setuid(65534) < 0))
            _exit(1);
        (void)text_copy(top, sizeof top, ".");
        _exit(!(sh("mkdir -p t/closed t/empty; touch t/closed/f; chmod 0 t/closed t/empty") &&
                tree_remove("t", TREE_ALL, &err) < 0 && strstr(err.text, "'t/closed': Permission denied") &&
                sh("[ ! -e t/empty ]; chmod 700 t/closed") && tree_remove("t", TREE_ALL, &err) == 0));
    }
    CU_ASSERT(waitpid(pid, &status, 0) == pid && status == 0);
}

static bool removes_around_mounts(void)
{
    struct err err;

    return sh("touch t/disk/f t/f") && tree_remove(at("t").text, 0, &err) == 0 &&
           sh("[ -e t/disk/f ]; [ -e out/f ]; [ ! -e t/f ]; touch t/f") &&
           tree_remove(at("t").text, TREE_ALL, &err) < 0 && strstr(err.text, "it is a mount point") &&
           sh("[ -e t/disk/f ]; [ -e out/f ]; [ ! -e t/f ]") &&
           file_rename(at("t/disk/f").text, at("f").text, 0, &err) < 0 &&
           tree_remove(at("t/disk").text, 0, &err) == 0 && sh("[ -d t/disk ]; [ ! -e t/disk/f ]");
}

static void removal_stops_at_mount_points(void)
{
    int status = 0;

    begin("tree-mounts", "mkdir -p t/disk t/again out; touch out/f");
    (void)fflush(NULL);
    pid_t pid = fork();
    if (pid == 0) {
        if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
            mount("disk", at("t/disk").text, "tmpfs", 0, NULL) < 0 ||
            mount(at("out").text, at("t/again").text, NULL, MS_BIND, NULL) < 0)
            _exit(2);
        _exit(!removes_around_mounts());
    }
    CU_ASSERT_FATAL(waitpid(pid, &status, 0) == pid && WIFEXITED(status));
    if (WEXITSTATUS(status) == 2)
        unit_skip("nothing can be mounted here");
    CU_ASSERT_NOT_EQUAL(WEXITSTATUS(status), 1);
}

static int count_files(void *ctx, const struct tree_entry *entry, struct err *err)
{
    (void)err;
    *(int *)ctx += S_ISREG(entry->status.st_mode);
    return strcmp(entry->within, "/skipped") == 0 ? TREE_SKIP : 0;
}

static void walk_sees_each_file_once(void)
{
    int plain = 0;
    int followed = 0;
    struct err err;

    begin("tree-walk", "mkdir -p t/a t/skipped out; touch t/a/f t/skipped/f; head -c 900000 /dev/zero >out/f\n"
                       "ln -s ../out t/out; ln -s a t/twice; ln -s .. t/above; ln -s . out/loop; ln -s none t/none");
    CU_ASSERT(tree_walk(at("t").text, 0, count_files, &plain, &err) == 0 && plain == 1);
    CU_ASSERT(tree_walk(at("t").text, TREE_FOLLOW, count_files, &followed, &err) == 0 && followed == 2);
    CU_ASSERT(tree_size(at("t").text) >= 900000 && tree_size(at("t").text) < 1000000);
    CU_ASSERT(tree_walk(at("none").text, 0, count_files, &plain, &err) < 0);
    CU_ASSERT(tree_walk(at("none").text, FILE_IF_THERE, count_files, &plain, &err) == 0);
    CU_ASSERT_EQUAL(tree_walk("//", 0, count_files, &plain, &err), -(int)ERR_REFUSED);
}

static void copy_keeps_modes_and_links(void)
{
    struct err err;

    begin("tree-copy", "mkdir -p t/a kept/a; mkdir -m 700 into; echo new >t/a/f; echo old >kept/a/f; ln -s a/f t/link\n"
                       "mkfifo t/pipe; chmod 640 t/a/f; chmod 550 t/a; chmod 755 t");
    CU_ASSERT(tree_copy(at("t").text, at("into").text, TREE_INSIDE, NULL, &err) == 0);
    CU_ASSERT(sh("[ \"$(stat -c %a into into/a into/a/f | xargs)\" = '700 750 640' ]; [ $(readlink into/link) = a/f ]\n"
                 "grep -q new into/a/f; [ ! -e into/pipe ]"));
    CU_ASSERT(tree_copy(at("t").text, at("kept").text, TREE_OWN_FILES, NULL, &err) == 0 && sh("grep -q old kept/link"));
    CU_ASSERT(tree_copy(at("t").text, at("kept").text, FILE_LINK, NULL, &err) == 0 && sh("[ t/a/f -ef kept/a/f ]"));
    CU_ASSERT(sh("truncate -s 17M t/large; chmod 750 t/a"));
    CU_ASSERT_EQUAL(tree_copy(at("t").text, at("kept").text, TREE_OWN_FILES, NULL, &err), -(int)ERR_TOO_BIG);
    CU_ASSERT(tree_copy(at("t").text, at("kept").text, 0, NULL, &err) == 0 && sh("cmp t/large kept/large"));
}

static bool is_not(const void *ctx, const char *name)
{
    return strcmp(name, ctx) != 0;
}

static void move_takes_what_is_chosen(void)
{
    struct err err;

    begin("tree-move", "mkdir -p t/a; touch t/a/f t/f t/stays; chmod 755 t");
    CU_ASSERT(tree_move(at("t").text, at("x/y").text, 0, is_not, "stays", &err) == 0);
    CU_ASSERT(sh("[ \"$(find t x -type f | sort | xargs)\" = 't/stays x/y/a/f x/y/f' ]; [ $(stat -c %a x/y) = 750 ]"));
    CU_ASSERT(tree_move(at("t").text, at("z").text, 0, is_not, "stays", &err) == 0 && !file_exists(at("z").text));
    CU_ASSERT(tree_move(at("none").text, at("z").text, FILE_IF_THERE, NULL, NULL, &err) == 0);
    CU_ASSERT(tree_move(at("none").text, at("z").text, 0, NULL, NULL, &err) < 0);
}

static const struct unit_test tests[] = {
    { "a removal follows no link", removal_follows_no_link },
    { "a removal spares the files of other users", removal_spares_other_users },
    { "a removal names a directory that it may not read", removal_names_a_closed_directory },
    { "a removal stops at mount points", removal_stops_at_mount_points },
    { "a walk sees each file once", walk_sees_each_file_once },
    { "a copy keeps modes and links", copy_keeps_modes_and_links },
    { "a move takes what is chosen", move_takes_what_is_chosen },
};

const struct unit_suite suite_tree = UNIT_SUITE("tree", tests);
