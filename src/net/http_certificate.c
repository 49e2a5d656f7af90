/* http_certificate.c - see http_certificate.h. */
#include "net/http_certificate.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <sys/stat.h>
#include <time.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/secret.h"

#define FILE_BYTES_MAX 65536
/* Each handshake is signed in the daemon's loop, and an RSA key of twice this size would take eight times as long. */
#define KEY_BITS_MAX 4096

/* Accepts only a regular file, because opening a named pipe would block the daemon. */
static int http_certificate_read_file(const char *path, struct buf *ret_text, struct err *err)
{
    struct stat found;

    if (stat(path, &found) == 0 && !S_ISREG(found.st_mode))
        return err_set(err, ERR_CONFIG, "'%s' is not a regular file", path);
    return file_read_text(path, FILE_BYTES_MAX, ret_text, err);
}

static int64_t http_certificate_seconds(const ASN1_TIME *moment)
{
    struct tm parts;

    return ASN1_TIME_to_tm(moment, &parts) == 1 ? timegm(&parts) : 0;
}

/* Checks that the two texts form a pair, and notes the validity. */
static int http_certificate_parse(struct http_certificate *certificate, struct err *err)
{
    char no_passphrase[] = ""; /* with NULL, OpenSSL would prompt on the terminal */
    BIO *chain_text = BIO_new_mem_buf(certificate->chain.bytes, -1);
    BIO *key_text = BIO_new_mem_buf(certificate->key.bytes, -1);
    X509 *own = chain_text ? PEM_read_bio_X509(chain_text, NULL, NULL, no_passphrase) : NULL;
    EVP_PKEY *key = key_text ? PEM_read_bio_PrivateKey(key_text, NULL, NULL, no_passphrase) : NULL;
    int failed = 0;

    if (!own) {
        failed = err_set(err, ERR_CONFIG, "http_cert_file contains no certificate in PEM format");
    } else if (!key) {
        failed = err_set(err, ERR_CONFIG, "http_key_file contains no unencrypted private key in PEM format");
    } else if (X509_check_private_key(own, key) != 1) {
        failed = err_set(err, ERR_CONFIG, "http_key_file does not match the first certificate in http_cert_file");
    } else if (EVP_PKEY_bits(key) > KEY_BITS_MAX) {
        failed = err_set(err, ERR_CONFIG, "the key in http_key_file has more than %d bits", KEY_BITS_MAX);
    } else {
        certificate->begins_s = http_certificate_seconds(X509_get0_notBefore(own));
        certificate->ends_s = http_certificate_seconds(X509_get0_notAfter(own));
        certificate->life = pem_end_of_path((const char *)certificate->chain.bytes, clock_wall_us() / 1000000);
    }
    EVP_PKEY_free(key);
    X509_free(own);
    (void)BIO_free(key_text);
    (void)BIO_free(chain_text);
    ERR_clear_error(); /* the connections between the members share OpenSSL's error queue */
    return failed;
}

int http_certificate_read(const char *cert_file, const char *key_file, struct http_certificate *ret, struct err *err)
{
    *ret = (struct http_certificate){ 0 };
    if (!cert_file[0] && !key_file[0])
        return 0;
    if (!cert_file[0] || !key_file[0])
        return err_set(err, ERR_CONFIG, "only one of http_cert_file and http_key_file is set");
    int failed = secret_check_access("certificate", cert_file, err);
    if (!failed)
        failed = http_certificate_read_file(cert_file, &ret->chain, err);
    if (!failed)
        failed = secret_check_key(key_file, err);
    if (!failed)
        failed = http_certificate_read_file(key_file, &ret->key, err);
    if (!failed)
        failed = http_certificate_parse(ret, err);
    if (failed)
        http_certificate_release(ret);
    return failed;
}

int http_certificate_check_time(const struct http_certificate *certificate, int64_t now_s, struct err *err)
{
    if (!certificate->chain.bytes || (now_s >= certificate->begins_s && now_s <= certificate->ends_s))
        return 0;
    return err_set(err, ERR_CONFIG, "the certificate from http_cert_file %s",
                   now_s < certificate->begins_s ? "is not valid yet" : "has expired");
}

/* The keys need no comparison, because each matches its certificate. */
bool http_certificate_equals(const struct http_certificate *one, const struct http_certificate *other)
{
    return one->chain.length == other->chain.length &&
           (one->chain.length == 0 || memcmp(one->chain.bytes, other->chain.bytes, one->chain.length) == 0);
}

void http_certificate_release(struct http_certificate *certificate)
{
    if (certificate->key.bytes)
        secret_wipe((char *)certificate->key.bytes, certificate->key.length);
    buf_release(&certificate->key);
    buf_release(&certificate->chain);
    *certificate = (struct http_certificate){ 0 };
}
