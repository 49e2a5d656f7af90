/*
 * net.h - one TCP port for each node, for raft streams, peer messages, one-shot requests and relays. TLS 1.3
 * authenticates both sides.
 *
 * TLS shows what the other side holds: a key, the cluster's secret or a certificate (docs/decisions/0002-transport.md).
 * The dialler's hello then names the member. Each side asks believes(), and the acceptor also admit(). A refused
 * dialler receives the reason. Everything runs on the caller's loop. No function here runs a callback before it
 * returns, unless its comment says so.
 */
#ifndef RAFTMGR_NET_H
#define RAFTMGR_NET_H

#include "base/err.h"
#include "base/key.h"
#include "net/counts.h"

#include <uv.h>

#define NET_HOST_MAX 64
#define NET_ADDRESS_MAX 128                 /* host:port, [v6]:port or name:port, with its terminator */
#define NET_REASON_MAX 512                  /* text of a refusal, with its terminator */
#define NET_MESSAGE_BYTES_MAX (256u << 10)  /* one peer message */
#define NET_REQUEST_BYTES_MAX (1024u << 10) /* one request or one reply */
#define NET_QUEUE_BYTES_MAX (1024u << 10)   /* unsent peer messages of one connection; more are dropped */

/* The purpose of a connection. */
enum net_kind { NET_RAFT = 1, NET_PEER = 2, NET_REQUEST = 3, NET_RELAY = 4, NET_PROXY = 5 };

struct net_hello { /* the identity that a dialler sends */
    enum net_kind kind;
    uint64_t cluster_id;
    uint32_t epoch;
    uint64_t raft_id;
    uint64_t start_no;
    char address[NET_ADDRESS_MAX];
    bool apart; /* net_keep_apart() */
    bool aside; /* net_relay() */
    /* Not sent. For admit() and expels(): */
    const char *doubt; /* why believes() has refused the dialler; NULL: it has not */
    const struct key_proof *proof;
    char host[NET_HOST_MAX];       /* the IP address from which it calls */
    char rival_host[NET_HOST_MAX]; /* another one from which this member is connected; "": none */
};

struct net_claim { /* what the other side of a connection has to be */
    bool request;  /* a node that may ask, or a member that answers */
    bool inbound;
    uint64_t raft_id; /* otherwise this member; 0: any member, also of another epoch */
    const struct key_proof *proof;
};

/* Either secret_file or all three of cert_file, key_file and ca_file; never both. Borrowed during net_open. */
struct net_config {
    const char *listen; /* NULL: it only sends requests */
    const char *secret_file;
    const char *secret; /* the text, in place of its file */
    const char *cert_file, *key_file, *ca_file;
    const char *crl_file; /* may be NULL */
    const char *name;     /* that a certificate must have when it is loaded again; NULL: any */
    bool proxy;           /* in place of all the above: it has no credential, and only makes links (net_link.h) */
};

struct net;
struct net_reply; /* the right and duty to answer one request */

struct net_callbacks { /* bytes and hello are borrowed until return */
    void *ctx;
    /* Whether the proof fits the claim. NULL: the secret or a certificate suffices. */
    bool (*believes)(void *ctx, const struct net_claim *claim, char *ret_reason, size_t size);
    /* Finds the answer to a secret or an invitation that is not this node's own. May be NULL. */
    bool (*find_answer)(void *ctx, const struct key *pass, struct key_seed *ret_answer);
    /* A dialler requests a connection. False refuses it and sends ret_reason to it. One that is in doubt is refused
     * in any case. Required. */
    bool (*admit)(void *ctx, const struct net_hello *hello, char *ret_reason, size_t size);
    /* Whether the dialler that was just refused is no member any more, for good. NULL: never. */
    bool (*expels)(void *ctx, const struct net_hello *hello);
    /* A member says so about this node, with the reason of its admit(). May be NULL. */
    void (*expelled)(void *ctx, const char *reason);
    /* One message of a peer, in the order sent, possibly with gaps. */
    void (*peer_message)(void *ctx, const struct net_hello *from, const uint8_t *bytes, size_t length);
    /* A peer's raft stream. The callback takes fd, which is one end of a socketpair that carries plain bytes. */
    void (*raft_stream)(void *ctx, const struct net_hello *from, int fd);
    /* The same for a member's net_relay(). Both are required if admit() or the owner uses relays. */
    void (*relay)(void *ctx, const struct net_hello *from, int fd);
    /* A relay in either direction has ended, after it has carried so many bytes to and from that member. */
    void (*relay_ended)(void *ctx, uint64_t raft_id, uint64_t sent_bytes, uint64_t received_bytes);
    /* One request. Call net_reply_send(reply) exactly once, now or later, even if its connection has ended. */
    void (*request)(void *ctx, struct net_reply *reply, const uint8_t *bytes, size_t length);
    /* Our outgoing peer connection is up, or has failed or was refused for reason (empty when up). A repeated
     * failure with the same reason is reported once. */
    void (*peer_state)(void *ctx, uint64_t raft_id, bool up, const char *reason);
    /* A peer was reached at this address. number is the same address with a number in place of a name. May be NULL. */
    void (*peer_reached)(void *ctx, const char *address, const char *number);
    /* Gives the index-th further address at which to look for a peer that does not answer (seek.h). False: there are
     * no more. May be NULL. */
    bool (*guess_address)(void *ctx, uint64_t raft_id, unsigned index, char ret_address[NET_ADDRESS_MAX]);
};

/*
 * Loads the secret or the certificates, binds and listens. Connections are accepted only while the loop runs. On
 * failure *ret_net stays untouched: ERR_CONFIG (wrong or mixed settings, unreadable or unsafe secret, bad certificate),
 * ERR_SYSTEM (address in use or not ours). If listen has a host name, it is looked up now, which may block.
 */
int net_open(struct net **ret_net, uv_loop_t *loop, const struct net_config *config,
             const struct net_callbacks *callbacks, struct err *err);

/* Loads certificate, key, authorities and revocations again, and ends the connections of revoked certificates; only
 * without a secret. ERR_CONFIG: a file is bad, or other members would refuse the certificate. Then nothing changes. */
int net_load_certificate(struct net *net, const struct net_config *config, struct err *err);
/* ERR_CONFIG with the day: the certificate in use ends within 30 days, or within the last quarter of its life. */
int net_check_certificate(const struct net *net, const struct net_config *config, struct err *err);

/* A revocation list should have been replaced by now. */
bool net_revocations_are_old(const struct net *net);

/* Closes every connection and frees net, then calls done (may be NULL), later. Before that, pending dials end with
 * -1, and pending requests with ERR_CANCELED. Each open request still needs its net_reply_send(), before or after
 * done. A pending name lookup keeps the loop busy until it ends, but runs no callback. */
void net_close(struct net *net, void (*done)(void *ctx), void *ctx);

/* Sets the identity in our hellos. If it has changed, outgoing peer connections are made again. */
void net_identify(struct net *net, uint64_t cluster_id, uint32_t epoch, uint64_t raft_id, uint64_t start_no,
                  const char *advertise);

/*
 * From now on, members are greeted in a way that the programs of formats 0 and 1 refuse; requests are not. admit() sees
 * whether a dialler does the same.
 */
void net_keep_apart(struct net *net);
bool net_is_apart(const struct net *net);

/* An earlier start has reached this address at that number. It is tried at once, while the name is looked up. */
void net_recall(struct net *net, const char *address, const char *number);

/* Keeps an outgoing connection to this peer, with 100 ms to 1 s between attempts. A new address for a known id
 * starts a new connection. */
void net_peer_set(struct net *net, uint64_t raft_id, const char *address);
/* The outgoing connection to a peer. The texts are valid until the loop runs, and empty if there is nothing to say. */
struct net_call {
    const char *address, *failure;
    bool up;
};
struct net_call net_peer_call(const struct net *net, uint64_t raft_id);
/* The packets of all outgoing connections to a peer so far. */
struct net_packets net_peer_packets(struct net *net, uint64_t raft_id);
/* Ends the connections to and from this peer, without a call of peer_state. Unknown ids are ignored. */
void net_peer_drop(struct net *net, uint64_t raft_id);

/* Sends a message to a peer, without a guarantee: it is dropped when the peer is not connected, or when its queue
 * would exceed NET_QUEUE_BYTES_MAX. Length at most NET_MESSAGE_BYTES_MAX. */
void net_send(struct net *net, uint64_t raft_id, const uint8_t *bytes, size_t length);
/* The same, but the message waits to share a packet: until the next net_send() to this peer, or net_send_gathered(). */
void net_gather(struct net *net, uint64_t raft_id, const uint8_t *bytes, size_t length);
void net_send_gathered(struct net *net);

/* Delivers the messages that have arrived, before it returns. For a caller that holds the loop up, also in a callback
 * other than peer_message. */
void net_receive_messages(struct net *net);

/*
 * Opens a raft stream to the member raft_id. Another member at this address refuses it. done is called exactly once,
 * later, within 2 s: with fd >= 0 after the acceptor has agreed, else with -1. done takes fd.
 */
void net_dial_raft(struct net *net, uint64_t raft_id, const char *address, void (*done)(void *ctx, int fd), void *ctx);

/*
 * Copies bytes between fd, a stream socket that this call takes, and the member raft_id, until one side closes. Each
 * side may stop reading for any time, and then holds the other one up. Before all bytes fd gets one line: an empty one,
 * or why the member was not reached. A new relay to a member ends the earlier one. One that is `aside` ends only its
 * like, and causes no relay_ended(); releases up to 0.9.0 refuse it.
 */
void net_relay(struct net *net, uint64_t raft_id, const char *address, bool aside, int fd);

/*
 * Sends one request and waits for its reply. done is called exactly once, later, within timeout_ms: status 0 and the
 * reply's bytes (borrowed until return), or a negative code and err: ERR_REFUSED with the acceptor's reason (also when
 * it does not accept our secret or certificate), ERR_SYSTEM (not reachable), ERR_TIMEOUT (the request may have been
 * carried out), ERR_UNKNOWN (connection lost after the request was sent), ERR_TOO_BIG, ERR_CONFIG (address),
 * ERR_CANCELED (net_close).
 */
void net_request(struct net *net, const char *address, const uint8_t *bytes, size_t length, unsigned timeout_ms,
                 void (*done)(void *ctx, int status, const uint8_t *bytes, size_t length, const struct err *err),
                 void *ctx);

/* Answers a request and frees reply; at most NET_REQUEST_BYTES_MAX bytes, which are copied. */
void net_reply_send(struct net_reply *reply, const uint8_t *bytes, size_t length);

/*
 * No connection works, and since one did, another side has refused this node's secret or certificate, or this node has
 * refused that of a member that it called. So this node may be the one that has the wrong ones.
 */
bool net_is_refused(const struct net *net);

/* The address that net listens on, as host:port; useful when the configured port is 0. */
void net_listen_address(const struct net *net, char *ret_address, size_t size);

#endif
