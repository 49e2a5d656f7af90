/* pem_end.c - see pem_end.h. */
#include "net/pem_end.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <sys/stat.h>
#include <time.h>

#define DEPTH_MAX 8

/* Frees the source, which may be NULL. */
static STACK_OF(X509_INFO) * pem_take(BIO *bio)
{
    static char no_password[] = "";
    STACK_OF(X509_INFO) *all = bio ? PEM_X509_INFO_read_bio(bio, NULL, NULL, no_password) : NULL;

    BIO_free(bio);
    ERR_clear_error();
    return all;
}

static STACK_OF(X509_INFO) * pem_read(const char *file)
{
    struct stat found;

    return pem_take(file && stat(file, &found) == 0 && S_ISREG(found.st_mode) ? BIO_new_file(file, "r") : NULL);
}

static int64_t pem_seconds(const ASN1_TIME *moment)
{
    struct tm parts = { 0 };

    return moment && ASN1_TIME_to_tm(moment, &parts) ? timegm(&parts) : 0;
}

static struct pem_life pem_life_of(const X509_INFO *info, bool list)
{
    if (!info)
        return (struct pem_life){ 0 };
    return (
        struct pem_life){ pem_seconds(list ? X509_CRL_get0_lastUpdate(info->crl) : X509_get0_notBefore(info->x509)),
                          pem_seconds(list ? X509_CRL_get0_nextUpdate(info->crl) : X509_get0_notAfter(info->x509)) };
}

static const X509_NAME *pem_name_of(const X509_INFO *info, bool list)
{
    if (list)
        return info->crl ? X509_CRL_get_issuer(info->crl) : NULL;
    return info->x509 ? X509_get_subject_name(info->x509) : NULL;
}

/* name NULL: any. */
static const X509_INFO *pem_find_latest(STACK_OF(X509_INFO) * all, const X509_NAME *name, bool list)
{
    const X509_INFO *latest = NULL;

    for (int i = 0; i < sk_X509_INFO_num(all); i++) {
        const X509_INFO *info = sk_X509_INFO_value(all, i);
        if (pem_name_of(info, list) && (!name || X509_NAME_cmp(pem_name_of(info, list), name) == 0) &&
            pem_life_of(info, list).ends_s > pem_life_of(latest, list).ends_s)
            latest = info;
    }
    return latest;
}

static struct pem_life pem_earlier(struct pem_life one, struct pem_life other)
{
    return one.ends_s == 0 || (other.ends_s != 0 && other.ends_s < one.ends_s) ? other : one;
}

static struct pem_life pem_end_of_first(const char *file, bool list)
{
    STACK_OF(X509_INFO) *all = pem_read(file);
    struct pem_life first = { 0 };

    for (int i = 0; i < sk_X509_INFO_num(all); i++) {
        const X509_NAME *name = pem_name_of(sk_X509_INFO_value(all, i), list);
        if (name)
            first = pem_earlier(first, pem_life_of(pem_find_latest(all, name, list), list));
    }
    sk_X509_INFO_pop_free(all, X509_INFO_free);
    return first;
}

struct pem_life pem_end_of_chain(const char *file)
{
    return pem_end_of_first(file, false);
}

/*
 * Returns whether an issuer is an expired leftover, such as a cross-signature, which clients bypass by a root of their
 * own. Only a direct issuer that is no root, and was valid when the server's certificate began, is taken to be needed.
 */
static bool pem_is_leftover(const X509_INFO *issuer, int level, struct pem_life own, int64_t now_s)
{
    const int64_t ends_s = pem_life_of(issuer, false).ends_s;

    if (ends_s >= now_s)
        return false;
    return level > 1 || ends_s < own.begins_s ||
           X509_NAME_cmp(X509_get_subject_name(issuer->x509), X509_get_issuer_name(issuer->x509)) == 0;
}

struct pem_life pem_end_of_path(const char *text, int64_t now_s)
{
    STACK_OF(X509_INFO) *all = pem_take(BIO_new_mem_buf(text, -1));
    const X509_INFO *info = NULL;
    struct pem_life first = { 0 };

    for (int i = 0; i < sk_X509_INFO_num(all) && !(info && info->x509); i++)
        info = sk_X509_INFO_value(all, i);
    for (int level = 0; level <= DEPTH_MAX && info && info->x509; level++) {
        if (level > 0 && pem_is_leftover(info, level, first, now_s))
            break;
        first = pem_earlier(first, pem_life_of(info, false));
        info = pem_find_latest(all, X509_get_issuer_name(info->x509), false);
    }
    sk_X509_INFO_pop_free(all, X509_INFO_free);
    return first;
}

struct pem_life pem_end_of_lists(const char *file)
{
    return pem_end_of_first(file, true);
}

struct pem_life pem_end_of_authorities(const char *file, const char *leaf_file)
{
    STACK_OF(X509_INFO) *authorities = pem_read(file);
    STACK_OF(X509_INFO) *chain = pem_read(leaf_file);
    struct pem_life first = { 0 };

    for (int i = 0; i < sk_X509_INFO_num(chain); i++) {
        const X509_INFO *info = sk_X509_INFO_value(chain, i);
        for (int depth = 0; depth < DEPTH_MAX && info && info->x509; depth++) {
            info = pem_find_latest(authorities, X509_get_issuer_name(info->x509), false);
            first = pem_earlier(first, pem_life_of(info, false));
        }
    }
    if (first.ends_s == 0)
        first = pem_life_of(pem_find_latest(authorities, NULL, false), false);
    sk_X509_INFO_pop_free(authorities, X509_INFO_free);
    sk_X509_INFO_pop_free(chain, X509_INFO_free);
    return first;
}
