/*
 * retransmit.c - keeps a stream of WAL alive on a link that loses packets.
 *
 * TCP doubles its pause after each loss, so six losses in a row outlast the standby's timeout. The standby then asks
 * for its whole segment again, which such a link may never deliver. A switchover away from the lossy host would be
 * impossible. So the WAL sender of a physical standby repeats a lost packet sooner.
 */
#include "fence/parts.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#ifndef TCP_RTO_MAX_MS
#define TCP_RTO_MAX_MS 44 /* since Linux 6.15 */
#endif
#define PAUSE_MAX_MS 1000   /* the least that the kernel accepts */
#define NEAR_TRIP_US 100000 /* on a longer link, a late answer could be taken for a loss */

/* An option that fails leaves the usual pauses. An older kernel has only the first, which covers light traffic. */
void fence_hasten_retransmission(int socket)
{
    const int on = 1;
    const int pause_ms = PAUSE_MAX_MS;
    struct tcp_info info;
    socklen_t length = sizeof info;

    if (getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &length) < 0 || info.tcpi_rtt > NEAR_TRIP_US)
        return;
    (void)setsockopt(socket, IPPROTO_TCP, TCP_THIN_LINEAR_TIMEOUTS, &on, sizeof on);
    (void)setsockopt(socket, IPPROTO_TCP, TCP_RTO_MAX_MS, &pause_ms, sizeof pause_ms);
}
