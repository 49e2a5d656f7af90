/* certificate.c - see certificate.h. */
#include "net/certificate.h"

#include "base/clock.h"

#include <openssl/err.h>
#include <openssl/x509_vfy.h>
#include <openssl/x509v3.h>
#include <time.h>

#define DAY_S 86400
#define SOON_S (30 * DAY_S)

static int certificate_explain(X509_STORE_CTX *check, const char *file, struct err *err)
{
    int reason = X509_STORE_CTX_get_error(check);
    bool own = X509_STORE_CTX_get_error_depth(check) == 0;
    struct tm end = { 0 };
    char day[16];

    if (reason != X509_V_ERR_CERT_HAS_EXPIRED)
        return err_set(err, ERR_CONFIG, "other members would refuse the TLS certificate '%s': %s", file,
                       X509_verify_cert_error_string(reason));
    (void)ASN1_TIME_to_tm(X509_get0_notAfter(X509_STORE_CTX_get_current_cert(check)), &end);
    (void)strftime(day, sizeof day, "%Y-%m-%d", &end);
    return err_set(err, ERR_CONFIG, "%s '%s' is valid only until %s",
                   own ? "the TLS certificate" : "the authority of the TLS certificate", file, day);
}

/* purpose: "ssl_client" or "ssl_server". A member is both. */
static int certificate_check_at(SSL_CTX *ctx, const char *purpose, int64_t at_s, const char *file, struct err *err)
{
    STACK_OF(X509) *chain = NULL;
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    int failed = 0;

    (void)SSL_CTX_get0_chain_certs(ctx, &chain);
    if (!check || !X509_STORE_CTX_init(check, SSL_CTX_get_cert_store(ctx), SSL_CTX_get0_certificate(ctx), chain) ||
        !X509_STORE_CTX_set_default(check, purpose)) {
        failed = err_set(err, ERR_MEMORY, "out of memory");
    } else {
        X509_STORE_CTX_set_time(check, 0, (time_t)at_s);
        if (X509_verify_cert(check) <= 0)
            failed = certificate_explain(check, file, err);
    }
    X509_STORE_CTX_free(check);
    return failed;
}

int certificate_check(SSL_CTX *ctx, const char *file, struct err *err)
{
    int64_t now_s = clock_wall_us() / 1000000;
    int failed = certificate_check_at(ctx, "ssl_client", now_s, file, err);

    return failed ? failed : certificate_check_at(ctx, "ssl_server", now_s, file, err);
}

/* An authority that renews its certificates by itself may give them a life of days. */
static int64_t certificate_soon_s(const X509 *certificate)
{
    int days = 0;
    int seconds = 0;

    (void)ASN1_TIME_diff(&days, &seconds, X509_get0_notBefore(certificate), X509_get0_notAfter(certificate));
    int64_t quarter_s = ((int64_t)days * DAY_S + seconds) / 4;
    return quarter_s < SOON_S ? quarter_s : SOON_S;
}

int certificate_check_end(SSL_CTX *ctx, const char *file, struct err *err)
{
    int64_t soon_s = certificate_soon_s(SSL_CTX_get0_certificate(ctx));

    return certificate_check_at(ctx, "ssl_client", clock_wall_us() / 1000000 + soon_s, file, err);
}

/* A list that is missing, late or not readable revokes nobody else: otherwise it would lock all members out. */
static int certificate_forgive_lists(int valid, X509_STORE_CTX *check)
{
    int reason = X509_STORE_CTX_get_error(check);
    /* OpenSSL forgets the current list when it has found it out of date, and two checks follow that one. */
    bool of_list = X509_STORE_CTX_get0_current_crl(check) || reason == X509_V_ERR_UNABLE_TO_GET_CRL ||
                   reason == X509_V_ERR_CRL_SIGNATURE_FAILURE || reason == X509_V_ERR_UNHANDLED_CRITICAL_CRL_EXTENSION;

    if (valid || reason == X509_V_ERR_CERT_REVOKED || !of_list)
        return valid;
    X509_STORE_CTX_set_error(check, X509_V_OK);
    return 1;
}

bool certificate_use_revocations(SSL_CTX *ctx, const char *file)
{
    X509_STORE *store = SSL_CTX_get_cert_store(ctx);

    (void)X509_STORE_set_flags(store, X509_V_FLAG_CRL_CHECK | X509_V_FLAG_CRL_CHECK_ALL);
    X509_STORE_set_verify_cb(store, certificate_forgive_lists);
    if (!file)
        return true;
    X509_LOOKUP *lookup = X509_STORE_add_lookup(store, X509_LOOKUP_file());
    return lookup && X509_load_crl_file(lookup, file, X509_FILETYPE_PEM) > 0;
}

static int certificate_need_own_list(int valid, X509_STORE_CTX *check)
{
    int reason = X509_STORE_CTX_get_error(check);

    return valid || X509_STORE_CTX_get_error_depth(check) > 0 ||
           (reason != X509_V_ERR_UNABLE_TO_GET_CRL && reason != X509_V_ERR_CRL_SIGNATURE_FAILURE);
}

int certificate_check_revocations(SSL_CTX *ctx, const char *file, struct err *err)
{
    STACK_OF(X509) *chain = NULL;
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    int failed = 0;

    (void)SSL_CTX_get0_chain_certs(ctx, &chain);
    if (!check || !X509_STORE_CTX_init(check, SSL_CTX_get_cert_store(ctx), SSL_CTX_get0_certificate(ctx), chain)) {
        failed = err_set(err, ERR_MEMORY, "out of memory");
    } else {
        X509_STORE_CTX_set_verify_cb(check, certificate_need_own_list);
        if (X509_verify_cert(check) <= 0)
            failed = err_set(err, ERR_CONFIG,
                             "the revocation list '%s' is not from the issuer of this node's certificate", file);
    }
    X509_STORE_CTX_free(check);
    ERR_clear_error();
    return failed;
}

bool certificate_is_revoked(SSL_CTX *ctx, SSL *ssl)
{
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    bool revoked = check &&
                   X509_STORE_CTX_init(check, SSL_CTX_get_cert_store(ctx), SSL_get0_peer_certificate(ssl),
                                       SSL_get_peer_cert_chain(ssl)) &&
                   X509_verify_cert(check) <= 0 && X509_STORE_CTX_get_error(check) == X509_V_ERR_CERT_REVOKED;

    X509_STORE_CTX_free(check);
    ERR_clear_error();
    return revoked;
}

bool certificate_revocations_are_old(SSL_CTX *ctx)
{
    STACK_OF(X509_OBJECT) *objects = X509_STORE_get0_objects(SSL_CTX_get_cert_store(ctx));

    for (int i = 0; i < sk_X509_OBJECT_num(objects); i++) {
        const X509_CRL *list = X509_OBJECT_get0_X509_CRL(sk_X509_OBJECT_value(objects, i));
        if (list && X509_CRL_get0_nextUpdate(list) && X509_cmp_current_time(X509_CRL_get0_nextUpdate(list)) < 0)
            return true;
    }
    return false;
}

bool certificate_has_name(void *certificate, const char *name)
{
    /* To OpenSSL, a name that begins with a dot means all hosts of that domain. */
    return name[0] != '.' &&
           X509_check_host(certificate, name, 0, X509_CHECK_FLAG_ALWAYS_CHECK_SUBJECT | X509_CHECK_FLAG_NO_WILDCARDS,
                           NULL) == 1;
}
