/* tls_files.c - see tls_files.h. */
#include "pg/files/tls_files.h"

#include <errno.h>
#include <unistd.h>

#include "core/settings/settings.h"
#include "pg/connections/programs.h"
#include "pg/files/named_paths.h"

static const char *const tls_settings[] = { "ssl_cert_file", "ssl_key_file", "ssl_ca_file" };

struct tls_files {
    char paths[ARRAY_LEN(tls_settings)][2 * PATH_SIZE];
};

static void tls_files_note(void *context, const char *setting, const char *path)
{
    struct tls_files *files = context;

    for (size_t i = 0; i < ARRAY_LEN(tls_settings); i++)
        if (strcmp(setting, tls_settings[i]) == 0)
            (void)text_copy(files->paths[i], sizeof files->paths[i], path);
}

struct tls_hosts {
    bool is_on;
    struct path file;
};

static void tls_files_note_hosts(void *context, const char *file, const char *name, const char *value)
{
    struct tls_hosts *hosts = context;

    (void)file;
    if (strcmp(name, "ssl_sni") == 0)
        hosts->is_on = settings_read_flag(value) == 1;
    else if (strcmp(name, "hosts_file") == 0)
        hosts->file = path_of("%s", value);
}

bool tls_files_visit_hosts(const struct pg_config *config, hosts_file_fn *visit, void *context)
{
    struct tls_hosts hosts = { 0 };

    if (programs_major(config->data_directory) >= HOSTS_FILE_MAJOR)
        named_paths_each_setting(config, tls_files_note_hosts, &hosts);
    if (!hosts.is_on)
        return false;
    const struct path path =
        hosts.file.text[0] ? path_in(config->data_directory, hosts.file.text) : hosts_file_default(config);
    return hosts_file_visit(config->data_directory, path.text, &(struct hosts_visitor){ visit, NULL, context });
}

static void tls_files_check_field(void *context, const char *what, const char *path)
{
    struct err *first = context;

    if (!first->code && hosts_file_is_field(what) && access(path, R_OK) < 0)
        (void)err_set_errno(first, errno, "ssl needs the %s, '%s'", what, path);
}

int tls_files_check(const struct pg_config *config, struct err *err)
{
    struct tls_files files = { 0 };
    struct err first = { 0 };

    if (tls_files_visit_hosts(config, tls_files_check_field, &first))
        return first.code ? err_set(err, first.code, "%s", first.text) : 0;
    named_paths_visit(config, tls_files_note, &files);
    for (size_t i = 0; i < ARRAY_LEN(tls_settings); i++)
        if (files.paths[i][0] && access(files.paths[i], R_OK) < 0)
            return err_set_errno(err, errno, "ssl needs %s '%s'", tls_settings[i], files.paths[i]);
    return 0;
}
