/*
 * proxy.c - rmctl proxy: invites a proxy, and sets it up or removes it on an application's host.
 *
 * That host has no raftmgr.conf, so the last two stay root. They write only into a directory of root.
 */
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/ini.h"
#include "base/utf8.h"
#include "cli/control.h"
#include "cli/host/system.h"
#include "cli/say.h"
#include "cli/setup/proxy_users.h"
#include "core/proxy/defaults.h"
#include "core/proxy/invitation.h"
#include "net/address.h"

#define CONFIG_BYTES_MAX (2 * PROXY_INVITATION_SIZE)
#define READY_S 15
#define LOOK_MS 20
#define PORT_MAX 65535
#define INCLUDE_TEXT                                                                                                   \
    "; Your own settings for this PgBouncer, such as default_pool_size. rmctl does not change this file.\n"

struct proxy_plan {
    const char *name;
    const char *word;
    struct proxy_map map;
    struct label write, read, pooled; /* host:port; pooled is empty without PgBouncer */
    bool was_pooled;
    struct path unit, pooler_unit;
};

int run_proxy_invite(struct cli *cli, struct err *err)
{
    json_auto_t *result = NULL;
    const int failed = control_command(cli, "proxy_invite", NULL, CONTROL_WAIT_MS, &result, err);

    if (failed || cli->options.json)
        return failed;
    puts(result_text(result, "invitation"));
    if (isatty(STDOUT_FILENO))
        say(SAY_NOTICE, "give this word to \"rmctl proxy setup\" on each host of an application. It has no secret");
    return 0;
}

static struct path proxy_file(const struct proxy_plan *plan, const char *ending)
{
    return path_of(PROXY_CONFIG_DIRECTORY "/%s.%s", plan->name, ending);
}

static int proxy_begin(struct cli *cli, struct proxy_plan *plan, struct err *err)
{
    plan->name = cli->options.proxy_name ? cli->options.proxy_name : "default";
    if (!proxy_name_is_valid(plan->name) || strchr(plan->name, '.'))
        return err_set(err, ERR_USAGE, "--name must have 1 to 63 letters, digits, '_' or '-'");
    if (geteuid() != 0)
        return err_set(err, ERR_REFUSED, "only root can set up or remove a proxy");
    if (!system_has_systemd())
        return err_set(err, ERR_REFUSED,
                       "this host has no systemd. Start raftmgr-proxy yourself: see raftmgr-proxy(8)");
    plan->unit = path_of("raftmgr-proxy@%s.service", plan->name);
    plan->pooler_unit = path_of("raftmgr-pgbouncer@%s.service", plan->name);
    return 0;
}

static bool proxy_unit_is(const char *state, const struct path *unit)
{
    return system_control(state, unit->text, NULL) == 0;
}

/* -- setup -------------------------------------------------------------------------------------------------------- */

static int proxy_plan_addresses(const struct options *options, struct proxy_plan *plan, struct err *err)
{
    const char *host = options->listen ? options->listen : PROXY_HOST;
    char *end = NULL;
    const long port = options->port ? strtol(options->port, &end, 10) : PROXY_WRITE_PORT;
    const long read_port = options->read_port ? options->read_port : port + PROXY_READ_PORT - PROXY_WRITE_PORT;
    const long pooled_port = port + PROXY_PGBOUNCER_PORT - PROXY_WRITE_PORT;
    const bool v6 = strchr(host, ':') != NULL;

    if ((end && *end) || port < 1 || pooled_port > PORT_MAX || read_port > PORT_MAX || read_port == port ||
        (options->pgbouncer && read_port == pooled_port))
        return err_set(err, ERR_USAGE, "the ports must be different numbers from 1 to %d. PgBouncer gets --port plus 2",
                       PORT_MAX - 2);
    if (strcmp(host, "*") != 0 && !proxy_name_is_valid(host) &&
        (!v6 || strlen(host) >= NAME_SIZE || host[strspn(host, "0123456789abcdefABCDEF:.")]))
        return err_set(err, ERR_USAGE, "--listen must be an address or a name of this host, or *");
    plan->write = label_of(v6 ? "[%s]:%ld" : "%s:%ld", host, port);
    plan->read = label_of(v6 ? "[%s]:%ld" : "%s:%ld", host, read_port);
    if (options->pgbouncer)
        plan->pooled = label_of(PROXY_HOST ":%ld", pooled_port);
    return 0;
}

/* A unit that does not start would say why only in the journal. */
static int proxy_check_port(const struct label *address, const struct proxy_plan *before, struct err *err)
{
    const struct label *const own[] = { &before->write, &before->read, &before->pooled };
    const char *port = strrchr(address->text, ':');

    for (size_t i = 0; port && i < ARRAY_LEN(own); i++)
        if (strrchr(own[i]->text, ':') && strcmp(strrchr(own[i]->text, ':'), port) == 0)
            return 0;
    if (!port)
        return 0;
    AUTO_FD fd = address_listen(address->text, 1, err);
    return fd < 0 ? fd : 0;
}

static int proxy_take_former(void *context, const struct ini_entry *entry, struct err *err)
{
    struct proxy_plan *former = context;

    (void)err;
    if (strcmp(entry->name, "cluster") == 0)
        (void)proxy_invitation_read(entry->value, &former->map, NULL);
    else if (strcmp(entry->name, "write_listen") == 0)
        former->write = label_of("%s", entry->value);
    else if (strcmp(entry->name, "read_listen") == 0)
        former->read = label_of("%s", entry->value);
    else if (strcmp(entry->name, "pgbouncer_listen") == 0)
        former->pooled = label_of("%s", entry->value);
    return 0;
}

/* A command without any address only brings a new invitation. */
static void proxy_keep_addresses(const struct options *options, const struct proxy_plan *before,
                                 struct proxy_plan *plan)
{
    plan->was_pooled = before->pooled.text[0] != '\0';
    if (!before->write.text[0] ||
        options_count_given(options, OPTIONS(OPTION_LISTEN, OPTION_PORT, OPTION_READ_PORT, OPTION_PGBOUNCER)) > 0)
        return;
    plan->write = before->write;
    plan->read = before->read;
    plan->pooled = before->pooled;
}

static int proxy_check_host(struct cli *cli, const struct proxy_plan *plan, const struct proxy_plan *before,
                            struct err *err)
{
    if (before->map.cluster_id != 0 && before->map.cluster_id != plan->map.cluster_id) {
        (void)text_copy(cli->hint, sizeof cli->hint,
                        "add a proxy with --name and --port, or first remove this one with \"rmctl proxy remove\"");
        return err_set(err, ERR_REFUSED, "the proxy \"%s\" of this host follows another cluster", plan->name);
    }
    if (plan->pooled.text[0] && access("/usr/sbin/pgbouncer", X_OK) < 0 && access("/usr/bin/pgbouncer", X_OK) < 0 &&
        access("/usr/local/bin/pgbouncer", X_OK) < 0)
        return err_set(err, ERR_NOT_FOUND, "pgbouncer is not installed");
    if (proxy_check_port(&plan->write, before, err) < 0 || proxy_check_port(&plan->read, before, err) < 0 ||
        proxy_check_port(&plan->pooled, before, err) < 0) {
        (void)text_copy(cli->hint, sizeof cli->hint, "choose another address with --listen or --port");
        return -(int)err->code;
    }
    return 0;
}

/* The invitation comes last, so that a new one can be told from other changes. */
static size_t proxy_compose(const struct proxy_plan *plan, struct buf *text)
{
    buf_print(text,
              "# rmctl proxy setup writes this file. Put your own settings into %s.local.conf: see raftmgr-proxy(8).\n"
              "write_listen = '%s'\nread_listen = '%s'\n",
              plan->name, plan->write.text, plan->read.text);
    if (plan->pooled.text[0])
        buf_print(text, "pgbouncer_listen = '%s'\npgbouncer_users = '%s'\npgbouncer_include = '%s'\n",
                  plan->pooled.text, proxy_file(plan, "users").text, proxy_file(plan, "pgbouncer.ini").text);
    buf_print(text, "include_if_exists '%s.local.conf'\ncluster = '", plan->name);
    const size_t before_word = text->length;
    buf_print(text, "%s'\n", plan->word);
    return before_word;
}

static int proxy_put_pooler(const struct proxy_plan *plan, bool changed, struct err *err)
{
    const struct path include = proxy_file(plan, "pgbouncer.ini");

    if (!plan->pooled.text[0]) {
        (void)system_control("disable", plan->pooler_unit.text, NULL);
        const int failed = system_control("stop", plan->pooler_unit.text, err);
        return failed ? failed : file_remove(proxy_file(plan, "users").text, err);
    }
    if (!file_exists(include.text) && file_replace(include.text, INCLUDE_TEXT, strlen(INCLUDE_TEXT), 0644, err) < 0)
        return -(int)err->code;
    const int failed = system_control("enable", plan->pooler_unit.text, err);
    return failed ? failed : system_control(changed ? "restart" : "start", plan->pooler_unit.text, err);
}

/* That directory belongs to the proxy's user. */
static void proxy_read_status(const struct proxy_plan *plan, char ret_text[ERR_TEXT_MAX])
{
    AUTO_FD fd = open(path_of(PROXY_STATE_DIRECTORY "/%s/" PROXY_FILE_STATUS, plan->name).text,
                      O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    const ssize_t length = fd < 0 ? 0 : read(fd, ret_text, ERR_TEXT_MAX - 1);

    ret_text[length > 0 ? length : 0] = '\0';
    ret_text[strcspn(ret_text, "\n")] = '\0';
    utf8_make_printable(ret_text, "");
}

static int proxy_await(struct cli *cli, const struct proxy_plan *plan, struct err *err)
{
    const struct path ready = path_of(PROXY_STATE_DIRECTORY "/%s/" PROXY_FILE_READY, plan->name);
    const int32_t limit_s = cli->options.given[OPTION_TIMEOUT] ? cli->options.timeout_s : READY_S;
    const int64_t end_us = clock_boot_us() + limit_s * INT64_C(1000000);
    char status[ERR_TEXT_MAX];

    while (!file_exists(ready.text) && clock_boot_us() < end_us)
        (void)poll(NULL, 0, LOOK_MS);
    proxy_read_status(plan, status);
    if (!file_exists(ready.text)) {
        (void)text_copy(cli->hint, sizeof cli->hint,
                        "it keeps trying. This host must reach the ports of raftmgrd and PostgreSQL on each data node");
        return err_set(err, ERR_TIMEOUT, "the proxy is set up, but is not ready: %s", status);
    }
    if (plan->pooled.text[0] && !proxy_unit_is("is-active", &plan->pooler_unit))
        return err_set(err, ERR_COMMAND, "PgBouncer does not start: the journal of %s says why",
                       plan->pooler_unit.text);
    say(SAY_NOTICE, "the proxy is ready: %s", status);
    return 0;
}

static void proxy_print(const struct cli *cli, const struct proxy_plan *plan, bool changed)
{
    const char *host = cli->options.listen;

    if (host && strncmp(host, "127.", 4) != 0 && strcmp(host, "::1") != 0 && strcmp(host, "localhost") != 0)
        say(SAY_WARNING, "PostgreSQL sees this host's address for each client of the proxy. Make sure that pg_hba.conf "
                         "asks this address for a password");
    if (!changed)
        puts("unchanged");
    printf("writes: %s\nreads: %s\n", plan->write.text, plan->read.text);
    if (plan->pooled.text[0])
        printf("writes through PgBouncer: %s\n", plan->pooled.text);
}

static int proxy_install(struct cli *cli, const struct proxy_plan *plan, const struct buf *former, struct err *err)
{
    AUTO(buf) text = { .max = CONFIG_BYTES_MAX };
    const size_t before_word = proxy_compose(plan, &text);
    const bool moved = former->length < before_word || memcmp(former->bytes, text.bytes, before_word) != 0;
    const bool new_text = moved || former->length < text.length || memcmp(former->bytes, text.bytes, text.length) != 0;
    bool changed = new_text || !proxy_unit_is("is-active", &plan->unit) || !proxy_unit_is("is-enabled", &plan->unit);

    int failed = file_make_directory(PROXY_CONFIG_DIRECTORY, 0755 | FILE_EXACT, err);
    if (!failed && cli->options.pgbouncer)
        failed = proxy_users_copy(cli->options.pgbouncer, proxy_file(plan, "users").text, &changed, err);
    if (!failed && new_text)
        failed = file_replace(proxy_file(plan, "conf").text, text.bytes, text.length, 0644, err);
    if (!failed)
        failed = system_control("enable", plan->unit.text, err);
    if (!failed)
        failed = system_control(new_text ? "restart" : "start", plan->unit.text, err);
    if (!failed && (plan->pooled.text[0] || plan->was_pooled))
        failed = proxy_put_pooler(plan, moved, err);
    if (!failed)
        failed = proxy_await(cli, plan, err);
    if (!failed)
        proxy_print(cli, plan, changed);
    return failed;
}

int run_proxy_setup(struct cli *cli, struct err *err)
{
    static struct proxy_plan plan, before;
    struct system_user user;
    AUTO(buf) former = { 0 };

    plan.word = cli->options.arguments[0];
    if (proxy_invitation_read(plan.word, &plan.map, err) < 0) {
        (void)text_copy(cli->hint, sizeof cli->hint, "\"rmctl proxy invite\" on a node of the cluster prints one");
        return -(int)err->code;
    }
    if (proxy_plan_addresses(&cli->options, &plan, err) < 0 || proxy_begin(cli, &plan, err) < 0)
        return -(int)err->code;
    if (system_find_user(PROXY_USER, &user, err) < 0) {
        (void)text_copy(cli->hint, sizeof cli->hint, "after \"make install\", \"systemd-sysusers\" makes it");
        return -(int)err->code;
    }
    if (file_read_text(proxy_file(&plan, "conf").text, CONFIG_BYTES_MAX, &former, NULL) < 0)
        buf_release(&former);
    if (former.length > 0)
        (void)ini_parse((const char *)former.bytes, strlen((const char *)former.bytes), plan.name, proxy_take_former,
                        &before, NULL);
    proxy_keep_addresses(&cli->options, &before, &plan);
    const int failed = proxy_check_host(cli, &plan, &before, err);
    return failed ? failed : proxy_install(cli, &plan, &former, err);
}

/* -- remove ------------------------------------------------------------------------------------------------------- */

int run_proxy_remove(struct cli *cli, struct err *err)
{
    static struct proxy_plan plan;
    AUTO(buf) include = { 0 };

    int failed = proxy_begin(cli, &plan, err);
    if (failed)
        return failed;
    if (!file_exists(proxy_file(&plan, "conf").text)) {
        say(SAY_NOTICE, "this host has no proxy \"%s\"", plan.name);
        return 0;
    }
    const char *const clean[] = { "systemctl", "clean", "--what=state", plan.unit.text, NULL };
    if (proxy_put_pooler(&plan, false, err) < 0 || system_control("disable", plan.unit.text, err) < 0 ||
        system_control("stop", plan.unit.text, err) < 0 || system_run(clean, err) < 0)
        return -(int)err->code;
    if (file_read_text(proxy_file(&plan, "pgbouncer.ini").text, CONFIG_BYTES_MAX, &include, NULL) == 0 &&
        strcmp((const char *)include.bytes, INCLUDE_TEXT) == 0)
        (void)file_remove(proxy_file(&plan, "pgbouncer.ini").text, NULL);
    failed = file_remove(proxy_file(&plan, "conf").text, err);
    (void)file_drop_directory(PROXY_CONFIG_DIRECTORY, NULL);
    if (!failed)
        say(SAY_NOTICE, "the proxy \"%s\" is removed, and its sessions have ended", plan.name);
    return failed;
}
