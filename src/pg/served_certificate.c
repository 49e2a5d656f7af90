/*
 * served_certificate.c - has the certificate ended that the server shows to its clients?
 *
 * Nobody can see whether clients verify it. One that an authority has issued is meant for that. A self-signed one, as
 * Debian's default, counts only if raftmgr's own `conninfo` verifies it.
 */
#include <limits.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/text.h"
#include "net/certificate.h"
#include "pg/adapter.h"
#include "pg/files/named_paths.h"
#include "pg/host_certificates.h"

#define EVERY_US INT64_C(1500000)

static void served_certificate_note(void *context, const char *setting, const char *path)
{
    if (strcmp(setting, "ssl_cert_file") == 0)
        (void)text_copy(context, PATH_MAX, path);
}

/* A file that is newer than the last reload is not in use yet. */
static void served_certificate_read(struct pg *pg)
{
    struct served_certificate *served = &pg->certificate;
    const struct probe *probe = &pg->probe;
    char path[PATH_MAX] = "";
    struct host_certificates hosts;
    struct stat file;

    served->is_of_hosts = (probe->answer.ssl || !probe->conn) && host_certificates_find_first(&pg->config, &hosts);
    if (served->is_of_hosts)
        (void)text_copy(path, sizeof path, hosts.certificate.text);
    else if (probe->answer.ssl || !probe->conn)
        named_paths_visit(&pg->config, served_certificate_note, path);
    if (!path[0] || stat(path, &file) < 0)
        served->end_s = 0;
    else if (!probe->conn || file.st_ctime <= probe->answer.loaded_s)
        served->end_s = certificate_file_end_s(path, &served->self_signed);
}

const char *pg_check_certificate(struct pg *pg)
{
    struct served_certificate *served = &pg->certificate;
    const struct pg_status *status = &pg->probe.status;
    bool refused = status->login != LOGIN_WORKS && strstr(status->login_error, "certificate verify failed");

    if (status->state != PG_PRIMARY && status->state != PG_STANDBY)
        return "";
    if (clock_boot_us() - served->read_at_us >= EVERY_US && config_watch_has_news(&pg->probe, served->read_at_us)) {
        served->read_at_us = clock_boot_us();
        served_certificate_read(pg);
    }
    bool verified = refused || (!served->self_signed && pg->probe.conn);
    if (served->end_s == 0 || served->end_s > clock_wall_us() / 1000000 || !verified)
        return "";
    if (served->is_of_hosts)
        return "a certificate of pg_hosts.conf has expired, so clients that verify it cannot connect: renew its file, "
               "and reload PostgreSQL";
    return "PostgreSQL's certificate has expired, so clients that verify it cannot connect: renew the file of "
           "ssl_cert_file, and reload PostgreSQL";
}
