/* http_keeper.c - see http_keeper.h. */
#include "daemon/keepers/http_keeper.h"

#include "base/text.h"
#include "daemon/common/event_log.h"
#include "net/address.h"

#define AGAIN_US 5000000

/* To look up a host name may block the loop, which renews the lease. So that is done only at the start. */
static bool http_keeper_has_name(const struct http_keeper *keeper)
{
    struct sockaddr_storage socket;
    struct address address;
    socklen_t length;

    return address_parse(&address, keeper->listen, NULL) == 0 && strcmp(address.host, "*") != 0 &&
           !address_literal(&address, &socket, &length);
}

static void http_keeper_take_setting(struct http_keeper *keeper, int64_t now_us)
{
    http_server_close(keeper->server);
    keeper->server = NULL;
    keeper->problem[0] = '\0';
    keeper->tried_at_us = now_us - AGAIN_US;
    (void)text_copy(keeper->listen, sizeof keeper->listen, keeper->control->settings->http_listen);
    if (keeper->begun && keeper->listen[0] && http_keeper_has_name(keeper))
        (void)text_print(keeper->problem, sizeof keeper->problem,
                         "load balancers cannot ask this node over HTTP: restart raftmgrd, since http_listen has a new "
                         "host name");
}

static void http_keeper_open(struct http_keeper *keeper, int64_t now_us)
{
    const struct control *control = keeper->control;
    const struct http_config config = {
        .listen = control->settings->http_listen, .ctx = control->ctx, .wake = control->wake, .facts = control->facts
    };
    struct err err = { 0 };

    keeper->tried_at_us = now_us;
    if (http_server_open(&keeper->server, keeper->loop, &config, &err) < 0)
        (void)err_wrap(&err, "load balancers cannot ask this node over HTTP");
    if (err.text[0] && strcmp(err.text, keeper->problem) != 0)
        event_log(EVENT_CONFIG_NOTICE, "text=%s", log_quoted(err.text).text);
    (void)text_copy(keeper->problem, sizeof keeper->problem, err.text);
}

void http_keeper_turn(struct http_keeper *keeper, int64_t now_us)
{
    if (keeper->closed)
        return;
    if (strcmp(keeper->listen, keeper->control->settings->http_listen) != 0)
        http_keeper_take_setting(keeper, now_us);
    if (!keeper->server && keeper->listen[0] && now_us - keeper->tried_at_us >= AGAIN_US &&
        (!keeper->begun || !http_keeper_has_name(keeper)))
        http_keeper_open(keeper, now_us);
    keeper->begun = true;
    manager_problem(keeper->manager, SOURCE_HTTP, keeper->problem);
    http_server_turn(keeper->server);
}

void http_keeper_close(struct http_keeper *keeper)
{
    http_server_close(keeper->server);
    keeper->server = NULL;
    keeper->closed = true; /* the turn that closes the daemon may go on */
}
