/* test_revocations.c - each list that the issuer has signed revokes, and no other one. */
#include "certificates.h"
#include "net/certificate.h"

#include <openssl/x509v3.h>

#define SERIAL 7

enum entry { NO_ENTRY = -1, REVOKED = CRL_REASON_KEY_COMPROMISE, HELD = CRL_REASON_CERTIFICATE_HOLD };

/* Each has the name of the authority "ca". */
struct list {
    const char *signer; /* NULL: there is no list */
    int age_days;
    int entry; /* the reason for the node's certificate, or NO_ENTRY */
    bool delta;
    bool partial; /* it has an issuing distribution point that the certificate does not name */
};

static char directory[512];

static EVP_PKEY *read_key(const char *name)
{
    FILE *file = certificate_open(directory, name, "key", "r");
    EVP_PKEY *key = PEM_read_PrivateKey(file, NULL, NULL, NULL);

    (void)fclose(file);
    return key;
}

static void add_entry(X509_CRL *list, int code, ASN1_TIME *at)
{
    X509_REVOKED *entry = X509_REVOKED_new();
    ASN1_INTEGER *serial = ASN1_INTEGER_new();
    ASN1_ENUMERATED *reason = ASN1_ENUMERATED_new();

    CU_ASSERT(ASN1_INTEGER_set(serial, SERIAL) && X509_REVOKED_set_serialNumber(entry, serial) &&
              X509_REVOKED_set_revocationDate(entry, at) && ASN1_ENUMERATED_set(reason, code) &&
              X509_REVOKED_add1_ext_i2d(entry, NID_crl_reason, reason, 0, 0) && X509_CRL_add0_revoked(list, entry));
    ASN1_INTEGER_free(serial);
    ASN1_ENUMERATED_free(reason);
}

static void write_list(FILE *file, const struct list *wanted)
{
    X509_CRL *list = X509_CRL_new();
    ASN1_TIME *first = X509_gmtime_adj(NULL, -(long)wanted->age_days * DAY_S);
    ASN1_INTEGER *number = ASN1_INTEGER_new();
    X509_EXTENSION *point =
        X509V3_EXT_nconf_nid(NULL, NULL, NID_issuing_distribution_point, "critical,fullname:URI:urn:lists:1");
    EVP_PKEY *key = read_key(wanted->signer);

    certificate_name(X509_CRL_get_issuer(list), "ca");
    CU_ASSERT(X509_CRL_set_version(list, 1) && X509_CRL_set1_lastUpdate(list, first) && ASN1_INTEGER_set(number, 1) &&
              X509_CRL_add1_ext_i2d(list, NID_crl_number, number, 0, 0));
    CU_ASSERT(!wanted->delta || X509_CRL_add1_ext_i2d(list, NID_delta_crl, number, 1, 0));
    CU_ASSERT(!wanted->partial || X509_CRL_add_ext(list, point, -1));
    if (wanted->entry != NO_ENTRY)
        add_entry(list, wanted->entry, first);
    CU_ASSERT(X509_CRL_sign(list, key, EVP_sha256()) > 0 && PEM_write_X509_CRL(file, list));
    EVP_PKEY_free(key);
    X509_EXTENSION_free(point);
    ASN1_INTEGER_free(number);
    ASN1_TIME_free(first);
    X509_CRL_free(list);
}

/* The context of a node whose certificate has the number SERIAL. */
static SSL_CTX *open_node(const struct list lists[2])
{
    SSL_CTX *ctx = SSL_CTX_new(TLS_method());
    char path[600];
    FILE *file = certificate_open(directory, "node", "crt", "r");
    X509 *certificate = PEM_read_X509(file, NULL, NULL, NULL);
    EVP_PKEY *key = read_key("ca");

    (void)fclose(file);
    CU_ASSERT(ASN1_INTEGER_set(X509_get_serialNumber(certificate), SERIAL) &&
              X509_sign(certificate, key, EVP_sha256()) > 0 && SSL_CTX_use_certificate(ctx, certificate));
    X509_free(certificate);
    EVP_PKEY_free(key);
    file = certificate_open(directory, "lists", "crl", "w");
    for (size_t i = 0; i < 2 && lists[i].signer; i++)
        write_list(file, &lists[i]);
    (void)fclose(file);
    (void)snprintf(path, sizeof path, "%s/ca.crt", directory);
    CU_ASSERT(SSL_CTX_load_verify_locations(ctx, path, NULL));
    (void)snprintf(path, sizeof path, "%s/lists.crl", directory);
    CU_ASSERT(certificate_use_revocations(ctx, path));
    return ctx;
}

static void each_list_of_the_issuer_counts(void)
{
    static const struct {
        struct list lists[2];
        bool revoked;
        const char *problem;
    } cases[] = {
        { { { "ca", 5, REVOKED, false, false }, { "new", 1, NO_ENTRY, false, false } }, true, NULL },
        { { { "ca", 5, NO_ENTRY, false, false }, { "new", 1, REVOKED, false, false } }, false, NULL },
        { { { "ca", 5, NO_ENTRY, false, false }, { "ca", 1, REVOKED, true, false } }, true, NULL },
        { { { "ca", 5, HELD, false, false }, { "ca", 1, CRL_REASON_REMOVE_FROM_CRL, true, false } }, false, NULL },
        { { { "ca", 5, HELD, false, false }, { "ca", 1, NO_ENTRY, false, false } }, false, NULL },
        { { { "ca", 5, HELD, false, false }, { "ca", 1, NO_ENTRY, true, false } }, true, NULL },
        { { { "ca", 5, HELD, false, false }, { "new", 1, NO_ENTRY, false, false } }, true, NULL },
        { { { "ca", 5, REVOKED, false, true } }, true, NULL },
        { { { "ca", 5, NO_ENTRY, false, true } }, false, NULL },
        { { { "ca", 5, NO_ENTRY, true, false } }, false, "only a delta list" },
    };

    (void)mkdir(unit_path(directory, sizeof directory, "revocations"), 0700);
    certificate_make(directory, "ca", "ca", -400, 400);
    certificate_make(directory, "new", "new", -400, 400);
    certificate_make(directory, "node", "ca", -1, 300);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct err refusal = { 0 };
        struct err problem = { 0 };
        SSL_CTX *ctx = open_node(cases[i].lists);

        (void)certificate_check(ctx, "node.crt", &refusal);
        (void)certificate_check_revocations(ctx, "lists.crl", &problem);
        CU_ASSERT(cases[i].revoked ? strstr(refusal.text, "revoked") != NULL : refusal.code == 0);
        CU_ASSERT(cases[i].problem ? strstr(problem.text, cases[i].problem) != NULL : problem.code == 0);
        SSL_CTX_free(ctx);
    }
}

static const struct unit_test tests[] = {
    { "each list of the issuer counts, and no other one", each_list_of_the_issuer_counts },
};

const struct unit_suite suite_revocations = UNIT_SUITE("revocations", tests);
