/*
 * hosts_file.h - pg_hosts.conf, which from PostgreSQL 19 on names a certificate and a key for each host name.
 *
 * While ssl_sni is on and the file has an entry, the server reads neither ssl_cert_file, ssl_key_file nor ssl_ca_file.
 */
#ifndef RAFTMGR_PG_FILES_HOSTS_FILE_H
#define RAFTMGR_PG_FILES_HOSTS_FILE_H

#include "base/path.h"
#include "pg/files/config.h"

#define HOSTS_FILE "pg_hosts.conf"
#define HOSTS_FILE_MAJOR 19
/* The fields of an entry, as messages name them. Each of these can name many files, unlike a setting. */
#define HOSTS_CERTIFICATE "certificate in " HOSTS_FILE
#define HOSTS_AUTHORITY "CA in " HOSTS_FILE
#define HOSTS_KEY "key in " HOSTS_FILE

typedef void hosts_file_fn(void *context, const char *what, const char *value);

struct hosts_visitor {
    hosts_file_fn *path;    /* gets each field above, and each directive, with an absolute path; may be NULL */
    hosts_file_fn *command; /* gets each command for a passphrase; may be NULL */
    void *context;
};

/* The file that is in effect without the setting hosts_file. */
struct path hosts_file_default(const struct pg_config *config);

/* Visits a file, and those that it includes. Returns whether they have an entry. */
bool hosts_file_visit(const char *data_directory, const char *path, const struct hosts_visitor *visitor);
/* The same for a text, without following its directives. These count as entries. */
bool hosts_file_visit_text(const char *data_directory, const char *text, const struct hosts_visitor *visitor);

/* Whether this is one of the fields above. */
bool hosts_file_is_field(const char *what);

#endif
