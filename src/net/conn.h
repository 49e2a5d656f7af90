/*
 * conn.h - one authenticated connection: a socket, its TLS session, frames in and out, a deadline.
 *
 * dial.c or accept.c creates a connection. Their establish ops handle it until the handshake and the hello are done.
 * After that the ops of its owner (peer.c, request.c, stream.c) receive its data. Whatever the reason for its end, down
 * is called exactly once (first of establish, if there is any, then of ops), in a later turn of the loop. Then the
 * connection is freed. Until then conn_is_up() is false and conn_fail() does nothing. The loop reports when the socket
 * is ready, and then this file reads and writes it directly. It queues only the bytes that the socket or TLS did not
 * accept.
 */
#ifndef RAFTMGR_NET_CONN_H
#define RAFTMGR_NET_CONN_H

#include "base/buf.h"
#include "net/tls.h"
#include "net/watch.h"

#define CONN_CHUNK_BYTES 16384 /* one TLS record */

enum conn_phase { CONN_CONNECTING, CONN_HANDSHAKE, CONN_HELLO, CONN_UP, CONN_DOWN };

struct conn;

struct conn_ops {
    size_t frame_bytes_max;
    /* The socket failed before TLS was up. Returns true if another socket has been started. Only of establish; may
     * be NULL. */
    bool (*try_another)(struct conn *conn);
    /* The handshake is done. Only of establish. */
    void (*secured)(struct conn *conn);
    /* A whole frame; bytes are borrowed until return. */
    void (*frame)(struct conn *conn, const uint8_t *bytes, size_t length);
    /* Receives plain bytes, in place of frame. */
    void (*bytes)(struct conn *conn, const uint8_t *bytes, size_t length);
    /* All queued bytes were sent. May be NULL. */
    void (*drained)(struct conn *conn);
    /* The connection has ended; conn->why is the reason. May be NULL. */
    void (*down)(struct conn *conn);
};

struct conn {
    struct net *net;
    struct conn *next, *prev;         /* net->conns, newest first */
    const struct conn_ops *establish; /* in use until the connection is up */
    void *establish_state;
    const struct conn_ops *ops; /* of the owner; NULL until an inbound connection has an owner */
    void *owner;
    enum conn_phase phase;
    bool inbound;
    bool held_up; /* the owner accepts no bytes now: do not read */
    bool close_when_drained;
    bool follows_stall; /* it replaces a connection that has stalled */
    bool gathers;       /* the unsent bytes wait for conn_send_gathered(), and not for the socket */
    enum net_kind kind;
    uint64_t peer_id;       /* the member that we dialled, or the id in its hello */
    uint64_t source;        /* inbound: stands for the host that it comes from */
    struct net_hello hello; /* inbound: the hello of the other side; otherwise only `aside` */
    struct key_proof proof;
    struct watch *watch; /* the socket; NULL while there is none */
    SSL *ssl;
    uv_timer_t timer;
    uint64_t establish_by; /* uv_now() at which the connection must be up */
    struct buf in;         /* the beginning of a frame */
    uint8_t *out;          /* unsent bytes: out_start to out_end of out_size bytes */
    size_t out_start, out_end, out_size;
    struct net_packets packets; /* as last read from the socket, which is also done before it is closed */
    struct err why;             /* ERR_OK: none yet */
    bool host_answered;         /* outgoing: the last address has accepted or refused the connection */
};

/* Creates a connection without a socket, in net->conns. It lives until conn_fail or conn_close. */
struct conn *conn_new(struct net *net, const struct conn_ops *establish, bool inbound);

/* Gives the connection a socket, and starts the handshake. pending: the socket is still connecting. Takes fd, even
 * on failure. */
void conn_start(struct conn *conn, int fd, bool pending);

/* packets.c: takes over the writes of a new TLS session. */
void conn_limit_packets(struct conn *conn);

/* The other side has accepted the connection: from now on ops receive its data. */
void conn_set_up(struct conn *conn);

/* Sets the deadline for the present phase: ERR_TIMEOUT when it passes. 0 ms: no deadline. */
void conn_deadline(struct conn *conn, unsigned ms);

/* Milliseconds, at least 1, until the connection must be up. */
unsigned conn_time_left(const struct conn *conn);

/* Queues a frame, and sends as much as the socket accepts at once. */
void conn_send_frame(struct conn *conn, const uint8_t *bytes, size_t length);
/* The same for plain bytes. */
void conn_send_bytes(struct conn *conn, const uint8_t *bytes, size_t length);
/* Only queues a frame. It is sent with the next one, or by the second function. */
void conn_gather_frame(struct conn *conn, const uint8_t *bytes, size_t length);
void conn_send_gathered(struct conn *conn);
size_t conn_unsent(const struct conn *conn);

/* Stops reading, or continues. When it continues, it also delivers the bytes that TLS has already read. */
void conn_hold(struct conn *conn, bool held_up);

/* Delivers what has arrived, without the loop. May be called while another connection delivers. */
void conn_read_waiting(struct conn *conn);

static inline bool conn_is_up(const struct conn *conn)
{
    return conn && conn->phase == CONN_UP;
}

/* Ends the connection now. why is copied (NULL: keeps conn->why as it is). */
void conn_fail(struct conn *conn, const struct err *why);
/* Ends the connection with a reason as text. */
void conn_close(struct conn *conn, enum err_code code, const char *reason);
/* Ends every older inbound connection of the same kind from the same member, because the member has made a new one. */
void conn_displace(struct conn *conn);
/* Ends the inbound connections of this member, except its requests. */
void conn_close_from(struct net *net, uint64_t raft_id);
/* Ends the outgoing connections to this member, except its requests, its relays and `kept`. */
void conn_close_to(struct net *net, uint64_t raft_id, const struct conn *kept);
/* Ends the connection when all queued bytes were sent, or at the deadline. */
void conn_close_when_drained(struct conn *conn);

#endif
