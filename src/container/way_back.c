/*
 * way_back.c - keeps the official image from serving data that may be older than the cluster's.
 *
 * It fails on a member's data, because postgresql.conf includes a file of raftmgrd. Only the command "detach" removes
 * that, and only where MARK_LEAVES proves that no other node has taken over.
 */
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/file.h"
#include "base/our_file.h"
#include "container/tasks.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"

#define DETACH_REQUEST "{\"command\": \"detach\", \"protocol\": 1}\n"
#define ANSWER_WAIT_S 10

/* The daemon answers at once if the members know of the detach. From then on, only this node can end the pause. */
static bool way_back_is_agreed(const struct container_node *node)
{
    const struct timeval limit = { .tv_sec = ANSWER_WAIT_S };
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    AUTO_FD fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (fd < 0 ||
        !text_copy(address.sun_path, sizeof address.sun_path,
                   our_file_path(OUR_FILE_CONTROL_SOCK, node->runtime.text).text) ||
        setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit) < 0 ||
        connect(fd, (const struct sockaddr *)&address, sizeof address) < 0 ||
        send(fd, DETACH_REQUEST, strlen(DETACH_REQUEST), MSG_NOSIGNAL) < 0)
        return false;
    for (;;) { /* lines of progress come first */
        json_auto_t *line = json_loadfd(fd, JSON_DISABLE_EOF_CHECK, NULL);
        if (!json_object_get(line, "progress"))
            return json_is_true(json_object_get(line, "ok"));
    }
}

/* A pause alone proves nothing: the other nodes can end it while this one is down. */
void way_back_note_stop(const struct container_node *node)
{
    struct err err = { 0 };

    if (node->adopts && !node->witness && file_exists(our_file_path(OUR_FILE_DETACH, node->runtime.text).text) &&
        way_back_is_agreed(node) && container_set_mark(node, MARK_LEAVES, &err) < 0)
        container_say("%s", err.text);
}

static int way_back_put_barrier(const struct container_node *node, struct err *err)
{
    const struct path path = path_in(node->data.text, "postgresql.auto.conf");
    AUTO(buf) old = { 0 };
    AUTO(buf) text = { .max = SETTINGS_BYTES_MAX };

    /* While no server runs, a clone or a rewind may be writing the file. They bring the primary's line along. */
    if (!container_data_is_managed(node) || !file_exists(path_in(node->data.text, "postmaster.pid").text) ||
        file_read_text(path.text, SETTINGS_BYTES_MAX, &old, NULL) < 0)
        return 0;
    const char *present = (const char *)old.bytes;
    if (strstr(present, node->barrier.text))
        return 0;
    buf_add(&text, present);
    buf_add(&text, present[0] && present[strlen(present) - 1] != '\n' ? "\n" : "");
    buf_add(&text, node->barrier.text);
    buf_add(&text, "\n");
    return settings_file_swap(path.text, present, &text, err);
}

/* With -c config_file, the official image reads only postgresql.auto.conf in the data. ALTER SYSTEM drops the line. */
int way_back_keep_barrier(const struct container_node *node, struct err *err)
{
    for (bool told = false;; container_sleep(CONTAINER_PAUSE_MS / 4)) {
        const bool failed = way_back_put_barrier(node, err) < 0;
        if (failed && !told)
            container_say("%s", err->text);
        told = failed;
    }
}
