/* node_config_host.c - tries on this host what raftmgrd would do with its settings at a start. See node_config.h. */
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/our_file.h"
#include "base/path.h"
#include "base/path_user.h"
#include "base/secret.h"
#include "base/text.h"
#include "base/user.h"
#include "base/writable.h"
#include "core/problems/ends.h"
#include "net/address.h"
#include "net/http_certificate.h"
#include "net/tls.h"
#include "pg/connections/programs.h"
#include "pg/connections/required_files.h"
#include "pg/node_config.h"
#include "pg/node_user.h"

#define CHECK_AS_USER ": give the configuration to root, or run the check as the user of raftmgrd"

typedef void remark_fn(const char *text);

/* A daemon that has run has left a file. Before that, its user is the owner of what it needs. */
static uid_t host_find_user(const struct settings *settings)
{
    const char *const owned[] = { settings->node_kind == NODE_DATA ? settings->data_directory : "",
                                  settings->state_directory, settings->secret_file, settings->tls_key_file };
    struct stat found;

    const struct path member = our_file_path(OUR_FILE_MEMBER, settings->state_directory);
    if (lstat(member.text, &found) == 0 && (found.st_uid != 0 || settings->node_kind != NODE_DATA))
        return found.st_uid;
    for (size_t i = 0; i < ARRAY_LEN(owned); i++)
        if (stat(owned[i], &found) == 0 && found.st_uid != 0)
            return found.st_uid;
    return geteuid();
}

static void host_remark_expiry(const char *file, struct pem_life life, remark_fn *remark)
{
    struct ends ends = { .now_s = clock_wall_us() / 1000000 };
    struct problems near = { 0 };

    end_note(&ends.list[END_HTTP_CERTIFICATE], file, life.begins_s, life.ends_s);
    ends_list_problems(&ends, false, &near);
    if (near.count > 0)
        remark(near.list[0].text);
}

/* Passes the fault on, if there is one, and returns whether there is. */
static bool host_remark_fault(int failed, const char *topic, struct err *err, remark_fn *remark)
{
    if (!failed)
        return false;
    (void)err_wrap(err, "%s", topic);
    remark(err->text);
    return true;
}

/* Names the faults of all three files at once, so that one round of pasted commands corrects them. */
static void host_check_http_files(const struct settings *settings, remark_fn *remark, struct http_faults *ret)
{
    struct http_certificate certificate = { 0 };
    char password[SECRET_TEXT_MAX];
    struct err err = { 0 };

    if (settings->http_cert_file[0] && settings->http_key_file[0]) {
        ret->tls = host_remark_fault(secret_check_access("certificate", settings->http_cert_file, &err), "HTTPS", &err,
                                     remark);
        ret->tls |= host_remark_fault(secret_check_key(settings->http_key_file, &err), "HTTPS", &err, remark);
    }
    if (!ret->tls) {
        int failed = http_certificate_read(settings->http_cert_file, settings->http_key_file, &certificate, &err);
        failed = failed ? failed : http_certificate_check_time(&certificate, clock_wall_us() / 1000000, &err);
        ret->tls = host_remark_fault(failed, "HTTPS", &err, remark);
    }
    if (!ret->tls)
        host_remark_expiry(settings->http_cert_file, certificate.life, remark);
    http_certificate_release(&certificate);
    if (settings->http_password_file[0])
        ret->login = host_remark_fault(secret_read_password(settings->http_password_file, password, &err),
                                       "http_password_file", &err, remark);
    secret_wipe(password, sizeof password);
}

static int host_check_net(const struct settings *settings, remark_fn *remark, struct err *err)
{
    const struct net_config config = {
        .secret_file = settings->secret_file[0] ? settings->secret_file : NULL,
        .cert_file = settings->tls_cert_file[0] ? settings->tls_cert_file : NULL,
        .key_file = settings->tls_key_file[0] ? settings->tls_key_file : NULL,
        .ca_file = settings->tls_ca_file[0] ? settings->tls_ca_file : NULL,
        .crl_file = settings->tls_crl_file[0] ? settings->tls_crl_file : NULL,
    };
    struct err noted = { .code = ERR_OK };

    int failed = tls_check(&config, &noted, err);
    if (noted.code != ERR_OK)
        remark(noted.text);
    if (settings->http_listen[0] && address_check_listen(settings->http_listen, &noted) < 0) {
        (void)err_wrap(&noted, "http_listen");
        remark(noted.text);
    }
    if (!failed && address_check_listen(settings->peer_listen, err) < 0)
        return err_wrap(err, "peer_listen");
    return failed;
}

static int host_check_places(const struct settings *settings, struct err *err)
{
    bool socket_apart =
        strncmp(settings->control_socket, settings->runtime_directory, strlen(settings->runtime_directory)) != 0;
    const char *const places[][2] = {
        { "state_directory", settings->state_directory },
        { "runtime_directory", settings->runtime_directory },
        { "control_socket", socket_apart ? settings->control_socket : "" },
        { "log_file", settings->log_file },
    };

    for (size_t i = 0; i < ARRAY_LEN(places); i++)
        if (places[i][1][0] && !writable_path(places[i][1], false))
            return err_set(err, ERR_CONFIG, "the user of raftmgrd (%u) cannot write or make %s '%s'",
                           (unsigned)geteuid(), places[i][0], places[i][1]);
    return 0;
}

static int host_check_server(const struct settings *settings, enum host_checker checker, remark_fn *remark,
                             struct err *err)
{
    char bindir[PATH_SIZE];
    char text[ERR_TEXT_MAX];
    unsigned major = 0;
    struct stat found;

    if (settings->passfile[0] && (stat(settings->passfile, &found) < 0 || found.st_mode & (S_IRWXG | S_IRWXO) ||
                                  access(settings->passfile, R_OK) < 0)) {
        (void)text_print(
            text, sizeof text,
            "passfile '%s' is not used: it must exist, have the mode 0600, and belong to the user of raftmgrd",
            settings->passfile);
        remark(text);
    }
    if (stat(settings->data_directory, &found) == 0 && (found.st_uid != geteuid() || found.st_uid == 0))
        return err_set(err, ERR_CONFIG, "data directory '%s' must belong to the user of raftmgrd, which is not root",
                       settings->data_directory);
    int failed = programs_find(settings->pg_bindir, settings->data_directory, bindir, err);
    if (failed || geteuid() == 0) /* root runs no program that the file names */
        return failed;
    if (checker == HOST_CHECKER_INSPECTOR && !path_user_is_only_root(path_of("%s/pg_ctl", bindir).text))
        return err_set(err, ERR_CONFIG, "the programs in '%s' are not root's, and so were not checked" CHECK_AS_USER,
                       bindir);
    failed = programs_version(bindir, &major, err);
    return failed ? failed : programs_match(settings->data_directory, bindir, major, err);
}

static int host_check_as_user(const char *path, const struct settings *settings, enum host_checker checker,
                              remark_fn *remark, struct http_faults *ret_http, struct err *err)
{
    if (geteuid() != 0 && host_find_user(settings) != geteuid()) {
        if (checker != HOST_CHECKER_ANYONE)
            return err_set(
                err, ERR_CONFIG,
                "user %u cannot check the secret, certificates, directories and programs of user %u" CHECK_AS_USER,
                (unsigned)geteuid(), (unsigned)host_find_user(settings));
        remark("only root and the user of raftmgrd can check its secret, certificates, directories and programs");
        return 0;
    }
    node_config_tell_exposed(path, settings, remark);
    host_check_http_files(settings, remark, ret_http);
    int failed = host_check_net(settings, remark, err);
    if (!failed)
        failed = host_check_places(settings, err);
    return failed || settings->node_kind != NODE_DATA ? failed : host_check_server(settings, checker, remark, err);
}

static int host_leave_root(const char *path, const struct settings *settings, remark_fn *remark,
                           enum host_checker *ret_checker, struct err *err)
{
    const struct node_user_facts facts = node_user_gather(path, settings, NODE_USER_BY_DATA, true);
    uid_t user = node_user_may_inspect(&facts) ? facts.owner : node_user_choose(&facts);
    struct err problem = { 0 };

    *ret_checker = node_user_may_inspect(&facts) ? HOST_CHECKER_INSPECTOR : HOST_CHECKER_OF_ROOT;
    if (node_user_explain(&facts, path, &problem) < 0)
        remark(problem.text);
    return user == 0 ? 0 : user_become(user, err);
}

int node_config_check_host(const char *path, const struct settings *settings, enum host_checker checker,
                           void (*remark)(const char *text), struct http_faults *ret_http, struct err *err)
{
    int failed = geteuid() == 0 ? host_leave_root(path, settings, remark, &checker, err) : 0;

    *ret_http = (struct http_faults){ 0 };
    if (!failed)
        failed = required_files_of_members(settings, err);
    if (!failed)
        failed = required_files_of_conninfo(settings, err);
    if (!failed)
        failed = host_check_as_user(path, settings, checker, remark, ret_http, err);
    if (failed)
        err->code = ERR_CONFIG;
    return failed ? -(int)ERR_CONFIG : 0;
}
