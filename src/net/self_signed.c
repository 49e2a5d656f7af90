/* self_signed.c - see self_signed.h. */
#include "net/self_signed.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>

#define NEVER_ENDS "99991231235959Z" /* RFC 5280, 4.1.2.5 */
#define SLOW_CLOCK_S (24L * 60 * 60)

int self_signed_make(const char *name, struct buf *ret, struct err *err)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509 *certificate = X509_new();
    X509_NAME *subject = X509_NAME_new();
    BIO *text = BIO_new(BIO_s_secmem());
    char *bytes = NULL;

    const bool made = key && certificate && subject && text && X509_set_version(certificate, X509_VERSION_3) &&
                      ASN1_INTEGER_set(X509_get_serialNumber(certificate), 1) &&
                      X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_ASC, (const unsigned char *)name, -1, -1, 0) &&
                      X509_set_subject_name(certificate, subject) && X509_set_issuer_name(certificate, subject) &&
                      X509_gmtime_adj(X509_getm_notBefore(certificate), -SLOW_CLOCK_S) &&
                      ASN1_TIME_set_string_X509(X509_getm_notAfter(certificate), NEVER_ENDS) &&
                      X509_set_pubkey(certificate, key) && X509_sign(certificate, key, EVP_sha256()) > 0 &&
                      PEM_write_bio_X509(text, certificate) &&
                      PEM_write_bio_PrivateKey(text, key, NULL, NULL, 0, NULL, NULL);
    const long length = made ? BIO_get_mem_data(text, &bytes) : 0;
    buf_put(ret, bytes ? bytes : "", (size_t)length);
    BIO_free(text);
    X509_NAME_free(subject);
    X509_free(certificate);
    EVP_PKEY_free(key);
    ERR_clear_error();
    return made && !ret->failed ? 0 : err_set(err, ERR_SYSTEM, "OpenSSL could not make a certificate");
}

bool self_signed_is_whole(const char *path)
{
    SSL_CTX *context = SSL_CTX_new(TLS_server_method());
    const bool whole = context && SSL_CTX_use_certificate_chain_file(context, path) == 1 &&
                       SSL_CTX_use_PrivateKey_file(context, path, SSL_FILETYPE_PEM) == 1;

    SSL_CTX_free(context);
    ERR_clear_error();
    return whole;
}
