/* test_clear_password.c - a request for the password in the clear is seen, however the login is encrypted. */
#include <arpa/inet.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <poll.h>

#include "base/file.h"
#include "base/text.h"
#include "net/self_signed.h"
#include "pg/connections/clear_password.h"
#include "unit.h"

#define WAIT_MS 10000
#define STEPS_MAX 10000

static const char clear_request[] = "R\0\0\0\10\0\0\0\3";
static const char scram_request[] = "R\0\0\0\27\0\0\0\12SCRAM-SHA-256\0\0";
static bool has_ticket;

/* The tarball has an OpenSSL of its own, which libpq does not see, and which cannot read libpq's connections. */
[[gnu::visibility("hidden")]] int SSL_peek(SSL *ssl, void *buf, int num)
{
    (void)ssl;
    (void)buf;
    (void)num;
    return 0;
}

/* Real encryption by GSSAPI needs a Kerberos server. */
[[gnu::visibility("hidden")]] int PQgssEncInUse(PGconn *connection)
{
    (void)connection;
    return has_ticket;
}

struct login {
    int server;
    SSL *tls;
    PGconn *client;
};

static void login_release(struct login *login)
{
    PQfinish(login->client);
    SSL_free(login->tls);
    file_close(&login->server);
}

static SSL *make_tls(int fd)
{
    AUTO(buf) pem = { .max = 8192 };
    SSL_CTX *context = SSL_CTX_new(TLS_server_method());

    CU_ASSERT_EQUAL(self_signed_make("server", &pem, NULL), 0);
    BIO *text = BIO_new_mem_buf(pem.bytes, (int)pem.length);
    X509 *certificate = PEM_read_bio_X509(text, NULL, NULL, NULL);
    EVP_PKEY *key = PEM_read_bio_PrivateKey(text, NULL, NULL, NULL);
    CU_ASSERT(SSL_CTX_use_certificate(context, certificate) == 1 && SSL_CTX_use_PrivateKey(context, key) == 1);
    SSL *tls = SSL_new(context);
    CU_ASSERT_EQUAL(SSL_set_fd(tls, fd), 1);
    EVP_PKEY_free(key);
    X509_free(certificate);
    BIO_free(text);
    SSL_CTX_free(context);
    return tls;
}

/* Takes a login to the point at which libpq waits for the server's first request. */
static void login_begin(struct login *login, bool encrypts)
{
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    socklen_t length = sizeof address;
    AUTO_FD listener = socket(AF_INET, SOCK_STREAM, 0);
    char request[8];

    CU_ASSERT(bind(listener, (struct sockaddr *)&address, length) == 0 && listen(listener, 1) == 0 &&
              getsockname(listener, (struct sockaddr *)&address, &length) == 0);
    login->client = PQconnectStart(text_of("host=127.0.0.1 port=%d user=u gssencmode=disable sslmode=%s",
                                           ntohs(address.sin_port), encrypts ? "require" : "disable")
                                       .text);
    login->server = accept4(listener, NULL, NULL, SOCK_NONBLOCK);
    for (int i = 0; i < STEPS_MAX && PQstatus(login->client) != CONNECTION_AWAITING_RESPONSE; i++) {
        (void)PQconnectPoll(login->client);
        if (encrypts && !login->tls && recv(login->server, request, sizeof request, 0) == sizeof request) {
            CU_ASSERT_EQUAL(send(login->server, "S", 1, 0), 1);
            login->tls = make_tls(login->server);
        } else if (login->tls) {
            (void)SSL_accept(login->tls);
        }
        (void)poll(NULL, 0, 1);
    }
    CU_ASSERT_EQUAL(PQstatus(login->client), CONNECTION_AWAITING_RESPONSE);
}

static enum clear_password look_at(const char *request, size_t length, bool encrypts)
{
    AUTO(login) login = { .server = -1 };
    enum clear_password found = CLEAR_PASSWORD_WAIT;

    login_begin(&login, encrypts);
    CU_ASSERT_EQUAL(login.tls ? SSL_write(login.tls, request, (int)length) : send(login.server, request, length, 0),
                    (ssize_t)length);
    while (found == CLEAR_PASSWORD_WAIT &&
           poll(&(struct pollfd){ .fd = PQsocket(login.client), .events = POLLIN }, 1, WAIT_MS) > 0)
        found = clear_password_look(login.client);
    return found;
}

static void sees_the_request(void)
{
    for (int encrypts = 0; encrypts <= 1; encrypts++) {
        CU_ASSERT_EQUAL(look_at(clear_request, sizeof clear_request - 1, encrypts), CLEAR_PASSWORD_ASKED);
        CU_ASSERT_EQUAL(look_at(scram_request, sizeof scram_request - 1, encrypts), CLEAR_PASSWORD_NO);
    }
}

static void leaves_kerberos_alone(void)
{
    static const char packet[] = "\0\0\0\10\5\4\7\377\0\0\0\0";

    has_ticket = true;
    CU_ASSERT_EQUAL(look_at(packet, sizeof packet - 1, false), CLEAR_PASSWORD_NO);
    has_ticket = false;
    CU_ASSERT_EQUAL(look_at(packet, sizeof packet - 1, false), CLEAR_PASSWORD_ASKED);
}

static const struct unit_test tests[] = {
    { "the request is seen with and without TLS, also if the program has another OpenSSL than libpq",
      sees_the_request },
    { "a packet of GSSAPI is not taken for such a request", leaves_kerberos_alone },
};

const struct unit_suite suite_clear_password = UNIT_SUITE("clear_password", tests);
