/* descriptors.c - see descriptors.h. */
#include "base/descriptors.h"

#include <sys/socket.h>

union descriptors_room {
    char bytes[CMSG_SPACE(DESCRIPTORS_MAX * sizeof(int))];
    size_t alignment;
};

bool descriptors_send(int socket, const char *text, const int *fds, size_t count)
{
    union descriptors_room room = { { 0 } };
    struct iovec part = { .iov_base = (void *)text, .iov_len = strlen(text) };
    struct msghdr message = { .msg_iov = &part, .msg_iovlen = 1 };

    assert(count <= DESCRIPTORS_MAX);
    if (count > 0) {
        message.msg_control = room.bytes;
        message.msg_controllen = CMSG_SPACE(count * sizeof(int));
        struct cmsghdr *header = CMSG_FIRSTHDR(&message);
        header->cmsg_len = CMSG_LEN(count * sizeof(int));
        header->cmsg_level = SOL_SOCKET;
        header->cmsg_type = SCM_RIGHTS;
        memcpy(CMSG_DATA(header), fds, count * sizeof(int));
    }
    return sendmsg(socket, &message, MSG_NOSIGNAL) == (ssize_t)part.iov_len;
}

ssize_t descriptors_receive(int socket, int ret_fds[DESCRIPTORS_MAX])
{
    union descriptors_room room;
    char text[1];
    struct iovec part = { .iov_base = text, .iov_len = sizeof text };
    struct msghdr message = {
        .msg_iov = &part, .msg_iovlen = 1, .msg_control = room.bytes, .msg_controllen = sizeof room.bytes
    };

    if (recvmsg(socket, &message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC) <= 0 || message.msg_flags & MSG_CTRUNC)
        return -1;
    const struct cmsghdr *header = CMSG_FIRSTHDR(&message);
    if (!header || header->cmsg_type != SCM_RIGHTS)
        return 0;
    memcpy(ret_fds, CMSG_DATA(header), header->cmsg_len - CMSG_LEN(0));
    return (ssize_t)((header->cmsg_len - CMSG_LEN(0)) / sizeof(int));
}
