/*
 * first_start.c - the founding protocol: the first node founds the cluster when all others are new, and they join it.
 *
 * The container may be killed after any line. The marks in the volume say where the next one continues.
 */
#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/our_file.h"
#include "container/peers.h"
#include "container/tasks.h"

#define SOCKET_POLL_MS 100
#define REFUSALS_BEFORE_REPORT 2  /* a server that was just starting may have failed the first login */
#define UNPROVED_BEFORE_REPORT 15 /* a founder's raftmgrd turns TLS on only after its start */

struct first_start {
    const struct container_node *node;
    struct greeter greeter;
    unsigned refusals[CONTAINER_NODES_MAX];
    unsigned unproved[CONTAINER_NODES_MAX];
    bool refusal_told;
    struct path told; /* the last reason for waiting */
};

static void first_start_release(struct first_start *start)
{
    greeter_release(&start->greeter);
}

static void first_start_tell(struct first_start *start, struct path reason)
{
    if (strcmp(start->told.text, reason.text) != 0)
        container_say("%s", reason.text);
    start->told = reason;
}

static const struct container_peer *first_start_find_primary(struct first_start *start)
{
    const struct container_node *node = start->node;

    for (size_t i = 0; i < node->other_count; i++) {
        struct err reason = { 0 };
        enum peer_server found = peers_ask_server(node, &node->others[i], node->passfile.text, &reason);
        if (found == PEER_PRIMARY)
            return &node->others[i];
        start->unproved[i] = found == PEER_UNPROVED ? start->unproved[i] + 1 : 0;
        if (start->unproved[i] == UNPROVED_BEFORE_REPORT) {
            container_say("%s gets no password from this node: %s", node->others[i].host, reason.text);
            container_say("update that node, and see the notes of 'rmctl status' there. To trust it without a proof, "
                          "set PGCHANNELBINDING to prefer in this container");
        }
        start->refusals[i] = found == PEER_REFUSES ? start->refusals[i] + 1 : 0;
        if (start->refusals[i] < REFUSALS_BEFORE_REPORT || start->refusal_told)
            continue;
        start->refusal_told = true;
        container_say("%s refuses this node: %s", node->others[i].host, reason.text);
        container_say("if the nodes' password was changed, set REPMGR_PASSWORD to the new one, and restart this "
                      "container");
        container_say("with the Helm chart, follow \"Change the password in Kubernetes\" in the manual instead");
    }
    return NULL;
}

/* It has what another container has handed over: the invitation of a witness, or the permission to found a cluster. */
static struct path first_start_inbox(const struct container_node *node)
{
    return path_in(node->runtime.text, "handover");
}

/* Returns why no cluster may be founded, or an empty text. */
static struct path first_start_find_doubt(const struct container_node *node)
{
    struct greeting greetings[CONTAINER_NODES_MAX];
    size_t index = 0;

    if (!node->creates && !file_exists(first_start_inbox(node).text))
        return text_of("RAFTMGR_CREATE_CLUSTER is no, and no installation has asked for one. If all volumes are lost, "
                       "restore a backup");
    for (size_t i = 0; i < node->other_count; i++)
        greetings[i] = peers_hear_greeting(node->others[i].host, PEERS_PORT);
    enum founding_doubt doubt = container_find_doubt(node->id, greetings, node->other_count, &index);
    const char *host = node->others[index].host;
    switch (doubt) {
    case FOUNDING_MEMBER:
        return text_of("%s belongs to a cluster", host);
    case FOUNDING_DATA:
        return text_of("%s has data, which may be the newest. Only the node that founds the cluster may have some, so "
                       "check the volumes",
                       host);
    case FOUNDING_SAME_ID:
        return text_of("%s has answered with the id of another node", host);
    case FOUNDING_SILENT:
        return text_of("%s has not said that it is new. If there has never been a cluster, 'touch %s/" MARK_FOUNDS
                       "' founds one",
                       host, node->volume.text);
    case FOUNDING_CLEAR:
        break;
    }
    return (struct path){ "" };
}

static bool first_start_clone_is_unfinished(const struct container_node *node)
{
    return file_exists(our_file_path(OUR_FILE_UNFINISHED, node->state.text).text);
}

/* A node with the user's database must never join a cluster, because that could replace the data. */
static bool first_start_has_users_data(const struct container_node *node)
{
    return node->adopts && container_has_data(node) && !container_is_member(node) && !container_data_is_managed(node) &&
           !first_start_clone_is_unfinished(node);
}

/* Waits until each other node has said that it is new, or until there is a primary to join. Silence proves nothing,
 * however long it lasts. */
static bool first_start_may_found(struct first_start *start)
{
    const struct container_node *node = start->node;

    for (;; container_sleep(CONTAINER_PAUSE_MS)) {
        const struct container_peer *primary = first_start_find_primary(start);
        if (primary && !first_start_has_users_data(node))
            return false;
        const struct path doubt =
            primary
                ? text_of("%s is the primary of a running cluster, so its volume has that cluster's newest data, and "
                          "%s may be older. To join it, give this node an empty volume",
                          primary->host, node->data.text)
                : first_start_find_doubt(node);
        if (!doubt.text[0] || (!primary && container_has_mark(node, MARK_FOUNDS)))
            return true;
        first_start_tell(start, text_of("waiting, and founding no cluster: %s", doubt.text));
    }
}

/* A start that fails takes its own decision back, so that the next one asks the other nodes again. */
static int first_start_found(struct first_start *start, struct err *err)
{
    const struct container_node *node = start->node;
    bool decided_now = !container_has_mark(node, MARK_FOUNDS);

    int failed = container_set_mark(node, MARK_FOUNDS, err);
    if (failed)
        return failed;
    greeter_release(&start->greeter);
    if (container_run_step(node, "found", NULL) == 0)
        return 0;
    if (decided_now)
        (void)container_remove_mark(node, MARK_FOUNDS, NULL);
    return err_set(err, ERR_COMMAND, "no cluster was founded. Correct the error above, and start the container again");
}

static int first_start_clone(const struct container_node *node, const struct container_peer *primary)
{
    const char *const argv[] = { "rmctl", "standby",     "clone", "--fast-checkpoint", "-h", primary->host,
                                 "-p",    primary->port, "-U",    node->role.text,     "-d", node->database.text,
                                 NULL };

    return container_run(argv, NULL);
}

static int first_start_join(struct first_start *start, struct err *err)
{
    const struct container_node *node = start->node;

    /* It stays up, so that the first node learns of this data. */
    while (first_start_has_users_data(node)) {
        first_start_tell(start,
                         text_of("waiting, and joining no cluster: %s has a database of its own. If it is the "
                                 "newest, give this volume to the first node. Otherwise give this node an empty one",
                                 node->data.text));
        container_sleep(CONTAINER_SLOW_PAUSE_MS);
    }
    container_say("waiting for the primary");
    for (;; container_sleep(CONTAINER_PAUSE_MS)) {
        const struct container_peer *primary = first_start_find_primary(start);
        if (!primary)
            continue;
        greeter_release(&start->greeter);
        if ((container_has_data(node) && !first_start_clone_is_unfinished(node)) ||
            first_start_clone(node, primary) == 0)
            return container_run_step(node, "cloned", err);
    }
}

static bool first_start_needs_invitation(const struct container_node *node)
{
    return node->witness && node->witness_secret.text[0] && !container_is_member(node);
}

static int first_start_greet(struct first_start *start, struct err *err)
{
    const struct container_node *node = start->node;
    struct greeter *greeter = &start->greeter;

    int failed = file_drop(first_start_inbox(node).text, err);
    if (!failed && (first_start_needs_invitation(node) || (node->first && !node->creates))) {
        greeter->inbox = first_start_inbox(node);
        failed = node->witness ? handover_begin(&greeter->handover, node->witness_secret.text, HANDOVER_INVITATION, err)
                               : handover_begin(&greeter->handover, node->secret.text, HANDOVER_CREATION, err);
    }
    return failed ? failed
                  : greeter_begin(greeter, PEERS_PORT, container_has_data(node) ? "data" : "new", node->id, err);
}

static void first_start_await_invitation(struct first_start *start)
{
    for (; !file_exists(start->greeter.inbox.text); container_sleep(SOCKET_POLL_MS))
        first_start_tell(start, text_of("waiting for an invitation: the primary %s RAFTMGR_WITNESS_SECRET",
                                        start->greeter.was_misled ? "has another" : "needs the same"));
}

int first_start_prepare(const struct container_node *node, struct err *err)
{
    AUTO(first_start) start = { .node = node };
    bool member = container_is_member(node);
    bool founds = !node->witness && container_has_mark(node, MARK_FOUNDS);
    int failed = 0;

    if (founds && member && container_data_is_managed(node)) /* the container was killed before it could note this */
        return container_set_mark(node, MARK_REGISTERED, err);
    if (founds)
        return first_start_found(&start, err);
    if (!member)
        failed = first_start_greet(&start, err);
    if (failed)
        return failed;
    if (!node->witness && node->first && !member && first_start_may_found(&start))
        return first_start_found(&start, err);
    failed = container_remove_mark(node, MARK_FOUNDS, err);
    if (failed || !node->witness)
        return failed ? failed : first_start_join(&start, err);
    if (first_start_needs_invitation(node)) {
        first_start_await_invitation(&start);
        return 0;
    }
    container_say("waiting for the cluster"); /* or the founder would take this node's raftmgrd for one */
    while (!peers_reach_member(node))
        container_sleep(CONTAINER_PAUSE_MS);
    return 0;
}

bool first_start_server_runs(const struct container_node *node)
{
    char options[PATH_TEXT_SIZE * 2];

    return file_exists(path_in(node->data.text, "postmaster.pid").text) &&
           file_read_end(path_in(node->data.text, "postmaster.opts").text, 0, options, sizeof options) > 0 &&
           strstr(options, "container.founding");
}

static bool first_start_try_register(const struct container_node *node, const char *role, bool force)
{
    const char *argv[] = { "rmctl", role, "register", NULL, NULL, NULL, NULL };
    size_t count = 3;

    if (strcmp(role, "primary") == 0) {
        argv[count++] = "--superuser";
        argv[count++] = node->superuser.text;
    } else if (first_start_needs_invitation(node)) {
        AUTO_FD invitation = open(first_start_inbox(node).text, O_RDONLY | O_CLOEXEC);
        if (invitation < 0 || dup2(invitation, STDIN_FILENO) < 0)
            return false;
        argv[count++] = "--join";
    }
    argv[count] = force ? "--force" : NULL;
    return container_run(argv, NULL) == 0;
}

/* A node that has lost its volume is known already, and so is a founder that was killed. They need --force. */
static int first_start_register_as(const struct container_node *node, const char *role, struct err *err)
{
    const int64_t expired_us = clock_boot_us() + CONTAINER_INVITATION_S * INT64_C(1000000);

    for (; !first_start_try_register(node, role, false) && !first_start_try_register(node, role, true);
         container_sleep(CONTAINER_PAUSE_MS))
        if (first_start_needs_invitation(node) && clock_boot_us() > expired_us)
            return err_set(err, ERR_COMMAND, "the invitation has expired. The next start gets another one");
    return 0;
}

/* The founder's HTTP port is closed until now, so that no client of a proxy delays the fence module. On top of the
 * official image, the server also admits no clients until raftmgrd has restarted it. */
static int first_start_open(const struct container_node *node, struct err *err)
{
    static const char *const restart[] = { "rmctl", "restart", NULL };

    while (first_start_server_runs(node) && container_run(restart, NULL) != 0)
        container_sleep(CONTAINER_PAUSE_MS);
    int failed = container_run_step(node, "founded", err);
    if (!failed)
        (void)kill(getppid(), SIGHUP);
    return failed;
}

int first_start_register(const struct container_node *node, struct err *err)
{
    bool founds = !node->witness && container_has_mark(node, MARK_FOUNDS);

    while (!file_exists(our_file_path(OUR_FILE_CONTROL_SOCK, node->runtime.text).text))
        container_sleep(SOCKET_POLL_MS);
    int failed = first_start_register_as(node, founds ? "primary" : node->witness ? "witness" : "standby", err);
    if (!failed && founds)
        failed = first_start_open(node, err);
    if (!failed)
        failed = container_set_mark(node, MARK_REGISTERED, err);
    if (!failed)
        container_say("the node is registered");
    return failed;
}
