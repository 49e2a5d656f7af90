/* http_keeper.c - see http_keeper.h. */
#include "daemon/keepers/http_keeper.h"

#include "base/clock.h"
#include "base/text.h"
#include "daemon/common/event_log.h"
#include "net/address.h"

#define AGAIN_US 5000000
#define MOVING_US 2000000 /* a child that is just starting may still have a copy of the old socket */
#define MOVING_AGAIN_US 50000

/* To look up a host name may block the loop, which renews the lease. So that is done only at the start. */
static bool http_keeper_has_name(const struct http_keeper *keeper)
{
    struct sockaddr_storage socket;
    struct address address;
    socklen_t length;

    return address_parse(&address, keeper->listen, NULL) == 0 && strcmp(address.host, "*") != 0 &&
           !address_literal(&address, &socket, &length);
}

/* Stores a problem, and logs it if it is new. An error without a text ends the problem. */
static void http_keeper_note(char problem[TEXT_SIZE], const char *effect, const struct err *err)
{
    char text[TEXT_SIZE] = "";
    int sentence = advice_sentence_length(&err->advice, err->text);

    /* If the text is too long, this cuts the sentence. A command with a part of a path could do harm. */
    if (sentence > 0 && strlen(err->advice.command) < sizeof text / 2)
        advice_print(text, sizeof text, &err->advice, "%s: %.*s", effect, sentence, err->text);
    else if (sentence > 0)
        (void)text_print(text, sizeof text, "%s: \"rmctl config check\" shows how", effect);
    else if (err->text[0])
        (void)text_print(text, sizeof text, "%s: %s", effect, err->text);
    if (text[0] && strcmp(text, problem) != 0)
        event_log(EVENT_CONFIG_NOTICE, "text=%s", log_quoted(text).text);
    (void)text_copy(problem, TEXT_SIZE, text);
}

static void http_keeper_close_server(struct http_keeper *keeper)
{
    http_server_close(keeper->server);
    keeper->server = NULL;
    http_certificate_release(&keeper->certificate);
    keeper->ends = (struct ends){ 0 };
}

static void http_keeper_take_setting(struct http_keeper *keeper, const char *listen)
{
    http_keeper_close_server(keeper);
    keeper->problem[0] = keeper->certificate_problem[0] = keeper->login_problem[0] = '\0';
    keeper->reload = true;
    (void)text_copy(keeper->listen, sizeof keeper->listen, listen);
}

/* An unusable file leaves no password, not the previous one, which the operator may have wanted to revoke. */
static void http_keeper_read_password(struct http_keeper *keeper)
{
    const char *file = keeper->control->settings->http_password_file;
    struct http_login login = { .required = file[0] != '\0' || keeper->locked };
    struct err err = { 0 };

    if (file[0])
        (void)secret_read_password(file, login.password, &err);
    keeper->login = login; /* only now, because the server answers while the file is read */
    http_keeper_note(keeper->login_problem, "the HTTP port refuses all logins until you correct http_password_file",
                     &err);
}

/* Opens a server in place of the present one. On success, the keeper takes the certificate and zeroes *fresh. */
static int http_keeper_open(struct http_keeper *keeper, struct http_certificate *fresh, struct err *err)
{
    const struct control *control = keeper->control;
    const struct http_config config = {
        .listen = keeper->listen,
        .predecessor = keeper->server,
        .chain = (const char *)fresh->chain.bytes,
        .key = (const char *)fresh->key.bytes,
        .login = &keeper->login,
        .ctx = control->ctx,
        .wake = control->wake,
        .facts = control->facts,
    };
    struct http_server *server = NULL;

    if (!keeper->server && keeper->begun && http_keeper_has_name(keeper))
        return err_set(err, ERR_CONFIG,
                       "restart raftmgrd, which looks up the host name in http_listen only at its start");
    int failed = http_server_open(&server, keeper->loop, &config, err);
    if (failed)
        return failed;
    http_keeper_close_server(keeper);
    keeper->server = server;
    keeper->certificate = *fresh;
    end_note(&keeper->ends.list[END_HTTP_CERTIFICATE], control->settings->http_cert_file, fresh->life.begins_s,
             fresh->life.ends_s);
    *fresh = (struct http_certificate){ 0 };
    return 0;
}

/*
 * Returns whether the files should be used; *err may report a problem even then. An expired certificate does not
 * replace a valid one. Otherwise it is served, because load balancers that do not verify it can still find the primary.
 */
static bool http_keeper_read_certificate(const struct http_keeper *keeper, struct http_certificate *ret,
                                         struct err *err)
{
    const struct settings *settings = keeper->control->settings;
    int64_t now_s = clock_wall_us() / 1000000;

    if (http_certificate_read(settings->http_cert_file, settings->http_key_file, ret, err) < 0)
        return false;
    return http_certificate_check_time(ret, now_s, err) == 0 || !keeper->certificate.chain.bytes ||
           http_certificate_check_time(&keeper->certificate, now_s, NULL) < 0;
}

/* Makes the server match the settings and the certificate files. */
static void http_keeper_renew(struct http_keeper *keeper)
{
    struct http_certificate fresh;
    struct err of_files = { 0 }, of_port = { 0 };
    bool usable = http_keeper_read_certificate(keeper, &fresh, &of_files);

    if (usable && !(keeper->server && http_certificate_equals(&fresh, &keeper->certificate)) &&
        http_keeper_open(keeper, &fresh, &of_port) == -ERR_REFUSED) {
        usable = false;
        of_files = of_port;
        of_port = (struct err){ 0 };
    }
    http_certificate_release(&fresh);
    if ((!usable || of_port.text[0]) && !keeper->certificate.chain.bytes)
        http_keeper_close_server(keeper); /* plain HTTP must not stand in for TLS */

    const char *effect = keeper->server ? "the HTTP port keeps its previous certificate until you correct the new one"
                                        : "the HTTP port is closed to load balancers until you correct its certificate";
    http_keeper_note(keeper->certificate_problem,
                     usable ? "HTTPS clients reject this node until you replace its certificate" : effect, &of_files);
    /* A host name is not tried again, so the reason of the first failure is kept. */
    if (!keeper->problem[0] || keeper->server || !http_keeper_has_name(keeper))
        http_keeper_note(keeper->problem, "load balancers cannot ask this node over HTTP", &of_port);
}

static bool http_keeper_has_trouble(const struct http_keeper *keeper)
{
    return keeper->problem[0] || keeper->certificate_problem[0] || keeper->login_problem[0] ||
           http_certificate_check_time(&keeper->certificate, clock_wall_us() / 1000000, NULL) < 0;
}

/* Warns of the end of the certificate in use. After that end, certificate_problem says more. */
static void http_keeper_watch_expiry(struct http_keeper *keeper)
{
    int64_t now_s = clock_wall_us() / 1000000;

    if (now_s == keeper->ends.now_s)
        return;
    keeper->ends.now_s = now_s;
    struct problems near = { 0 };
    if (!keeper->certificate_problem[0] || http_certificate_check_time(&keeper->certificate, now_s, NULL) == 0)
        ends_list_problems(&keeper->ends, false, &near);
    if (near.count > 0 && !keeper->expiry_problem[0])
        event_log(EVENT_CONFIG_NOTICE, "text=%s", log_quoted(near.list[0].text).text);
    (void)text_copy(keeper->expiry_problem, sizeof keeper->expiry_problem, near.list[0].text);
}

int64_t http_keeper_turn(struct http_keeper *keeper, int64_t now_us)
{
    const char *listen = keeper->withheld ? "" : keeper->control->settings->http_listen;

    if (keeper->closed)
        return INT64_MAX;
    if (strcmp(keeper->listen, listen) != 0) {
        keeper->moved_at_us = keeper->server ? now_us : 0;
        http_keeper_take_setting(keeper, listen);
    }
    const bool moves = keeper->moved_at_us != 0 && now_us - keeper->moved_at_us < MOVING_US;
    const int64_t again_us = moves ? MOVING_AGAIN_US : AGAIN_US;
    if (!keeper->control->settings->http_password_file[0] && keeper->login.required != keeper->locked)
        keeper->reload = true;
    if (keeper->listen[0] &&
        (keeper->reload || (now_us - keeper->tried_at_us >= again_us && http_keeper_has_trouble(keeper)))) {
        keeper->reload = false;
        keeper->tried_at_us = now_us;
        http_keeper_read_password(keeper);
        http_keeper_renew(keeper);
    }
    keeper->begun = true;
    http_keeper_watch_expiry(keeper);
    manager_problem(keeper->manager, SOURCE_HTTP_EXPIRY, keeper->expiry_problem);
    manager_problem(keeper->manager, SOURCE_HTTP, keeper->problem);
    manager_problem(keeper->manager, SOURCE_HTTP_TLS, keeper->certificate_problem);
    manager_problem(keeper->manager, SOURCE_HTTP_LOGIN, keeper->login_problem);
    http_server_turn(keeper->server);
    return moves && keeper->problem[0] ? keeper->tried_at_us + again_us : INT64_MAX;
}

void http_keeper_close(struct http_keeper *keeper)
{
    http_keeper_close_server(keeper);
    keeper->closed = true; /* the turn that closes the daemon may go on */
}
