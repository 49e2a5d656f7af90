/*
 * test_pgbouncer.c - a real PgBouncer is paused, takes another configuration file, and goes on. It also goes on if it
 * cannot load that file, and then this is a problem. Skipped where there is no PgBouncer (make deps).
 */
#include "pg/pgbouncer.h"

#include <pwd.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file.h"
#include "core/types.h"
#include "loop_test.h"

#define PROGRAM (getenv("PGBOUNCER") ? getenv("PGBOUNCER") : "/usr/sbin/pgbouncer")
#define TRIES_MAX 500
#define PORT "6432" /* of a socket in a directory of its own */

static char directory[PATH_SIZE];
static char config[PATH_SIZE + 16];
static struct {
    unsigned count;
    bool connected, resumed;
    enum pooler_mark mark;
    char problem[TEXT_SIZE], config[PATH_SIZE];
} told;

static void note_end(void *context, const struct pgbouncer_end *end)
{
    (void)context;
    told.count++;
    told.connected = end->connected;
    told.resumed = end->resumed;
    told.mark = end->mark;
    (void)text_copy(told.problem, sizeof told.problem, end->problem);
    (void)text_copy(told.config, sizeof told.config, end->config);
}

/* It refuses to run as root. */
static pid_t start_pgbouncer(void)
{
    const struct passwd *user = geteuid() == 0 ? getpwnam("postgres") : getpwuid(geteuid());
    char text[4 * PATH_SIZE];
    char parent[PATH_SIZE];

    CU_ASSERT_FATAL(user != NULL);
    (void)unit_path(directory, sizeof directory, "pgbouncer");
    CU_ASSERT(chmod(unit_path(parent, sizeof parent, "."), 0711) == 0 && mkdir(directory, 0755) == 0 &&
              chown(directory, user->pw_uid, user->pw_gid) == 0);
    (void)snprintf(config, sizeof config, "%s/a.ini", directory);
    (void)snprintf(text, sizeof text,
                   "[databases]\napp = host=127.0.0.1\n[pgbouncer]\nlisten_port = " PORT "\nunix_socket_dir = %s\n"
                   "auth_type = trust\nauth_file = %s/users\nadmin_users = raftmgr\nlogfile = %s/log\n",
                   directory, directory, directory);
    CU_ASSERT_EQUAL(file_replace(config, text, strlen(text), 0644, NULL), 0);
    (void)snprintf(text, sizeof text, "%s/users", directory);
    CU_ASSERT_EQUAL(file_replace(text, "\"raftmgr\" \"\"\n", 13, 0644, NULL), 0);
    pid_t pid = fork();
    if (pid == 0) {
        (void)execl(PROGRAM, PROGRAM, "-q", "-u", user->pw_name, config, (char *)NULL);
        _exit(1);
    }
    return pid;
}

/* The console, as soon as the PgBouncer listens. */
static struct pgbouncer *open_console(void)
{
    struct pgbouncer *bouncer = NULL;
    char conninfo[PATH_SIZE + 64];

    (void)snprintf(conninfo, sizeof conninfo, "host=%s port=" PORT " user=raftmgr", directory);
    CU_ASSERT_EQUAL_FATAL(pgbouncer_new(&bouncer, &loop, conninfo, "", note_end, NULL, NULL), 0);
    told.connected = false;
    for (int tries = 0; tries < TRIES_MAX && !told.connected; tries++) {
        told.count = 0;
        pgbouncer_connect(bouncer);
        RUN_UNTIL(told.count > 0);
        (void)usleep(10000);
    }
    return bouncer;
}

#define EXPECT_END(begin, text)                                                                                        \
    do {                                                                                                               \
        told.count = 0;                                                                                                \
        (begin);                                                                                                       \
        RUN_UNTIL(told.count == 1);                                                                                    \
        CU_ASSERT(told.connected);                                                                                     \
        CU_ASSERT_PTR_NOT_NULL(strstr(told.problem, text));                                                            \
        CU_ASSERT((text)[0] != '\0' || told.problem[0] == '\0');                                                       \
    } while (0)

/* A signal pauses it without a mark: as an operator does, or as a PAUSE that arrives late. */
static void only_marked_pauses_are_ended(struct pgbouncer *bouncer, pid_t pid)
{
    (void)kill(pid, SIGUSR1);
    EXPECT_END(pgbouncer_check(bouncer), "");
    EXPECT_END(pgbouncer_pause(bouncer, 5000), "");
    EXPECT_END(pgbouncer_lead(bouncer, config, ""), "");
    CU_ASSERT(!told.resumed && told.mark == POOLER_MARK_SETTLED);
    EXPECT_END(pgbouncer_restore(bouncer), ""); /* the mark moves to a setting that each version has */
    EXPECT_END(pgbouncer_lead(bouncer, config, ""), "");
    CU_ASSERT(!told.resumed && told.mark == POOLER_MARK_SETTLED);
    (void)kill(pid, SIGUSR2);
    EXPECT_END(pgbouncer_check(bouncer), "");

    EXPECT_END(pgbouncer_pause(bouncer, 5000), "");
    (void)kill(pid, SIGUSR2); /* the mark is left, as if its PAUSE had not arrived */
    EXPECT_END(pgbouncer_check(bouncer), "");
    EXPECT_END(pgbouncer_lead(bouncer, config, ""), "");
    EXPECT_END(pgbouncer_resume(bouncer, false), "");
    CU_ASSERT(!told.resumed && told.mark == POOLER_MARK_PAUSING);
    (void)kill(pid, SIGUSR1);
    EXPECT_END(pgbouncer_check(bouncer), "");
    EXPECT_END(pgbouncer_resume(bouncer, false), "");
    CU_ASSERT(told.resumed && told.mark == POOLER_MARK_SETTLED);
}

static void a_pgbouncer_is_paused_and_led(void)
{
    char other[PATH_SIZE + 32];

    if (access(PROGRAM, X_OK) != 0) {
        unit_skip("PgBouncer is missing (make deps)");
        return;
    }
    loop_start();
    pid_t pid = start_pgbouncer();
    struct pgbouncer *bouncer = open_console();
    EXPECT_END(pgbouncer_check(bouncer), "");
    CU_ASSERT_STRING_EQUAL(told.config, config);
    EXPECT_END(pgbouncer_pause(bouncer, 5000), "");
    EXPECT_END(pgbouncer_pause(bouncer, 5000), ""); /* an operator or an earlier daemon has paused it */
    (void)snprintf(other, sizeof other, "%s/it's.ini", directory);
    EXPECT_END(pgbouncer_lead(bouncer, other, ""), "could not load");
    CU_ASSERT_EQUAL(link(config, other), 0);
    EXPECT_END(pgbouncer_lead(bouncer, other, ""), "");
    EXPECT_END(pgbouncer_check(bouncer), "");
    CU_ASSERT_STRING_EQUAL(told.config, other);
    EXPECT_END(pgbouncer_lead(bouncer, "", ""), "");
    only_marked_pauses_are_ended(bouncer, pid);
    (void)kill(pid, SIGKILL);
    (void)waitpid(pid, NULL, 0);
    RUN_UNTIL(pgbouncer_is_lost(bouncer));
    pgbouncer_close(bouncer);
    loop_end();
}

static void wrong_connection_strings_are_refused(void)
{
    struct pgbouncer *bouncer = NULL;
    struct err err = { 0 };

    loop_start();
    CU_ASSERT_EQUAL(pgbouncer_new(&bouncer, &loop, "nonsense", "", note_end, NULL, &err), -ERR_CONFIG);
    CU_ASSERT_EQUAL(pgbouncer_new(&bouncer, &loop, "host=a,b", "", note_end, NULL, &err), -ERR_CONFIG);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "once for each"));
    loop_end();
}

static const struct unit_test tests[] = {
    { "a PgBouncer is paused, and led by a file that it can load", a_pgbouncer_is_paused_and_led },
    { "wrong connection strings are refused", wrong_connection_strings_are_refused },
};
const struct unit_suite suite_pgbouncer = UNIT_SUITE("pgbouncer", tests);
