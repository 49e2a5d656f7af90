/* relays.c - see relays.h. */
#include "daemon/relays.h"

#include "base/path.h"
#include "base/relay_socket.h"
#include "daemon/common/event_log.h"
#include "pg/connections/child.h"

#include <signal.h>
#include <unistd.h>

#define SENDERS_BESIDE_MAX (MEMBERS_MAX / 2) /* lists of hot pages leave room for what a failover needs */

static bool member_has_data(const struct member *member)
{
    return member && member->kind == NODE_DATA && !member->being_removed;
}

static void relays_take_call(uv_poll_t *poll, int status, int events)
{
    static const char refusal[] = "it is not another data node of this cluster\n";
    const struct relays *relays = poll->data;
    const struct cluster *cluster = manager_known_cluster(relays->manager);
    int32_t node_id;
    bool aside;
    int fd = relay_socket_take(relays->listener, &node_id, &aside);
    const struct member *member = cluster_member(cluster, node_id);

    (void)status;
    (void)events;
    if (fd >= 0 && member_has_data(member) && node_id != relays->settings->node_id) {
        net_relay(relays->net, member->raft_id,
                  addresses_find(relays->addresses, cluster->epoch, member->raft_id, member->address), aside, fd);
    } else if (fd >= 0) {
        (void)send(fd, refusal, sizeof refusal - 1, MSG_NOSIGNAL | MSG_DONTWAIT);
        (void)close(fd);
    }
}

static void relays_log_failure(const struct err *err)
{
    event_log(EVENT_RELAY_FAILED, "error=%s", log_quoted(err->text).text);
}

void relays_open(struct relays *relays, uv_loop_t *loop)
{
    struct err err;

    relays->listener = relay_socket_listen(relays->settings->runtime_directory, relays->settings->node_id, &err);
    if (relays->listener >= 0 && uv_poll_init(loop, &relays->poll, relays->listener) < 0) {
        (void)close(relays->listener);
        relays->listener = err_set(&err, ERR_SYSTEM, "could not watch the socket for raftmgr-worker");
    }
    if (relays->listener < 0) {
        relays_log_failure(&err);
        return;
    }
    relays->poll.data = relays;
    (void)uv_poll_start(&relays->poll, UV_READABLE, relays_take_call);
}

static void sender_closed(uv_handle_t *handle)
{
    handle->data = NULL;
}

static void sender_exited(uv_process_t *process, int64_t status, int signal_no)
{
    (void)status; /* It has told the other node its error. */
    (void)signal_no;
    uv_close((uv_handle_t *)process, sender_closed);
}

void relays_close(struct relays *relays)
{
    if (!relays->poll.data)
        return;
    relays->poll.data = NULL;
    uv_close((uv_handle_t *)&relays->poll, NULL);
    (void)close(relays->listener);
    for (uv_process_t *sender = relays->senders; sender < relays->senders + MEMBERS_MAX; sender++) {
        if (!sender->data || uv_is_closing((uv_handle_t *)sender))
            continue;
        (void)uv_process_kill(sender, SIGKILL);
        uv_close((uv_handle_t *)sender, sender_closed);
    }
}

/* MEMBERS_MAX: all are in use. Each member has one stream, but a sender may be stuck on its disk. */
static size_t relays_find_free(const struct relays *relays)
{
    size_t index = 0;

    while (index < MEMBERS_MAX && relays->senders[index].data)
        index++;
    return index;
}

static size_t relays_count_senders(const struct relays *relays)
{
    size_t count = 0;

    for (size_t i = 0; i < MEMBERS_MAX; i++)
        count += relays->senders[i].data != NULL;
    return count;
}

bool relays_admit(const struct relays *relays, const struct net_hello *hello, char *ret_reason, size_t size)
{
    const char *reason = NULL;

    if (!relays->poll.data)
        reason = "it has no data, or its log has the event relay.failed";
    else if (!member_has_data(cluster_member_by_raft(manager_snapshot(relays->manager).cluster, hello->raft_id)))
        reason = "it does not know the caller as a data node";
    else if (relays_find_free(relays) == MEMBERS_MAX)
        reason = "its earlier transfers do not end: check its disks";
    else if (hello->aside && !relays->settings->keep_warm)
        reason = "its keep_warm is off";
    else if (hello->aside && relays_count_senders(relays) >= SENDERS_BESIDE_MAX)
        reason = "it is busy with other transfers";
    if (reason)
        (void)text_copy(ret_reason, size, reason);
    return !reason;
}

void relays_serve(struct relays *relays, int fd)
{
    struct err err;

    assert(relays_find_free(relays) < MEMBERS_MAX);
    uv_process_t *sender = &relays->senders[relays_find_free(relays)];
    struct path program = child_worker_path();
    char *arguments[] = { program.text, "-f", (char *)relays->config_path, "send", NULL };
    uv_stdio_container_t streams[] = { { .flags = UV_INHERIT_FD, .data.fd = fd },
                                       { .flags = UV_IGNORE },
                                       { .flags = UV_IGNORE } };
    const uv_process_options_t options = { .exit_cb = sender_exited,
                                           .file = program.text,
                                           .args = arguments,
                                           .flags = UV_PROCESS_DETACHED, /* without the daemon's priority */
                                           .stdio_count = ARRAY_LEN(streams),
                                           .stdio = streams };
    int status = uv_spawn(relays->poll.loop, sender, &options);
    sender->data = relays;
    (void)close(fd);
    if (status == 0)
        return;
    uv_close((uv_handle_t *)sender, sender_closed);
    (void)err_set(&err, ERR_COMMAND, "could not start %s: %s", program.text, uv_strerror(status));
    relays_log_failure(&err);
}
