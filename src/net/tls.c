/* tls.c - TLS contexts that authenticate the other side. See tls.h. */
#include "net/tls.h"

#include "base/secret.h"
#include "net/certificate.h"
#include "net/sign.h"
#include "net/tls_proxy.h"

#include <errno.h>
#include <openssl/err.h>

#define CIPHER "TLS_AES_256_GCM_SHA384"
#define GROUPS "X25519:P-256" /* slow groups (ffdhe8192: 0.15 s a handshake) would let strangers block the loop */

/* Returns the text of OpenSSL's first error, and empties its queue of errors. */
static const char *library_reason(void)
{
    unsigned long code = ERR_peek_error();
    const char *reason = ERR_SYSTEM_ERROR(code) ? strerror(ERR_GET_REASON(code)) : ERR_reason_error_string(code);

    ERR_clear_error();
    return reason ? reason : "no reason given";
}

/* Makes a context with the settings that both directions and both modes share. */
static SSL_CTX *common_ctx(const SSL_METHOD *method)
{
    SSL_CTX *ctx = SSL_CTX_new(method);

    if (!ctx)
        return NULL;
    (void)SSL_CTX_set_mode(ctx, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ENABLE_PARTIAL_WRITE |
                                    SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    (void)SSL_CTX_set_options(ctx, SSL_OP_NO_TICKET | SSL_OP_NO_COMPRESSION | SSL_OP_NO_RENEGOTIATION);
    (void)SSL_CTX_clear_options(ctx, SSL_OP_NO_TLSv1_3); /* "Protocol" in openssl.cnf */
    (void)SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_read_ahead(ctx, 1); /* one read(2) for each record instead of two */
    SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
    if (SSL_CTX_set_min_proto_version(ctx, TLS1_3_VERSION) && SSL_CTX_set_max_proto_version(ctx, TLS1_3_VERSION) &&
        SSL_CTX_set_num_tickets(ctx, 0) && SSL_CTX_set_ciphersuites(ctx, CIPHER) &&
        SSL_CTX_set1_groups_list(ctx, GROUPS))
        return ctx;
    SSL_CTX_free(ctx);
    return NULL;
}

int tls_load_secret(struct tls *tls, const struct net_config *config, struct err *err)
{
    char text[SECRET_TEXT_MAX];
    const char *secret = config->secret ? config->secret : text;
    int failed = config->secret ? 0 : secret_read(config->secret_file, text, err);

    if (failed)
        return failed;
    tls->pass = sign_derive_pass(secret, &tls->pass_seed);
    tls->invited = strncmp(secret, KEY_INVITATION_PREFIX, strlen(KEY_INVITATION_PREFIX)) == 0;
    secret_wipe(text, sizeof text);
    return 0;
}

static int use_secret(struct tls *tls, const struct net_config *config, struct err *err)
{
    int failed = tls_load_secret(tls, config, err);

    if (failed)
        return failed;
    if (!tls_key_prepare(&tls->own, tls->dialler, tls->acceptor))
        return err_set(err, ERR_CONFIG, "could not set TLS up: %s", library_reason());
    tls->by_secret = true;
    return 0;
}

/* Refuses a key with a password: the daemon has no terminal to ask for it. */
static int no_password(char *text, int size, int writing, void *ctx)
{
    (void)writing;
    (void)ctx;
    if (size > 0)
        text[0] = '\0';
    return 0;
}

static int use_certificates(SSL_CTX *ctx, const struct net_config *config, struct err *err)
{
    if (SSL_CTX_use_certificate_chain_file(ctx, config->cert_file) != 1)
        return err_set(err, ERR_CONFIG, "could not use certificate '%s': %s", config->cert_file, library_reason());
    int failed = secret_check_key(config->key_file, err);
    if (failed)
        return failed;
    SSL_CTX_set_default_passwd_cb(ctx, no_password);
    if (SSL_CTX_use_PrivateKey_file(ctx, config->key_file, SSL_FILETYPE_PEM) != 1)
        return err_set(err, ERR_CONFIG, "could not use private key '%s' with certificate '%s': %s", config->key_file,
                       config->cert_file, library_reason());
    if (SSL_CTX_load_verify_locations(ctx, config->ca_file, NULL) != 1)
        return err_set(err, ERR_CONFIG, "could not use certificate authority '%s': %s", config->ca_file,
                       library_reason());
    if (!certificate_use_revocations(ctx, config->crl_file))
        return err_set(err, ERR_CONFIG, "could not use revocation list '%s': %s", config->crl_file, library_reason());
    return 0;
}

/* The handshake with keys needs a key on both sides. Nobody knows this one. */
static int use_nothing(struct tls *tls, struct err *err)
{
    struct key_seed seed;

    *tls = (struct tls){ .dialler = common_ctx(TLS_client_method()), .of_proxy = true };
    if (!tls->dialler)
        return err_set(err, ERR_CONFIG, "could not set TLS up: %s", library_reason());
    tls_proxy_prepare_dialler(tls->dialler);
    sign_make_seed(&seed);
    tls_key_set(&tls->own, &seed);
    return 0;
}

int tls_init(struct tls *tls, const struct net_config *config, struct err *err)
{
    bool any_file = config->cert_file || config->key_file || config->ca_file;
    bool all_files = config->cert_file && config->key_file && config->ca_file;
    bool by_secret = config->secret_file || config->secret;
    int failed = 0;

    if (config->proxy)
        return use_nothing(tls, err);
    *tls = (struct tls){ 0 };
    if (by_secret && any_file)
        return err_set(err, ERR_CONFIG, "a secret and certificates cannot be used together; choose one");
    if (!by_secret && !all_files)
        return err_set(err, ERR_CONFIG, "either a secret, or a certificate with its key and CA certificate, is needed");
    tls->dialler = common_ctx(TLS_client_method());
    tls->acceptor = common_ctx(TLS_server_method());
    if (!tls->dialler || !tls->acceptor)
        failed = err_set(err, ERR_CONFIG, "could not set TLS up: %s", library_reason());
    else if (by_secret)
        failed = use_secret(tls, config, err);
    else if (!(failed = use_certificates(tls->dialler, config, err)))
        failed = use_certificates(tls->acceptor, config, err);
    if (failed)
        tls_release(tls);
    else if (!by_secret)
        tls_proxy_prepare_acceptor(tls->acceptor);
    return failed;
}

int tls_check(const struct net_config *config, struct err *ret_remark, struct err *err)
{
    struct tls tls;

    int failed = tls_init(&tls, config, err);
    if (failed)
        return failed;
    if (!tls.by_secret)
        failed = certificate_check(tls.dialler, config->cert_file, err);
    if (!tls.by_secret && !failed)
        (void)certificate_check_end(tls.dialler, config->cert_file, ret_remark);
    tls_release(&tls);
    return failed;
}

int tls_load_certificate(struct tls *tls, const struct net_config *config, struct err *err)
{
    struct tls fresh;

    assert(!tls->by_secret);
    int failed = tls_init(&fresh, config, err);
    if (failed)
        return failed;
    failed = certificate_check(fresh.dialler, config->cert_file, err);
    if (!failed && config->name && !certificate_has_name(SSL_CTX_get0_certificate(fresh.dialler), config->name))
        failed = err_set(err, ERR_CONFIG, "other members would refuse the TLS certificate '%s': it is not for \"%s\"",
                         config->cert_file, config->name);
    tls_release(failed ? &fresh : tls);
    if (!failed)
        *tls = fresh;
    return failed;
}

void tls_release(struct tls *tls)
{
    SSL_CTX_free(tls->dialler);
    SSL_CTX_free(tls->acceptor);
    tls_key_release(&tls->own);
    explicit_bzero(tls, sizeof *tls);
}

SSL *tls_session(struct tls *tls, int fd, bool dials)
{
    SSL *ssl = SSL_new(dials ? tls->dialler : tls->acceptor);

    if (!ssl || SSL_set_fd(ssl, fd) != 1 || (dials && tls->own.pair && !tls_key_offer(&tls->own, ssl)) ||
        (tls->of_proxy && !tls_proxy_offer(ssl))) {
        SSL_free(ssl);
        return NULL;
    }
    if (dials)
        SSL_set_connect_state(ssl);
    else
        SSL_set_accept_state(ssl);
    return ssl;
}

bool tls_proven(const struct tls *tls, SSL *ssl, struct key_proof *ret_proof)
{
    if (SSL_version(ssl) != TLS1_3_VERSION)
        return false;
    if (tls->of_proxy)
        return tls_key_of_peer(ssl, &ret_proof->key) || tls_proxy_find_authority(ssl, ret_proof);
    if (tls_is_anonymous(ssl))
        return true;
    if (!tls->by_secret) {
        ret_proof->certificate = SSL_get0_peer_certificate(ssl);
        return ret_proof->certificate && SSL_get_verify_result(ssl) == X509_V_OK;
    }
    return tls_key_of_peer(ssl, &ret_proof->key);
}

int tls_failure(const struct tls *tls, SSL *ssl, int result, struct err *err)
{
    int number = errno;
    unsigned long error = ERR_peek_error();
    long verified = SSL_get_verify_result(ssl);
    bool handshaking = !SSL_is_init_finished(ssl);

    if (SSL_get_error(ssl, result) == SSL_ERROR_SYSCALL && number) {
        ERR_clear_error();
        return err_set_errno(err, number, "connection broke");
    }
    if (SSL_get_error(ssl, result) != SSL_ERROR_SSL || ERR_GET_REASON(error) == SSL_R_UNEXPECTED_EOF_WHILE_READING) {
        ERR_clear_error();
        return err_set(err, ERR_SYSTEM, "the other side closed the connection");
    }
    if (handshaking && !SSL_is_server(ssl) &&
        (ERR_GET_REASON(error) == SSL_R_WRONG_VERSION_NUMBER ||
         ERR_GET_REASON(error) == SSL_R_PACKET_LENGTH_TOO_LONG)) {
        ERR_clear_error();
        return err_set(err, ERR_SYSTEM,
                       "no raftmgrd answers there: it is another program, or a new container that waits for its "
                       "partners or the primary");
    }
    if (handshaking && tls->by_secret)
        return err_set(err, ERR_REFUSED,
                       "TLS handshake failed, most likely because the other side uses certificates, or runs raftmgr "
                       "0.1.0 or earlier: %s",
                       library_reason());
    if (handshaking && verified != X509_V_OK) {
        ERR_clear_error();
        return err_set(err, ERR_REFUSED, "TLS handshake failed: certificate: %s",
                       X509_verify_cert_error_string(verified));
    }
    return err_set(err, handshaking ? ERR_REFUSED : ERR_SYSTEM, "TLS %s: %s",
                   handshaking ? "handshake failed" : "failed", library_reason());
}
