/* control.c - one request over the control socket. See control.h. */
#include "cli/control.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/host_cluster.h"
#include "base/json_text.h"
#include "base/last_error.h"
#include "base/moment.h"
#include "cli/move_record.h"
#include "cli/revision.h"
#include "cli/rights/rights.h"
#include "cli/say.h"

#define CONNECT_WAIT_MS 5000
#define READ_BYTES 16384
#define STATUS_VERSION 1 /* of the status object: a higher one has changed the meaning of its keys */

#define SETTLE_MS_MIN 1000
#define SETTLE_MS_MAX 3600000

/* How the cluster was before this command has first changed something, as the daemon has said; NULL: it has not. */
static json_t *before;

struct line_reader {
    int fd;
    int wait_ms;
    struct buf bytes; /* received bytes; those before `taken` are processed */
    size_t taken;
};

static void line_reader_release(struct line_reader *reader)
{
    buf_release(&reader->bytes);
    if (reader->fd >= 0)
        (void)close(reader->fd);
}

static int64_t now_ms(void)
{
    return clock_boot_us() / 1000;
}

/* Waits until the socket is ready; ERR_TIMEOUT after the deadline. */
static int control_wait_ready(int fd, short events, int64_t deadline_ms, struct err *err)
{
    for (;;) {
        struct pollfd ready = { .fd = fd, .events = events };
        int64_t left = deadline_ms - now_ms();
        int count = left > 0 ? poll(&ready, 1, (int)left) : 0;
        if (count > 0)
            return 0;
        if (count == 0)
            return err_set(err, ERR_TIMEOUT, "the local daemon does not answer");
        if (errno != EINTR)
            return err_set_errno(err, errno, "could not wait for the local daemon");
    }
}

/* Says why nobody listens at the socket. If the daemon has left an error, another start alone would not help. */
static void control_explain_absence(const char *path, char *ret_hint, struct err *err)
{
    const struct last_error last = last_error_read(path);

    if (last.wall_us == 0) {
        (void)snprintf(ret_hint, HINT_SIZE,
                       "is raftmgrd running on this host, with the same configuration? Start it with \"sudo "
                       "systemctl enable --now raftmgrd\", or without systemd with \"raftmgrd -f raftmgr.conf\". "
                       "If it is running, and its socket was deleted, restart it");
        return;
    }
    if (err)
        text_add(err->text, sizeof err->text, ". ", "raftmgrd has failed at %s%s%s", moment_text(last.wall_us).text,
                 last.text[0] ? ": " : "", last.text);
    (void)snprintf(ret_hint, HINT_SIZE,
                   last.text[0] ? "correct the cause of that error. A service manager then starts raftmgrd again, "
                                  "unless you have stopped it"
                                : "run rmctl as the user of the daemon, or as root, to see its error");
}

static void control_hint_for_root(char *ret_hint)
{
    (void)snprintf(ret_hint, HINT_SIZE,
                   "root's command runs as user %u. Give the configuration file and its directories to root, or run "
                   "rmctl as the user of the daemon",
                   (unsigned)geteuid());
}

/* Returns the socket or a negative code. */
static int control_connect(const char *path, char *ret_hint, struct err *err)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    int64_t deadline = now_ms() + CONNECT_WAIT_MS;

    if (!text_copy(address.sun_path, sizeof address.sun_path, path))
        return err_set(err, ERR_CONFIG, "the path of the control socket '%s' is too long", path);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return err_set_errno(err, errno, "could not make a socket");
    /* EAGAIN: the daemon's queue of connections is full (connect(2)). No event reports a free place, so it polls. */
    while (connect(fd, (struct sockaddr *)&address, sizeof address) < 0) {
        int number = errno;
        if ((number == EAGAIN || number == EINTR) && now_ms() < deadline) {
            (void)poll(NULL, 0, 20);
            continue;
        }
        (void)close(fd);
        (void)err_set_errno(err, number, "could not reach the local daemon at '%s'", path);
        if ((number == EACCES || number == EPERM) && rights_of_root())
            control_hint_for_root(ret_hint);
        else if (number == EACCES || number == EPERM)
            (void)snprintf(ret_hint, HINT_SIZE,
                           "run rmctl as the user of the daemon, or as root. Other users may only ask for the status, "
                           "if the setting status_access allows it and they can enter the directory of this socket");
        else if (number == EAGAIN)
            (void)snprintf(ret_hint, HINT_SIZE, "raftmgrd is running, but accepts no connection: look at its log");
        else if (getenv("RAFTMGR_CONTAINER"))
            (void)snprintf(ret_hint, HINT_SIZE, CONTROL_CONTAINER_HINT);
        else
            control_explain_absence(path, ret_hint, err);
        err->code = number == EACCES || number == EPERM ? ERR_REFUSED : number == EAGAIN ? ERR_TIMEOUT : ERR_DAEMON;
        return -(int)err->code;
    }
    return fd;
}

static int send_all(int fd, const char *bytes, size_t length, struct err *err)
{
    int64_t deadline = now_ms() + CONNECT_WAIT_MS;

    while (length > 0) {
        ssize_t sent = send(fd, bytes, length, MSG_NOSIGNAL);
        if (sent >= 0) {
            bytes += sent;
            length -= (size_t)sent;
        } else if (errno == EAGAIN) {
            int failed = control_wait_ready(fd, POLLOUT, deadline, err);
            if (failed)
                return failed;
        } else if (errno != EINTR) {
            return err_set_errno(err, errno, "could not send to the local daemon");
        }
    }
    return 0;
}

/* The next line, terminated in place and borrowed until the next call. */
static int next_line(struct line_reader *reader, char **ret_line, struct err *err)
{
    uint8_t chunk[READ_BYTES];
    int64_t deadline = now_ms() + reader->wait_ms;

    for (;;) {
        size_t left = reader->bytes.length - reader->taken;
        uint8_t *start = reader->bytes.bytes + reader->taken;
        uint8_t *end = left ? memchr(start, '\n', left) : NULL;
        if (end) {
            *end = '\0';
            reader->taken += (size_t)(end - start) + 1;
            *ret_line = (char *)start;
            return 0;
        }
        if (left)
            memmove(reader->bytes.bytes, start, left);
        reader->bytes.length = left;
        reader->taken = 0;
        ssize_t got = recv(reader->fd, chunk, sizeof chunk, 0);
        if (got == 0)
            return err_set(err, ERR_DAEMON, "the local daemon ended the connection without an answer");
        if (got > 0) {
            buf_put(&reader->bytes, chunk, (size_t)got);
            if (reader->bytes.failed)
                return err_set(err, ERR_TOO_BIG, "the local daemon's answer is too long");
        } else if (errno == EAGAIN) {
            int failed = control_wait_ready(reader->fd, POLLIN, deadline, err);
            if (failed)
                return failed;
        } else if (errno != EINTR) {
            return err_set_errno(err, errno, "could not read the local daemon's answer");
        }
    }
}

static enum err_code code_of(const char *name)
{
    static const struct {
        const char *name;
        enum err_code code;
    } codes[] = {
#define ERR(name, status, text) { #name, ERR_##name },
#include "base/err.def"
#undef ERR
    };

    for (size_t i = 0; i < ARRAY_LEN(codes); i++)
        if (!strcmp(codes[i].name, name))
            return codes[i].code;
    return ERR_INTERNAL;
}

static struct advice read_advice(const json_t *line)
{
    return advice_on(result_text(line, "run_on"), "%s", result_text(line, "command"));
}

static void print_progress(const json_t *line)
{
    const struct advice advice = read_advice(line);
    enum say_level level = SAY_INFO;

    (void)say_level_of(result_text(line, "level"), &level);
    if (!result_true(line, "passed") || say_shows_checks())
        say_text(level, result_text(line, "progress"), &advice);
}

/* Reads lines up to the result or the error, and prints progress lines. */
static int read_answer(struct line_reader *reader, json_t **ret_result, char *ret_hint, struct err *err)
{
    char *text;

    for (;;) {
        int failed = next_line(reader, &text, err);
        if (failed)
            return failed;
        json_t *line = json_loads(text, 0, NULL);
        const json_t *ok = json_object_get(line, "ok");
        if (!ok && json_is_string(json_object_get(line, "progress"))) {
            print_progress(line);
            json_decref(line);
            continue;
        }
        if (json_is_true(ok)) {
            json_t *result = json_object_get(line, "result");
            before = before ? before : json_incref(json_object_get(line, "before"));
            *ret_result = json_is_object(result) ? json_incref(result) : json_object();
        } else if (json_is_false(ok)) {
            failed = err_set(err, code_of(result_text(line, "code")), "%s", result_text(line, "error"));
            if (err)
                err->advice = read_advice(line);
            (void)text_copy(ret_hint, HINT_SIZE, result_text(line, "hint"));
            /* These are the answers to a request, a setting or a value that the daemon does not know. */
            if (failed == -(int)ERR_USAGE || failed == -(int)ERR_CONFIG)
                revision_add_hint(result_number(line, "revision", 1), ret_hint);
        } else {
            failed = err_set(err, ERR_INTERNAL, "the local daemon's answer is not understood");
        }
        json_decref(line);
        return failed;
    }
}

int control_ask(const char *socket_path, const char *name, json_t *arguments, int wait_ms, json_t **ret_result,
                char *ret_hint, struct err *err)
{
    AUTO(line_reader) reader = { .wait_ms = wait_ms };
    json_t *request = arguments ? arguments : json_object();

    ret_hint[0] = '\0';
    buf_init(&reader.bytes, CONTROL_LINE_MAX);
    (void)json_object_set_new(request, "command", json_string(name));
    (void)json_object_set_new(request, "protocol", json_integer(CONTROL_PROTOCOL));
    char *text = json_dumps(request, JSON_COMPACT);
    json_decref(request);
    if (!text) {
        reader.fd = -1;
        return err_set(err, ERR_USAGE, "the arguments are not valid text (UTF-8)");
    }
    reader.fd = control_connect(socket_path, ret_hint, err);
    int failed = reader.fd < 0 ? reader.fd : send_all(reader.fd, text, strlen(text), err);
    if (!failed)
        failed = send_all(reader.fd, "\n", 1, err);
    free(text);
    if (!failed)
        failed = read_answer(&reader, ret_result, ret_hint, err);
    if (failed == -(int)ERR_TIMEOUT && !ret_hint[0])
        (void)snprintf(ret_hint, HINT_SIZE,
                       strcmp(name, "status") ? "look at \"rmctl status\" and at the daemon's log"
                                              : "raftmgrd of this host hangs: look at its process and its log, and ask "
                                                "on another host");
    return failed;
}

/* A daemon passes over arguments that it does not know. So it would do for real what was meant as a dry run. */
static int control_check_revision(const char *socket_path, const char *name, json_t *arguments, char *ret_hint,
                                  struct err *err)
{
    json_auto_t *status = NULL;

    if (revision_needed(name, arguments) == 0)
        return 0;
    int failed =
        control_ask(socket_path, "status", json_pack("{s:b}", "at_once", 1), CONTROL_WAIT_MS, &status, ret_hint, err);
    return failed ? failed : revision_check(result_number(status, "revision", 0), name, arguments, ret_hint, err);
}

const char *control_socket_path(const struct settings *settings, char *path)
{
    bool denied = access(settings->control_socket, W_OK) < 0 && errno == EACCES;

    settings_status_socket(settings, path);
    return denied && access(path, W_OK) == 0 ? path : settings->control_socket;
}

int control_command(struct cli *cli, const char *name, json_t *arguments, int wait_ms, json_t **ret_result,
                    struct err *err)
{
    char path[PATH_SIZE];
    int failed = cli_load_settings(cli, err);

    if (!failed && !cli->command->only_reads)
        failed = control_check_revision(control_socket_path(&cli->settings, path), name, arguments, cli->hint, err);
    if (failed) {
        json_decref(arguments);
    } else {
        failed = control_ask(control_socket_path(&cli->settings, path), name, arguments, wait_ms, ret_result, cli->hint,
                             err);
    }
    if (failed == -(int)ERR_REFUSED && rights_of_root() &&
        strcmp(control_socket_path(&cli->settings, path), cli->settings.control_socket) != 0)
        control_hint_for_root(cli->hint);
    if (strcmp(name, "status") == 0)
        move_record_report(cli, failed ? NULL : *ret_result);
    if (!failed && cli->options.json) {
        char *text = json_dumps(*ret_result, JSON_INDENT(2));
        char *advice = text && strcmp(name, "status") == 0 ? host_cluster_advise(text) : NULL;
        (void)puts(advice ? advice : text ? text : "");
        free(advice);
        free(text);
    }
    return failed;
}

json_t *control_limit(const struct cli *cli, json_t *arguments)
{
    if (cli->options.given[OPTION_TIMEOUT])
        (void)json_object_set_new(arguments, "timeout_ms", json_integer(cli->options.timeout_s * INT64_C(1000)));
    return arguments;
}

void control_expect_effect(void)
{
    before = before ? before : json_object();
}

void control_settle(const struct cli *cli, int64_t begun_us, bool done)
{
    const struct options *options = &cli->options;
    int64_t used_ms = options->given[OPTION_TIMEOUT] ? (clock_boot_us() - begun_us) / 1000 : 0;
    int64_t left_ms = options->timeout_s * INT64_C(1000) - used_ms;
    json_auto_t *result = NULL;
    char hint[HINT_SIZE];
    struct err err;

    /* Less than the daemon's shortest limit may be left. With --hold, the cluster stays stopped on purpose. */
    if (before && done && !options->dry_run && !options->no_wait && !options->hold && left_ms >= SETTLE_MS_MIN / 2) {
        left_ms = left_ms < SETTLE_MS_MIN ? SETTLE_MS_MIN : left_ms < SETTLE_MS_MAX ? left_ms : SETTLE_MS_MAX;
        (void)json_object_set_new(before, "timeout_ms", json_integer(left_ms));
        /* The command may have ended the daemon. */
        (void)control_ask(cli->settings.control_socket, "settle", json_incref(before), CONTROL_WAIT_MS, &result, hint,
                          &err);
    }
    if (result_has(result, "waits_for"))
        say(SAY_WARNING, "the command has succeeded, but timed out while waiting for %s: see \"rmctl status\"",
            result_text(result, "waits_for"));
    json_decref(before);
    before = NULL;
}

int status_take(int failed, json_t *result, struct status *ret_status, char *ret_hint, struct err *err)
{
    if (!failed && result_number(result, "version", 0) > STATUS_VERSION) {
        revision_add_hint(INT64_MAX, ret_hint);
        failed = err_set(err, ERR_REFUSED, "this rmctl cannot read the status of raftmgrd");
    }
    status_read(failed ? NULL : result, ret_status);
    json_decref(result);
    return failed;
}

int status_command(struct cli *cli, struct status *ret_status, struct err *err)
{
    json_t *result = NULL;
    int failed = control_command(cli, "status", NULL, CONTROL_WAIT_MS, &result, err);

    return status_take(failed, result, ret_status, cli->hint, err);
}

int status_ask(const struct cli *cli, struct status *ret_status, char *ret_hint, struct err *err)
{
    json_t *result = NULL;
    int failed = control_ask(cli->settings.control_socket, "status", NULL, CONTROL_WAIT_MS, &result, ret_hint, err);

    return status_take(failed, result, ret_status, ret_hint, err);
}

const char *result_text(const json_t *object, const char *name)
{
    return json_text(json_object_get(object, name));
}

int64_t result_number(const json_t *object, const char *name, int64_t fallback)
{
    const json_t *value = json_object_get(object, name);

    return json_is_integer(value) ? json_integer_value(value) : fallback;
}

bool result_true(const json_t *object, const char *name)
{
    return json_is_true(json_object_get(object, name));
}

bool result_has(const json_t *object, const char *name)
{
    const json_t *value = json_object_get(object, name);

    return value && !json_is_null(value);
}
