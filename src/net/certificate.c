/* certificate.c - see certificate.h. */
#include "net/certificate.h"

#include "base/clock.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509_vfy.h>
#include <openssl/x509v3.h>
#include <time.h>

#define DAY_S 86400
#define SOON_S (30 * DAY_S)
#define LISTED_AS_REVOKED 1 /* results of X509_CRL_get0_by_cert() */
#define LISTED_AS_RELEASED 2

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
                   own ? "the TLS certificate" : "the CA of the TLS certificate", file, day);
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

/* The list at this place of the store, if there is one and it has the issuer's name. */
static X509_CRL *certificate_list_at(X509_STORE *store, int index, const X509 *issuer)
{
    X509_CRL *list = X509_OBJECT_get0_X509_CRL(sk_X509_OBJECT_value(X509_STORE_get0_objects(store), index));

    return list && X509_NAME_cmp(X509_CRL_get_issuer(list), X509_get_subject_name(issuer)) == 0 ? list : NULL;
}

static int certificate_count_objects(X509_STORE *store)
{
    return sk_X509_OBJECT_num(X509_STORE_get0_objects(store));
}

/* An old and a new authority may have the same name. */
static bool certificate_has_signed(const X509 *issuer, X509_CRL *list)
{
    (void)ERR_set_mark();
    bool has = X509_CRL_verify(list, X509_get0_pubkey(issuer)) == 1;
    (void)ERR_pop_to_mark();
    return has;
}

static bool certificate_list_has(const X509_CRL *list, int extension)
{
    return X509_CRL_get_ext_by_NID(list, extension, -1) >= 0;
}

static bool certificate_is_hold(const X509_REVOKED *entry)
{
    ASN1_ENUMERATED *reason = X509_REVOKED_get_ext_d2i(entry, NID_crl_reason, NULL, NULL);
    bool hold = reason && ASN1_ENUMERATED_get(reason) == CRL_REASON_CERTIFICATE_HOLD;

    ASN1_ENUMERATED_free(reason);
    return hold;
}

/* A later list ends a hold: by an entry that says so, or by having all revocations and not this one. */
static bool certificate_is_released(X509_STORE *store, X509 *certificate, const X509 *issuer, const X509_CRL *holding)
{
    for (int i = 0; i < certificate_count_objects(store); i++) {
        X509_CRL *list = certificate_list_at(store, i, issuer);
        if (!list || ASN1_TIME_compare(X509_CRL_get0_lastUpdate(list), X509_CRL_get0_lastUpdate(holding)) <= 0)
            continue;
        int listed = X509_CRL_get0_by_cert(list, NULL, certificate);
        bool whole =
            !certificate_list_has(list, NID_delta_crl) && !certificate_list_has(list, NID_issuing_distribution_point);
        if ((listed == LISTED_AS_RELEASED || (listed == 0 && whole)) && certificate_has_signed(issuer, list))
            return true;
    }
    return false;
}

static bool certificate_is_listed(X509_STORE *store, X509 *certificate, const X509 *issuer)
{
    for (int i = 0; i < certificate_count_objects(store); i++) {
        X509_CRL *list = certificate_list_at(store, i, issuer);
        X509_REVOKED *entry = NULL;
        if (list && X509_CRL_get0_by_cert(list, &entry, certificate) == LISTED_AS_REVOKED &&
            certificate_has_signed(issuer, list) &&
            !(certificate_is_hold(entry) && certificate_is_released(store, certificate, issuer, list)))
            return true;
    }
    return false;
}

/* The next certificate of the chain. The last one has issued itself. */
static X509 *certificate_issuer_at(X509_STORE_CTX *check, int depth)
{
    STACK_OF(X509) *chain = X509_STORE_CTX_get0_chain(check);

    return sk_X509_value(chain, depth + 1 < sk_X509_num(chain) ? depth + 1 : depth);
}

/*
 * OpenSSL calls this for each certificate of a chain. Its own check takes one list for each, passes over delta lists,
 * and refuses everybody if a list is missing or late. Here each list counts that the issuer has signed.
 */
static int certificate_apply_lists(int valid, X509_STORE_CTX *check)
{
    X509 *certificate = X509_STORE_CTX_get_current_cert(check);
    const X509 *issuer = certificate_issuer_at(check, X509_STORE_CTX_get_error_depth(check));

    if (!valid || !certificate || !issuer ||
        !certificate_is_listed(X509_STORE_CTX_get0_store(check), certificate, issuer))
        return valid;
    X509_STORE_CTX_set_error(check, X509_V_ERR_CERT_REVOKED);
    return 0;
}

bool certificate_use_revocations(SSL_CTX *ctx, const char *file)
{
    X509_STORE *store = SSL_CTX_get_cert_store(ctx);

    X509_STORE_set_verify_cb(store, certificate_apply_lists);
    if (!file)
        return true;
    X509_LOOKUP *lookup = X509_STORE_add_lookup(store, X509_LOOKUP_file());
    return lookup && X509_load_crl_file(lookup, file, X509_FILETYPE_PEM) > 0;
}

static int certificate_find_lists(X509_STORE *store, const X509 *issuer, const char *file, struct err *err)
{
    bool delta = false;

    for (int i = 0; i < certificate_count_objects(store); i++) {
        X509_CRL *list = certificate_list_at(store, i, issuer);
        if (!list || !certificate_has_signed(issuer, list))
            continue;
        if (!certificate_list_has(list, NID_delta_crl))
            return 0;
        delta = true;
    }
    return err_set(err, ERR_CONFIG, "the revocation list '%s' %s", file,
                   delta ? "has only a delta list of this node's issuer: add the full list"
                         : "is not from the issuer of this node's certificate");
}

int certificate_check_revocations(SSL_CTX *ctx, const char *file, struct err *err)
{
    STACK_OF(X509) *chain = NULL;
    X509_STORE *store = SSL_CTX_get_cert_store(ctx);
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    int failed = 0;

    (void)SSL_CTX_get0_chain_certs(ctx, &chain);
    if (!check || !X509_STORE_CTX_init(check, store, SSL_CTX_get0_certificate(ctx), chain))
        failed = err_set(err, ERR_MEMORY, "out of memory");
    else if (X509_verify_cert(check) > 0) /* certificate_check() names the other cases */
        failed = certificate_find_lists(store, certificate_issuer_at(check, 0), file, err);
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

int64_t certificate_file_end_s(const char *file, bool *ret_self_signed)
{
    struct tm end = { 0 };

    (void)ERR_set_mark();
    BIO *input = BIO_new_file(file, "r");
    X509 *certificate = input ? PEM_read_bio_X509(input, NULL, NULL, NULL) : NULL;
    bool known = certificate && ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &end) == 1;
    *ret_self_signed =
        known && X509_NAME_cmp(X509_get_issuer_name(certificate), X509_get_subject_name(certificate)) == 0;
    X509_free(certificate);
    BIO_free(input);
    (void)ERR_pop_to_mark();
    return known ? timegm(&end) : 0;
}
