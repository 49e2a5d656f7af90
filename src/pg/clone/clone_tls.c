/*
 * clone_tls.c - finds the certificates and keys that a copied configuration names, and that this host does not have.
 *
 * They are never copied: a private key belongs to one host. But the server does not start without them. Files inside
 * the data directory come with the copy. See clone_files.h.
 */
#include <unistd.h>

#include "base/our_file.h"
#include "pg/clone/clone_connection.h"
#include "pg/clone/clone_files.h"

int clone_files_find_tls(const struct clone_options *options, struct clone_tls *ret, struct err *err)
{
    const char *values[] = { options->data_directory, our_file_row(OUR_FILE_TLS_KEY)->name };
    AUTO_CONNECTION connection = clone_connect(options, CLONE_LOGIN_SUPERUSER, err);

    ret->count = 0;
    if (!connection)
        return -ERR_DB_CONN;
    AUTO_ROWS rows = clone_query(connection,
                                 "SELECT name, setting FROM pg_settings WHERE current_setting('ssl')::bool"
                                 " AND name IN ('ssl_cert_file', 'ssl_key_file', 'ssl_ca_file', 'ssl_crl_file'"
                                 ", 'ssl_crl_dir', 'ssl_dh_params_file')"
                                 " AND setting LIKE '/%' AND NOT starts_with(setting, $1 || '/')"
                                 " AND setting NOT LIKE '%/' || $2 ORDER BY name",
                                 2, values, err);
    if (!rows)
        return -ERR_DB_QUERY;
    for (int i = 0; i < PQntuples(rows) && ret->count < ARRAY_LEN(ret->files); i++) {
        struct clone_tls_file *file = &ret->files[ret->count++];
        (void)text_copy(file->setting, sizeof file->setting, PQgetvalue(rows, i, 0));
        (void)text_copy(file->path, sizeof file->path, PQgetvalue(rows, i, 1));
    }
    return 0;
}

bool clone_tls_is_missing(const struct clone_tls_file *file)
{
    return access(file->path, R_OK) < 0;
}
