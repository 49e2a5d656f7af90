/* pgbouncer_kill.c - see pgbouncer_kill.h. */
#include "pg/pgbouncer_kill.h"

#include "base/clock.h"
#include "base/text.h"
#include "pg/pgbouncer_databases.h"

#define PREPARE_MS 2000 /* for all of it, and for each answer */
#define LOGINS_US INT64_C(1000000)

static void kill_connect(struct pgbouncer_kill *kill);

void pgbouncer_kill_drop(struct pgbouncer_kill *kill)
{
    conn_drop(kill->second);
    kill->second = NULL;
}

static void kill_give_up(struct pgbouncer_kill *kill)
{
    pgbouncer_kill_drop(kill);
    kill->ended(kill->context, kill->pause_is_open ? PGBOUNCER_KILL_PAUSE_LATE : PGBOUNCER_KILL_UNSAFE);
}

static bool kill_has_time(const struct pgbouncer_kill *kill)
{
    return clock_boot_us() < kill->until_us;
}

static void kill_sockets_shown(void *ctx, const struct conn_answer *answer)
{
    struct pgbouncer_kill *kill = ctx;

    if (answer->rows && !pgbouncer_sockets_log_in(answer->rows, kill->database))
        kill->ended(kill->context, PGBOUNCER_KILL_SAFE);
    else if (answer->rows && kill_has_time(kill))
        conn_query(kill->console, "SHOW SOCKETS", PREPARE_MS, kill_sockets_shown, kill);
    else
        kill_give_up(kill);
}

static void kill_shut_answered(void *ctx, const struct conn_answer *answer)
{
    struct pgbouncer_kill *kill = ctx;

    kill->until_us = clock_boot_us() + LOGINS_US;
    if (answer->problem[0])
        kill_give_up(kill);
    else
        conn_query(kill->console, "SHOW SOCKETS", PREPARE_MS, kill_sockets_shown, kill);
}

static void kill_await_logins(struct pgbouncer_kill *kill)
{
    kill->shut = true;
    conn_query(kill->console, "SET max_client_conn = '" PGBOUNCER_SHUT "'", PREPARE_MS, kill_shut_answered, kill);
}

static void kill_servers_shown(void *ctx, const struct conn_answer *answer)
{
    struct pgbouncer_kill *kill = ctx;

    if (answer->rows && !pgbouncer_servers_cancel(answer->rows, kill->database))
        kill_await_logins(kill);
    else if (answer->rows && kill_has_time(kill))
        conn_query(kill->console, "SHOW SERVERS", PREPARE_MS, kill_servers_shown, kill);
    else
        kill_give_up(kill);
}

static void kill_databases_shown(void *ctx, const struct conn_answer *answer)
{
    struct pgbouncer_kill *kill = ctx;

    if (answer->rows && pgbouncer_rows_have(answer->rows, "name", kill->database, "paused", "1")) {
        kill->pause_is_open = false;
        pgbouncer_kill_drop(kill);
        if (kill->minds_cancels)
            conn_query(kill->console, "SHOW SERVERS", PREPARE_MS, kill_servers_shown, kill);
        else
            kill_await_logins(kill);
    } else if (answer->rows && kill->pause_is_open && kill_has_time(kill)) {
        conn_query(kill->console, "SHOW DATABASES", PREPARE_MS, kill_databases_shown, kill);
    } else {
        kill_give_up(kill);
    }
}

/* It is refused during an operator's pause of all databases. */
static void kill_pause_answered(void *ctx, const struct conn_answer *answer)
{
    struct pgbouncer_kill *kill = ctx;

    if (answer->problem[0] && conn_is_idle(kill->second))
        kill->pause_is_open = false;
}

/* With so_reuseport, the second connection may have reached another process. That one lacks the mark. */
static void kill_config_shown(void *ctx, const struct conn_answer *answer)
{
    struct pgbouncer_kill *kill = ctx;
    char pause[PGBOUNCER_DATABASE_COMMAND_SIZE];

    if (answer->rows && pgbouncer_rows_have(answer->rows, "key", "server_login_retry", "value", PGBOUNCER_KILLING)) {
        (void)text_copy(kill->own_limit, sizeof kill->own_limit,
                        pgbouncer_find_setting(answer->rows, "max_client_conn"));
        pgbouncer_database_command("PAUSE", kill->database, pause, sizeof pause);
        kill->pause_is_open = true;
        conn_query(kill->second, pause, PREPARE_MS, kill_pause_answered, kill);
        conn_query(kill->console, "SHOW DATABASES", PREPARE_MS, kill_databases_shown, kill);
    } else if (answer->rows && kill_has_time(kill)) {
        kill_connect(kill);
    } else {
        kill_give_up(kill);
    }
}

static void kill_connected(void *ctx, const struct conn_answer *answer)
{
    struct pgbouncer_kill *kill = ctx;

    if (answer->problem[0])
        kill_give_up(kill);
    else
        conn_query(kill->second, "SHOW CONFIG", PREPARE_MS, kill_config_shown, kill);
}

static void kill_connect(struct pgbouncer_kill *kill)
{
    pgbouncer_kill_drop(kill);
    kill->second = conn_open(kill->pool, kill->target, PREPARE_MS, kill_connected, kill);
}

void pgbouncer_kill_prepare(struct pgbouncer_kill *kill)
{
    kill->until_us = clock_boot_us() + PREPARE_MS * INT64_C(1000);
    kill->pause_is_open = false;
    kill_connect(kill);
}
