/* required_files.c - which files of the settings are missing. See required_files.h. */
#include "pg/connections/required_files.h"

#include <errno.h>
#include <libpq-fe.h>

#include "pg/connections/conninfo.h"
#include <unistd.h>

static bool required_file_is_missing(const char *path)
{
    return path[0] && access(path, F_OK) < 0 && (errno == ENOENT || errno == ENOTDIR);
}

int required_files_of_members(const struct settings *settings, struct err *err)
{
    const struct {
        const char *name;
        const char *path;
    } files[] = {
        { "secret_file", settings->secret_file },   { "tls_cert_file", settings->tls_cert_file },
        { "tls_key_file", settings->tls_key_file }, { "tls_ca_file", settings->tls_ca_file },
        { "tls_crl_file", settings->tls_crl_file },
    };

    for (size_t i = 0; i < ARRAY_LEN(files); i++)
        if (required_file_is_missing(files[i].path))
            return err_set(err, ERR_CONFIG, "%s '%s' does not exist, so no other node can be reached", files[i].name,
                           files[i].path);
    return 0;
}

static const char *required_option(const PQconninfoOption *options, const char *name)
{
    for (; options->keyword; options++)
        if (strcmp(options->keyword, name) == 0)
            return options->val ? options->val : "";
    return "";
}

/* The missing file without which libpq makes no connection with TLS; NULL: there is none. */
static const char *required_tls_file(const PQconninfoOption *options, const char **ret_name)
{
    const char *mode = required_option(options, "sslmode");
    const char *root = required_option(options, "sslrootcert");
    const char *certificate = required_option(options, "sslcert");
    const char *key = required_option(options, "sslkey");
    bool verifies = strncmp(mode, "verify-", 7) == 0;

    *ret_name = "sslrootcert";
    if (verifies && strcmp(root, "system") != 0 && required_file_is_missing(root))
        return root;
    *ret_name = "sslkey"; /* libpq passes over a missing certificate, and then needs no key */
    if ((verifies || strcmp(mode, "require") == 0) && certificate[0] && !required_file_is_missing(certificate) &&
        !strchr(key, ':') && required_file_is_missing(key)) /* ENGINE:NAME is a key in a hardware module */
        return key;
    return NULL;
}

static int required_files_of_options(const PQconninfoOption *options, struct err *err)
{
    const char *host = required_option(options, "host");
    bool socket = host[0] ? host[0] == '/' : !required_option(options, "hostaddr")[0]; /* without TLS */
    const char *name;
    const char *missing = required_tls_file(options, &name);

    if (!missing || socket)
        return 0;
    return err_set(err, ERR_CONFIG, "%s '%s' in conninfo does not exist, so PostgreSQL cannot be reached", name,
                   missing);
}

int required_files_of_conninfo(const struct settings *settings, struct err *err)
{
    struct conninfo_facts facts;

    if (settings->node_kind == NODE_WITNESS)
        return 0;
    if (conninfo_read(settings->conninfo, &facts, err) < 0)
        return err_wrap(err, "conninfo");
    PQconninfoOption *options = PQconninfoParse(settings->conninfo, NULL);
    int failed = options ? required_files_of_options(options, err) : err_set(err, ERR_SYSTEM, "out of memory");
    PQconninfoFree(options);
    return failed;
}
