/* net.c - opens and closes the network of a node, and sets its identity. See net.h. */
#include "net/net.h"

#include "base/memory.h"
#include "net/certificate.h"
#include "net/private.h"
#include "net/resolve.h"

#include <signal.h>

void net_handle_opened(struct net *net)
{
    net->handles++;
}

void net_handle_closed(struct net *net)
{
    if (--net->handles > 0 || !net->closing)
        return;
    void (*done)(void *ctx) = net->done;
    void *ctx = net->done_ctx;
    resolver_free(net->resolver);
    tls_release(&net->tls);
    free(net);
    if (done)
        done(ctx);
}

int net_open(struct net **ret_net, uv_loop_t *loop, const struct net_config *config,
             const struct net_callbacks *callbacks, struct err *err)
{
    struct net *net = memory_new(sizeof *net);

    net->loop = loop;
    net->callbacks = *callbacks;
    int failed = tls_init(&net->tls, config, err);
    if (failed) {
        free(net);
        return failed;
    }
    failed = config->listen ? accept_open(net, config->listen, err) : 0;
    if (failed) {
        tls_release(&net->tls);
        free(net);
        return failed;
    }
    net->resolver = resolver_new(loop);
    /* OpenSSL writes with write(2): without this, a closed connection would end the process and not return an error. */
    (void)signal(SIGPIPE, SIG_IGN);
    *ret_net = net;
    return 0;
}

int net_load_certificate(struct net *net, const struct net_config *config, struct err *err)
{
    int failed = tls_load_certificate(&net->tls, config, err);

    if (!failed)
        net_judge_again(net);
    return failed;
}

bool net_revocations_are_old(const struct net *net)
{
    return certificate_revocations_are_old(net->tls.dialler);
}

int net_check_certificate(const struct net *net, const struct net_config *config, struct err *err)
{
    int failed = certificate_check_end(net->tls.dialler, config->cert_file, err);

    return failed || !config->crl_file ? failed
                                       : certificate_check_revocations(net->tls.dialler, config->crl_file, err);
}

void net_close(struct net *net, void (*done)(void *ctx), void *ctx)
{
    assert(!net->closing);
    net->closing = true;
    net->done = done;
    net->done_ctx = ctx;
    /* Its end frees net later, also if net has no other handle. */
    (void)conn_new(net, NULL, false);
    accept_close(net);
    peer_drop_all(net);
    while (net->conns)
        conn_close(net->conns, ERR_CANCELED, "the network is being closed");
}

bool net_is_refused(const struct net *net)
{
    for (const struct conn *conn = net->conns; conn; conn = conn->next)
        if (conn->phase == CONN_UP && conn->kind != NET_PROXY)
            return false;
    return net->refused;
}

/* Ends the connections of members that know our old identity: they must connect again. */
static void net_end_old_identity(struct net *net)
{
    struct conn *next;

    for (struct conn *conn = net->conns; conn; conn = next) {
        next = conn->next;
        if (conn->phase == CONN_UP && conn->kind != NET_REQUEST &&
            (conn->inbound || conn->kind == NET_RAFT || conn->kind == NET_RELAY))
            conn_close(conn, ERR_STALE, "the identity of this node has changed");
    }
}

void net_identify(struct net *net, uint64_t cluster_id, uint32_t epoch, uint64_t raft_id, uint64_t start_no,
                  const char *advertise)
{
    struct net_hello self = { .cluster_id = cluster_id, .epoch = epoch, .raft_id = raft_id, .start_no = start_no };
    const struct net_hello *was = &net->self;

    (void)text_copy(self.address, sizeof self.address, advertise);
    self.apart = was->apart;
    bool other = was->cluster_id != cluster_id || was->epoch != epoch || was->raft_id != raft_id;
    bool same = !other && was->start_no == start_no && strcmp(was->address, self.address) == 0;
    net->self = self;
    if (other)
        net_end_old_identity(net);
    if (!same)
        peer_redial_all(net);
}

void net_keep_apart(struct net *net)
{
    net->self.apart = true;
}

bool net_is_apart(const struct net *net)
{
    return net->self.apart;
}

void net_recall(struct net *net, const char *address, const char *number)
{
    struct address name;
    struct address found;

    if (address_parse(&name, address, NULL) == 0 && address_parse(&found, number, NULL) == 0)
        resolver_recall(net->resolver, &name, &found);
}

void net_listen_address(const struct net *net, char *ret_address, size_t size)
{
    (void)text_copy(ret_address, size, net->listen_address);
}
