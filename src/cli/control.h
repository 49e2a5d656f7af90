/*
 * control.h - sends requests to the local daemon over its Unix socket. The protocol: docs/reference/control.md.
 *
 * The size of a line and the wait for the next line are limited. Answers are checked, not trusted.
 */
#ifndef RAFTMGR_CLI_CONTROL_H
#define RAFTMGR_CLI_CONTROL_H

#include <jansson.h>

#include "cli/command.h"
#include "cli/replies.h"
#include "core/messages/control_protocol.h"

#define CONTROL_LINE_MAX (1024u << 10)
#define CONTROL_WAIT_MS 15000      /* for the next line, while the daemon works on the request */
#define CONTROL_WAIT_EXTRA_MS 5000 /* in addition to the daemon's own timeout */
/* For a missing configuration or daemon in one of the container images, which set RAFTMGR_CONTAINER. */
#define CONTROL_CONTAINER_HINT "a node's container starts raftmgrd by itself, and its log says what it waits for"

/*
 * Sends {"command": name, ...arguments} to socket_path, prints the progress lines, and returns the result, which the
 * caller releases with json_decref. Takes ownership of arguments (may be NULL). wait_ms limits the wait for each line.
 * If the daemon refuses, the function returns the daemon's error code. ERR_DAEMON: the daemon cannot be reached.
 * ERR_TIMEOUT: it does not answer. ERR_REFUSED: this user may not connect to it.
 * ret_hint (size HINT_SIZE) says what to do.
 */
int control_ask(const char *socket_path, const char *name, json_t *arguments, int wait_ms, json_t **ret_result,
                char *ret_hint, struct err *err);

/* The control socket, or the status socket if this user may only use that one. Size PATH_SIZE. */
const char *control_socket_path(const struct settings *settings, char *path);

/*
 * The same for a command of rmctl: also loads the settings, and prints the result with --json. Unless the command only
 * reads, it fails with ERR_REFUSED if the daemon is too old for the request (revision.h).
 */
int control_command(struct cli *cli, const char *name, json_t *arguments, int wait_ms, json_t **ret_result,
                    struct err *err);

/* Adds --timeout to these arguments, if it is given. */
json_t *control_limit(const struct cli *cli, json_t *arguments);

/*
 * At the end of each command. If it is done and has changed something, this waits for the whole effect, and until the
 * cluster is as safe as before. What does not come is named, and leaves the exit status alone: the change is made.
 */
void control_settle(const struct cli *cli, int64_t begun_us, bool done);
/* The command waits there although it has sent no request that changes something. */
void control_expect_effect(void);

/* Ask for the status: as control_command() does, and as control_ask() does. After an error the status is empty. */
int status_command(struct cli *cli, struct status *ret_status, struct err *err);
int status_ask(const struct cli *cli, struct status *ret_status, char *ret_hint, struct err *err);
/* Reads the result of such a request, and takes it over. failed: how the request has ended. */
int status_take(int failed, json_t *result, struct status *ret_status, char *ret_hint, struct err *err);

/*
 * Read a member of a small result; larger ones are in replies.def. If it is missing or has another type: "" (texts are
 * borrowed), fallback, or false.
 */
const char *result_text(const json_t *object, const char *name);
int64_t result_number(const json_t *object, const char *name, int64_t fallback);
bool result_true(const json_t *object, const char *name);
/* The member exists and is not null. */
bool result_has(const json_t *object, const char *name);

#endif
