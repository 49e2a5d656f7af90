/* proof.c - proves the secret on a connection with keys, and lets the owner judge. See proof.h and net_trust.h. */
#include "net/proof.h"

#include "net/certificate.h"
#include "net/private.h"
#include "net/sign.h"

#define BINDING_LABEL "EXPORTER-Channel-Binding"
#define BINDING_BYTES 32
#define PURPOSE "raftmgr secret on this connection"

static void proof_find_binding(const struct conn *conn, uint8_t ret_binding[BINDING_BYTES])
{
    int found = SSL_export_keying_material(conn->ssl, ret_binding, BINDING_BYTES, BINDING_LABEL, strlen(BINDING_LABEL),
                                           NULL, 0, 0);

    assert(found == 1);
}

/* A dialler signs for its secret. An acceptor answers for the dialler's, if it knows that one. */
static bool proof_find_signer(const struct conn *conn, struct key_seed *ret_seed)
{
    const struct net *net = conn->net;
    const struct net_callbacks *callbacks = &net->callbacks;

    *ret_seed = conn->inbound ? net->tls.pass.answer : net->tls.pass_seed;
    return !conn->inbound || conn->proof.secret ||
           (key_is_set(&conn->proof.pass) && callbacks->find_answer &&
            callbacks->find_answer(callbacks->ctx, &conn->proof.pass, ret_seed));
}

void proof_append(const struct conn *conn, bool tell_chain, struct buf *to)
{
    static const struct key_chain none;
    uint8_t binding[BINDING_BYTES];
    struct key_seed seed;
    struct key key = { { 0 } };
    struct key_signature signature = { { 0 } };

    if (!key_is_set(&conn->proof.key))
        return;
    if (proof_find_signer(conn, &seed)) {
        proof_find_binding(conn, binding);
        key = conn->inbound ? conn->proof.pass : conn->net->tls.pass.key;
        signature = sign_bytes(&seed, PURPOSE, binding, sizeof binding);
    }
    explicit_bzero(&seed, sizeof seed);
    buf_put(to, &key, sizeof key);
    buf_put(to, &signature, sizeof signature);
    key_chain_encode(tell_chain ? &conn->net->chain : &none, to);
}

bool proof_take(struct conn *conn, struct cursor *from)
{
    const struct pass *own = &conn->net->tls.pass;
    uint8_t binding[BINDING_BYTES];
    struct key pass;
    struct key_signature signature;

    if (!key_is_set(&conn->proof.key))
        return true;
    cursor_get(from, &pass, sizeof pass);
    cursor_get(from, &signature, sizeof signature);
    key_chain_decode(from, &conn->proof.chain);
    if (from->failed || !key_is_set(&pass))
        return !from->failed;
    const struct key signer = conn->inbound ? pass : sign_public_key(&own->answer);
    proof_find_binding(conn, binding);
    if (sign_check(&signer, PURPOSE, binding, sizeof binding, &signature)) {
        conn->proof.pass = pass;
        conn->proof.secret = key_is(&pass, &own->key);
    }
    return true;
}

bool proof_holds(const struct conn *conn, uint64_t raft_id, char *ret_reason, size_t size)
{
    const struct net_callbacks *callbacks = &conn->net->callbacks;
    const struct net_claim claim = {
        .request = conn->kind == NET_REQUEST, .inbound = conn->inbound, .raft_id = raft_id, .proof = &conn->proof
    };

    /* The handshake may have gone by earlier lists. */
    if (conn->proof.certificate && certificate_is_revoked(conn->net->tls.dialler, conn->ssl)) {
        (void)text_copy(ret_reason, size, "its certificate is revoked");
        return false;
    }
    (void)text_copy(ret_reason, size,
                    "the other side did not prove that it belongs to the cluster: the secrets differ");
    if (callbacks->believes)
        return callbacks->believes(callbacks->ctx, &claim, ret_reason, size);
    return conn->proof.secret || conn->proof.certificate;
}

void net_use_key(struct net *net, const struct key_seed *seed, const struct key_chain *chain)
{
    struct conn *next;

    if (!net->tls.by_secret)
        return;
    tls_key_set(&net->tls.own, seed);
    net->chain = *chain;
    /* These have shown the former key, and would send the chain of the new one. */
    for (struct conn *conn = net->conns; conn; conn = next) {
        next = conn->next;
        if (conn->phase != CONN_UP)
            conn_close(conn, ERR_STALE, "the key of this node has changed");
    }
}

int net_load_secret(struct net *net, const struct net_config *config, struct err *err)
{
    return net->tls.by_secret ? tls_load_secret(&net->tls, config, err) : 0;
}

const struct pass *net_own_secret(const struct net *net)
{
    return net->tls.by_secret && !net->tls.invited ? &net->tls.pass : NULL;
}

void *net_own_certificate(const struct net *net)
{
    return net->tls.by_secret ? NULL : SSL_CTX_get0_certificate(net->tls.dialler);
}

bool net_shares_certificate(const struct net *net, const struct key_proof *proof)
{
    return proof->certificate && X509_cmp(proof->certificate, net_own_certificate(net)) == 0;
}

bool net_certificate_has_name(void *certificate, const char *name)
{
    return certificate && certificate_has_name(certificate, name);
}

void net_judge_again(struct net *net)
{
    char reason[NET_REASON_MAX];
    struct conn *next;

    for (struct conn *conn = net->conns; conn; conn = next) {
        next = conn->next;
        if (conn->phase != CONN_UP || conn->kind == NET_REQUEST || (conn->kind == NET_PROXY && conn->inbound))
            continue;
        if (!proof_holds(conn, conn->peer_id, reason, sizeof reason))
            conn_close(conn, ERR_REFUSED, reason);
    }
}

bool net_hears(const struct net *net, uint64_t raft_id)
{
    for (const struct conn *conn = net->conns; conn; conn = conn->next)
        if (conn->phase == CONN_UP && conn->inbound && conn->kind == NET_PEER && conn->peer_id == raft_id)
            return true;
    return false;
}

const char *net_distrust(const struct net *net)
{
    return net->distrust;
}
