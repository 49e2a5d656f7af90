/* counts.c - see counts.h. It is a file of its own, because the kernel's header conflicts with those of libuv. */
#include "net/counts.h"

#include <linux/tcp.h> /* the C library's struct tcp_info ends before tcpi_delivered */
#include <netinet/in.h>
#include <sys/socket.h>

void counts_read(int fd, struct net_packets *packets)
{
    struct tcp_info info = { 0 };
    socklen_t length = sizeof info;

    if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &length) == 0)
        *packets = (struct net_packets){ .delivered = info.tcpi_delivered, .resent = info.tcpi_total_retrans };
}
