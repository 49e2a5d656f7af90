/* test_cli_rights.c - the border to root: which user rmctl becomes, what it inherits, and what root refuses to do. */
#include "unit.h"

#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cli/rights/environment.h"
#include "cli/rights/wire.h"
#include "cli/root/operations.h"
#include "pg/node_user.h"

enum { ROOT, POSTGRES = 101, SECOND = 102, ADMIN = 1000 };

static void chooses_user(void)
{
    static const struct {
        const char *name;
        struct node_user_facts facts;
        uid_t chosen;
    } rows[] = {
        { "the usual node", { POSTGRES, POSTGRES, false, false, false }, POSTGRES },
        { "root's file", { SECOND, ROOT, false, false, false }, SECOND },
        { "all is root's", { ROOT, ROOT, false, false, false }, ROOT },
        { "an administrator's copy", { POSTGRES, ADMIN, false, true, true }, POSTGRES },
        { "a file that lies in the current directory", { POSTGRES, ADMIN, false, false, true }, ADMIN },
        { "a copy that names a home directory", { SECOND, ADMIN, false, true, false }, ADMIN },
        { "the unit or the daemon has another user", { SECOND, POSTGRES, true, false, false }, SECOND },
        { "postgres names another user's node", { ADMIN, POSTGRES, false, false, true }, POSTGRES },
        { "postgres names only root's directories", { ROOT, POSTGRES, true, false, false }, POSTGRES },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        bool is_right = node_user_choose(&rows[i].facts) == rows[i].chosen;
        if (!is_right)
            printf("wrong user: %s\n", rows[i].name);
        CU_ASSERT(is_right);
    }
}

static void forgets_variables(void)
{
    static const char *const kept[] = {
        "PATH",         "PGPASSWORD",        "PGSSLKEY",   "SOFTHSM2_CONF", "PKCS11_PIN",
        "OPENSSL_CONF", "RAFTMGR_CORE_DUMP", "KRB5CCNAME", "NFAST_HOME",    "TZ"
    };

    for (size_t i = 0; i < ARRAY_LEN(kept); i++)
        CU_ASSERT_FALSE(environment_is_roots(kept[i], false));
    CU_ASSERT(environment_is_roots("VAULT_TOKEN", false));
    CU_ASSERT(environment_is_roots("AWS_SECRET_ACCESS_KEY", false));
    CU_ASSERT_FALSE(environment_is_roots("AWS_SECRET_ACCESS_KEY", true));
    CU_ASSERT(environment_is_roots("SSH_AUTH_SOCK", true));
}

static void distrusts_sender(void)
{
    struct err sent;
    struct err received = { 0 };
    int ends[2];
    AUTO(buf) bytes = { .max = 16 };

    CU_ASSERT_EQUAL_FATAL(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    memset(&sent, 'x', sizeof sent);
    CU_ASSERT(wire_send_result(ends[0], -(int)ERR_REFUSED, &sent, NULL));
    CU_ASSERT_EQUAL(wire_receive_result(ends[1], &bytes, &received), -(int)ERR_REFUSED);
    CU_ASSERT_EQUAL(received.code, ERR_REFUSED);
    CU_ASSERT_EQUAL(strlen(received.text), ERR_TEXT_MAX - 1);
    CU_ASSERT(wire_send_result(ends[0], -9999, &sent, NULL));
    CU_ASSERT_EQUAL(wire_receive_result(ends[1], &bytes, &received), -(int)ERR_SYSTEM);
    CU_ASSERT(wire_send_result(ends[0], 0, &sent, &(struct buf){ .bytes = (uint8_t *)sent.text, .length = 17 }));
    CU_ASSERT_EQUAL(wire_receive_result(ends[1], &bytes, &received), -(int)ERR_SYSTEM);
    (void)close(ends[0]);
    (void)close(ends[1]);
}

static int perform(const char *command, bool dry_run, struct root_request request, struct buf *ret)
{
    static struct cli cli;
    const struct root_facts facts = { .cli = &cli, .user = getuid() + 1 }; /* who owns nothing of this test */
    struct err err;

    cli.command = command_find(command);
    cli.options.dry_run = dry_run;
    return root_operations.perform(&facts, &request, &(struct buf){ 0 }, ret, &err);
}

/* No row reaches systemctl, so a mistake in a check cannot touch this host's units. */
static void refuses_requests(void)
{
    static const struct {
        const char *command;
        bool dry_run;
        struct root_request request;
    } rows[] = {
        { "status", false, { ROOT_PASSWORDS, 0, { "" } } },
        { "init", false, { ROOT_OPERATIONS, 0, { "" } } },
        { "init", false, { UINT32_MAX, 0, { "" } } },
        { "detach", false, { ROOT_DAEMON_UNIT, 0, { "--version" } } },
        { "detach", false, { ROOT_DAEMON_UNIT, 0, { "start|stop" } } },
        { "detach", false, { ROOT_DAEMON_UNIT, 0, { "" } } },
        { "secret create", true, { ROOT_CREATE_SECRET, 0, { "" } } },
        { "daemon start", false, { ROOT_DAEMON_COMMAND, 0, { "--version", "run" } } },
        { "node claim", false, { ROOT_CLAIM, 0, { "/proc/self" } } },
        { "node claim", false, { ROOT_CLAIM, 0, { "relative" } } },
        { "detach", false, { ROOT_GIVE_BACK, 0, { "/proc/self\n" } } },
        { "config set", false, { ROOT_NEIGHBOUR, 0, { "../x" } } },
        { "migrate", false, { ROOT_PROCESS, 0, { "1", "environ" } } },
        { "migrate", false, { ROOT_PROCESS, 0, { "self", "cwd" } } },
        { "migrate", false, { ROOT_MOVE_UNIT, 0, { "start" } } },
        { "migrate", false, { ROOT_MOVE_RECORD, 0, { "write" } } },
        { "migrate", false, { ROOT_MOVE_SERVER, 0, { "/bin" } } },
        { "migrate", false, { ROOT_INIT_HOST, 0, { "" } } },
        { "report", false, { ROOT_THREADS, 0, { "1" } } },
        { "report", false, { ROOT_STORE_REPORT, 0, { "raftmgr-report-/../x", "check" } } },
        { "archive repair", false, { ROOT_ARCHIVE, 0, { "1; true", "0" } } },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        AUTO(buf) answer = { .max = 4096 };
        bool is_refused = perform(rows[i].command, rows[i].dry_run, rows[i].request, &answer) == -(int)ERR_REFUSED;
        if (!is_refused)
            printf("row %zu is not refused\n", i);
        CU_ASSERT(is_refused && answer.length == 0);
    }
}

static void lends_only_own_passwords(void)
{
    char path[PATH_SIZE];
    AUTO(buf) answer = { .max = 4096 };

    FILE *file = fopen(unit_path(path, sizeof path, "pgpass"), "we");
    CU_ASSERT_PTR_NOT_NULL_FATAL(file);
    (void)fputs("*:*:*:repmgr:a\n*:*:shop:owner:b\n\\:\\:1:*:repmgr:*:c\n*:*:*:*:d\n*:*:*:owner:repmgr:e\n", file);
    (void)fclose(file);
    (void)setenv("PGPASSFILE", path, 1);
    CU_ASSERT_EQUAL(perform("cluster event", false, (struct root_request){ .operation = ROOT_PASSWORDS }, &answer), 0);
    (void)unsetenv("PGPASSFILE");
    buf_put_u8(&answer, 0);
    CU_ASSERT_STRING_EQUAL((const char *)answer.bytes, "*:*:*:repmgr:a\n\\:\\:1:*:repmgr:*:c\n");
}

static const struct unit_test tests[] = {
    { "whoever can change the file cannot choose the user", chooses_user },
    { "root's secrets stay behind, and the variables of libpq and of a hardware module do not", forgets_variables },
    { "an answer without terminators, with an unknown code, or with too many bytes does no harm", distrusts_sender },
    { "root refuses what the command may not ask for, and each odd word", refuses_requests },
    { "root lends only the passwords of raftmgr's role", lends_only_own_passwords },
};

const struct unit_suite suite_cli_rights = UNIT_SUITE("cli_rights", tests);
