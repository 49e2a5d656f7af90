/*
 * test_certificate_keeper.c - a node takes a renewed certificate without a restart, keeps the earlier one if the new
 * one is bad, and warns before it ends.
 */
#include "daemon/keepers/certificate_keeper.h"

#include "base/log.h"
#include "certificates.h"
#include "member/private.h"
#include "net_nodes.h"

#define HOUR INT64_C(3600000000)

static struct manager manager;

struct files {
    char directory[512];
    char cert[600], key[600], ca[600];
};

/* A directory with an authority, and with a certificate of the node that it has signed. */
static struct certificate_keeper open_keeper(struct node *node, struct files *files, const char *name, int first_day,
                                             int last_day)
{
    const char *directory = unit_path(files->directory, sizeof files->directory, name);

    (void)mkdir(directory, 0700);
    certificate_make(directory, "ca", "ca", -400, 400);
    certificate_make(directory, "node", "ca", first_day, last_day);
    (void)snprintf(files->cert, sizeof files->cert, "%s/node.crt", directory);
    (void)snprintf(files->key, sizeof files->key, "%s/node.key", directory);
    (void)snprintf(files->ca, sizeof files->ca, "%s/ca.crt", directory);
    struct certificate_keeper keeper = {
        .manager = &manager,
        .config = { .listen = "127.0.0.1:0", .cert_file = files->cert, .key_file = files->key, .ca_file = files->ca }
    };
    log_set_level(LOG_ERROR);
    open_with(node, &keeper.config);
    return keeper;
}

static int ask(struct node *from, const struct node *to)
{
    struct answer answer = { 0 };

    net_request(from->net, to->address, (const uint8_t *)"ping", 4, 2000, answered, &answer);
    RUN_UNTIL(answer.calls == 1);
    return answer.status;
}

static void a_renewed_certificate_needs_no_restart(void)
{
    struct node first, second;
    struct files old, renewed;

    loop_start();
    struct certificate_keeper keeper = open_keeper(&first, &old, "old", -1, 300);
    (void)open_keeper(&second, &renewed, "renewed", -1, 300);
    certificate_keeper_turn(&keeper, first.net, HOUR);
    CU_ASSERT_STRING_EQUAL(manager.problems[SOURCE_CERTIFICATE], "");
    CU_ASSERT_EQUAL(ask(&first, &second), -ERR_REFUSED); /* the authorities differ */
    CU_ASSERT_EQUAL(rename(renewed.cert, old.cert) | rename(renewed.ca, old.ca), 0);
    certificate_keeper_turn(&keeper, first.net, 2 * HOUR);
    CU_ASSERT_PTR_NOT_NULL(strstr(manager.problems[SOURCE_CERTIFICATE], old.key)); /* it still has the old key */
    CU_ASSERT_EQUAL(rename(renewed.key, old.key), 0);
    certificate_keeper_turn(&keeper, first.net, 3 * HOUR - 1);
    CU_ASSERT_EQUAL(ask(&first, &second), -ERR_REFUSED);
    certificate_keeper_turn(&keeper, first.net, 3 * HOUR);
    CU_ASSERT_STRING_EQUAL(manager.problems[SOURCE_CERTIFICATE], "");
    CU_ASSERT_EQUAL(ask(&first, &second), 0);
    CU_ASSERT_EQUAL(ask(&second, &first), 0);
    end_two_nodes(&first, &second);
}

/* Otherwise one wrong file on all nodes would end the majority. */
static void a_certificate_that_members_would_refuse_is_not_loaded(void)
{
    static const char *const reasons[] = { "valid only until", "unable to get local issuer" };
    struct node first, second;
    struct files files;

    loop_start();
    struct certificate_keeper keeper = open_keeper(&first, &files, "refused", -1, 300);
    open_with(&second, &keeper.config);
    for (unsigned i = 0; i < ARRAY_LEN(reasons); i++) {
        certificate_make(files.directory, "stranger", "stranger", -1, 300);
        certificate_make(files.directory, "node", i == 0 ? "ca" : "stranger", -9, i == 0 ? -1 : 300);
        keeper.loaded_at_us = 0;
        certificate_keeper_turn(&keeper, first.net, HOUR);
        CU_ASSERT_PTR_NOT_NULL(strstr(manager.problems[SOURCE_CERTIFICATE], "earlier TLS certificate stays in use"));
        CU_ASSERT_PTR_NOT_NULL(strstr(manager.problems[SOURCE_CERTIFICATE], reasons[i]));
        CU_ASSERT_EQUAL(ask(&first, &second), 0);
    }
    end_two_nodes(&first, &second);
}

static void the_end_is_announced(void)
{
    static const struct {
        int first_day, last_day;
        bool announced;
    } lives[] = { { -335, 31, false }, { -336, 29, true }, { -1, 6, false }, { -6, 1, true } };

    loop_start();
    for (unsigned i = 0; i < ARRAY_LEN(lives); i++) {
        struct node node;
        struct files files;
        struct certificate_keeper keeper = open_keeper(&node, &files, "end", lives[i].first_day, lives[i].last_day);
        certificate_keeper_turn(&keeper, node.net, HOUR);
        CU_ASSERT_EQUAL(strstr(manager.problems[SOURCE_CERTIFICATE], files.cert) != NULL, lives[i].announced);
        CU_ASSERT_EQUAL(strstr(manager.problems[SOURCE_CERTIFICATE], "systemctl reload") != NULL, lives[i].announced);
        close_node(&node);
    }
    loop_end();
}

/* An empty list in the name of the issuer, which SIGNER.key signs. */
static void make_list(const char *directory, const char *issuer, const char *signer, int last_day)
{
    X509_CRL *list = X509_CRL_new();
    ASN1_TIME *first = X509_gmtime_adj(NULL, -9L * DAY_S);
    ASN1_TIME *last = X509_gmtime_adj(NULL, (long)last_day * DAY_S);
    FILE *file = certificate_open(directory, signer, "key", "r");
    EVP_PKEY *key = PEM_read_PrivateKey(file, NULL, NULL, NULL);

    (void)fclose(file);
    certificate_name(X509_CRL_get_issuer(list), issuer);
    CU_ASSERT(X509_CRL_set1_lastUpdate(list, first) && X509_CRL_set1_nextUpdate(list, last));
    CU_ASSERT(X509_CRL_sign(list, key, EVP_sha256()) > 0);
    file = certificate_open(directory, "list", "crl", "w");
    CU_ASSERT(PEM_write_X509_CRL(file, list));
    (void)fclose(file);
    EVP_PKEY_free(key);
    ASN1_TIME_free(first);
    ASN1_TIME_free(last);
    X509_CRL_free(list);
}

static void a_list_of_another_authority_is_a_problem(void)
{
    static const struct {
        const char *issuer, *signer;
        int last_day;
        const char *problem;
    } lists[] = { { "other", "other", 9, "not from the issuer" },
                  { "ca", "other", 9, "not from the issuer" },
                  { "ca", "other", -1, "not from the issuer" },
                  { "ca", "ca", -1, "out of date" },
                  { "ca", "ca", 9, NULL } };
    const char *problem = manager.problems[SOURCE_CERTIFICATE];
    struct node first, second;
    struct files files;
    char path[600];

    loop_start();
    struct certificate_keeper keeper = open_keeper(&first, &files, "lists", -1, 300);
    open_with(&second, &keeper.config);
    certificate_make(files.directory, "other", "other", -1, 300);
    (void)snprintf(path, sizeof path, "%s/list.crl", files.directory);
    keeper.config.crl_file = path;
    for (unsigned i = 0; i < ARRAY_LEN(lists); i++) {
        make_list(files.directory, lists[i].issuer, lists[i].signer, lists[i].last_day);
        keeper.loaded_at_us = 0;
        certificate_keeper_turn(&keeper, first.net, HOUR);
        CU_ASSERT(lists[i].problem ? strstr(problem, lists[i].problem) != NULL : problem[0] == '\0');
        CU_ASSERT_EQUAL(ask(&first, &second), 0);
    }
    end_two_nodes(&first, &second);
}

static const struct unit_test tests[] = {
    { "a renewed certificate needs no restart", a_renewed_certificate_needs_no_restart },
    { "a certificate that members would refuse is not loaded", a_certificate_that_members_would_refuse_is_not_loaded },
    { "a revocation list of another authority is a problem", a_list_of_another_authority_is_a_problem },
    { "the end is announced, by the certificate's length of life", the_end_is_announced },
};

const struct unit_suite suite_certificate_keeper = UNIT_SUITE("certificate_keeper", tests);
