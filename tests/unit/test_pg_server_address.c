/*
 * test_pg_server_address.c - the local server's host name. libpq never gets the name alone, because it would block on a
 * name service.
 */
#include "pool_held.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "pg/adapter.h"
#include "pg/connections/server_address.h"

struct outcome {
    unsigned schemas;
    int code;
    char text[TEXT_SIZE];
    bool closed;
};

static void ignore_status(void *ctx, const struct pg_status *what)
{
    (void)ctx;
    (void)what;
}

static void done(void *ctx, const struct pg_result *result)
{
    (void)ctx;
    (void)result;
}

static void schema_done(void *ctx, int code, const char *text)
{
    struct outcome *heard = ctx;

    heard->schemas++;
    heard->code = code;
    (void)text_copy(heard->text, sizeof heard->text, text);
}

static void closed(void *ctx)
{
    ((struct outcome *)ctx)->closed = true;
}

static int open_pg(struct pg **ret, struct outcome *heard, const char *name, const char *conninfo, struct err *err)
{
    struct pg_callbacks callbacks = { .ctx = heard, .status = ignore_status, .done = done, .schema_done = schema_done };
    struct pg_config config = { .node_id = 1 };
    char program[PATH_SIZE + 16];
    static const char version[] = "#!/bin/sh\necho 'pg_ctl (PostgreSQL) 15.1'\n";

    (void)unit_path(config.data_directory, sizeof config.data_directory, name);
    (void)unit_path(config.runtime_directory, sizeof config.runtime_directory, ".");
    (void)unit_path(config.state_directory, sizeof config.state_directory, ".");
    (void)mkdir(config.data_directory, 0700);
    (void)text_copy(config.bindir, sizeof config.bindir, config.data_directory);
    (void)snprintf(program, sizeof program, "%s/pg_ctl", config.bindir);
    CU_ASSERT_EQUAL(file_replace(program, version, strlen(version), 0700, NULL), 0);
    (void)text_copy(config.conninfo, sizeof config.conninfo, conninfo);
    return pg_open(ret, &loop, &config, &callbacks, err);
}

/*
 * While the name service does not answer, a connection fails in the loop, without blocking. Once a server runs, the
 * address in its postmaster.pid is used.
 */
static void no_name_is_left_to_libpq(void)
{
    static struct pg_schema schema;
    struct outcome heard = { 0 };
    struct pg *pg;
    struct err err = { 0 };
    char path[PATH_SIZE + 32];
    static const char file[] = "99\n/data\n1700000000\n5432\n/tmp\n10.1.2.3\n  1 2\nready\n";

    loop_start();
    pool_hold();
    CU_ASSERT_EQUAL_FATAL(open_pg(&pg, &heard, "resolve", "host=localhost user=nobody connect_timeout=1", &err), 0);
    struct server_address *address = &pg->probe.address;
    CU_ASSERT_TRUE(server_address_is_awaited(address));
    pg_schema(pg, &schema);
    RUN_UNTIL(heard.schemas == 1);
    CU_ASSERT_EQUAL(heard.code, -ERR_DB_CONN);
    CU_ASSERT_PTR_NOT_NULL(strstr(heard.text, "not known yet"));
    (void)snprintf(path, sizeof path, "%s/postmaster.pid", pg->config.data_directory);
    CU_ASSERT_EQUAL(file_replace(path, file, strlen(file), 0600, NULL), 0);
    CU_ASSERT_TRUE(server_address_is_awaited(address)); /* the name's own answer would be better */
    server_address_guess(address);
    CU_ASSERT_FALSE(address->target.unresolved);
    CU_ASSERT_STRING_EQUAL(address->target.hostaddr, "10.1.2.3");
    CU_ASSERT_FALSE(server_address_is_awaited(address));
    pool_let_go();
    RUN_UNTIL(!address->request);
    CU_ASSERT_STRING_NOT_EQUAL(address->target.hostaddr, "10.1.2.3");
    pg_close(pg, closed, &heard);
    RUN_UNTIL(heard.closed);
    loop_end();
    pool_forget();
}

/* A daemon that ends must not wait for a dead name server. */
static void closing_waits_for_no_lookup(void)
{
    struct outcome heard = { 0 };
    struct pg *pg;
    struct err err = { 0 };

    loop_start();
    pool_hold();
    CU_ASSERT_EQUAL_FATAL(open_pg(&pg, &heard, "resolve-close", "host=localhost user=nobody", &err), 0);
    pg_close(pg, closed, &heard);
    RUN_UNTIL(heard.closed);
    pool_let_go();
    loop_end();
    pool_forget();
}

static void never_answers(void *ctx, const struct conn_answer *answer)
{
    (void)ctx;
    (void)answer;
}

/*
 * The conninfo is registered for users who want the primary. On a standby raftmgrd itself could never connect with it.
 */
static void a_server_is_taken_in_either_role(void)
{
    struct conn_target target = { .conninfo = "host=/nowhere user=nobody target_session_attrs=read-write" };
    struct pool pool = { .loop = &loop };
    bool any = false;

    loop_start();
    struct conn *conn = conn_open(&pool, &target, 1000, never_answers, NULL);
    PQconninfoOption *options = PQconninfo(conn_pq(conn));
    for (const PQconninfoOption *at = options; at && at->keyword; at++)
        any = any || (strcmp(at->keyword, "target_session_attrs") == 0 && at->val && strcmp(at->val, "any") == 0);
    CU_ASSERT_TRUE(any);
    PQconninfoFree(options);
    conn_drop(conn);
    loop_end();
}

static void refuses_what_names_no_host_of_its_own(void)
{
    static const char *const conninfos[] = { "host=a,b", "hostaddr=10.0.0.1,10.0.0.2", "postgresql://a:1,b:2/db",
                                             "service=cluster" };
    struct outcome heard = { 0 };
    struct pg *pg;

    loop_start();
    for (size_t i = 0; i < ARRAY_LEN(conninfos); i++) {
        struct err err = { 0 };
        CU_ASSERT_EQUAL(open_pg(&pg, &heard, "resolve-refused", conninfos[i], &err), -ERR_CONFIG);
        CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "conninfo names"));
    }
    loop_end();
}

/* libpq uses PGHOST if the connection string names no host. */
static void looks_up_what_the_environment_names(void)
{
    struct outcome heard = { 0 };
    struct pg *pg;
    struct err err = { 0 };

    loop_start();
    CU_ASSERT_EQUAL(setenv("PGHOST", "localhost", 1), 0);
    CU_ASSERT_EQUAL_FATAL(open_pg(&pg, &heard, "resolve-env", "user=nobody", &err), 0);
    CU_ASSERT_TRUE(pg->probe.address.target.unresolved);
    (void)unsetenv("PGHOST");
    pg_close(pg, closed, &heard);
    RUN_UNTIL(heard.closed);
    loop_end();
}

/* The greeting uses it (greeting.h). A socket has none. */
static void a_number_is_the_address(void)
{
    struct server_address address = { 0 };

    CU_ASSERT_EQUAL(server_address_begin(&address, "host=10.1.2.3", "", NULL), 0);
    CU_ASSERT_STRING_EQUAL(address.target.hostaddr, "10.1.2.3");
    address.target.hostaddr[0] = '\0';
    CU_ASSERT_EQUAL(server_address_begin(&address, "host=/run/postgresql", "", NULL), 0);
    CU_ASSERT_STRING_EQUAL(address.target.hostaddr, "");
}

/* No other test has these addresses. The kernel finds a free port for one address, and another may have it in use. */
#define LISTENS "127.77.0.1"
#define SILENT "127.77.0.2"

static void the_kernel_tells_who_listens(void)
{
    struct server_address address = { 0 };
    struct sockaddr_in own = { .sin_family = AF_INET, .sin_addr.s_addr = inet_addr(LISTENS) };
    socklen_t size = sizeof own;
    int listener = socket(AF_INET, SOCK_STREAM, 0);

    CU_ASSERT_FATAL(bind(listener, (struct sockaddr *)&own, size) == 0 && listen(listener, 1) == 0 &&
                    getsockname(listener, (struct sockaddr *)&own, &size) == 0);
    address.port = ntohs(own.sin_port);
    (void)text_copy(address.host, sizeof address.host, "db1");
    (void)text_copy(address.target.hostaddr, sizeof address.target.hostaddr, SILENT);
    CU_ASSERT_EQUAL(server_address_find_listener(&address), LISTENING_UNKNOWN); /* the name has not resolved */
    char known[2][SERVER_NUMBER_SIZE] = { SILENT, LISTENS };
    address.known = known;
    address.known_count = 1;
    CU_ASSERT_EQUAL(server_address_find_listener(&address), LISTENING_NOT);
    address.doubtful = true;
    CU_ASSERT_EQUAL(server_address_find_listener(&address), LISTENING_UNKNOWN);
    address.doubtful = false;
    address.known_count = 2;
    CU_ASSERT_EQUAL(server_address_find_listener(&address), LISTENING_YES);
    (void)close(listener);
    CU_ASSERT_EQUAL(server_address_find_listener(&address), LISTENING_NOT);
}

static const struct unit_test tests[] = {
    { "the kernel tells whether a program listens at an address of the name", the_kernel_tells_who_listens },
    { "a number in the conninfo is the address", a_number_is_the_address },
    { "no name is left to libpq", no_name_is_left_to_libpq },
    { "closing waits for no lookup", closing_waits_for_no_lookup },
    { "several hosts and a service are refused", refuses_what_names_no_host_of_its_own },
    { "a server is taken in either role", a_server_is_taken_in_either_role },
    { "a name from the environment is looked up as well", looks_up_what_the_environment_names },
};

const struct unit_suite suite_pg_server_address = UNIT_SUITE("pg_server_address", tests);
