/* relay_socket.c - see relay_socket.h. */
#include "base/relay_socket.h"

#include "base/file.h"
#include "base/our_file.h"
#include "base/path.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

struct call {
    int32_t node_id; /* negative: aside. A daemon that does not know that finds no such node */
    struct iovec part;
    struct msghdr message;
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))];
};

static void call_prepare(struct call *call)
{
    *call = (struct call){ .part = { &call->node_id, sizeof call->node_id } };
    call->message = (struct msghdr){
        .msg_iov = &call->part, .msg_iovlen = 1, .msg_control = call->control, .msg_controllen = CMSG_LEN(sizeof(int))
    };
}

/* Returns a new socket, or -1 with errno. */
static int relay_socket_open(const struct path *path, int flags, struct sockaddr_un *ret_name)
{
    *ret_name = (struct sockaddr_un){ .sun_family = AF_UNIX };
    errno = ENAMETOOLONG;
    if (!text_copy(ret_name->sun_path, sizeof ret_name->sun_path, path->text))
        return -1;
    return socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | flags, 0);
}

static struct path relay_socket_path(const char *runtime_directory, int32_t own_id)
{
    return our_file_numbered(OUR_FILE_RELAY_SOCK, runtime_directory, own_id);
}

int relay_socket_listen(const char *runtime_directory, int32_t own_id, struct err *err)
{
    const struct path path = relay_socket_path(runtime_directory, own_id);
    struct sockaddr_un name;

    (void)file_drop(path.text, NULL);
    int fd = relay_socket_open(&path, SOCK_NONBLOCK, &name);
    /* Linux gives the file the mode of the socket, so it is never open to others. */
    if (fd >= 0 && fchmod(fd, 0600) == 0 && bind(fd, (struct sockaddr *)&name, sizeof name) == 0)
        return fd;
    int failed = err_set_errno(err, errno, "could not listen on '%s'", path.text);
    if (fd >= 0)
        (void)close(fd);
    return failed;
}

int relay_socket_take(int listener, int32_t *ret_node_id, bool *ret_aside)
{
    struct call call;
    int fd = -1;

    call_prepare(&call);
    ssize_t length = recvmsg(listener, &call.message, MSG_CMSG_CLOEXEC);
    const struct cmsghdr *header = length >= 0 ? CMSG_FIRSTHDR(&call.message) : NULL;
    if (header && header->cmsg_type == SCM_RIGHTS && header->cmsg_len == CMSG_LEN(sizeof fd))
        memcpy(&fd, CMSG_DATA(header), sizeof fd);
    *ret_node_id = length == sizeof call.node_id && call.node_id != INT32_MIN ? abs(call.node_id) : 0;
    *ret_aside = call.node_id < 0;
    return fd;
}

int relay_socket_call(const char *runtime_directory, int32_t own_id, int32_t node_id, struct err *err)
{
    const struct path path = relay_socket_path(runtime_directory, own_id);
    struct sockaddr_un name;
    struct call call;
    int ends[2];

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0)
        return err_set_errno(err, errno, "could not make a socketpair");
    call_prepare(&call);
    call.node_id = node_id;
    call.message.msg_name = &name;
    call.message.msg_namelen = sizeof name;
    struct cmsghdr *header = (struct cmsghdr *)(void *)call.control;
    *header = (struct cmsghdr){ .cmsg_len = CMSG_LEN(sizeof(int)), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS };
    memcpy(CMSG_DATA(header), &ends[1], sizeof(int));
    int fd = relay_socket_open(&path, 0, &name);
    int number = fd < 0 || sendmsg(fd, &call.message, 0) < 0 ? errno : 0;
    if (fd >= 0)
        (void)close(fd);
    (void)close(ends[1]);
    if (number == 0)
        return ends[0];
    (void)close(ends[0]);
    return err_set(err, ERR_DAEMON, "could not reach raftmgrd at '%s': %s", path.text, strerror(number));
}

int relay_socket_call_aside(const char *runtime_directory, int32_t own_id, int32_t node_id, struct err *err)
{
    return relay_socket_call(runtime_directory, own_id, -node_id, err);
}
