/*
 * retransmit.c - keeps a stream of WAL alive on a link that loses packets.
 *
 * TCP doubles its pause after each loss, so six losses in a row outlast the standby's timeout. The standby then asks
 * for its whole segment again, which such a link may never deliver. A switchover away from the lossy host would be
 * impossible.
 */
#include "fence/parts.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

/*
 * While fewer than four packets are on their way, the first six repetitions then come without a longer pause. The time
 * after which TCP gives up stays the same, so a base backup survives the same interruptions as without the module.
 */
void fence_hasten_retransmission(int socket)
{
    const int on = 1;

    (void)setsockopt(socket, IPPROTO_TCP, TCP_THIN_LINEAR_TIMEOUTS, &on, sizeof on); /* it fails on a Unix socket */
}
