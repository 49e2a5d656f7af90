/*
 * test_cli_config_check.c - rmctl config check, and the reading of raftmgr.conf by all commands. A check that says yes
 * is right, and a member is never kept from starting by a file that an earlier release has taken.
 */
#include <fcntl.h>
#include <sys/stat.h>

#include "certificates.h"
#include "played_daemon.h"

#define SERVER "node_id=2\nnode_name=node2\nconninfo='host=h'\ndata_directory='/nowhere/d'\n"
#define SECRET "0123456789abcdef0123456789abcdef"
#define PRINTS(text) CU_ASSERT_PTR_NOT_NULL(strstr(run.out, text))

static void put_file(const char *name, const char *text, unsigned mode)
{
    CU_ASSERT_EQUAL_FATAL(file_replace(at_host(name), text, strlen(text), mode, NULL), 0);
}

/* A whole raftmgr.conf, with `more` from line 8 on. */
static void put_config(const char *name, const char *more)
{
    static char text[16384];

    (void)snprintf(text, sizeof text,
                   SERVER "peer_advertise='h:1'\nsecret_file='%s'\nstate_directory='%s'\n%s\nruntime_directory='%s'\n",
                   at_host("secret"), at_host("state"), more, at_host("run"));
    put_file(name, text, 0600);
    put_file("secret", SECRET "\n", 0600);
}

static void check(const char *more, int status, const char *said)
{
    put_config("cli.conf", more);
    RMCTL(NULL, "config", "check");
    CU_ASSERT_EQUAL(run.status, status);
    CU_ASSERT(strstr(run.out, said) || strstr(run.errors, said));
    if (run.status != status || !(strstr(run.out, said) || strstr(run.errors, said)))
        printf("\n    for %.80s: %s%s", more, run.out, run.errors);
}

static void doubtful_values(void)
{
    check("pgbouncer_pause_timeout = 300", 1, ":8: pgbouncer_pause_timeout needs a unit");
    check("http_listen = 9187", 1, ":8: http_listen must be host:port, and '9187' is a port alone");
    check("http_listen = Off", 1, "leave the line out");
    check("join = 'one;two'", 1, ":8: join has a semicolon");
    check("location = 'K\xf6ln'", 1, ":8: location is not UTF-8");
    check("location = 'east\\007'", 1, ":8: location has a control character (U+0007)");
    check("location = 'east '", 1, "ends with a blank");
    check("log_file = 'daemon.log'", 1, ":8: log_file must be an absolute path");
    check("conninfo = 'host=h password = x'", 1, "contains a password");
}

static void ordinary_values(void)
{
    char mappings[4096] = "";

    check("location = 'Köln, 東京'\nrecovery_min_apply_delay = 500\njoin = '[fe80::1%eth0]:1, b_2'", 0, "is valid");
    check("conninfo = 'host=password-1 dbname=passwords passfile=/etc/password'", 0, "is valid");
    for (int i = 0; i < 32; i++)
        (void)snprintf(
            mappings + strlen(mappings), sizeof mappings - strlen(mappings),
            "tablespace_mapping='/srv/postgresql/tablespaces/space_%02d=/mnt/volumes/tablespaces/space_%02d'\n", i, i);
    check(mappings, 0, "is valid");
    put_config("cli.conf", "config_directory = '/etc/postgresql/17/shop/'");
    RMCTL(NULL, "--dump-config");
    PRINTS("server_log_file|/var/log/postgresql/postgresql-17-shop.log\n");
}

static void the_secret_is_read(void)
{
    static const struct {
        const char *text;
        unsigned mode;
        int status;
    } rows[] = {
        { "", 0600, 1 },
        { "short\n", 0600, 1 },
        { SECRET, 0644, 1 },
        { SECRET "\n" SECRET "\n", 0600, 1 },
        { "\xef\xbb\xbf" SECRET "\r\n", 0600, 0 },
    };

    put_config("cli.conf", "");
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        put_file("secret", rows[i].text, rows[i].mode);
        RMCTL(NULL, "config", "check");
        CU_ASSERT_EQUAL(run.status, rows[i].status);
        PRINTS(rows[i].status ? at_host("secret") : "is valid");
    }
}

/* The lines of a node with a certificate, and with this key. */
static void check_certificate(const char *key, int status, const char *said)
{
    char lines[4096];

    (void)snprintf(lines, sizeof lines, "secret_file=''\ntls_cert_file='%s'\n", at_host("node.crt"));
    (void)snprintf(lines + strlen(lines), sizeof lines - strlen(lines), "tls_key_file='%s'\ntls_ca_file='%s'",
                   at_host(key), at_host("ca.crt"));
    check(lines, status, said);
}

static void certificates_are_loaded(void)
{
    char directory[PATH_SIZE];

    (void)text_copy(directory, sizeof directory, at_host("."));
    certificate_make(directory, "ca", "ca", -400, 400);
    certificate_make(directory, "other", "other", -400, 400);
    certificate_make(directory, "node", "ca", -1, 300);
    check_certificate("node.key", 0, "is valid");
    check_certificate("other.key", 1, "could not use private key");
    certificate_make(directory, "node", "ca", -300, 3);
    check_certificate("node.key", 0, "WARNING: ");
    certificate_make(directory, "node", "ca", -300, -1);
    check_certificate("node.key", 1, "node.crt");
    certificate_make(directory, "node", "other", -1, 300);
    check_certificate("node.key", 1, "node.crt");
    put_file("node.crt", "no certificate\n", 0600);
    check_certificate("node.key", 1, "could not use certificate");
}

/* The lines of a node with these files for HTTP. port: the line that sets http_listen, if any. */
static void check_http(const char *port, const char *key, int status, const char *said)
{
    char lines[4096];

    (void)snprintf(lines, sizeof lines, "%s\nhttp_cert_file='%s'\n", port, at_host("http.crt"));
    (void)snprintf(lines + strlen(lines), sizeof lines - strlen(lines), "http_key_file='%s'\nhttp_password_file='%s'",
                   at_host(key), at_host("http.password"));
    check(lines, status, said);
}

/* Replaces http.crt with these files, one after the other. */
static void join_chain(const char *const *names)
{
    char chain[4096];
    size_t used = 0;

    for (const char *const *name = names; *name; name++) {
        ssize_t length = file_read_start(AT_FDCWD, at_host(*name), chain + used, sizeof chain - used);
        CU_ASSERT_FATAL(length > 0);
        used += (size_t)length;
    }
    put_file("http.crt", chain, 0644);
}

/* Makes http.crt, followed by its intermediate certificate and by the root. The numbers are their last days. */
static void make_chain(int own, int intermediate, int root)
{
    char directory[PATH_SIZE];

    (void)text_copy(directory, sizeof directory, at_host("."));
    certificate_make(directory, "root", "root", -400, root);
    certificate_make(directory, "middle", "root", -400, intermediate);
    certificate_make(directory, "http", "middle", -400, own);
    join_chain((const char *const[]){ "http.crt", "middle.crt", "root.crt", NULL });
}

static void files_of_an_http_port(void)
{
    static const char port[] = "http_listen = '127.0.0.1:18008'";

    check_http("", "http.key", 0, "WARNING: HTTPS");
    check_http("http_listen = ''", "http.key", 0, "WARNING: HTTPS");
    check_http(port, "http.key", 1, "cannot use http_cert_file and http_key_file, and the HTTP port would refuse all");
    make_chain(300, 300, 300);
    check_http(port, "http.key", 1, "would refuse all logins");
    put_file("http.password", "word\n", 0600);
    check_http(port, "http.key", 0, "is valid");
    CU_ASSERT_PTR_NULL(strstr(run.errors, "HTTP"));
    check_http(port, "root.key", 1, "does not match");
    check_http("", "root.key", 0, "does not match");
    make_chain(-1, 300, 300);
    check_http(port, "http.key", 1, "the certificate from http_cert_file has expired");
    make_chain(300, -1, 300);
    check_http(port, "http.key", 0, "http.crt' has expired");
    make_chain(300, 10, 300);
    check_http(port, "http.key", 0, "http.crt' expires in");
    make_chain(300, 300, -1); /* clients may trust another path */
    check_http(port, "http.key", 0, "is valid");
    CU_ASSERT_PTR_NULL(strstr(run.errors, "expire"));
    certificate_make(at_host("."), "old", "old", -400, -1); /* an expired copy of the root that has issued it */
    certificate_make(at_host("."), "http", "old", -400, 300);
    join_chain((const char *const[]){ "http.crt", "old.crt", NULL });
    check_http(port, "http.key", 0, "is valid");
    CU_ASSERT_PTR_NULL(strstr(run.errors, "expire"));
}

static void the_host_is_tried(void)
{
    check("peer_listen = '192.0.2.1:7654'", 1, "peer_listen: could not listen");
    check("http_listen = '192.0.2.1:8008'", 0, "WARNING: http_listen: could not listen");
    check("state_directory = '/nowhere/state'", 1, "cannot write or make state_directory");
    check("log_file = '/nowhere/daemon.log'", 1, "cannot write or make log_file");
    check("pg_bindir = '/nowhere/bin'", 1, "there is no pg_ctl");
    check("passfile = '/nowhere/pgpass'", 0, "WARNING: passfile '/nowhere/pgpass' is not used");
}

static void files_of_repmgr(void)
{
    put_file("cli.conf", SERVER "log_file = 'repmgrd.log'\n", 0600);
    RMCTL(NULL, "config", "check");
    CU_ASSERT_EQUAL(run.status, 0);
    PRINTS("log_file: this is the log of repmgrd");
    put_file("cli.conf", SERVER "conninfo = 'host=h database=repmgr'\n", 0600);
    RMCTL(NULL, "config", "check");
    CU_ASSERT_EQUAL(run.status, 1);
    PRINTS("\"database\"");
}

static void includes_lie_beside_the_link(void)
{
    (void)mkdir(at_host("versions"), 0700);
    put_config("versions/one.conf", "INCLUDE_IF_EXISTS \"here.conf\"");
    put_file("here.conf", "priority = 7\n", 0600);
    (void)unlink(at_host("cli.conf"));
    CU_ASSERT_EQUAL_FATAL(symlink("versions/one.conf", at_host("cli.conf")), 0);
    RMCTL(NULL, "--dump-config");
    PRINTS("priority|7\n");
    put_file("here.conf", "include 'here.conf'\n", 0600);
    RMCTL(NULL, "config", "check");
    SAYS("here.conf:1: more than 10 files include each other\n");
    CU_ASSERT(strlen(run.errors) < 400);
}

static void an_endless_file(void)
{
    lives_s = 20;
    RMCTL(NULL, "config", "check", "/dev/zero");
    lives_s = 0;
    SAYS("is larger than 1048576 bytes");
}

static void no_remark_is_dropped_silently(void)
{
    char lines[4096] = "";

    for (int i = 0; i < 120; i++)
        (void)snprintf(lines + strlen(lines), sizeof lines - strlen(lines), "unknown_%d = 1\n", i);
    (void)text_append(lines, sizeof lines, "failover_validation_command = '/bin/check'\n");
    check(lines, 0, "26 more remarks on this file are not shown");
    PRINTS("failover_validation_command");
}

static void a_member_goes_on_with_its_old_file(void)
{
    put_config("cli.conf", "location = east;");
    RMCTL(NULL, "--dump-config");
    CU_ASSERT_EQUAL(run.status, 1);
    (void)mkdir(at_host("state"), 0700);
    put_file("state/member", "", 0600);
    RMCTL(NULL, "--dump-config");
    PRINTS("location|east;\n");
    SAYS("WARNING: the configuration is taken literally");
    check("location = east;", 1, ":8: the semicolon");
    check("http_listen = 9187", 1, "starts with it all the same");
    CU_ASSERT_EQUAL(unlink(at_host("state/member")), 0);
}

static const struct unit_test tests[] = {
    { "a value that is hardly meant is an error with its line", doubtful_values },
    { "ordinary values are accepted", ordinary_values },
    { "a secret that raftmgrd would refuse is an error", the_secret_is_read },
    { "certificates and keys are loaded, and judged as members judge them", certificates_are_loaded },
    { "an unusable file of HTTP is an error only if there is a port", files_of_an_http_port },
    { "addresses, directories and programs of this host are tried", the_host_is_tried },
    { "a repmgr.conf passes if it can be migrated", files_of_repmgr },
    { "included files are looked for beside a link", includes_lie_beside_the_link },
    { "a file is read up to the limit only", an_endless_file },
    { "remarks that do not fit are counted, and the important ones stay", no_remark_is_dropped_silently },
    { "a member's file with a doubt still works, and fails the check", a_member_goes_on_with_its_old_file },
};
const struct unit_suite suite_cli_config_check = UNIT_SUITE("cli_config_check", tests);
