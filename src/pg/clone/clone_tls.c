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
#include "pg/files/hosts_file.h"

struct clone_hosts {
    struct clone_tls *tls;
    const char *data_directory;
};

static void clone_tls_add(struct clone_tls *tls, const char *setting, const char *path)
{
    for (unsigned i = 0; i < tls->count; i++)
        if (strcmp(tls->files[i].path, path) == 0)
            return;
    if (tls->count == ARRAY_LEN(tls->files))
        return;
    struct clone_tls_file *file = &tls->files[tls->count++];
    (void)text_copy(file->setting, sizeof file->setting, setting);
    (void)text_copy(file->path, sizeof file->path, path);
}

static void clone_tls_take_field(void *context, const char *what, const char *path)
{
    const struct clone_hosts *hosts = context;

    if (!path_is_within(path, hosts->data_directory))
        clone_tls_add(hosts->tls, what, path);
}

/* Adds the files of pg_hosts.conf. Returns whether they take the place of ssl_cert_file and its like. */
static bool clone_tls_take_hosts(PGconn *connection, const char *data_directory, struct clone_tls *ret)
{
    AUTO_ROWS rows = clone_query(connection,
                                 "SELECT current_setting('hosts_file', true) WHERE current_setting('ssl')::bool"
                                 " AND current_setting('ssl_sni', true)::bool",
                                 0, NULL, NULL);
    AUTO(buf) text = { .max = SETTINGS_BYTES_MAX + 1 };
    struct clone_hosts hosts = { ret, data_directory };
    bool missing;

    if (PQntuples(rows) != 1 || clone_files_fetch(connection, PQgetvalue(rows, 0, 0), &text, &missing, NULL) < 0)
        return false;
    buf_put_u8(&text, 0);
    return !text.failed && hosts_file_visit_text(data_directory, (const char *)text.bytes,
                                                 &(struct hosts_visitor){ clone_tls_take_field, NULL, &hosts });
}

int clone_files_find_tls(const struct clone_options *options, struct clone_tls *ret, struct err *err)
{
    AUTO_CONNECTION connection = clone_connect(options, CLONE_LOGIN_SUPERUSER, err);

    ret->count = 0;
    if (!connection)
        return -ERR_DB_CONN;
    const char *values[] = { options->data_directory, our_file_row(OUR_FILE_TLS_KEY)->name,
                             clone_tls_take_hosts(connection, options->data_directory, ret) ? "t" : "f" };
    AUTO_ROWS rows =
        clone_query(connection,
                    "SELECT name, setting FROM pg_settings WHERE current_setting('ssl')::bool"
                    " AND name IN ('ssl_cert_file', 'ssl_key_file', 'ssl_ca_file', 'ssl_crl_file'"
                    ", 'ssl_crl_dir', 'ssl_dh_params_file')"
                    " AND setting LIKE '/%' AND NOT starts_with(setting, $1 || '/')"
                    " AND setting NOT LIKE '%/' || $2 AND NOT ($3 AND name ~ '_(cert|key|ca)_') ORDER BY name",
                    3, values, err);
    if (!rows)
        return -ERR_DB_QUERY;
    for (int i = 0; i < PQntuples(rows); i++)
        clone_tls_add(ret, PQgetvalue(rows, i, 0), PQgetvalue(rows, i, 1));
    return 0;
}

bool clone_tls_is_missing(const struct clone_tls_file *file)
{
    return access(file->path, R_OK) < 0;
}
