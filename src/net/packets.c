/*
 * packets.c - writes a connection's TLS records to its socket, in small packets where that matters.
 *
 * A misconfigured tunnel drops large packets without an ICMP message. The messages of an idle cluster may all be small
 * enough, so the fault would first show during a failover. Handshakes and Raft streams therefore always use small
 * packets, and a peer connection does so if it replaces one that has stalled. Relays carry bulk data, and never do.
 */
#include "net/conn.h"

#include <errno.h>
#include <sys/socket.h>

#define SMALL_PACKET_BYTES 500 /* with the headers, less than the 576 bytes that every IPv4 host must accept */

static bool packets_are_small(const struct conn *conn)
{
    return conn->phase != CONN_UP || conn->follows_stall || (conn->kind != NET_PEER && conn->kind != NET_RELAY);
}

/* OpenSSL calls again for the rest. MSG_EOR keeps the kernel from joining the pieces. */
static int packets_write(BIO *bio, const char *bytes, int length)
{
    const struct conn *conn = BIO_get_data(bio);
    bool small = packets_are_small(conn);
    size_t piece = small && length > SMALL_PACKET_BYTES ? SMALL_PACKET_BYTES : (size_t)length;
    ssize_t sent = send(SSL_get_rfd(conn->ssl), bytes, piece, MSG_NOSIGNAL | (small ? MSG_EOR : 0));

    BIO_clear_retry_flags(bio);
    if (sent < 0 && (errno == EAGAIN || errno == EINTR))
        BIO_set_retry_write(bio);
    return (int)sent;
}

static long packets_control(BIO *bio, int command, long number, void *pointer)
{
    (void)bio, (void)number, (void)pointer;
    return command == BIO_CTRL_FLUSH;
}

void conn_limit_packets(struct conn *conn)
{
    static BIO_METHOD *method;

    if (!method) {
        method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "packets");
        assert(method); /* out of memory */
        (void)BIO_meth_set_write(method, packets_write);
        (void)BIO_meth_set_ctrl(method, packets_control);
    }
    BIO *bio = BIO_new(method);
    assert(bio);
    BIO_set_data(bio, conn);
    BIO_set_init(bio, 1);
    SSL_set0_wbio(conn->ssl, bio);
}
