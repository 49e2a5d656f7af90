/* notify.c - one datagram to the service manager. docs/decisions/0015-a-datagram-to-systemd.md says why it is our own
 * code. See notify.h. */
#include "base/notify.h"

#include "base/descriptors.h"

#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

bool notify_send(const char *message, int passed)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    const char *path = getenv("NOTIFY_SOCKET");
    size_t length = path ? strlen(path) : 0;

    if (length < 2 || length >= sizeof address.sun_path || (path[0] != '/' && path[0] != '@'))
        return false;
    memcpy(address.sun_path, path, length);
    if (path[0] == '@')
        address.sun_path[0] = '\0'; /* a socket without a file: unix(7) */
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    bool sent =
        connect(fd, (struct sockaddr *)&address, (socklen_t)(offsetof(struct sockaddr_un, sun_path) + length)) == 0 &&
        descriptors_send(fd, message, &passed, passed >= 0);
    (void)close(fd);
    return sent;
}

bool notify_ready(void)
{
    bool sent = notify_send("READY=1", -1);

    (void)unsetenv("NOTIFY_SOCKET");
    return sent;
}
