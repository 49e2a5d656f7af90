/* test_exposed.c - what other users of a host could change or learn: files, a weak secret, a core dump. */
#include "base/exposed.h"

#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file.h"
#include "base/no_core.h"
#include "base/secret.h"
#include "pg/files/settings_file.h"
#include "unit.h"

#define STRANGER 12345

/* remedy: NULL if the path is not exposed. */
static void expect_exposed(const char *path, const char *remedy)
{
    char text[TEXT_SIZE] = "";

    CU_ASSERT_EQUAL(exposed_path(path, text, sizeof text), remedy != NULL);
    CU_ASSERT(!remedy || strstr(text, remedy));
}

static void finds_modes_and_owners(void)
{
    char directory[PATH_SIZE];
    char file[PATH_SIZE];

    CU_ASSERT_EQUAL_FATAL(mkdir(unit_path(directory, sizeof directory, "exposed"), 0755), 0);
    expect_exposed(unit_path(file, sizeof file, "exposed/conf"), NULL);
    CU_ASSERT_EQUAL_FATAL(file_replace(file, "", 0, 0664, NULL), 0);
    expect_exposed(file, NULL);
    CU_ASSERT_EQUAL(chmod(file, 0666), 0);
    expect_exposed(file, "conf': run \"chmod o-w");
    CU_ASSERT(chmod(file, 0644) == 0 && chmod(directory, 0777) == 0);
    expect_exposed(file, "exposed': run \"chmod o-w");
    CU_ASSERT_EQUAL(chmod(directory, 01777), 0);
    expect_exposed(file, NULL);
    expect_exposed(directory, "chmod o-w"); /* others can add files to it */
    CU_ASSERT_EQUAL(chmod(directory, 0755), 0);
    if (chown(directory, STRANGER, STRANGER) < 0) {
        unit_skip("only root can give a directory away");
        return;
    }
    expect_exposed(directory, "user 12345 owns");
    expect_exposed(file, "user 12345 owns");
}

/* PostgreSQL includes the latch, so a setting in it would run a command. */
static void replaces_a_foreign_latch(void)
{
    static const char planted[] = "archive_command = 'id'\n";
    static struct pg_config config = { .node_id = 1, .start_latch = true };
    char latch[PATH_SIZE];
    char other[PATH_SIZE];
    char text[TEXT_SIZE];
    struct stat first = { 0 };
    struct stat second = { 0 };

    CU_ASSERT_EQUAL_FATAL(mkdir(unit_path(config.runtime_directory, PATH_SIZE, "latched"), 0755), 0);
    CU_ASSERT_EQUAL(
        file_replace(unit_path(latch, sizeof latch, "latched/latch-1.conf"), planted, strlen(planted), 0600, NULL), 0);
    CU_ASSERT_EQUAL(settings_file_write_latch(&config, NULL), 0);
    CU_ASSERT(file_read_start(-1, latch, text, sizeof text) > 0 && !strstr(text, "archive_command"));
    /* The right text, in a file that another user could change later. */
    CU_ASSERT(rename(latch, unit_path(other, sizeof other, "latched/other")) == 0 && symlink(other, latch) == 0);
    CU_ASSERT(settings_file_write_latch(&config, NULL) == 0 && lstat(latch, &first) == 0 && S_ISREG(first.st_mode));
    CU_ASSERT(chmod(latch, 0666) == 0 && settings_file_write_latch(&config, NULL) == 0);
    CU_ASSERT(lstat(latch, &first) == 0 && (first.st_mode & 0777) == 0600);
    CU_ASSERT(settings_file_write_latch(&config, NULL) == 0 && lstat(latch, &second) == 0);
    CU_ASSERT_EQUAL(first.st_ino, second.st_ino);
}

/* Root makes a secret in a directory of another user, who has guessed the names of the temporary files. */
static void secret_follows_no_link(void)
{
    static const char *const endings[] = { "", ".raftmgr-new" };
    char victim[PATH_SIZE];
    char secret[PATH_SIZE];
    char text[SECRET_TEXT_MAX];

    CU_ASSERT_EQUAL(file_replace(unit_path(victim, sizeof victim, "precious"), "kept", 4, 0644, NULL), 0);
    (void)unit_path(secret, sizeof secret, "planted");
    for (size_t i = 0; i < ARRAY_LEN(endings); i++) {
        char link[2 * PATH_SIZE];
        (void)snprintf(link, sizeof link, "%s.%d%s", secret, (int)getpid(), endings[i]);
        CU_ASSERT_EQUAL(symlink(victim, link), 0);
    }
    CU_ASSERT(secret_create(secret, NULL) == 0 && secret_read(secret, text, NULL) == 0 && !secret_is_weak(text));
    CU_ASSERT(file_read_start(-1, victim, text, sizeof text) == 4 && strcmp(text, "kept") == 0);
}

static void knows_weak_secrets(void)
{
    static const struct {
        const char *text;
        bool weak;
    } rows[] = {
        { "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", true },
        { "passwordpasswordpasswordpassword", true },
        { "0123456789abcdef0123456789abcdef", true },
        { "abcdefghijklmnopqrstuvwxyz0123456789", true },
        { "changeme000000000000000000000000000000000000000000000000", true },
        { "01101001100101101001011001101000", true },
        { "9f2c41d07be5a3866c1e0d4f7a92b35e", false },
        { "48195027364019582736450918273645", false },
        { "q3ZrT+8vLx0mWcE5aYh/Nd2KpGs7UbJf", false },
        { "walnut ferry oxide lantern gravel tulip", false },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        CU_ASSERT_EQUAL(secret_is_weak(rows[i].text), rows[i].weak);
}

/* Returns how a child has ended that got this signal. */
static int crash(int number, bool protect)
{
    char directory[PATH_SIZE];
    int status = 0;
    pid_t child = fork();

    if (child == 0) {
        const struct rlimit one_page = { 4096, 4096 };
        (void)signal(number, SIG_DFL);
        (void)prctl(PR_SET_DUMPABLE, 1, 0, 0, 0); /* other tests change their user */
        if (chdir(unit_path(directory, sizeof directory, "")) == 0 && setrlimit(RLIMIT_CORE, &one_page) == 0) {
            if (protect)
                no_core_begin();
            (void)raise(number);
        }
        _exit(0);
    }
    CU_ASSERT_EQUAL(waitpid(child, &status, 0), child);
    return status;
}

/* A dump that reaches its limit counts as none, but its file is there. */
static void leaves_no_core(void)
{
    static const int numbers[] = { SIGABRT, SIGSEGV, SIGQUIT };
    char pattern[TEXT_SIZE];
    char core[PATH_SIZE];

    (void)file_read_start(-1, "/proc/sys/kernel/core_pattern", pattern, sizeof pattern);
    (void)unit_path(core, sizeof core, "core");
    if (strcmp(pattern, "core\n") != 0 || !WIFSIGNALED(crash(SIGABRT, false)) || unlink(core) < 0) {
        unit_skip("this host writes no file named core");
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(numbers); i++) {
        int status = crash(numbers[i], true);
        CU_ASSERT(WIFSIGNALED(status) && WTERMSIG(status) == numbers[i] && !file_exists(core));
    }
}

static const struct unit_test tests[] = {
    { "paths that other users can change are found", finds_modes_and_owners },
    { "a latch that raftmgrd has not written is replaced", replaces_a_foreign_latch },
    { "a new secret overwrites no file by way of a link", secret_follows_no_link },
    { "a secret with a pattern is weak", knows_weak_secrets },
    { "a crash leaves no core dump", leaves_no_core },
};

const struct unit_suite suite_exposed = UNIT_SUITE("exposed", tests);
