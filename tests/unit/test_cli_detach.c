/* test_cli_detach.c - rmctl detach DIRECTORY: it finds the directory for every user, and spares that of a running node.
 */
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "played_daemon.h"

#define OTHER_USER 65534
#define COPY "detach_copy"
#define STATE "detach_state"

/* Root becomes the owner of the directory. A file of this name then belongs to that user. */
static void make_theirs(const char *name, const char *text)
{
    const char *path = at_host(name);
    int made = text ? file_replace(path, text, strlen(text), 0600, NULL) : mkdir(path, 0700);

    CU_ASSERT_EQUAL_FATAL(made, 0);
    CU_ASSERT(geteuid() != 0 || chown(path, OTHER_USER, OTHER_USER) == 0);
}

static void write_node(void)
{
    char text[1024];
    int length = snprintf(text, sizeof text,
                          "node_id=2\nnode_name=node2\nconninfo='host=h'\npeer_advertise='h:1'\nsecret_file='/s'\n"
                          "data_directory='%s'\nstate_directory='%s'\n",
                          at_host(COPY), at_host(STATE));

    CU_ASSERT_EQUAL(file_replace(at_host("cli.conf"), text, (size_t)length, 0644, NULL), 0);
}

static void any_path(void)
{
    int before = open(".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    CU_ASSERT_EQUAL(chmod(at_host("."), 0711), 0);
    CU_ASSERT_EQUAL(chdir(at_host(".")), 0);
    make_theirs(COPY, NULL);
    make_theirs(COPY "/PG_VERSION", "15\n");
    make_theirs(COPY "/raftmgr.postgresql.conf", "");
    make_theirs(STATE, NULL);
    make_theirs(STATE "/lock", "");
    write_node();
    int lock = open(at_host(STATE "/lock"), O_RDWR | O_CLOEXEC);
    CU_ASSERT_EQUAL(flock(lock, LOCK_EX | LOCK_NB), 0);
    run_words((const char *const[]){ "detach", COPY "/", NULL });
    SAYS("raftmgrd runs on this host");
    (void)close(lock);
    run_words((const char *const[]){ "detach", COPY "/", NULL });
    SAYS("does not belong to a cluster any more");
    run_words((const char *const[]){ "detach", "nowhere", NULL });
    SAYS("there is no data directory at 'nowhere'");
    CU_ASSERT(fchdir(before) == 0 && close(before) == 0);
}

/* The file may say that the directory is the node's. Root can read every file, so this test becomes another user. */
static void unreadable_configuration(void)
{
    static struct cli cli;
    uid_t user = geteuid();
    struct err err = { 0 };

    cli.options.argument_count = 1;
    cli.options.arguments[0] = "/";
    cli.options.config_file = at_host("cli.conf");
    CU_ASSERT_EQUAL(chmod(at_host("."), 0711), 0);
    CU_ASSERT_EQUAL(file_replace(at_host("cli.conf"), "", 0, 0, NULL), 0);
    CU_ASSERT_FATAL(user != 0 || setresuid(OTHER_USER, OTHER_USER, 0) == 0);
    CU_ASSERT_EQUAL(run_detach(&cli, &err), -(int)ERR_CONFIG);
    CU_ASSERT_FATAL(user != 0 || setresuid(0, 0, 0) == 0);
}

static const struct unit_test tests[] = {
    { "a directory is found by any path to it", any_path },
    { "a configuration that cannot be read is an error", unreadable_configuration },
};

const struct unit_suite suite_cli_detach = UNIT_SUITE("cli_detach", tests);
